// SPDX-License-Identifier: BSD-3-Clause
// What a thief of the disk can read. The store lies on an ext4 file system of its own, on a loop
// device. The thief has its raw image, with all that was ever written and not overwritten. He takes
// each copy of the chain that lies anywhere, and tries its keys on everything that may be a letter.
//
//     store -- ext4 -- loop device -- image <== thief
//
// Letters that wait for their owners can be read like this, which shows that the thief knows how.
#include "services/store/chain.h"
#include "tests/unit/fixtures/file_world.h"
#include "tests/unit/fixtures/raw_disk.h"

#include <fcntl.h>
#include <sys/mman.h>

enum { UNIT = 1024, CHAIN_PAGE = 4096 };

// ---- the thief ----

// Whether there is a whole copy of a chain; *chain is then what the store would read from it.
static bool take_chain(const uint8_t *bytes, struct chain *chain)
{
	uint8_t page[CHAIN_PAGE] = {0};
	if (memcmp(bytes, "chain 1", 8) != 0)
		return false;
	memcpy(page, bytes, UNIT);
	int there = open(disk_beside, O_RDONLY | O_DIRECTORY);
	int file = openat(there, "chain", O_RDWR | O_CREAT | O_TRUNC, 0600);
	assert_int_equal(write(file, page, sizeof(page)), sizeof(page));
	close(file);
	const bool whole = chain_open(chain, there, 0, false) == 0;
	close(there);
	return whole;
}

// Letters that one chain opens.
static unsigned letters_with(const uint8_t *disk, const struct chain *chain, uint32_t now)
{
	static uint8_t letter[LETTER_HEADER_SIZE + SERVICES_LETTER_MAX];
	unsigned count = 0;
	for (uint32_t epoch = chain->epoch; epoch <= now; epoch++) {
		struct part part = {.epoch = epoch};
		assert_true(chain_keys_of(chain, epoch, &part.keys));
		for (size_t at = 0; at + sizeof(letter) < DISK_SIZE; at += UNIT) {
			if (sodium_is_zero(disk + at, LETTER_HEADER_SIZE))
				continue;
			memcpy(letter, disk + at, sizeof(letter));
			count += part_unseal(&part, letter, sizeof(letter));
		}
	}
	return count;
}

// Whether the first block of a chunk that lies there opens. It has the key of a later epoch.
static bool opens(const uint8_t *bytes, const struct chain *chain, uint32_t now)
{
	int there = open(disk_beside, O_RDONLY | O_DIRECTORY);
	int file = openat(there, "chunk", O_RDWR | O_CREAT | O_TRUNC, 0600);
	uint8_t *block = malloc(CHUNK_SEALED_SIZE);
	bool found = false;
	assert_true(write(file, bytes, CHUNK_HEADER_SIZE + CHUNK_SEALED_SIZE) > 0);
	close(file);
	for (uint32_t epoch = chain->epoch; epoch <= now + SERVICES_CHUNK_EPOCHS; epoch++) {
		struct chain_keys keys;
		struct chunk chunk;
		assert_true(chain_keys_of(chain, epoch, &keys));
		if (chunk_open_readonly(&chunk, there, "chunk", keys.seal) != 0)
			break;
		found |= chunk_read(&chunk, 0, block) == 0;
		chunk_close(&chunk);
	}
	free(block);
	close(there);
	return found;
}

static unsigned files_with(const uint8_t *disk, const struct chain *chain, uint32_t now)
{
	unsigned count = 0;
	for (size_t at = 0; at + CHUNK_HEADER_SIZE + CHUNK_SEALED_SIZE < DISK_SIZE;
		at += CHAIN_PAGE)
		count += memcmp(disk + at, CHUNK_FORM, sizeof(CHUNK_FORM)) == 0 &&
			 opens(disk + at, chain, now);
	return count;
}

// Letters and files that can be read from the raw image.
static unsigned readable(const struct store_world *world)
{
	int there = open(disk_mounted, O_RDONLY | O_DIRECTORY), file = open(disk_image, O_RDONLY);
	assert_int_equal(syncfs(there), 0);
	close(there);
	const uint8_t *disk = mmap(NULL, DISK_SIZE, PROT_READ, MAP_SHARED, file, 0);
	assert_ptr_not_equal(disk, MAP_FAILED);
	close(file);
	unsigned most = 0, chains = 0;
	uint32_t oldest = UINT32_MAX;
	for (size_t at = 0; at + CHAIN_PAGE <= DISK_SIZE; at += UNIT) {
		struct chain chain;
		if (!take_chain(disk + at, &chain))
			continue;
		// The oldest one leads to the keys of all others.
		if (chain.epoch < oldest)
			most = letters_with(disk, &chain, world->epoch) +
			       files_with(disk, &chain, world->epoch);
		oldest = chain.epoch < oldest ? chain.epoch : oldest;
		chain_close(&chain);
		chains++;
	}
	assert_true(chains >= 2);
	munmap((void *)(uintptr_t)disk, DISK_SIZE);
	return most;
}

// ---- the store ----

static void open_world(struct store_world *world)
{
	char error[STORE_ERROR_SIZE];
	if (world_open(world, error) != 0)
		fail_msg("%s", error);
}

static void put(struct store_world *world, unsigned queue, unsigned number, unsigned count)
{
	int results[SERVICES_PUT_COUNT];
	assert_int_equal(world_put(world, queue, number, count, 0, results), 0);
	for (unsigned i = 0; i < count; i++)
		assert_int_equal(results[i], 0);
}

// All that its owner has at that moment.
static void acknowledge(struct store_world *world, unsigned queue, uint32_t epoch)
{
	const unsigned count = world_pull(world, queue, epoch, 0, WORLD_FOUND);
	assert_true(count > 0);
	world_pull(world, queue, epoch, world->found[count - 1].number, 0);
}

static void test_after_acknowledgement(void **state)
{
	(void)state;
	struct store_world world;
	world_make_in(&world, disk_mounted);
	open_world(&world);
	put(&world, 1, 0, 8);
	put(&world, 2, 10, 5);
	assert_int_equal(readable(&world), 13);
	acknowledge(&world, 1, WORLD_EPOCH);
	assert_int_equal(readable(&world), 5);
	// The last ones of a part are deleted, and at once the part is, too.
	world_tick(&world, WORLD_EPOCH + 2);
	acknowledge(&world, 2, WORLD_EPOCH);
	world_tick(&world, WORLD_EPOCH + 2);
	assert_int_equal(world_local(&world)->part_count, 0);
	assert_int_equal(readable(&world), 0);
	world_close(&world);
	world_remove(&world);
}

// ---- marks ----

enum { QUEUES = 12 };
static uint8_t marks[QUEUES][ENTRY_MARK_SIZE];

// Returns a bit for each queue whose mark the raw image holds.
static unsigned marks_on_disk(void)
{
	const int there = open(disk_mounted, O_RDONLY | O_DIRECTORY),
		  file = open(disk_image, O_RDONLY);
	static const uint8_t zeros[CHAIN_PAGE];
	uint8_t page[CHAIN_PAGE];
	unsigned found = 0;
	assert_int_equal(syncfs(there), 0);
	while (read(file, page, sizeof(page)) == sizeof(page))
		for (unsigned i = 0; i < QUEUES && memcmp(page, zeros, sizeof(page)) != 0; i++)
			found |=
				memmem(page, sizeof(page), marks[i], ENTRY_MARK_SIZE) ? 1u << i : 0;
	close(there);
	close(file);
	return found;
}

static void fill_sorted(struct store_world *world)
{
	uint8_t address[32];
	world_make_in(world, disk_mounted);
	open_world(world);
	for (unsigned i = 0; i < QUEUES; i++) {
		put(world, i, 10 * i, 1 + i % 3);
		letter_address(i, address);
		part_mark(world_local(world)->parts[0], address, marks[i]);
	}
	assert_int_equal(marks_on_disk(), (1u << QUEUES) - 1);
	world_tick(world, WORLD_EPOCH + 2);
}

static void test_marks(void **state)
{
	(void)state;
	struct store_world world;
	fill_sorted(&world);
	for (unsigned i = QUEUES; i-- > 0;) {
		assert_int_equal(world_pull(&world, i, WORLD_EPOCH, 0, 9), 1 + i % 3);
		acknowledge(&world, i, WORLD_EPOCH);
		world_tick(&world, WORLD_EPOCH + 2);
		assert_int_equal(marks_on_disk(), (1u << i) - 1);
	}
	world_close(&world);
	world_remove(&world);
}

// A power cut, or an earlier release, has left marks in deleted entries, also out of order.
static void test_marks_at_start(void **state)
{
	(void)state;
	struct store_world world;
	fill_sorted(&world);
	for (unsigned i = 2; i < QUEUES; i++)
		acknowledge(&world, i, WORLD_EPOCH);
	const struct letter_index *index = &world_local(&world)->parts[0]->index;
	for (uint32_t i = 1; i < index->count; i++)
		if (!entry_live(&index->entries[i]))
			memcpy(index->entries[i].mark, marks[i % QUEUES], ENTRY_MARK_SIZE);
	world_close(&world);
	open_world(&world);
	assert_int_equal(marks_on_disk(), 3);
	assert_int_equal(store_counts(world.store).mended, 0);
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(world_pull(&world, i, WORLD_EPOCH, 0, 9), 1 + i);
	world_close(&world);
	world_remove(&world);
}

// ---- files, free space and expiry ----

static void test_files(void **state)
{
	(void)state;
	struct store_world world;
	world_make_in(&world, disk_mounted);
	world.config.blobs = 50;
	open_world(&world);
	for (unsigned number = 1; number <= 3; number++) {
		assert_int_equal(file_announce(&world, number, WORLD_EPOCH, 0, 1), 0);
		assert_int_equal(file_put(&world, number, WORLD_EPOCH, 1), 0);
	}
	assert_int_equal(readable(&world), 3);
	assert_int_equal(file_release(&world, 1, WORLD_EPOCH, 1), 0); // by its reader
	assert_int_equal(readable(&world), 2);
	assert_int_equal(file_release(&world, 2, WORLD_EPOCH, 0), 0); // by its writer
	assert_int_equal(readable(&world), 1);
	for (uint32_t epoch = 1; epoch <= world.config.epochs + SERVICES_CHUNK_EPOCHS + 1; epoch++)
		world_tick(&world, WORLD_EPOCH + epoch);
	assert_int_equal(readable(&world), 0);
	world_close(&world);
	world_remove(&world);
}

// Deleted letters give their room back while others beside them wait.
static void test_room_comes_back(void **state)
{
	(void)state;
	struct store_world world;
	struct stat before, after;
	char path[96];
	world_make_in(&world, disk_mounted);
	world.config.count = 300;
	open_world(&world);
	for (unsigned i = 0; i < 4; i++)
		put(&world, 1, 1000 + 64 * i, 64);
	put(&world, 2, 2000, 3);
	world_tick(&world, WORLD_EPOCH + 2);
	snprintf(path, sizeof(path), "%s/letters/%d.0/letters", world.folder, WORLD_EPOCH);
	assert_int_equal(stat(path, &before), 0);
	for (unsigned i = 0; i < 2; i++)
		acknowledge(&world, 1, WORLD_EPOCH);
	world_tick(&world, WORLD_EPOCH + 2);
	assert_int_equal(stat(path, &after), 0);
	assert_int_equal(before.st_size, after.st_size);
	assert_int_equal((before.st_blocks - after.st_blocks) / 2, 256); // KiB
	assert_int_equal(readable(&world), 3);
	assert_int_equal(world_pull(&world, 2, WORLD_EPOCH, 0, 9), 3);
	world_close(&world);
	open_world(&world);
	assert_int_equal(world_pull(&world, 2, WORLD_EPOCH, 0, 9), 3);
	world_close(&world);
	world_remove(&world);
}

static void test_after_expiry(void **state)
{
	(void)state;
	struct store_world world;
	world_make_in(&world, disk_mounted);
	open_world(&world);
	put(&world, 1, 3000, 8);
	world_tick(&world, WORLD_EPOCH + 1);
	put(&world, 1, 3010, 4);
	assert_int_equal(readable(&world), 12);
	for (uint32_t epoch = 2; epoch <= world.config.epochs + 1; epoch++)
		world_tick(&world, WORLD_EPOCH + epoch);
	assert_int_equal(readable(&world), 4);
	world_tick(&world, WORLD_EPOCH + world.config.epochs + 2);
	assert_int_equal(readable(&world), 0);
	world_close(&world);
	world_remove(&world);
}

int main(void)
{
#define ON_DISK(test) cmocka_unit_test_setup_teardown(test, disk_make, disk_remove)
	const struct CMUnitTest tests[] = {
		ON_DISK(test_after_acknowledgement),
		ON_DISK(test_room_comes_back),
		ON_DISK(test_after_expiry),
		ON_DISK(test_files),
		ON_DISK(test_marks),
		ON_DISK(test_marks_at_start),
	};
	if (sodium_init() < 0)
		return 1;
	return disk_works() ? cmocka_run_group_tests(tests, NULL, NULL) : DISK_SKIPPED;
}
