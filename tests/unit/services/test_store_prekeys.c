// SPDX-License-Identifier: BSD-3-Clause
// Prekeys in the store: each item leaves once, whatever happens to the program; versions only grow;
// and a month that is over cannot be read any more, also from a copy.
#include "tests/unit/fixtures/prekey_store.h"

#include <errno.h>
#include <signal.h>
#include <sys/wait.h>
#include <time.h>

enum { ITEMS = 40 };

static struct store_world world;

static int put(unsigned who, uint32_t month, uint32_t version, unsigned first, unsigned count)
{
	return prekey_batch_leave(&world, who, month, version, first, count);
}

static int take(unsigned who, uint64_t taker, bool wants_item)
{
	return prekey_batch_get(&world, who, taker, wants_item);
}

static int look(unsigned who, uint32_t month)
{
	return prekey_batch_left(&world, who, month);
}

static int begin(void **state)
{
	char error[STORE_ERROR_SIZE];
	(void)state;
	world_make(&world);
	assert_int_equal(world_open(&world, error), 0);
	return 0;
}

static int end(void **state)
{
	(void)state;
	if (world.store)
		world_close(&world);
	world_remove(&world);
	return 0;
}

static void test_taking(void **state)
{
	(void)state;
	assert_int_equal(take(1, 100, true), -ENOENT);
	assert_int_equal(put(1, MONTH, 5, 10, 3), 0);
	assert_int_equal(take(2, 100, true), -ENOENT);
	for (int i = 0; i < 3; i++) {
		assert_int_equal(take(1, 100 + (uint64_t)i, true), 0);
		assert_int_equal(got.item, 10 + i);
		assert_int_equal(got.bundle, 5);
		assert_int_equal(got.batch.version, 5);
		assert_int_equal(take(1, 100, true), 0); // the first one asks again
		assert_int_equal(got.item, 10);
	}
	assert_int_equal(take(1, 200, true), 0); // it is empty
	assert_int_equal(got.item, -1);
	assert_int_equal(got.bundle, 5);
	assert_int_equal(look(1, MONTH), 0);
	assert_int_equal(got.batch.left, 0);
	assert_int_equal(got.batch.missed, 1);
	assert_int_equal(look(1, MONTH + 1), -ENOENT);
	alarm(60); // the key of that month would take four billion hashes
	assert_int_equal(look(1, UINT32_MAX), -ENOENT);
	alarm(0);
}

static void test_versions(void **state)
{
	(void)state;
	assert_int_equal(put(1, MONTH, 5, 10, 3), 0);
	assert_int_equal(put(1, MONTH, 4, 20, 3), -ESTALE);
	assert_int_equal(got.batch.version, 5);
	assert_int_equal(take(1, 100, true), 0);
	assert_int_equal(put(1, MONTH, 5, 10, 3), 0); // repeated: the item does not come back
	assert_int_equal(got.batch.left, 2);
	assert_int_equal(put(1, MONTH, 6, 0, 0), 0); // another bundle for the same items
	assert_int_equal(take(1, 101, true), 0);
	assert_int_equal(got.bundle, 6);
	assert_int_equal(got.item, 11);
	assert_int_equal(put(1, MONTH, 7, 20, 100), 0);
	assert_int_equal(got.batch.left, 100);
	assert_int_equal(take(1, 101, true), 0); // what it got before is gone
	assert_int_equal(got.item, 20);
	assert_int_equal(take(1, 102, false), 0); // over a limit
	assert_int_equal(got.item, -1);
	assert_int_equal(look(1, MONTH), 0);
	assert_int_equal(got.batch.left, 99);
	assert_int_equal(got.batch.missed, 1);
}

// Many requests that are carried out together.
static void many_answered(void *context, int result, const struct store_prekey_batch *batch)
{
	unsigned *seen = context;
	assert_int_equal(result, 0);
	assert_non_null(batch->item);
	seen[batch->item[1]]++;
	world.count++;
}

static void test_at_once(void **state)
{
	unsigned seen[100] = {0};
	uint8_t address[32];
	(void)state;
	assert_int_equal(put(1, MONTH, 1, 0, 100), 0);
	letter_address(1, address);
	world.count = 0;
	for (uint64_t i = 0; i < 100; i++) {
		const struct store_prekeys_take wanted = {
			.month = MONTH, .address = address, .who = i, .wants_item = true};
		assert_int_equal(store_prekeys_take(world.store, &wanted, many_answered, seen), 0);
	}
	while (world.count < 100)
		uv_run(&world.loop, UV_RUN_ONCE);
	for (unsigned i = 0; i < 100; i++)
		assert_int_equal(seen[i], 1);
}

// Takes items and tells their numbers. The batch has to last for all rounds, so it ends with
// `most`.
static void take_until_killed(int out, unsigned round, unsigned most)
{
	char error[STORE_ERROR_SIZE];
	if (world_open(&world, error) != 0)
		_exit(1);
	for (uint64_t i = 0; i < most; i++) {
		if (take(1, round << 16 | i, true) != 0 || got.item < 0)
			_exit(2);
		if (write(out, &got.item, sizeof(got.item)) != sizeof(got.item))
			_exit(3);
	}
	for (;;)
		pause();
}

static void test_kill(void **state)
{
	char error[STORE_ERROR_SIZE];
	unsigned seen[ITEMS] = {0}, told = 0;
	int item, status;
	(void)state;
	assert_int_equal(put(1, MONTH, 1, 0, ITEMS), 0);
	world_close(&world);
	for (unsigned round = 0; round < 8; round++) {
		int pipes[2];
		assert_int_equal(pipe(pipes), 0);
		pid_t child = fork();
		if (child == 0)
			take_until_killed(pipes[1], round, 2 + round % 3);
		close(pipes[1]);
		// It is somewhere in the next one then, or two.
		for (unsigned i = 0; i < 1 + round % 3; i++) {
			assert_int_equal(read(pipes[0], &item, sizeof(item)), sizeof(item));
			assert_int_equal(seen[item]++, 0);
			told++;
		}
		kill(child, SIGKILL);
		assert_int_equal(waitpid(child, &status, 0), child);
		while (read(pipes[0], &item, sizeof(item)) == sizeof(item)) {
			assert_int_equal(seen[item]++, 0);
			told++;
		}
		close(pipes[0]);
	}
	assert_int_equal(world_open(&world, error), 0);
	assert_int_equal(look(1, MONTH), 0);
	// At most one item for each kill has left the batch without an answer.
	assert_in_range(ITEMS - got.batch.left, told, told + 8);
}

static void copy(const char *from, const char *to)
{
	char command[256];
	snprintf(command, sizeof(command), "cp -r %s/%s %s/%s", world.folder, from, world.folder,
		to);
	assert_int_equal(system(command), 0);
}

static void test_month_ends(void **state)
{
	(void)state;
	assert_int_equal(put(1, MONTH, 1, 10, 3), 0);
	assert_int_equal(put(1, MONTH + 1, 2, 20, 3), 0);
	assert_int_equal(put(2, MONTH + 1, 3, 30, 3), 0);
	assert_int_equal(take(2, 100, true), 0); // of a taker whose clock is ahead
	assert_int_equal(got.item, 30);
	world_jump(&world, (MONTH + 1) * 720 - 1);
	assert_int_equal(look(1, MONTH), 0);
	assert_true(world_has_month(&world, "piles", MONTH));
	world_tick(&world, (MONTH + 1) * 720);
	assert_int_equal(look(1, MONTH), -ENOENT);
	assert_int_equal(look(1, MONTH + 1), 0);
	assert_int_equal(got.batch.version, 2);
	assert_false(world_has_month(&world, "piles", MONTH));
	assert_true(world_has_month(&world, "piles", MONTH + 1));
}

// A copy of the files does not help, and is deleted.
static void test_copy_of_month(void **state)
{
	char path[256], error[STORE_ERROR_SIZE];
	(void)state;
	assert_int_equal(put(1, MONTH, 1, 10, 3), 0);
	assert_int_equal(put(1, MONTH + 1, 2, 20, 3), 0);
	copy("piles", "copy");
	world_jump(&world, (MONTH + 1) * 720);
	assert_int_equal(look(1, MONTH), -ENOENT);
	world_close(&world);
	copy("copy", "piles");
	snprintf(path, sizeof(path), "mv %s/piles/copy/%u %s/piles/", world.folder, MONTH,
		world.folder);
	assert_int_equal(system(path), 0);
	assert_int_equal(world_open(&world, error), 0);
	assert_int_equal(look(1, MONTH), -ENOENT);
	assert_int_equal(look(1, MONTH + 1), 0);
	snprintf(path, sizeof(path), "%s/piles/%u", world.folder, MONTH);
	assert_int_equal(access(path, F_OK), -1);
}

// The clock was ahead for long enough that the month's secret is gone. Once it is right, owners
// leave keys again.
static void test_clock_was_ahead(void **state)
{
	char error[STORE_ERROR_SIZE];
	(void)state;
	assert_int_equal(put(1, MONTH, 1, 10, 3), 0);
	world_tick(&world, (MONTH + 2) * 720);
	world_local(&world)->settled_ms = 0;
	world_tick(&world, (MONTH + 2) * 720);
	assert_int_equal(look(1, MONTH), -ENOENT);
	world_tick(&world, WORLD_EPOCH);
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(put(1, MONTH + i, 2, 10, 3), 0);
		assert_int_equal(put(2, MONTH + i, 2, 20, 3), 0);
	}
	world_close(&world);
	assert_int_equal(world_open(&world, error), 0);
	assert_int_equal(take(1, 100, true), 0);
	assert_int_equal(got.item, 10);
	for (unsigned month = 0; month < 4; month++) {
		world_tick(&world, (MONTH + month) * 720);
		world_local(&world)->settled_ms = 0;
		world_tick(&world, (MONTH + month) * 720);
		assert_int_equal(look(2, MONTH), month == 0 ? 0 : -ENOENT);
		assert_int_equal(look(2, MONTH + 1), month < 2 ? 0 : -ENOENT);
		assert_int_equal(put(3, MONTH + month, 1, 30, 3), 0);
	}
}

// A disk that cannot be written to any more still gives bundles.
static void test_failed(void **state)
{
	(void)state;
	assert_int_equal(put(1, MONTH, 1, 10, 3), 0);
	world_local(&world)->counts.failed = EIO;
	assert_int_equal(put(1, MONTH, 2, 10, 3), -EIO);
	assert_int_equal(take(1, 100, true), 0);
	assert_int_equal(got.item, -1);
	assert_int_equal(got.bundle, 1);
	world_local(&world)->counts.failed = 0;
	assert_int_equal(take(1, 100, true), 0);
	assert_int_equal(got.item, 10);
}

static long page_size; // 0: the machine's

// Replaces glibc's function, by which LMDB chooses the page size of a new file.
__attribute__((no_sanitize("address"))) long sysconf(int name)
{
	return name == _SC_PAGESIZE && page_size ? page_size : __sysconf(name);
}

// Kernels for arm64 may have larger pages. Their files also open on a machine with other pages.
static void test_large_pages(void **state)
{
	char error[STORE_ERROR_SIZE];
	for (long size = 16384; size <= 65536; size *= 4) {
		page_size = size;
		begin(state);
		for (unsigned who = 1; who <= 20; who++)
			assert_int_equal(put(who, MONTH, 1, who, 2), 0);
		world_close(&world);
		page_size = 0;
		assert_int_equal(world_open(&world, error), 0);
		for (unsigned who = 1; who <= 20; who++) {
			assert_int_equal(take(who, 100, true), 0);
			assert_int_equal(got.item, who);
		}
		end(state);
	}
}

int main(void)
{
	const struct CMUnitTest both[] = {
		cmocka_unit_test_setup_teardown(test_taking, begin, end),
		cmocka_unit_test_setup_teardown(test_versions, begin, end),
		cmocka_unit_test_setup_teardown(test_at_once, begin, end),
		cmocka_unit_test_setup_teardown(test_month_ends, begin, end),
	};
	const struct CMUnitTest local[] = {
		cmocka_unit_test_setup_teardown(test_kill, begin, end),
		cmocka_unit_test_setup_teardown(test_copy_of_month, begin, end),
		cmocka_unit_test_setup_teardown(test_clock_was_ahead, begin, end),
		cmocka_unit_test_setup_teardown(test_failed, begin, end),
		cmocka_unit_test(test_large_pages),
	};
	return WORLD_RUN(both, local);
}
