// SPDX-License-Identifier: BSD-3-Clause
// The store of letters on a disk that fails (store_crash.h), while a process puts and deletes some.
// Held: what was answered is there, once, and what was deleted stays deleted, except after a power
// cut.
//
// wrap: pwrite
// wrap: fdatasync
// wrap: fsync
// wrap: openat
// wrap: renameat
// wrap: renameat2
#include "tests/unit/fixtures/store_crash.h"

enum { LETTERS = 40 };

// ---- the story ----

// What the process that ends has told others, in memory that stays.
static struct told {
	bool answered[LETTERS], deleting[LETTERS], deleted[LETTERS];
} * told;

static void put(struct store_world *world, unsigned number, unsigned count)
{
	int results[SERVICES_PUT_COUNT];
	// Queue and size follow from the number.
	if (world_put(world, number / 4, number, count, (uint8_t)(number / 4 % 3), results) != 0)
		return;
	for (unsigned i = 0; i < count; i++)
		told->answered[number + i] = results[i] == 0 || results[i] == -EEXIST;
}

static void delete_first(struct store_world *world, unsigned number)
{
	if (!told->answered[number] || world_pull(world, number / 4, WORLD_EPOCH + 1, 0, 1) != 1)
		return;
	if (!world_found(world, 0, number))
		abort();
	told->deleting[number] = true;
	world_pull(world, number / 4, WORLD_EPOCH + 1, world->found[0].number, 0);
	told->deleted[number] = true;
}

static bool tell_story(struct store_world *world)
{
	char error[STORE_ERROR_SIZE];
	armed = true;
	if (world_open(world, error) != 0)
		return false;
	put(world, 0, 4);
	put(world, 4, 4);
	delete_first(world, 0);
	put(world, 8, 3);
	world_tick(world, WORLD_EPOCH + 1);
	put(world, 12, 4);
	delete_first(world, 4);
	world_close(world);
	if (world_open(world, error) != 0) // a new part, and the first ones are sorted
		return false;
	put(world, 16, 4);
	put(world, 8, 4); // three of them again
	delete_first(world, 12);
	world_tick(world, WORLD_EPOCH + 2);
	put(world, 20, 4);
	world_tick(world, WORLD_EPOCH + 3);
	delete_first(world, 16);
	world_close(world);
	return true;
}

static void demand(bool condition, const char *what, unsigned number)
{
	if (condition)
		return;
	fprintf(stderr, "letter %u %s\n", number, what);
	_exit(1);
}

static void check_letters(struct store_world *world)
{
	world->epoch = WORLD_EPOCH + 3;
	crash_open(world);
	for (unsigned number = 0; number < LETTERS; number++) {
		unsigned times = 0;
		world_pull(world, number / 4, WORLD_EPOCH + 1, 0, 99);
		for (unsigned i = 0; i < world->count; i++) {
			times += world_found(world, i, number);
			demand(i == 0 || world->found[i].number > world->found[i - 1].number,
				"has no number of its own", number);
		}
		demand(times <= 1, "is there twice", number);
		if (told->answered[number] && !told->deleting[number])
			demand(times == 1, "is lost", number);
		if (told->deleted[number] && failure != POWER_CUT)
			demand(times == 0, "was deleted, and is there again", number);
	}
	// New numbers are above those of letters that are gone.
	for (unsigned queue = 0; queue < 6; queue++) {
		demand(world_put(world, queue, 100 + queue, 1, 0, NULL) == 0, "is refused",
			100 + queue);
		world_pull(world, queue, WORLD_EPOCH + 3, 0, 99);
		demand(world_found(world, world->count - 1, 100 + queue), "is not the last one",
			100 + queue);
	}
	world_close(world);
}

static struct crash_story story = {.tell = tell_story, .look = check_letters, .most = 120};

static void test_killed(void **state)
{
	(void)state;
	crash_at_each(&story, KILLED, 7);
}

static void test_power_cut(void **state)
{
	(void)state;
	crash_at_each(&story, POWER_CUT, 5);
}

static void test_disk_full(void **state)
{
	(void)state;
	crash_at_each(&story, NO_SPACE, 13);
}

static void test_disk_breaks(void **state)
{
	(void)state;
	crash_at_each(&story, BROKEN, 13);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_killed),
		cmocka_unit_test(test_power_cut),
		cmocka_unit_test(test_disk_full),
		cmocka_unit_test(test_disk_breaks),
	};
	if (sodium_init() < 0)
		return 1;
	story.told = told = crash_memory(story.told_size = sizeof(*told));
	disk_open();
	return told == NULL ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
