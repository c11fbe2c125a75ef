// SPDX-License-Identifier: BSD-3-Clause
// The store of letters: what is stored once, in which order it comes, what expires, and what can be
// read afterwards. test_store_crash.c has what goes wrong.
#include "services/store/chain.h"
#include "tests/unit/fixtures/store_world.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <sys/stat.h>
#include <time.h>

static void open_world(struct store_world *world)
{
	char error[STORE_ERROR_SIZE];
	assert_int_equal(world_open(world, error), 0);
}

static void test_put_and_pull(void **state)
{
	(void)state;
	struct store_world world;
	int results[3];
	world_make(&world);
	open_world(&world);
	for (uint8_t size = 0; size < SERVICES_LETTER_SIZES; size++)
		assert_int_equal(world_put(&world, 1, 10 + size, 1, size, results), 0);
	assert_int_equal(world_put(&world, 1, 11, 1, 1, results), 0);
	assert_int_equal(results[0], -EEXIST);
	assert_int_equal(world_pull(&world, 2, WORLD_EPOCH, 0, 9), 0); // another one's
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, 9), 3);
	const uint64_t before =
		world_is_local() ? (uint64_t)WORLD_EPOCH << 32 | world_local(&world)->first_number
				 : (uint64_t)(WORLD_EPOCH + 2) << 32;
	for (unsigned i = 0; i < 3; i++) {
		assert_true(world_found(&world, i, 10 + i));
		assert_int_equal(world.found[i].number, before + i + 1);
	}
	assert_int_equal(store_counts(world.store).letters, 3);
	assert_int_equal(store_counts(world.store).bytes, (1 + 4 + 16) * 1024);
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, world.found[0].number, 1), 1);
	assert_true(world_found(&world, 0, 11) && world.more);
	assert_int_equal(store_counts(world.store).letters, 2);
	// A deleted letter is not taken again, and numbers go on.
	assert_int_equal(world_put(&world, 1, 10, 1, 0, results), 0);
	assert_int_equal(results[0], -EEXIST);
	world_close(&world);
	open_world(&world);
	assert_int_equal(world_put(&world, 1, 20, 1, 0, results), 0);
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, 9), 3);
	assert_true(world_found(&world, 0, 11) && world_found(&world, 1, 12) &&
		    world_found(&world, 2, 20));
	assert_true(world.found[2].number > world.found[1].number);
	world_close(&world);
	world_remove(&world);
}

static void test_queue_is_bounded(void **state)
{
	(void)state;
	struct store_world world;
	int results[40];
	world_make(&world);
	world.config.count = 30;
	world.config.kib = 40;
	open_world(&world);
	assert_int_equal(world_put(&world, 1, 100, 40, 0, results), 0);
	for (unsigned i = 0; i < 40; i++)
		assert_int_equal(results[i], i < 30 ? 0 : -EDQUOT);
	assert_int_equal(world_put(&world, 2, 200, 3, 2, results), 0);
	assert_int_equal(results[1], 0);
	assert_int_equal(results[2], -EDQUOT); // 48 KiB
	world_tick(&world, WORLD_EPOCH + 1);
	assert_int_equal(world_put(&world, 1, 100, 31, 0, results), 0);
	assert_int_equal(results[0], -EEXIST); // of the last epoch
	assert_int_equal(results[30], 0);
	world_close(&world);
	world_remove(&world);
}

// The letters outnumber the first size of the local store's table.
static void test_only_waiting_letters_count(void **state)
{
	(void)state;
	enum { SHARE = 50, FETCHED = 40, ROUNDS = 26 };
	struct store_world world;
	int results[SHARE + 1];
	unsigned next = 0;
	world_make(&world);
	world.share = STORE_SHARE_MAX;
	open_world(&world);
	for (unsigned round = 0; round < ROUNDS; round++) {
		const unsigned space = round == 0 ? SHARE : FETCHED;
		assert_int_equal(world_put(&world, 1, next, space + 1, 0, results), 0);
		for (unsigned i = 0; i <= space; i++)
			assert_int_equal(results[i], i < space ? 0 : -EDQUOT);
		next += space;
		assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, 255), SHARE);
		assert_true(world_found(&world, 0, next - SHARE));
		world_pull(&world, 1, WORLD_EPOCH, world.found[FETCHED - 1].number, 0);
	}
	// A new letter is compared with the last config.count, so its cost has a bound.
	assert_int_equal(world_put(&world, 1, next - world.config.count, 1, 0, results), 0);
	assert_int_equal(results[0], -EEXIST);
	assert_int_equal(world_put(&world, 1, next - world.config.count - 1, 1, 0, results), 0);
	assert_int_equal(results[0], 0);
	world_close(&world);
	world_remove(&world);
}

// Letters arrive in three epochs; their owner asks for each. Meanwhile parts are sorted, and the
// first ones expire.
static void test_epochs(void **state)
{
	(void)state;
	struct store_world world;
	enum { QUEUES = 300 };
	world_make(&world);
	open_world(&world);
	for (unsigned epoch = 0; epoch < 3; epoch++) {
		world_tick(&world, WORLD_EPOCH + epoch);
		for (unsigned queue = 0; queue < QUEUES; queue++)
			assert_int_equal(
				world_put(&world, queue, 1000 * epoch + queue, 1, 0, NULL), 0);
	}
	world_tick(&world, WORLD_EPOCH + 3); // the first two are sorted now
	for (unsigned queue = 0; queue < QUEUES; queue++) {
		assert_int_equal(world_pull(&world, queue, WORLD_EPOCH + 1, 0, 9), 3);
		for (unsigned epoch = 0; epoch < 3; epoch++)
			assert_true(world_found(&world, epoch, 1000 * epoch + queue));
		if (queue % 2)
			world_pull(&world, queue, WORLD_EPOCH + 1, world.found[1].number, 0);
	}
	assert_int_equal(store_counts(world.store).letters, 3 * QUEUES - QUEUES);
	world_close(&world);
	open_world(&world);
	for (unsigned queue = 0; queue < QUEUES; queue++)
		assert_int_equal(
			world_pull(&world, queue, WORLD_EPOCH + 1, 0, 9), queue % 2 ? 1 : 3);
	for (unsigned epoch = 4; epoch < 8; epoch++)
		world_tick(&world, WORLD_EPOCH + epoch);
	for (unsigned queue = 0; queue < QUEUES; queue++) {
		assert_int_equal(world_pull(&world, queue, WORLD_EPOCH + 1, 0, 9), 1);
		assert_true(world_found(&world, 0, 2000 + queue));
	}
	world_tick(&world, WORLD_EPOCH + 8);
	assert_int_equal(store_counts(world.store).letters, 0);
	assert_int_equal(store_counts(world.store).expired, 2 * QUEUES);
	world_close(&world);
	world_remove(&world);
}

static void count_put(void *context, int result)
{
	assert_int_equal(result, 0);
	++*(unsigned *)context;
}

// Requests that are under way together write to the same queues, and repeat each other's letters.
static void test_many_at_once(void **state)
{
	enum { REQUESTS = 24, QUEUES = 4 };
	static uint8_t bodies[REQUESTS / 2][SERVICES_LETTER_MAX];
	struct store_letter letters[REQUESTS][QUEUES];
	uint8_t addresses[QUEUES][32];
	struct store_world world;
	unsigned answered = 0, stored = 0;
	(void)state;
	world_make(&world);
	open_world(&world);
	for (unsigned i = 0; i < REQUESTS / 2; i++)
		letter_body(i, bodies[i]);
	for (unsigned queue = 0; queue < QUEUES; queue++)
		letter_address(queue, addresses[queue]);
	for (unsigned i = 0; i < REQUESTS; i++) {
		for (unsigned k = 0; k < QUEUES; k++)
			letters[i][k] = (struct store_letter){
				.address = addresses[(i + k) % QUEUES], .body = bodies[i / 2]};
		assert_int_equal(
			store_put(world.store, letters[i], QUEUES, count_put, &answered), 0);
	}
	while (answered < REQUESTS)
		uv_run(&world.loop, UV_RUN_ONCE);
	for (unsigned i = 0; i < REQUESTS * QUEUES; i++)
		stored += letters[i / QUEUES][i % QUEUES].result == 0;
	assert_int_equal(stored, REQUESTS / 2 * QUEUES);
	for (unsigned queue = 0; queue < QUEUES; queue++) {
		assert_int_equal(world_pull(&world, queue, WORLD_EPOCH, 0, 99), REQUESTS / 2);
		for (unsigned i = 1; i < REQUESTS / 2; i++)
			assert_true(world.found[i].number > world.found[i - 1].number);
	}
	world_close(&world);
	world_remove(&world);
}

// A clock that was wrong for a while costs no letter.
static void test_clock(void **state)
{
	(void)state;
	struct store_world world;
	world_make(&world);
	open_world(&world);
	assert_int_equal(world_put(&world, 1, 1, 1, 0, NULL), 0);
	assert_false(store_counts(world.store).clock_jumped);
	world_tick(&world, WORLD_EPOCH + 1000); // far ahead: nothing expires at once
	assert_true(store_counts(world.store).clock_jumped);
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, 9), 1);
	const uint64_t first = world.found[0].number;
	world_tick(&world, WORLD_EPOCH);
	assert_int_equal(world_put(&world, 1, 2, 1, 0, NULL), 0);
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, first, 9), 1);
	assert_true(world_found(&world, 0, 2) && world.found[0].number > first);
	world_close(&world);
	world_remove(&world);
}

// What was left while the clock was behind is found when it is right again, also after a restart.
static void test_clock_behind(void **state)
{
	(void)state;
	enum { RIGHT = WORLD_EPOCH + 72 };
	struct store_world world;
	world_make(&world);
	world.config.epochs = 720;
	world.epoch = RIGHT;
	open_world(&world);
	assert_int_equal(world_put(&world, 1, 1, 1, 0, NULL), 0);
	world_tick(&world, WORLD_EPOCH);
	assert_int_equal(world_put(&world, 2, 2, 1, 0, NULL), 0);
	assert_int_equal(world_pull(&world, 2, WORLD_EPOCH, 0, 9), 1);
	for (unsigned later = 0; later < 4; later++) {
		world_tick(&world, RIGHT + later);
		assert_int_equal(world_put(&world, 3, 3 + later, 1, 0, NULL), 0);
		assert_int_equal(world_pull(&world, 2, WORLD_EPOCH, 0, 9), 1);
		assert_true(world_found(&world, 0, 2));
		assert_int_equal(world_pull(&world, 1, RIGHT, 0, 9), 1);
		if (later % 2) {
			world_close(&world);
			open_world(&world);
		}
	}
	world_close(&world);
	world_remove(&world);
}

// The clock was far ahead for a moment, so new letters keep that epoch for long. Their part does
// not stay open for as long, or the room of deleted letters would never come back.
static void test_clock_was_ahead(void **state)
{
	(void)state;
	struct store_world world;
	unsigned open = 0;
	world_make(&world);
	open_world(&world);
	world_tick(&world, WORLD_EPOCH + 1000);
	for (unsigned i = 0; i < 20; i++) {
		world_tick(&world, WORLD_EPOCH + i);
		assert_int_equal(world_put(&world, i, i, 1, 0, NULL), 0);
		assert_int_equal(world_pull(&world, i, WORLD_EPOCH + i, 0, 9), 1);
	}
	for (unsigned i = 0; i < world_local(&world)->part_count; i++)
		open += world_local(&world)->parts[i]->state == PART_OPEN;
	assert_in_range(open, 1, 4);
	for (unsigned i = 0; i < 20; i++) {
		assert_int_equal(world_pull(&world, i, WORLD_EPOCH + i, 0, 9), 1);
		assert_true(world_found(&world, 0, i));
	}
	assert_in_range(world_local(&world)->part_count, 2, 20);
	world_close(&world);
	world_remove(&world);
}

// Of an expired epoch no key can be made, neither from memory nor from the file.
static void test_chain_forgets(void **state)
{
	(void)state;
	char path[] = "/tmp/brchain.XXXXXX", file[48];
	struct chain chain, again;
	struct chain_keys before, after;
	assert_non_null(mkdtemp(path));
	int folder = open(path, O_RDONLY | O_DIRECTORY);
	assert_int_equal(chain_open(&chain, folder, 7, false), -ENOENT);
	assert_int_equal(chain_open(&chain, folder, 7, true), 0);
	assert_true(chain_keys_of(&chain, 9, &before));
	assert_false(chain_keys_of(&chain, 6, &after));
	chain_move(&chain, 9);
	assert_int_equal(chain_store(&chain), 0);
	assert_int_equal(chain_open(&again, folder, 1, false), 0);
	assert_false(chain_keys_of(&again, 8, &after));
	assert_true(chain_keys_of(&again, 9, &after));
	assert_memory_equal(&before, &after, sizeof(before));
	// One of its two copies may be torn.
	for (unsigned copy = 0; copy < 2; copy++) {
		assert_int_equal(pwrite(again.fd, "torn", 4, copy * 4096 + 20), 4);
		chain_close(&again);
		assert_int_equal(chain_open(&again, folder, 1, false), 0);
		assert_int_equal(again.epoch, 9);
	}
	assert_int_equal(pwrite(again.fd, "torn", 4, 20), 4);
	assert_int_equal(pwrite(again.fd, "torn", 4, 4096 + 20), 4);
	chain_close(&again);
	assert_int_equal(chain_open(&again, folder, 1, true), -EBADMSG);
	chain_close(&chain);
	close(folder);
	snprintf(file, sizeof(file), "%s/chain", path);
	unlink(file);
	rmdir(path);
}

// Deleted letters are overwritten where they lie, and no file has an address or a letter.
static void test_nothing_readable(void **state)
{
	(void)state;
	struct store_world world;
	static uint8_t body[SERVICES_LETTER_MAX], bytes[1 << 16];
	uint8_t address[32], zeros[40] = {0};
	char pattern[96];
	glob_t files;
	world_make(&world);
	open_world(&world);
	assert_int_equal(world_put(&world, 1, 1, 2, 0, NULL), 0);
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, 1), 1);
	world_pull(&world, 1, WORLD_EPOCH, world.found[0].number, 0);
	world_close(&world);
	letter_body(1, body);
	letter_address(1, address);
	snprintf(pattern, sizeof(pattern), "%s/letters/*/*", world.folder);
	assert_int_equal(glob(pattern, 0, NULL, &files), 0);
	assert_int_equal(files.gl_pathc, 2); // letters, entries
	for (size_t i = 0; i < files.gl_pathc; i++) {
		int fd = open(files.gl_pathv[i], O_RDONLY);
		ssize_t size = read(fd, bytes, sizeof(bytes));
		close(fd);
		assert_true(size > 0);
		assert_null(memmem(bytes, (size_t)size, body, 16));
		assert_null(memmem(bytes, (size_t)size, address, 16));
		if (strstr(files.gl_pathv[i], "/letters/") && size >= 2048) {
			assert_memory_equal(bytes, zeros, sizeof(zeros)); // nonce and tag
			assert_memory_not_equal(bytes + 1024, zeros, sizeof(zeros));
		}
	}
	globfree(&files);
	world_remove(&world);
}

static void test_other_folders(void **state)
{
	(void)state;
	struct store_world world, other;
	char error[STORE_ERROR_SIZE], path[96];
	world_make(&world);
	open_world(&world);
	other = world;
	assert_int_equal(world_open(&other, error), -EBUSY);
	assert_non_null(strstr(error, "in use by another relay-services"));
	world_close(&world);
	snprintf(path, sizeof(path), "%s/format", world.folder);
	FILE *file = fopen(path, "w");
	fputs("blindrelay store 2\n", file);
	fclose(file);
	assert_int_equal(world_open(&world, error), -EPROTONOSUPPORT);
	assert_non_null(strstr(error, "another format"));
	world_remove(&world);
}

// A power cut takes all entries of a part. Its letters have high numbers, because they came after a
// restart, and later ones have higher ones: else their owner would delete them unseen.
static void test_numbers_without_entries(void **state)
{
	(void)state;
	struct store_world world;
	char path[128];
	world_make(&world);
	open_world(&world);
	assert_int_equal(world_put(&world, 1, 1, 20, 0, NULL), 0);
	world_close(&world);
	open_world(&world);
	assert_int_equal(world_put(&world, 1, 21, 1, 0, NULL), 0);
	world_close(&world);
	snprintf(path, sizeof(path), "%s/letters/%d.1/entries", world.folder, WORLD_EPOCH);
	assert_int_equal(truncate(path, 0), 0);
	for (unsigned number = 22; number < 25; number++) {
		open_world(&world);
		world_pull(&world, 1, WORLD_EPOCH, 0, 99);
		const uint64_t seen = world.found[world.count - 1].number;
		assert_true(world_found(&world, world.count - 1, number - 1));
		assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, seen, 99), 0);
		assert_int_equal(world_put(&world, 1, number, 1, 0, NULL), 0);
		assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, seen, 99), 1);
		world_close(&world);
	}
	world_remove(&world);
}

// The disk has died within the hour, or is what it was yesterday. Owners still delete up to the
// number that they have seen.
static void test_numbers_of_a_new_store(void **state)
{
	(void)state;
	struct store_world world;
	char command[96];
	world_make(&world);
	open_world(&world);
	assert_int_equal(world_put(&world, 1, 1, 20, 0, NULL), 0);
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, 99), 20);
	const uint64_t seen = world.found[19].number;
	world_close(&world);
	snprintf(command, sizeof(command), "rm -r %s/*", world.folder);
	assert_int_equal(system(command), 0);
	for (const time_t then = time(NULL); time(NULL) == then;)
		usleep(10000);
	open_world(&world);
	assert_int_equal(world_put(&world, 1, 21, 1, 0, NULL), 0);
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, seen, 99), 1);
	world_close(&world);
	world_remove(&world);
}

// All letters of a first answer are damaged. Owners take an empty answer for the end.
static void test_damaged_answer(void **state)
{
	(void)state;
	enum { DAMAGED = SERVICES_PUT_COUNT };
	static const uint8_t zeros[DAMAGED * 1024];
	struct store_world world;
	char path[128];
	world_make(&world);
	open_world(&world);
	assert_int_equal(world_put(&world, 1, 1, DAMAGED, 0, NULL), 0);
	assert_int_equal(world_put(&world, 2, 100, 1, 0, NULL), 0);
	assert_int_equal(world_put(&world, 1, 200, 3, 0, NULL), 0);
	snprintf(path, sizeof(path), "%s/letters/%d.0/letters", world.folder, WORLD_EPOCH);
	int fd = open(path, O_WRONLY);
	assert_int_equal(pwrite(fd, zeros, sizeof(zeros), 0), sizeof(zeros));
	close(fd);
	for (unsigned most = 1; most <= DAMAGED; most *= 8) {
		assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, 0, most), most < 3 ? most : 3);
		assert_true(world_found(&world, 0, 200));
	}
	// Its number deletes the damaged ones.
	assert_int_equal(world_pull(&world, 1, WORLD_EPOCH, world.found[0].number, 9), 2);
	assert_int_equal(store_counts(world.store).letters, 3);
	world_close(&world);
	world_remove(&world);
}

// A damaged file costs letters at most: none comes that was never sent, and nothing crashes.
static void test_damaged_files(void **state)
{
	(void)state;
	static const char *const files[] = {"chain", "letters/500000.0/index",
		"letters/500000.0/letters", "letters/500000.1/entries", "letters/500000.1/letters"};
	char error[STORE_ERROR_SIZE], text[256];
	const uint8_t seed[32] = {7};
	uint32_t dice[60];
	randombytes_buf_deterministic(dice, sizeof(dice), seed);
	for (unsigned i = 0; i < sizeof(dice) / sizeof(*dice); i++) {
		struct store_world world;
		struct stat st;
		world_make(&world);
		snprintf(text, sizeof(text), "cp -r tests/compat/store-1/. %s", world.folder);
		assert_int_equal(system(text), 0);
		snprintf(text, sizeof(text), "%s/%s", world.folder, files[i % 5]);
		int fd = open(text, O_RDWR);
		assert_int_equal(fstat(fd, &st), 0);
		const uint8_t byte = (uint8_t)(dice[i] >> 24);
		assert_int_equal(pwrite(fd, &byte, 1, (off_t)(dice[i] & 0xFFFFFF) % st.st_size), 1);
		close(fd);
		if (world_open(&world, error) == 0) {
			const unsigned count = world_pull(&world, 1, WORLD_EPOCH, 0, 9);
			for (unsigned k = 0; k < count; k++)
				assert_true(world_found(&world, k, 2) ||
					    world_found(&world, k, 3) ||
					    world_found(&world, k, 4) || world_found(&world, k, 5));
			world_close(&world);
		}
		world_remove(&world);
	}
}

int main(void)
{
	const struct CMUnitTest both[] = {
		cmocka_unit_test(test_put_and_pull),
		cmocka_unit_test(test_queue_is_bounded),
		cmocka_unit_test(test_only_waiting_letters_count),
		cmocka_unit_test(test_epochs),
		cmocka_unit_test(test_many_at_once),
	};
	const struct CMUnitTest local[] = {
		cmocka_unit_test(test_clock),
		cmocka_unit_test(test_clock_behind),
		cmocka_unit_test(test_clock_was_ahead),
		cmocka_unit_test(test_chain_forgets),
		cmocka_unit_test(test_nothing_readable),
		cmocka_unit_test(test_other_folders),
		cmocka_unit_test(test_numbers_without_entries),
		cmocka_unit_test(test_numbers_of_a_new_store),
		cmocka_unit_test(test_damaged_answer),
		cmocka_unit_test(test_damaged_files),
	};
	return WORLD_RUN(both, local);
}
