// SPDX-License-Identifier: BSD-3-Clause
// See seed_tree.h.
#include "endpoint/mail/seed_tree.h"

#include "lib/crypto/blake3.h"
#include "lib/wire/owned_fields.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

void seed_tree_child(const uint8_t seed[static SEED_TREE_SEED_SIZE], uint8_t label,
	uint8_t out[static SEED_TREE_SEED_SIZE])
{
	struct blake3 hash;

	blake3_begin_keyed(&hash, seed);
	blake3_add(&hash, &label, sizeof(label));
	blake3_finish(&hash, out, SEED_TREE_SEED_SIZE);
	blake3_wipe(&hash);
}

void seed_tree_free(struct seed_tree *tree)
{
	if (tree->nodes != NULL)
		sodium_memzero(tree->nodes, tree->count * sizeof(tree->nodes[0]));
	free(tree->nodes);
	*tree = (struct seed_tree){0};
}

bool seed_tree_start(struct seed_tree *tree, const uint8_t seed[static SEED_TREE_SEED_SIZE])
{
	seed_tree_free(tree);
	tree->nodes = calloc(1, sizeof(tree->nodes[0]));
	if (tree->nodes == NULL)
		return false;
	tree->count = 1;
	tree->nodes[0].height = SEED_TREE_HEIGHT;
	memcpy(tree->nodes[0].seed, seed, SEED_TREE_SEED_SIZE);
	return true;
}

static struct seed_tree_node *find_node(const struct seed_tree *tree, uint16_t leaf)
{
	for (unsigned i = 0; i < tree->count; i++)
		if ((unsigned)(leaf ^ tree->nodes[i].first) >> tree->nodes[i].height == 0)
			return &tree->nodes[i];
	return NULL;
}

// Replaces a node by its half that gives this leaf.
static void descend(struct seed_tree_node *node, unsigned leaf)
{
	const unsigned side = leaf >> --node->height & 1;

	node->first |= (uint16_t)(side << node->height);
	seed_tree_child(node->seed, (uint8_t)side, node->seed);
}

bool seed_tree_derive(
	const struct seed_tree *tree, uint16_t leaf, uint8_t out[static SEED_TREE_SEED_SIZE])
{
	const struct seed_tree_node *found = find_node(tree, leaf);

	if (found == NULL)
		return false;
	struct seed_tree_node node = *found;
	while (node.height > 0)
		descend(&node, leaf);
	memcpy(out, node.seed, SEED_TREE_SEED_SIZE);
	sodium_memzero(&node, sizeof(node));
	return true;
}

// Makes space for more nodes. Unlike realloc, it leaves no copy behind.
static bool reserve(struct seed_tree *tree, unsigned more)
{
	const uint16_t count = tree->count;
	struct seed_tree_node *nodes =
		count + more <= SEED_TREE_NODES_MAX ? calloc(count + more, sizeof(nodes[0])) : NULL;

	if (nodes == NULL)
		return false;
	if (count > 0)
		memcpy(nodes, tree->nodes, count * sizeof(nodes[0]));
	seed_tree_free(tree);
	*tree = (struct seed_tree){nodes, count};
	return true;
}

void seed_tree_remove(struct seed_tree *tree, uint16_t leaf)
{
	struct seed_tree_node *found = find_node(tree, leaf);

	if (found == NULL)
		return;
	struct seed_tree_node node = *found;
	*found = tree->nodes[--tree->count];
	sodium_memzero(&tree->nodes[tree->count], sizeof(node));
	if (node.height > 0 && reserve(tree, node.height))
		for (; node.height > 0; descend(&node, leaf)) {
			tree->nodes[tree->count] = node;
			descend(&tree->nodes[tree->count++], ~(unsigned)leaf);
		}
	sodium_memzero(&node, sizeof(node));
}

bool seed_tree_fields(struct native_fields *f, struct seed_tree *tree)
{
	uint16_t count = tree->count;

	field_u16(f, &count);
	if (!fields_require(f, count <= SEED_TREE_NODES_MAX))
		return true;
	if (count > tree->count && !reserve(tree, count))
		return false;
	tree->count = count;
	for (unsigned i = 0; i < count; i++) {
		struct seed_tree_node *node = &tree->nodes[i];
		field_u16(f, &node->first);
		field_u8(f, &node->height);
		fields_require(f, node->height <= SEED_TREE_HEIGHT);
		field_array(f, node->seed, sizeof(node->seed));
	}
	return true;
}
