// SPDX-License-Identifier: BSD-3-Clause
// The power goes at the moment when the store has answered: what the disk has then is all that is
// left. Letters, files and prekeys that were answered are there, and nothing comes back that was
// given away.
//
//     store -- ext4 -- loop device -- image -- copy -- ext4 -- the same store, a moment later
//
// test_store_crash and test_store_files_crash cut the power at other moments, without a disk.
#include "tests/unit/fixtures/file_world.h"
#include "tests/unit/fixtures/prekey_store.h"
#include "tests/unit/fixtures/raw_disk.h"

static void open_world(struct store_world *world)
{
	char error[STORE_ERROR_SIZE];
	if (world_open(world, error) != 0)
		fail_msg("%s", error);
}

// The store goes on in a copy of the disk, without what it has not synced.
static void cut_power(struct store_world *world)
{
	char command[256];
	snprintf(command, sizeof(command), "cp --sparse=always %s %s/copy && mkdir %s/after",
		disk_image, disk_folder, disk_folder);
	assert_int_equal(system(command), 0);
	world_close(world);
	umount2(disk_mounted, MNT_DETACH);
	snprintf(command, sizeof(command), "mount -o loop %s/copy %s", disk_folder, disk_mounted);
	assert_int_equal(system(command), 0);
	open_world(world);
}

static int begin(void **state)
{
	static struct store_world world;
	if (disk_make(NULL) != 0)
		return -1;
	world_make_in(&world, disk_mounted);
	world.config.blobs = 50;
	open_world(&world);
	*state = &world;
	return 0;
}

static int end(void **state)
{
	world_close(*state);
	return disk_remove(NULL);
}

static void test_letters(void **state)
{
	struct store_world *world = *state;
	assert_int_equal(world_put(world, 1, 1, 3, 0, NULL), 0);
	cut_power(world);
	assert_int_equal(world_pull(world, 1, WORLD_EPOCH, 0, 9), 3);
	for (unsigned i = 0; i < 3; i++)
		assert_true(world_found(world, i, i + 1));
}

static void test_file(void **state)
{
	struct store_world *world = *state;
	assert_int_equal(file_announce(world, 1, WORLD_EPOCH, 1, 1), 0);
	assert_int_equal(file_put(world, 1, WORLD_EPOCH, 2), 0);
	cut_power(world);
	assert_int_equal(file_announce(world, 1, WORLD_EPOCH, 1, 1), 0);
	assert_int_equal(file_filed.stored, 2 * FILE_BLOCK);
	assert_int_equal(file_put(world, 1, WORLD_EPOCH, 2), 0);
	assert_int_equal(file_get(world, 1, WORLD_EPOCH, 1), 0);
}

static void test_prekeys(void **state)
{
	struct store_world *world = *state;
	assert_int_equal(prekey_batch_leave(world, 1, MONTH, 1, 0, 3), 0);
	assert_int_equal(prekey_batch_get(world, 1, 7, true), 0);
	assert_int_equal(got.item, 0);
	cut_power(world);
	assert_int_equal(prekey_batch_get(world, 1, 8, true), 0);
	assert_int_equal(got.bundle, 1);
	assert_int_equal(got.item, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_letters, begin, end),
		cmocka_unit_test_setup_teardown(test_file, begin, end),
		cmocka_unit_test_setup_teardown(test_prekeys, begin, end),
	};
	if (sodium_init() < 0)
		return 1;
	return disk_works() ? cmocka_run_group_tests(tests, NULL, NULL) : DISK_SKIPPED;
}
