// SPDX-License-Identifier: BSD-3-Clause
// The ratchet of a reply key and the tree of seeds: each copy derives the same secrets, and none
// that it has given up.
#include "endpoint/mail/reply_key.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static const uint8_t seed[randombytes_SEEDBYTES] = {7};

static void test_jumps_of_any_size_reach_the_same_secret(void **unused)
{
	uint32_t draws[200];
	uint8_t far[REPLY_SECRET_SIZE], near[REPLY_SECRET_SIZE], last[REPLY_SECRET_SIZE] = {0};
	struct reply_key first, key;

	(void)unused;
	randombytes_buf_deterministic(draws, sizeof(draws), seed);
	reply_key_start(&first, seed);
	key = first;
	for (unsigned i = 0; i < 200; i++) {
		const uint64_t position =
			i < 199 ? key.position + 1 + (draws[i] >> i % 32) : REPLY_POSITION_MAX;
		assert_true(reply_key_advance(&key, position));
		assert_int_equal(key.position, position);
		assert_false(reply_key_secret(&key, position - 1, near));
		assert_true(reply_key_secret(&key, position, near));
		assert_true(reply_key_secret(&first, position, far));
		assert_memory_equal(far, near, sizeof(far));
		assert_memory_not_equal(last, near, sizeof(last));
		memcpy(last, near, sizeof(last));
	}
}

// The later removals find the tree full.
static void test_tree_forgets_removed_leaves(void **unused)
{
	enum { REMOVED = 2000, KEPT_UNTIL = 400 };
	uint16_t leaves[REMOVED];
	uint8_t expected[SEED_TREE_SEED_SIZE], found[SEED_TREE_SEED_SIZE];
	struct seed_tree whole = {0}, tree = {0};

	(void)unused;
	assert_true(seed_tree_start(&whole, seed) && seed_tree_start(&tree, seed));
	for (unsigned i = 0; i < REMOVED; i++) {
		leaves[i] = (uint16_t)(i * 40503); // odd, so no leaf repeats
		if (seed_tree_derive(&tree, leaves[i], found)) {
			assert_true(seed_tree_derive(&whole, leaves[i], expected));
			assert_memory_equal(found, expected, sizeof(found));
		} else {
			assert_true(i >= KEPT_UNTIL);
		}
		seed_tree_remove(&tree, leaves[i]);
		assert_true(tree.count <= SEED_TREE_NODES_MAX);
	}
	for (unsigned i = 0; i < REMOVED; i++)
		assert_false(seed_tree_derive(&tree, leaves[i], found));
	seed_tree_free(&whole);
	seed_tree_free(&tree);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_jumps_of_any_size_reach_the_same_secret),
		cmocka_unit_test(test_tree_forgets_removed_leaves),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
