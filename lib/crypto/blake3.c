// SPDX-License-Identifier: BSD-3-Clause
// See blake3.h. Names follow the paper: chunks of 1024 bytes are the leaves of a binary tree, whose
// left subtrees are whole; a node is "output" until it is known whether it is the root.
#include "lib/crypto/blake3.h"
#include "lib/crypto/blake3_tree.h"
#include "lib/crypto/blake3_wide.h"
#include "lib/crypto/cpu.h"

#include <sodium.h>

#include <string.h>

enum { COMPRESS_STACK = 1024 }; // bytes; more than the frame of compress has

// Between rounds word i becomes word permutation[i].
static const uint8_t permutation[16] = {2, 6, 3, 10, 7, 0, 4, 13, 1, 11, 12, 5, 9, 14, 15, 8};

// What a node of the tree is made of, before its last compression.
struct output {
	uint32_t chain[8], words[16];
	uint64_t counter;
	uint32_t block_length, flags;
};

static uint32_t rotate(uint32_t x, unsigned bits)
{
	return x >> bits | x << (32 - bits);
}

CPU_BODY void mix(uint32_t v[static 16], unsigned a, unsigned b, unsigned c, unsigned d, uint32_t x,
	uint32_t y)
{
	v[a] += v[b] + x;
	v[d] = rotate(v[d] ^ v[a], 16);
	v[c] += v[d];
	v[b] = rotate(v[b] ^ v[c], 12);
	v[a] += v[b] + y;
	v[d] = rotate(v[d] ^ v[a], 8);
	v[c] += v[d];
	v[b] = rotate(v[b] ^ v[c], 7);
}

// noinline: keeps its copies of key and input in a frame that blake3_finish can wipe.
__attribute__((noinline)) static void compress(const struct output *in, uint32_t out[static 16])
{
	uint32_t v[16], m[16];
	memcpy(v, in->chain, 32);
	memcpy(v + 8, blake3_initial, 16);
	v[12] = (uint32_t)in->counter;
	v[13] = (uint32_t)(in->counter >> 32);
	v[14] = in->block_length;
	v[15] = in->flags;
	memcpy(m, in->words, sizeof(m));
#pragma GCC unroll 7
	for (unsigned round = 0; round < BLAKE3_ROUNDS; round++) {
		// Columns, then diagonals.
		for (unsigned i = 0; i < 4; i++)
			mix(v, i, i + 4, i + 8, i + 12, m[2 * i], m[2 * i + 1]);
		for (unsigned i = 0; i < 4; i++)
			mix(v, i, 4 + (i + 1) % 4, 8 + (i + 2) % 4, 12 + (i + 3) % 4, m[8 + 2 * i],
				m[9 + 2 * i]);
		uint32_t next[16];
		for (unsigned i = 0; i < 16; i++)
			next[i] = m[permutation[i]];
		memcpy(m, next, sizeof(m));
	}
	for (unsigned i = 0; i < 8; i++) {
		out[i] = v[i] ^ v[i + 8];
		out[i + 8] = v[i + 8] ^ in->chain[i];
	}
}

static void load_words(uint32_t *words, const uint8_t *bytes, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		words[i] = (uint32_t)bytes[4 * i] | (uint32_t)bytes[4 * i + 1] << 8 |
			   (uint32_t)bytes[4 * i + 2] << 16 | (uint32_t)bytes[4 * i + 3] << 24;
}

static void chain_of(const struct output *output, uint32_t chain[static 8])
{
	uint32_t words[16];
	compress(output, words);
	memcpy(chain, words, 32);
}

// ---- chunks ----

static void chunk_begin(struct blake3 *state, uint64_t counter)
{
	struct blake3_chunk *chunk = &state->chunk;
	memset(chunk, 0, sizeof(*chunk));
	memcpy(chunk->chain, state->key, sizeof(chunk->chain));
	chunk->counter = counter;
}

static unsigned chunk_length(const struct blake3_chunk *chunk)
{
	return (unsigned)chunk->blocks * BLAKE3_BLOCK_LENGTH + chunk->block_length;
}

static struct output chunk_output(const struct blake3 *state, uint32_t end)
{
	const struct blake3_chunk *chunk = &state->chunk;
	struct output out = {.counter = chunk->counter, .block_length = chunk->block_length};
	memcpy(out.chain, chunk->chain, sizeof(out.chain));
	load_words(out.words, chunk->block, 16);
	out.flags = state->flags | (chunk->blocks == 0 ? BLAKE3_CHUNK_START : 0) | end;
	return out;
}

static void chunk_add(struct blake3 *state, const uint8_t *data, size_t length)
{
	struct blake3_chunk *chunk = &state->chunk;
	while (length > 0) {
		// A full block waits until more comes: the last one is compressed otherwise.
		if (chunk->block_length == BLAKE3_BLOCK_LENGTH) {
			struct output block = chunk_output(state, 0);
			chain_of(&block, chunk->chain);
			chunk->blocks++;
			memset(chunk->block, 0, sizeof(chunk->block));
			chunk->block_length = 0;
		}
		size_t room = BLAKE3_BLOCK_LENGTH - (size_t)chunk->block_length;
		size_t part = length < room ? length : room;
		memcpy(chunk->block + chunk->block_length, data, part);
		chunk->block_length = (uint8_t)(chunk->block_length + part);
		data += part;
		length -= part;
	}
}

// ---- the tree ----

static struct output parent_output(
	const struct blake3 *state, const uint32_t left[static 8], const uint32_t right[static 8])
{
	struct output out = {.block_length = BLAKE3_BLOCK_LENGTH,
		.flags = (uint32_t)state->flags | BLAKE3_PARENT};
	memcpy(out.chain, state->key, sizeof(out.chain));
	memcpy(out.words, left, 32);
	memcpy(out.words + 8, right, 32);
	return out;
}

static void chain_of_parent(const struct blake3 *state, const uint32_t left[static 8],
	const uint32_t right[static 8], uint32_t chain[static 8])
{
	struct output parent = parent_output(state, left, right);
	chain_of(&parent, chain);
}

// Two subtrees of one size are joined when something comes behind them, and not before: the last
// parent of all is compressed otherwise.
static void tree_join(struct blake3 *state)
{
	while (state->depth > 1 && state->depth > __builtin_popcountll(state->chunk.counter)) {
		uint32_t(*top)[8] = &state->stack[--state->depth];
		chain_of_parent(state, top[-1], top[0], top[-1]);
	}
}

// Chunks are whole, as many as the next power of two in their number.
static void tree_add(struct blake3 *state, const uint32_t chain[static 8])
{
	tree_join(state);
	memcpy(state->stack[state->depth++], chain, 32);
}

static void begin(struct blake3 *state, const uint32_t key[static 8], unsigned flags)
{
	memset(state, 0, sizeof(*state));
	memcpy(state->key, key, sizeof(state->key));
	state->flags = (uint8_t)flags;
	chunk_begin(state, 0);
}

void blake3_begin(struct blake3 *state)
{
	begin(state, blake3_initial, 0);
}

void blake3_begin_keyed(struct blake3 *state, const uint8_t key[static BLAKE3_KEY_LENGTH])
{
	uint32_t words[8];
	load_words(words, key, 8);
	begin(state, words, BLAKE3_KEYED_HASH);
	sodium_memzero(words, sizeof(words));
}

void blake3_begin_derive(struct blake3 *state, const void *context, size_t length)
{
	uint8_t key[BLAKE3_KEY_LENGTH];
	uint32_t words[8];
	begin(state, blake3_initial, BLAKE3_DERIVE_KEY_CONTEXT);
	blake3_add(state, context, length);
	blake3_finish(state, key, sizeof(key));
	load_words(words, key, 8);
	begin(state, words, BLAKE3_DERIVE_KEY_MATERIAL);
}

void blake3_add(struct blake3 *state, const void *data, size_t length)
{
	const uint8_t *bytes = data;
	while (length > 0) {
		uint64_t counter = state->chunk.counter;
		uint32_t chain[8];
		if (chunk_length(&state->chunk) == BLAKE3_CHUNK_LENGTH) {
			struct output last = chunk_output(state, BLAKE3_CHUNK_END);
			chain_of(&last, chain);
			tree_add(state, chain);
			chunk_begin(state, ++counter);
		}
		// A subtree that is all there is would be the root, which is compressed otherwise.
		if (chunk_length(&state->chunk) == 0 && counter % BLAKE3_WIDE_CHUNKS == 0 &&
			length >= BLAKE3_WIDE_LENGTH + (size_t)(counter == 0)) {
			blake3_wide(bytes, state->key, state->flags, counter, chain);
			tree_add(state, chain);
			chunk_begin(state, counter + BLAKE3_WIDE_CHUNKS);
			bytes += BLAKE3_WIDE_LENGTH;
			length -= BLAKE3_WIDE_LENGTH;
			continue;
		}
		tree_join(state);
		size_t room = BLAKE3_CHUNK_LENGTH - (size_t)chunk_length(&state->chunk);
		size_t part = length < room ? length : room;
		chunk_add(state, bytes, part);
		bytes += part;
		length -= part;
	}
}

void blake3_finish(const struct blake3 *state, uint8_t *out, size_t length)
{
	struct output root = chunk_output(state, BLAKE3_CHUNK_END);
	unsigned i = state->depth;
	if (i >= 2 && chunk_length(&state->chunk) == 0) { // subtrees are all there is
		i -= 2;
		root = parent_output(state, state->stack[i], state->stack[i + 1]);
	}
	while (i-- > 0) {
		uint32_t chain[8];
		chain_of(&root, chain);
		root = parent_output(state, state->stack[i], chain);
	}
	root.flags |= BLAKE3_ROOT;
	// The root is compressed once more for each further block of output.
	for (root.counter = 0; length > 0; root.counter++) {
		uint32_t words[16];
		compress(&root, words);
		for (unsigned byte = 0; byte < BLAKE3_BLOCK_LENGTH && length > 0; byte++, length--)
			*out++ = (uint8_t)(words[byte / 4] >> 8 * (byte % 4));
		sodium_memzero(words, sizeof(words));
	}
	sodium_memzero(&root, sizeof(root));
	if (state->flags & (BLAKE3_KEYED_HASH | BLAKE3_DERIVE_KEY_MATERIAL))
		sodium_stackzero(COMPRESS_STACK);
}

void blake3_wipe(struct blake3 *state)
{
	sodium_memzero(state, sizeof(*state));
}

// Hashes at most one chunk. Clearing and wiping the state of a tree would take longer than that.
static void hash_chunk(const uint8_t *data, size_t length, uint8_t out[static BLAKE3_HASH_LENGTH])
{
	struct output node = {.block_length = BLAKE3_BLOCK_LENGTH, .flags = BLAKE3_CHUNK_START};

	memcpy(node.chain, blake3_initial, sizeof(node.chain));
	for (; length > BLAKE3_BLOCK_LENGTH; length -= BLAKE3_BLOCK_LENGTH) {
		load_words(node.words, data, 16);
		chain_of(&node, node.chain);
		node.flags = 0;
		data += BLAKE3_BLOCK_LENGTH;
	}
	memset(node.words, 0, sizeof(node.words));
	load_words(node.words, data, (unsigned)length / 4);
	for (size_t i = length / 4 * 4; i < length; i++)
		node.words[i / 4] |= (uint32_t)data[i] << 8 * (i % 4);
	node.block_length = (uint32_t)length;
	node.flags |= BLAKE3_CHUNK_END | BLAKE3_ROOT;
	compress(&node, node.words);
	for (unsigned i = 0; i < BLAKE3_HASH_LENGTH; i++)
		out[i] = (uint8_t)(node.words[i / 4] >> 8 * (i % 4));
	sodium_memzero(&node, sizeof(node));
}

void blake3_hash(const void *data, size_t length, uint8_t out[static BLAKE3_HASH_LENGTH])
{
	if (length <= BLAKE3_CHUNK_LENGTH) {
		hash_chunk(data, length, out);
		return;
	}
	struct blake3 state;
	blake3_begin(&state);
	blake3_add(&state, data, length);
	blake3_finish(&state, out, BLAKE3_HASH_LENGTH);
	blake3_wipe(&state);
}
