// SPDX-License-Identifier: BSD-3-Clause
// What `relayctl store check` finds in a store, while it is in use; that following its advice
// helps; and that a store of format 1 opens.
#include "services/store/check.h"

#include "tests/unit/fixtures/file_world.h"
#include "tests/unit/fixtures/prekey_store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

static struct store_world world;
static char told[4][2048];
static unsigned told_count;

static void open_world(void)
{
	char error[STORE_ERROR_SIZE];
	if (world_open(&world, error) != 0)
		fail_msg("%s", error);
}

static void tell(void *context, const char *text)
{
	(void)context;
	assert_in_range(told_count, 0, 3);
	snprintf(told[told_count++], sizeof(*told), "%s", text);
}

static struct store_checked check(int expected)
{
	struct store_checked checked;
	char error[STORE_ERROR_SIZE] = "";
	told_count = 0;
	const int result = store_check(world.folder, tell, NULL, &checked, error);
	if (result != expected)
		fail_msg("%d: %s %s", result, error, told[0]);
	return checked;
}

// Letters 1 to 5 of one owner and 11 to 13 of another, of which 1 and 2 are deleted: in a part that
// is sorted, and in one that is open. A file of two blocks and one that is not whole. Two owners'
// prekeys.
static void fill(void)
{
	open_world();
	assert_int_equal(world_put(&world, 1, 1, 3, 0, NULL), 0);
	assert_int_equal(world_put(&world, 2, 11, 2, 1, NULL), 0);
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, 1), 1);
	world_pull(&world, 1, WORLD_EPOCH, world.found[0].number, 0);
	world_close(&world);
	open_world();
	assert_int_equal(world_put(&world, 1, 4, 2, 2, NULL), 0);
	assert_int_equal(world_put(&world, 2, 13, 1, 0, NULL), 0);
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, 1), 1);
	world_pull(&world, 1, WORLD_EPOCH, world.found[0].number, 0);
	for (unsigned number = 1; number <= 2; number++) {
		assert_int_equal(file_announce(&world, number, WORLD_EPOCH, 1, 1), 0);
		assert_int_equal(file_put(&world, number, WORLD_EPOCH, 6 - 2 * number), 0);
	}
	assert_int_equal(prekey_batch_leave(&world, 1, MONTH, 1, 0, 20), 0);
	assert_int_equal(prekey_batch_leave(&world, 2, MONTH, 1, 100, 3), 0);
	assert_int_equal(prekey_batch_get(&world, 1, 7, true), 0);
}

static int setup(void **state)
{
	(void)state;
	world_make(&world);
	world.config.blobs = 50;
	fill();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	if (world.store)
		world_close(&world);
	world_remove(&world);
	return 0;
}

static void test_whole(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		const struct store_checked checked = check(0);
		assert_int_equal(checked.letters, 6);
		assert_int_equal(checked.chunks, 1);
		assert_int_equal(checked.blocks, 4);
		assert_int_equal(checked.bundles, 2);
		assert_int_equal(checked.items, 22);
		assert_int_equal(told_count, 0);
		if (i == 0)
			world_close(&world); // the same without the program
	}
}

// Overwrites a byte of a file, or of the only one in a folder.
static void damage(const char *name, off_t at)
{
	char path[512];
	uint8_t byte;
	snprintf(path, sizeof(path), "%s/%s", world.folder, name);
	DIR *folder = opendir(path);
	for (struct dirent *item; folder && (item = readdir(folder));)
		if (item->d_name[0] != '.')
			snprintf(path, sizeof(path), "%s/%s/%.100s", world.folder, name,
				item->d_name);
	if (folder)
		closedir(folder);
	int fd = open(path, O_RDWR);
	assert_int_equal(pread(fd, &byte, 1, at), 1);
	byte ^= 0x80;
	assert_int_equal(pwrite(fd, &byte, 1, at), 1);
	close(fd);
}

static void test_damaged(void **state)
{
	(void)state;
	damage("letters/500000.0/letters", 2048 + 500); // letter 3
	damage("letters/500000.1/letters", 16384 + 99); // letter 5
	damage("blobs/500000", 4096 + 2 * STORE_BLOCK_ROOM + 8);
	damage("piles/694/items", 5 * 1748 + 3);
	const struct store_checked checked = check(-EBADMSG);
	assert_int_equal(checked.letters, 4);
	assert_int_equal(checked.damaged_letters, 2);
	assert_int_equal(checked.lost_letters, 0);
	assert_int_equal(checked.damaged_chunks, 1);
	assert_int_equal(checked.damaged_prekeys, 1);
	assert_int_equal(checked.items, 21);
	assert_int_equal(told_count, 4);
}

// An entry with another mark: the letter is whole, but its owner does not get it.
static void test_lost(void **state)
{
	char path[128];
	(void)state;
	world_close(&world);
	open_world(); // which sorts the second part
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, 9), 3);
	world_close(&world);
	// Two letters have the same address. The third is alone, so the order stays.
	snprintf(path, sizeof(path), "%s/letters/500000.1/index", world.folder);
	int fd = open(path, O_RDWR);
	struct store_entry entries[4];
	assert_int_equal(read(fd, entries, sizeof(entries)), sizeof(entries));
	const unsigned alone = memcmp(entries[1].mark, entries[2].mark, 16) == 0 ? 3 : 1;
	entries[alone].mark[15] ^= 1;
	assert_int_equal(pwrite(fd, entries, sizeof(entries), 0), sizeof(entries));
	close(fd);
	open_world();
	assert_int_not_equal(
		world_pull(&world, 1, WORLD_EPOCH, 0, 9) + world_pull(&world, 2, WORLD_EPOCH, 0, 9),
		6);
	const struct store_checked checked = check(-EBADMSG);
	assert_int_equal(checked.lost_letters, 1);
	assert_int_equal(checked.damaged_letters, 0);
	assert_int_equal(told_count, 1);
	assert_non_null(strstr(told[0], "delete that file"));
	world_close(&world);
	assert_int_equal(unlink(path), 0);
	open_world();
	check(0);
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, 9), 3);
	assert_int_equal(world_pull(&world, 2, WORLD_EPOCH, 0, 9), 3);
}

// An index that contradicts itself is made anew at the next start.
static void test_damaged_index(void **state)
{
	(void)state;
	static const off_t places[] = {0, 8, 15, 27, 32 + 27, 32 + 31};
	world_close(&world);
	open_world();
	for (unsigned i = 0; i < sizeof(places) / sizeof(*places); i++) {
		world_close(&world);
		damage("letters/500000.0/index", places[i]);
		open_world();
		assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, 9), 3);
		assert_int_equal(world_pull(&world, 2, WORLD_EPOCH, 0, 9), 3);
		assert_int_equal(store_counts(world.store).letters, 6);
		assert_int_equal(store_counts(world.store).mended, 1);
	}
	check(0);
}

static void damage_leaf(off_t page)
{
	char path[128];
	uint8_t kind;
	snprintf(path, sizeof(path), "%s/piles/%d/records", world.folder, MONTH);
	int fd = open(path, O_RDWR);
	assert_int_equal(pread(fd, &kind, 1, page + 10), 1); // there is one before the end
	if (kind == 2)
		assert_int_equal(pwrite(fd, "\xFF", 1, page + 13), 1);
	close(fd);
}

// A page of LMDB that leads to records: the others stay, and owners of these leave new ones.
static void test_damaged_records(void **state)
{
	(void)state;
	for (unsigned who = 10; who < 200; who++)
		assert_int_equal(prekey_batch_leave(&world, who, MONTH, 1, 0, 0), 0);
	for (off_t page = 2; store_counts(world.store).mended == 0; page++) {
		world_close(&world);
		damage_leaf(page * 4096); // it may be free
		open_world();
		prekey_batch_left(&world, 10, MONTH);
	}
	unsigned left = 0, lost = 0;
	for (unsigned who = 10; who < 200; who++) {
		const int result = prekey_batch_left(&world, who, MONTH);
		assert_true(result == 0 || result == -ENOENT);
		left += result == 0;
		lost += result != 0;
		assert_int_equal(prekey_batch_leave(&world, who, MONTH, 2, who, 1), 0);
	}
	assert_int_equal(store_counts(world.store).mended, 1);
	assert_true(left > 0 && lost > 0);
	assert_in_range(check(0).bundles, 190, 192);
}

static void test_no_store(void **state)
{
	struct store_checked checked;
	char error[STORE_ERROR_SIZE], path[96];
	(void)state;
	assert_int_equal(store_check("/dev/shm/none", tell, NULL, &checked, error), -ENOENT);
	assert_non_null(strstr(error, "/dev/shm/none"));
	world_close(&world);
	snprintf(path, sizeof(path), "%s/format", world.folder);
	FILE *file = fopen(path, "w");
	fputs("blindrelay store 2\n", file);
	fclose(file);
	assert_int_equal(store_check(world.folder, tell, NULL, &checked, error), -EPROTONOSUPPORT);
	assert_non_null(strstr(error, "another format"));
}

// ---- the store of format 1 ----

// tests/compat/store-1 was written when this format was new: letters 1 to 3 in a part that is
// sorted, of which 1 is deleted, and 4 and 5 in one that was still open; a file of two blocks that
// was fetched by one of two readers; prekeys, of which one item was taken. WRITE_STORE=FOLDER
// writes it anew.
static void write_store(const char *folder)
{
	char command[256];
	open_world();
	assert_int_equal(world_put(&world, 1, 1, 3, 0, NULL), 0);
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, 2), 2);
	world_pull(&world, 1, WORLD_EPOCH, world.found[0].number, 0);
	world_close(&world);
	open_world();
	assert_int_equal(world_put(&world, 1, 4, 2, 1, NULL), 0);
	assert_int_equal(file_announce(&world, 1, WORLD_EPOCH, 0, 2), 0);
	assert_int_equal(file_put(&world, 1, WORLD_EPOCH, 1), 0);
	assert_int_equal(file_release(&world, 1, WORLD_EPOCH, 2), 0);
	assert_int_equal(prekey_batch_leave(&world, 1, MONTH, 3, 0, 4), 0);
	assert_int_equal(prekey_batch_get(&world, 1, 7, true), 0);
	world_close(&world);
	snprintf(command, sizeof(command), "cp -r %s/. %s", world.folder, folder);
	assert_int_equal(system(command), 0);
}

static void test_format_1(void **state)
{
	char command[256];
	(void)state;
	world_make(&world);
	world.config.blobs = 50;
	if (getenv("WRITE_STORE"))
		write_store(getenv("WRITE_STORE"));
	snprintf(command, sizeof(command), "cp -r tests/compat/store-1/. %s", world.folder);
	assert_int_equal(system(command), 0);
	const struct store_checked checked = check(0);
	assert_int_equal(checked.letters + checked.chunks + checked.bundles, 4 + 1 + 1);
	open_world();
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, 9), 4);
	for (unsigned i = 0; i < 4; i++)
		assert_true(world_found(&world, i, i + 2));
	assert_int_equal(world_put(&world, 1, 6, 1, 0, NULL), 0);
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, world.found[3].number, 9), 1);
	assert_true(world_found(&world, 0, 6));
	assert_int_equal(file_get(&world, 1, WORLD_EPOCH, 1), 0);
	assert_int_equal(file_get(&world, 1, WORLD_EPOCH, 2), -ENOENT);
	assert_int_equal(prekey_batch_left(&world, 1, MONTH), 0);
	assert_int_equal(got.batch.version, 3);
	assert_int_equal(got.batch.left, 3);
	assert_int_equal(prekey_batch_get(&world, 1, 8, true), 0);
	assert_int_equal(got.bundle, 3);
	assert_int_equal(got.item, 1);
}

int main(void)
{
#define IN_STORE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
	const struct CMUnitTest tests[] = {
		IN_STORE(test_whole),
		IN_STORE(test_damaged),
		IN_STORE(test_lost),
		IN_STORE(test_damaged_index),
		IN_STORE(test_damaged_records),
		IN_STORE(test_no_store),
		cmocka_unit_test_teardown(test_format_1, teardown),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
