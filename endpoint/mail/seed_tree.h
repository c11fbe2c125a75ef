// SPDX-License-Identifier: BSD-3-Clause
// Derives 65,536 secrets from one seed, and can forget each of them alone: a puncturable
// pseudorandom function, built as a binary tree of hashes. A copy of the tree gives each leaf that
// was still in it when the copy was made.
//
// One thread uses a tree.
#pragma once

#include "lib/wire/native_fields.h"

enum { SEED_TREE_SEED_SIZE = 32, SEED_TREE_HEIGHT = 16, SEED_TREE_NODES_MAX = 4096 };

// Gives the 2^height leaves from `first` on.
struct seed_tree_node {
	uint16_t first;
	uint8_t height;
	uint8_t seed[SEED_TREE_SEED_SIZE];
};

struct seed_tree {
	struct seed_tree_node *nodes;
	uint16_t count;
};

// Replaces the tree by a whole one. Returns false without memory.
bool seed_tree_start(struct seed_tree *tree, const uint8_t seed[static SEED_TREE_SEED_SIZE]);
// Derives a leaf. Returns false if it was removed.
bool seed_tree_derive(
	const struct seed_tree *tree, uint16_t leaf, uint8_t out[static SEED_TREE_SEED_SIZE]);
// Forgets a leaf. If the tree is full or memory is short, some other leaves go with it.
void seed_tree_remove(struct seed_tree *tree, uint16_t leaf);
// Wipes the tree.
void seed_tree_free(struct seed_tree *tree);

// Writes a tree, or reads into an empty one. Returns false without memory.
bool seed_tree_fields(struct native_fields *f, struct seed_tree *tree);

// Writes the keyed BLAKE3 of one byte. `out` may be `seed`.
void seed_tree_child(const uint8_t seed[static SEED_TREE_SEED_SIZE], uint8_t label,
	uint8_t out[static SEED_TREE_SEED_SIZE]);
