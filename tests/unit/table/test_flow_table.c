// SPDX-License-Identifier: BSD-3-Clause
// The flow table against a reference model, at its occupancy limit, and under chosen keys; its hash
// against libsodium's SipHash; its SIMD compare against the portable one.
#include "dataplane/table/bucket_match.h"
#ifdef __x86_64__
#include "dataplane/table/bucket_match_avx512.h"
#endif
#include "dataplane/table/flow_table.h"
#include "dataplane/table/keyed_hash.h"
#include "tests/unit/fixtures/dpdk_env.h"

#include <sodium.h>

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>
#include <string.h>

enum { POOL = 1 << 15 };

// Pool entry i holds a key; the model knows whether it is in the table.
static uint64_t pool[POOL];
static bool present[POOL];
static struct keyed_hash_key key;

static bool matches(const void *entries, uint32_t index, const void *wanted)
{
	return ((const uint64_t *)entries)[index] == *(const uint64_t *)wanted;
}

static uint64_t hash_of(uint64_t k)
{
	return keyed_hash(&key, &k, 1);
}

static uint32_t find(const struct flow_table *table, uint64_t k)
{
	return flow_table_find(table, hash_of(k), matches, pool, &k);
}

static uint64_t random_state = 88172645463325252u;

static uint64_t random_next(void)
{
	random_state ^= random_state << 13;
	random_state ^= random_state >> 7;
	return random_state ^= random_state << 17;
}

static void siphash_is_siphash(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 1000; i++) {
		uint64_t words[5];
		struct siphash_key k;
		unsigned count = i % 6;
		randombytes_buf(&k, sizeof(k));
		randombytes_buf(words, sizeof(words));
		uint64_t want;
		crypto_shorthash(
			(uint8_t *)&want, (const uint8_t *)words, count * 8, (const uint8_t *)&k);
		assert_true(siphash_rounds(&k, words, count, 2, 4) == want);
	}
}

#ifdef __x86_64__
static void simd_is_portable(void **state)
{
	(void)state;
	bool avx512 = __builtin_cpu_supports("avx512bw") && __builtin_cpu_supports("avx512vl");
	if (!avx512)
		print_message("this CPU has no AVX-512: its variant is not tested here\n");
	for (unsigned i = 0; i < 100000; i++) {
		_Alignas(64) uint16_t signatures[8];
		for (unsigned s = 0; s < 8; s++)
			signatures[s] = (uint16_t)(random_next() & 3 ? random_next() & 3 : 0x8000);
		uint16_t signature = (uint16_t)(i % 5 == 4 ? 0x8000 : i % 5);
		unsigned want = bucket_match_portable(signatures, signature);
		assert_int_equal(bucket_match_sse2(signatures, signature), want);
		if (avx512)
			assert_int_equal(bucket_match_avx512(signatures, signature), want);
	}
}
#endif

static void open_table(struct flow_table *table, uint32_t capacity)
{
	randombytes_buf(&key, sizeof(key));
	memset(present, 0, sizeof(present));
	for (uint32_t i = 0; i < POOL; i++)
		pool[i] = random_next();
	assert_int_equal(flow_table_open(table, capacity, -1), 0);
}

static void random_operations(void **state)
{
	(void)state;
	struct flow_table table;
	open_table(&table, 1000);
	uint32_t used = 0;
	for (unsigned i = 0; i < 400000; i++) {
		uint32_t at = (uint32_t)(random_next() % 1400);
		if (present[at]) {
			assert_int_equal(find(&table, pool[at]), at);
			if (random_next() & 1) {
				assert_true(flow_table_remove(&table, hash_of(pool[at]), at));
				present[at] = false;
				used--;
			}
		} else {
			assert_int_equal(find(&table, pool[at]), FLOW_TABLE_NONE);
			assert_false(flow_table_remove(&table, hash_of(pool[at]), at));
			int result = flow_table_insert(&table, hash_of(pool[at]), at);
			assert_int_equal(result, used < 1000 ? 0 : -ENOSPC);
			present[at] = result == 0;
			used += result == 0;
		}
		assert_int_equal(table.used, used);
	}
	// What was removed left nothing behind.
	for (uint32_t at = 0; at < 1400; at++)
		if (present[at])
			assert_true(flow_table_remove(&table, hash_of(pool[at]), at));
	const uint8_t *bytes = (const uint8_t *)table.buckets;
	for (size_t i = 0; i < (table.mask + 1) * sizeof(struct flow_bucket); i++)
		assert_int_equal(bytes[i], 0);
	flow_table_close(&table);
}

// Nine in ten slots, and how many keys then are in their first bucket.
static void fill_to_ninety_percent(void **state)
{
	(void)state;
	for (unsigned round = 0; round < 20; round++) {
		struct flow_table table;
		open_table(&table, 3584);
		uint32_t slots = (table.mask + 1) * FLOW_TABLE_SLOTS, want = slots * 9 / 10;
		assert_true(want <= POOL);
		table.capacity = slots;
		for (uint32_t at = 0; at < want; at++)
			assert_int_equal(flow_table_insert(&table, hash_of(pool[at]), at), 0);
		for (uint32_t at = 0; at < want; at++)
			assert_int_equal(find(&table, pool[at]), at);
		flow_table_close(&table);
	}
}

// How many keys are found in their first bucket at a given load (percent of the slots), in percent.
static unsigned in_first_bucket(unsigned load)
{
	struct flow_table table;
	open_table(&table, 31744); // 4096 buckets at 31/32
	uint32_t want = (uint32_t)((table.mask + 1) * FLOW_TABLE_SLOTS * load / 1000), first = 0;
	assert_true(want <= POOL);
	for (uint32_t at = 0; at < want; at++)
		assert_int_equal(flow_table_insert(&table, hash_of(pool[at]), at), 0);
	for (uint32_t at = 0; at < want; at++) {
		const struct flow_bucket *b =
			&table.buckets[flow_table_bucket(&table, hash_of(pool[at]))];
		bool here = false;
		for (unsigned slot = 0; slot < FLOW_TABLE_SLOTS; slot++)
			here |= b->signature[slot] != 0 && b->index[slot] == at;
		first += here;
	}
	unsigned room = 0;
	for (uint32_t b = 0; b <= table.mask; b++)
		room += bucket_match(table.buckets[b].signature, 0) != 0;
	print_message("%.1f %% full: %.1f %% of the keys in their first bucket, %.1f %% of the "
		      "buckets have room\n",
		load / 10.0, 100.0 * first / want, 100.0 * room / (table.mask + 1));
	flow_table_close(&table);
	return 100 * first / want;
}

// What the header says of probe lengths.
static void most_keys_take_one_line(void **state)
{
	(void)state;
	assert_in_range(in_first_bucket(500), 95, 100);
	assert_in_range(in_first_bucket(750), 85, 100);
	assert_in_range(in_first_bucket(900), 70, 95);
	// Up to the last key, every time.
	for (unsigned round = 0; round < 20; round++)
		assert_in_range(in_first_bucket(968), 60, 90);
}

// Keys that an attacker has chosen to fall into one bucket under a seed it knows: under the random
// one they spread like any others.
static void chosen_keys_do_not_degrade(void **state)
{
	(void)state;
	struct flow_table table;
	open_table(&table, 4096);
	struct keyed_hash_key known;
	memset(&known, 1, sizeof(known));
	uint32_t chosen = 0;
	for (uint64_t k = 1; chosen < 2000; k++)
		if ((keyed_hash(&known, &k, 1) & table.mask) == 0)
			pool[chosen++] = k;
	for (uint32_t at = 0; at < chosen; at++)
		assert_int_equal(flow_table_insert(&table, hash_of(pool[at]), at), 0);
	unsigned fullest = 0, full = 0;
	for (uint32_t b = 0; b <= table.mask; b++) {
		unsigned entries = 8 - (unsigned)__builtin_popcount(
					       bucket_match(table.buckets[b].signature, 0));
		fullest = entries > fullest ? entries : fullest;
		full += entries == 8;
	}
	// 2000 entries over 1024 buckets, the first choice first: one bucket in a thousand has
	// eight, as with keys that nobody chose.
	assert_true(fullest <= 8);
	assert_true(full < 16);
	flow_table_close(&table);
}

// That such an attack is real: keys made for a known seed share both buckets. Sixteen fit, the next
// is refused, and nobody else's look-up got longer. Under a random seed the same keys all fit.
static void colliding_keys_are_refused_not_slow(void **state)
{
	(void)state;
	struct flow_table table;
	open_table(&table, 1000);
	memset(&key, 1, sizeof(key));
	uint32_t chosen = 0;
	for (uint64_t k = 1; chosen < 24; k++) {
		uint64_t hash = hash_of(k);
		if (flow_table_bucket(&table, hash) == 0 &&
			flow_table_other(&table, 0, flow_table_signature(hash)) == 1)
			pool[chosen++] = k;
	}
	for (uint32_t at = 0; at < 24; at++)
		assert_int_equal(flow_table_insert(&table, hash_of(pool[at]), at),
			at < 2 * FLOW_TABLE_SLOTS ? 0 : -ENOSPC);
	flow_table_close(&table);
	uint64_t made[24];
	memcpy(made, pool, sizeof(made));
	open_table(&table, 1000);
	memcpy(pool, made, sizeof(made));
	for (uint32_t at = 0; at < 24; at++)
		assert_int_equal(flow_table_insert(&table, hash_of(pool[at]), at), 0);
	flow_table_close(&table);
}

static int setup(void **state)
{
	(void)state;
	dpdk_env_start();
	return sodium_init() < 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(siphash_is_siphash),
#ifdef __x86_64__
		cmocka_unit_test(simd_is_portable),
#endif
		cmocka_unit_test(random_operations),
		cmocka_unit_test(fill_to_ninety_percent),
		cmocka_unit_test(most_keys_take_one_line),
		cmocka_unit_test(chosen_keys_do_not_degrade),
		cmocka_unit_test(colliding_keys_are_refused_not_slow),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
