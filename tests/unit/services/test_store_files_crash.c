// SPDX-License-Identifier: BSD-3-Clause
// Chunks of files on a disk that fails (store_crash.h), while a process writes some in pieces. The
// next one goes on where that has ended.
// Held: what was answered is there, and each chunk has its data in the end.
//
// wrap: pwrite
// wrap: fdatasync
// wrap: fsync
// wrap: openat
// wrap: renameat
// wrap: renameat2
#include "tests/unit/fixtures/file_world.h"
#include "tests/unit/fixtures/store_crash.h"

enum { CHUNKS = 4, BLOCKS = 4 }; // each of size 1

// What the process that ends has told others, in memory that stays.
static struct told {
	uint32_t stored[CHUNKS];
	bool releasing[CHUNKS], released[CHUNKS]; // the first of two readers
} * told;

static void put(struct store_world *world, unsigned number, unsigned blocks)
{
	if (file_put(world, number, WORLD_EPOCH, blocks) == 0)
		told->stored[number] = file_filed.stored;
}

static void release_first(struct store_world *world, unsigned number)
{
	told->releasing[number] = true;
	told->released[number] = file_release(world, number, WORLD_EPOCH, 1) == 0;
}

static bool tell_story(struct store_world *world)
{
	char error[STORE_ERROR_SIZE];
	armed = true;
	if (world_open(world, error) != 0)
		return false;
	for (unsigned number = 0; number < CHUNKS; number++) {
		file_announce(world, number, WORLD_EPOCH, 1, 2);
		put(world, number, 1 + number);
		put(world, number, BLOCKS - 1 - number);
	}
	release_first(world, 1);
	world_close(world);
	return true;
}

static void demand(bool condition, const char *what, unsigned number)
{
	if (condition)
		return;
	fprintf(stderr, "chunk %u %s: %d, %u bytes\n", number, what, file_filed.result,
		file_filed.stored);
	_exit(1);
}

static void go_on(struct store_world *world)
{
	crash_open(world);
	for (unsigned number = 0; number < CHUNKS; number++) {
		const bool answered = told->stored[number] == BLOCKS * FILE_BLOCK;
		if (answered) // before anything looks after it
			demand(file_get(world, number, WORLD_EPOCH, 2) == 0, "is lost", number);
		demand(file_announce(world, number, WORLD_EPOCH, 1, 2) == 0, "is refused", number);
		demand(file_filed.stored >= told->stored[number], "has lost data", number);
		const unsigned left = BLOCKS - file_filed.stored / FILE_BLOCK;
		if (left > 0)
			demand(file_put(world, number, WORLD_EPOCH, left) == 0, "does not go on",
				number);
		demand(file_get(world, number, WORLD_EPOCH, 2) == 0, "has other data", number);
		const int first = file_get(world, number, WORLD_EPOCH, 1);
		demand(told->releasing[number] || first == 0, "has lost a reader", number);
		demand(!told->released[number] || first == -ENOENT, "has a reader again", number);
	}
	demand(store_counts(world->store).chunks == CHUNKS, "and others are counted wrongly", 0);
	world_close(world);
}

static struct crash_story story = {.blobs = 50, .tell = tell_story, .look = go_on, .most = 70};

static void test_killed(void **state)
{
	(void)state;
	crash_at_each(&story, KILLED, 5);
}

static void test_power_cut(void **state)
{
	(void)state;
	crash_at_each(&story, POWER_CUT, 3);
}

static void test_disk_full(void **state)
{
	(void)state;
	crash_at_each(&story, NO_SPACE, 7);
}

static void test_disk_breaks(void **state)
{
	(void)state;
	crash_at_each(&story, BROKEN, 7);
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
