// SPDX-License-Identifier: BSD-3-Clause
// Records in the store: versions, groups, expiry, and the end of a month.
#include "tests/unit/fixtures/store_world.h"

#include <errno.h>
#include <time.h>

enum { MONTH_EPOCHS = 720, MONTH = WORLD_EPOCH / MONTH_EPOCHS, PENDING = INT32_MAX, MANY = 600 };

static struct store_world world;
static uint8_t data[SERVICES_LETTER_MAX];

static struct store_change change(unsigned id, uint32_t month, size_t size)
{
	struct store_change made = {.key = {STORE_NAME, month, {0}}, .data = data, .size = size};
	letter_address(id, made.key.id);
	return made;
}

static int await(const int *result)
{
	while (*result == PENDING)
		uv_run(&world.loop, UV_RUN_ONCE);
	return *result;
}

static void on_done(void *context, int result)
{
	*(int *)context = result;
}

static void on_got(void *context, int result, const struct store_record *record)
{
	if (result == 0)
		assert_memory_equal(record->data, data, record->size);
	*(int *)context = result ? result : (int)record->size;
}

static int swap(const struct store_change *changes, unsigned count)
{
	int result = PENDING;
	const int refused = store_swap(world.store, changes, count, on_done, &result);
	return refused ? refused : await(&result);
}

// Returns the record's size, or the error.
static int get(const struct store_change *of)
{
	int result = PENDING;
	assert_int_equal(store_get(world.store, &of->key, on_got, &result), 0);
	return await(&result);
}

static void restart(void)
{
	char error[STORE_ERROR_SIZE];
	if (world.store)
		world_close(&world);
	assert_int_equal(world_open(&world, error), 0);
}

static int begin(void **state)
{
	(void)state;
	letter_body(1, data);
	world_make(&world);
	restart();
	return 0;
}

static int end(void **state)
{
	(void)state;
	world_close(&world);
	world_remove(&world);
	return 0;
}

static void test_versions(void **state)
{
	struct store_change one = change(1, MONTH, 1200), rival = change(1, MONTH, 7);
	int first = PENDING;
	(void)state;
	assert_int_equal(get(&one), -ENOENT);
	assert_int_equal(store_swap(world.store, &one, 1, on_done, &first), 0);
	assert_int_equal(swap(&rival, 1), -ESTALE);
	assert_int_equal(first, 0);
	restart();
	assert_int_equal(get(&one), 1200);
	rival.expected = 1;
	assert_int_equal(swap(&rival, 1), 0);
	assert_int_equal(swap(&rival, 1), -ESTALE);
	assert_int_equal(get(&one), 7);
	rival.key.kind = STORE_WAKE_TOKEN;
	assert_int_equal(get(&rival), -ENOENT);
	one.expected = STORE_ANY_VERSION;
	one.size = STORE_RECORD_MAX + 1;
	assert_int_equal(swap(&one, 1), -EMSGSIZE);
	one.size = 0;
	assert_int_equal(swap(&one, 1), 0);
	assert_int_equal(get(&one), -ENOENT);
}

// The changes before one that fails stay, and those behind it are not made.
static void test_order(void **state)
{
	struct store_change changes[5];
	(void)state;
	for (unsigned i = 0; i < 5; i++) {
		changes[i] = change(i, MONTH, 10);
		changes[i].expected = i == 2 ? 7 : STORE_ANY_VERSION;
	}
	assert_int_equal(swap(changes, 5), -ESTALE);
	for (unsigned i = 0; i < 5; i++)
		assert_int_equal(get(&changes[i]), i < 2 ? 10 : -ENOENT);
}

static void test_month_ends(void **state)
{
	const uint32_t months[] = {MONTH, MONTH + 1, MONTH + 2, STORE_LASTING};
	const struct store_change far = change(1, MONTH + 3, 1);
	struct store_change many[MANY];
	(void)state;
	for (unsigned i = 0; i < MANY; i++)
		many[i] = change(i, months[i % 4], STORE_RECORD_MAX - i);
	assert_int_equal(swap(many, MANY), 0);
	assert_int_equal(swap(&far, 1), -ERANGE);
	assert_true(world_has_month(&world, "records", MONTH));
	world.epoch += MONTH_EPOCHS;
	restart();
	world_tick(&world, world.epoch);
	for (int i = 0; i < MANY; i++)
		assert_int_equal(get(&many[i]), i % 4 ? STORE_RECORD_MAX - i : -ENOENT);
	assert_false(world_has_month(&world, "records", MONTH));
	assert_int_equal(swap(many, 1), -ERANGE);
}

static void test_expiry(void **state)
{
	struct store_change many[MANY];
	(void)state;
	for (unsigned i = 0; i < MANY; i++) {
		many[i] = change(i, STORE_LASTING, 900);
		many[i].expiry = (uint32_t)(time(NULL) + (i % 3 ? -10 : 10000));
	}
	assert_int_equal(swap(many, MANY), 0);
	assert_int_equal(store_counts(world.store).lasting, MANY);
	for (unsigned i = 0; i < 6; i++) {
		assert_int_equal(get(&many[i]), i % 3 ? -ENOENT : 900);
		store_tick(world.store, world.epoch);
	}
	for (unsigned i = 0; i < 4 * LASTING_SHARDS && store_counts(world.store).lasting > MANY / 3;
		i++)
		world_sweep(&world);
	assert_int_equal(store_counts(world.store).lasting, MANY / 3);
}

static void test_full(void **state)
{
	struct store_change old = change(1, MONTH, 10), added = change(2, MONTH, 10);
	(void)state;
	assert_int_equal(swap(&old, 1), 0);
	world.config.reserve = 100;
	restart();
	old.expected = 1;
	assert_int_equal(swap(&added, 1), -ENOSPC);
	assert_int_equal(swap(&old, 1), 0);
}

int main(void)
{
	const struct CMUnitTest both[] = {
		cmocka_unit_test_setup_teardown(test_versions, begin, end),
		cmocka_unit_test_setup_teardown(test_order, begin, end),
		cmocka_unit_test_setup_teardown(test_month_ends, begin, end),
		cmocka_unit_test_setup_teardown(test_expiry, begin, end),
	};
	const struct CMUnitTest local[] = {
		cmocka_unit_test_setup_teardown(test_full, begin, end),
	};
	return WORLD_RUN(both, local);
}
