// SPDX-License-Identifier: BSD-3-Clause
// The work of one step of the event loop does not grow with the tables of relay-services.
// wrap: letter_table_free
// wrap: letter_index_write
// wrap: letter_index_delete
#include "services/wake/rations.h"
#include "tests/unit/fixtures/store_world.h"

enum { MANY = 1 << 17, MARKS = MANY / 4, DAY_MS = 86400000 };

static struct store_entry entry_of(uint32_t number)
{
	static const uint8_t key[16];
	const uint32_t queue = number % MARKS;
	struct store_entry entry = {.counter = number};
	crypto_shorthash_siphashx24(entry.mark, (const uint8_t *)&queue, sizeof(queue), key);
	return entry;
}

// Adds a letter. Returns how many older letters that has moved or linked anew.
static unsigned count_changes(struct letter_table *table, const struct store_entry *entry)
{
	static uint32_t links[MANY];
	const uintptr_t place = (uintptr_t)table->entries;
	const uint32_t count = table->count;
	unsigned changes = 0;
	for (uint32_t i = 0; i < count; i++)
		links[i] = table->older[i];
	assert_int_equal(letter_table_reserve(table, 1), 0);
	letter_table_add(table, entry);
	for (uint32_t i = 0; i < count; i++)
		changes += links[i] != table->older[i] || place != (uintptr_t)table->entries;
	return changes;
}

static void test_a_letter_changes_few_others(void **state)
{
	struct letter_table table = {0};
	(void)state;
	for (uint32_t i = 0; i < MANY - 1000; i++) {
		const struct store_entry entry = entry_of(i);
		if (table.count == table.room || i % 1024 == 0)
			assert_in_range(count_changes(&table, &entry), 0, 32);
		else
			letter_table_add(&table, &entry);
	}
	for (uint32_t i = 0; i < table.count; i++) {
		unsigned length = 0;
		for (uint32_t number = i + 1; number != 0; number = table.older[number - 1])
			length++;
		assert_in_range(length, 1, 32);
		assert_int_equal(letter_table_older(&table, i + 1), i < MARKS ? 0 : i + 1 - MARKS);
		if (i + MARKS >= table.count)
			assert_int_equal(letter_table_newest(&table, table.entries[i].mark), i + 1);
	}
	letter_table_free(&table);
}

static void add_tokens(struct rations *rations, uint64_t now)
{
	for (uint64_t number = now; number < now + MANY; number++) {
		const unsigned before = rations->count;
		struct ration_id id = {0};
		memcpy(id.hash, &number, sizeof(number));
		assert_int_equal(rations_take(rations, id, 1, now), 0);
		assert_in_range(before + 1 - rations->count, 0, 4);
	}
}

static void test_tokens_are_swept_in_small_steps(void **state)
{
	struct rations rations;
	(void)state;
	rations_open(&rations);
	add_tokens(&rations, 0);
	rations_sweep(&rations, DAY_MS);
	assert_in_range(MANY - rations.count, 1, RATIONS_SWEPT_MAX);
	add_tokens(&rations, DAY_MS);
	assert_int_equal(rations.count, MANY); // the new tokens have replaced the old ones
	rations_close(&rations);
}

// ---- the end of a part ----

static _Thread_local unsigned handled; // letters
static uv_barrier_t sorted;

void __real_letter_table_free(struct letter_table *table);
void __wrap_letter_table_free(struct letter_table *table)
{
	handled += table->count;
	__real_letter_table_free(table);
}

void __real_letter_index_delete(struct letter_index *index, uint32_t at);
void __wrap_letter_index_delete(struct letter_index *index, uint32_t at)
{
	handled++;
	__real_letter_index_delete(index, at);
}

// Lets the test delete letters between two waits.
int __real_letter_index_write(int folder, const struct letter_table *table, uint32_t highest);
int __wrap_letter_index_write(int folder, const struct letter_table *table, uint32_t highest)
{
	const int result = __real_letter_index_write(folder, table, highest);
	uv_barrier_wait(&sorted);
	uv_barrier_wait(&sorted);
	return result;
}

static void test_threads_retire_the_tables(void **state)
{
	enum { QUEUES = 200 };
	char error[STORE_ERROR_SIZE];
	struct store_world world;
	(void)state;
	handled = 0;
	uv_barrier_init(&sorted, 2);
	world_make(&world);
	assert_int_equal(world_open(&world, error), 0);
	for (unsigned queue = 0; queue < QUEUES; queue++)
		assert_int_equal(world_put(&world, queue, 0, 1, 0, NULL), 0);
	world_tick(&world, WORLD_EPOCH + 1);
	assert_int_equal(world_put(&world, 1, 1, 1, 0, NULL), 0); // into a part that ends empty
	do {
		uv_run(&world.loop, UV_RUN_NOWAIT);
		store_tick(world.store, WORLD_EPOCH + 2);
	} while (world_local(&world)->parts[0]->state != PART_SORTING);
	uv_barrier_wait(&sorted);
	for (unsigned queue = 1; queue < QUEUES; queue++)
		world_pull(&world, queue, WORLD_EPOCH, UINT64_MAX, 1);
	uv_barrier_wait(&sorted);
	world_tick(&world, WORLD_EPOCH + 3);
	assert_int_equal(world_local(&world)->part_count, 1);
	for (unsigned queue = 0; queue < QUEUES; queue++)
		assert_int_equal(world_pull(&world, queue, WORLD_EPOCH, 0, 1), queue == 0);
	world_close(&world);
	world_remove(&world);
	uv_barrier_destroy(&sorted);
	assert_int_equal(handled, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_letter_changes_few_others),
		cmocka_unit_test(test_tokens_are_swept_in_small_steps),
		cmocka_unit_test(test_threads_retire_the_tables),
	};
	return sodium_init() < 0 || cmocka_run_group_tests(tests, NULL, NULL);
}
