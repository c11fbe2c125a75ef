// SPDX-License-Identifier: BSD-3-Clause
// Chunks of files in the store: who may write, read and delete them, how writing goes on after each
// kind of interruption, and when they are gone.
// wrap: unlinkat
// wrap: pthread_mutex_lock
#include "tests/unit/fixtures/file_world.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <sys/stat.h>

enum { EPOCH = WORLD_EPOCH, MIB = 2 }; // sizes' numbers

static struct store_world world;

static int setup(void **state)
{
	char error[STORE_ERROR_SIZE];
	(void)state;
	world_make(&world);
	world.config.blobs = 50;
	return world_open(&world, error);
}

static int teardown(void **state)
{
	(void)state;
	world_close(&world);
	world_remove(&world);
	return 0;
}

static void open_again(void)
{
	char error[STORE_ERROR_SIZE];
	world_close(&world);
	assert_int_equal(world_open(&world, error), 0);
}

// Files in a folder of the store; path: of the last one.
static unsigned files_in(const char *name, char path[static 256])
{
	char folder[128];
	unsigned count = 0;
	snprintf(folder, sizeof(folder), "%s/blobs/%s", world.folder, name);
	DIR *open = opendir(folder);
	for (struct dirent *item; open && (item = readdir(open));)
		if (item->d_name[0] != '.') {
			snprintf(path, 256, "%s/%.100s", folder, item->d_name);
			count++;
		}
	if (open)
		closedir(open);
	return count;
}

static void test_life(void **state)
{
	(void)state;
	assert_int_equal(file_announce(&world, 1, EPOCH, 1, 2), 0);
	assert_true(file_filed.is_new);
	assert_int_equal(file_filed.stored, 0);
	assert_int_equal(file_get(&world, 1, EPOCH, 1), -ENOENT); // not yet
	assert_int_equal(file_put(&world, 1, EPOCH, 1), 0);
	assert_int_equal(file_filed.stored, FILE_BLOCK);
	assert_int_equal(file_announce(&world, 1, EPOCH, 1, 2), 0);
	assert_false(file_filed.is_new);
	assert_int_equal(file_filed.stored, FILE_BLOCK);
	assert_int_equal(file_put(&world, 1, EPOCH, 3), 0);
	assert_int_equal(file_filed.stored, file_filed.size);
	assert_int_equal(store_counts(world.store).chunks, 1);
	assert_int_equal(store_counts(world.store).chunk_bytes, 4 * FILE_BLOCK);
	for (unsigned reader = 1; reader <= 2; reader++) {
		assert_int_equal(file_get(&world, 1, EPOCH, reader), 0);
		assert_int_equal(file_release(&world, 1, EPOCH, reader), 0);
		assert_int_equal(file_get(&world, 1, EPOCH, reader), -ENOENT);
		assert_int_equal(file_release(&world, 1, EPOCH, reader), -ENOENT);
	}
	assert_int_equal(store_counts(world.store).chunks, 0);
	assert_int_equal(file_announce(&world, 1, EPOCH, 1, 2), 0);
	assert_true(file_filed.is_new);
	assert_int_equal(file_release(&world, 1, EPOCH, 0), 0); // the writer, before it is whole
	assert_int_equal(store_counts(world.store).chunks, 0);
}

// A recipient knows the id, and its own secret.
static void test_strangers(void **state)
{
	const struct services_chunk_path path = file_path(1, EPOCH, 1);
	const struct services_chunk mine = {.epoch = EPOCH,
		.id = path.id,
		.writer = path.secret,
		.size = 0,
		.readers = 1,
		.secrets = path.secret};
	struct store_file *file;
	(void)state;
	assert_int_equal(file_announce(&world, 1, EPOCH, 0, 1), 0);
	for (unsigned i = 0; i < 2; i++) { // unfinished, then finished
		file_answered = false;
		assert_int_equal(
			file_wait(&world, store_file_announce(world.store, &mine, file_done, NULL)),
			-EEXIST);
		assert_int_equal(store_file_open(world.store, &path, true, &file), -ENOENT);
		assert_int_equal(file_announce(&world, 1, EPOCH, 0, 2), -EEXIST);
		assert_int_equal(file_announce(&world, 1, EPOCH, 1, 1), -EEXIST);
		assert_int_equal(file_release(&world, 1, EPOCH, 5), -ENOENT);
		assert_int_equal(file_put(&world, 1, EPOCH, 1), i == 0 ? 0 : -EFBIG);
	}
	assert_int_equal(file_get(&world, 1, EPOCH, 1), 0);
	assert_int_equal(file_get(&world, 1, EPOCH, 0), -ENOENT);
	assert_int_equal(file_get(&world, 1, EPOCH + 1, 1), -ENOENT);
}

// The client's connection broke, and it comes by a new one before the earlier one has ended here.
static void test_replaced(void **state)
{
	const struct services_chunk_path path = file_path(1, EPOCH, 0);
	struct store_file *first, *second;
	(void)state;
	assert_int_equal(file_announce(&world, 1, EPOCH, MIB, 1), 0);
	assert_int_equal(store_file_open(world.store, &path, true, &first), 0);
	assert_int_equal(file_write(first, 1, 3), 0);
	assert_int_equal(store_file_open(world.store, &path, true, &second), 0);
	assert_int_equal(store_file_stored(second), 3 * FILE_BLOCK);
	assert_int_equal(file_write(first, 1, 1), -ESTALE);
	assert_int_equal(file_finish(&world, first), -ESTALE);
	assert_int_equal(file_write(second, 1, 13), 0);
	assert_int_equal(file_finish(&world, second), 0);
	assert_int_equal(file_get(&world, 1, EPOCH, 1), 0);
}

// All data came, but the answer did not go.
static void test_unanswered(void **state)
{
	const struct services_chunk_path path = file_path(1, EPOCH, 0);
	struct store_file *file;
	(void)state;
	assert_int_equal(file_announce(&world, 1, EPOCH, 0, 1), 0);
	assert_int_equal(store_file_open(world.store, &path, true, &file), 0);
	assert_int_equal(file_write(file, 1, 1), 0);
	store_file_close(file);
	// Readers get what is durable. In Ceph, each block is so at once.
	assert_int_equal(file_get(&world, 1, EPOCH, 1), world_is_local() ? -ENOENT : 0);
	assert_int_equal(file_announce(&world, 1, EPOCH, 0, 1), 0);
	assert_int_equal(file_filed.stored, FILE_BLOCK);
	assert_int_equal(file_get(&world, 1, EPOCH, 1), 0);
}

// After a power cut, blocks behind the last answer may be missing. The rest is kept.
static void test_damaged_end(void **state)
{
	char path[256];
	(void)state;
	assert_int_equal(file_announce(&world, 1, EPOCH, MIB, 1), 0);
	assert_int_equal(file_put(&world, 1, EPOCH, 5), 0);
	assert_int_equal(files_in("unfinished", path), 1);
	int fd = open(path, O_RDWR);
	assert_int_equal(pwrite(fd, "x", 1, 4096 + 3 * STORE_BLOCK_ROOM + 9), 1);
	close(fd);
	open_again();
	assert_int_equal(store_counts(world.store).chunk_bytes, 1 << 20);
	assert_int_equal(file_announce(&world, 1, EPOCH, MIB, 1), 0);
	assert_int_equal(file_filed.stored, 3 * FILE_BLOCK);
	assert_int_equal(file_put(&world, 1, EPOCH, 13), 0);
	assert_int_equal(file_get(&world, 1, EPOCH, 1), 0);
	open_again();
	assert_int_equal(file_get(&world, 1, EPOCH, 1), 0);
	assert_int_equal(store_counts(world.store).chunk_bytes, 1 << 20);
}

// The program ended while it made the file.
static void test_damaged_header(void **state)
{
	char path[256];
	(void)state;
	assert_int_equal(file_announce(&world, 1, EPOCH, 0, 1), 0);
	assert_int_equal(files_in("unfinished", path), 1);
	assert_int_equal(truncate(path, 100), 0);
	open_again();
	assert_int_equal(file_announce(&world, 1, EPOCH, 0, 1), 0);
	assert_int_equal(file_put(&world, 1, EPOCH, 1), 0);
	assert_int_equal(file_get(&world, 1, EPOCH, 1), 0);
}

static void test_forgotten(void **state)
{
	char path[256];
	const struct timespec old[2] = {
		{.tv_sec = time(NULL) - 3700}, {.tv_sec = time(NULL) - 3700}};
	(void)state;
	assert_int_equal(file_announce(&world, 1, EPOCH, 0, 1), 0);
	assert_int_equal(files_in("unfinished", path), 1);
	assert_int_equal(utimensat(AT_FDCWD, path, old, 0), 0);
	assert_int_equal(file_announce(&world, 2, EPOCH, 0, 1), 0);
	open_again(); // the first tick cleans
	world_tick(&world, EPOCH);
	assert_int_equal(files_in("unfinished", path), 1);
	assert_int_equal(store_counts(world.store).chunks, 1);
	assert_int_equal(file_put(&world, 1, EPOCH, 1), -ENOENT);
	assert_int_equal(file_put(&world, 2, EPOCH, 1), 0);
}

// A letter that is sent when the last chunk is there does not outlive the first one.
static void test_expiry(void **state)
{
	const uint32_t last = EPOCH + SERVICES_CHUNK_EPOCHS + world.config.epochs;
	char path[256], name[16];
	(void)state;
	assert_int_equal(file_announce(&world, 1, EPOCH, 0, 1), 0);
	assert_int_equal(file_put(&world, 1, EPOCH, 1), 0);
	world_jump(&world, last);
	world_sweep(&world);
	assert_int_equal(file_get(&world, 1, EPOCH, 1), 0);
	world_tick(&world, last + 1);
	world_sweep(&world);
	assert_int_equal(file_get(&world, 1, EPOCH, 1), -ENOENT);
	assert_int_equal(file_announce(&world, 1, EPOCH, 0, 1), -ESTALE);
	snprintf(name, sizeof(name), "%u", EPOCH);
	assert_int_equal(world_is_local() ? files_in(name, path) : world_list(&world, "chunk."), 0);
	assert_int_equal(store_counts(world.store).chunks, 0);
}

// It expired while the program did not run.
static void test_expired_meanwhile(void **state)
{
	const uint32_t last = EPOCH + SERVICES_CHUNK_EPOCHS + world.config.epochs;
	char path[256], name[16];
	(void)state;
	assert_int_equal(file_announce(&world, 1, EPOCH, 0, 1), 0);
	assert_int_equal(file_put(&world, 1, EPOCH, 1), 0);
	world_local(&world)->files.cleans =
		true; // as if it had ended before the folder was deleted
	for (uint32_t epoch = EPOCH; epoch <= last + 1; epoch++)
		world_tick(&world, epoch);
	snprintf(name, sizeof(name), "%u", EPOCH);
	assert_int_equal(files_in(name, path), 1);
	open_again();
	assert_int_equal(files_in(name, path), 0);
	assert_int_equal(store_counts(world.store).chunks, 0);
}

// The clock was ahead by months, so the secret of today's epoch is gone. Once the clock is right,
// files are taken again, and expire as always.
static void test_clock_was_ahead(void **state)
{
	const uint32_t last = EPOCH + SERVICES_CHUNK_EPOCHS + world.config.epochs;
	(void)state;
	world_tick(&world, EPOCH + 2000);
	world_local(&world)->settled_ms = 0;
	world_tick(&world, EPOCH + 2000);
	world_tick(&world, EPOCH);
	assert_int_equal(file_announce(&world, 1, EPOCH, 0, 1), 0);
	world_local(&world)->settled_ms = 0;
	world_tick(&world, EPOCH + 1);
	assert_int_equal(file_put(&world, 1, EPOCH, 1), 0);
	open_again();
	for (uint32_t epoch = EPOCH; epoch <= last; epoch++)
		world_tick(&world, epoch);
	assert_int_equal(file_get(&world, 1, EPOCH, 1), 0);
	world_local(&world)->settled_ms = 0;
	world_local(&world)->files.cleaned_epoch = 0; // else within a minute
	world_tick(&world, last + 1);
	assert_int_equal(file_get(&world, 1, EPOCH, 1), -ENOENT);
	assert_int_equal(store_counts(world.store).chunks, 0);
}

static void test_room(void **state)
{
	(void)state;
	world_local(&world)->config.blobs = 0;
	assert_int_equal(file_announce(&world, 1, EPOCH, 0, 1), -ENOSPC);
	world_local(&world)->config.blobs = 50;
	assert_int_equal(file_announce(&world, 1, EPOCH, 0, 1), 0);
	world_local(&world)->config.reserve = 101;
	assert_int_equal(file_put(&world, 1, EPOCH, 1), -ENOSPC);
	assert_int_equal(file_announce(&world, 2, EPOCH, 0, 1), -ENOSPC);
	world_local(&world)->config.reserve = 0;
	assert_int_equal(file_put(&world, 1, EPOCH, 1), 0);
}

static pthread_t rival;
static atomic_bool rival_wanted, rival_waits;
static int rival_result;

static void *write_as_rival(void *unused)
{
	const struct services_chunk_path path = file_path(1, EPOCH, 0);
	struct store_file *file;
	rival_result = store_file_open(world.store, &path, true, &file);
	return unused;
}

int __real_pthread_mutex_lock(pthread_mutex_t *mutex);
int __wrap_pthread_mutex_lock(pthread_mutex_t *mutex);
int __wrap_pthread_mutex_lock(pthread_mutex_t *mutex)
{
	if (pthread_mutex_trylock(mutex) == 0)
		return 0;
	rival_waits = true;
	return __real_pthread_mutex_lock(mutex);
}

int __real_unlinkat(int folder, const char *name, int flags);
int __wrap_unlinkat(int folder, const char *name, int flags);
int __wrap_unlinkat(int folder, const char *name, int flags)
{
	if (atomic_exchange(&rival_wanted, false)) {
		rival_waits = false;
		assert_int_equal(pthread_create(&rival, NULL, write_as_rival, NULL), 0);
		while (!rival_waits)
			usleep(1000);
	}
	return __real_unlinkat(folder, name, flags);
}

// A second writer comes while the first one removes a chunk that has no header.
static void test_two_writers_of_damaged_chunk(void **state)
{
	char path[256];
	(void)state;
	assert_int_equal(file_announce(&world, 1, EPOCH, 0, 1), 0);
	assert_int_equal(files_in("unfinished", path), 1);
	assert_int_equal(truncate(path, 0), 0);
	alarm(30); // ends a deadlock
	rival_wanted = true;
	assert_int_equal(file_put(&world, 1, EPOCH, 1), -ENOENT);
	assert_false(rival_wanted);
	assert_int_equal(pthread_join(rival, NULL), 0);
	alarm(0);
	assert_int_equal(rival_result, -ENOENT);
	assert_int_equal(store_counts(world.store).chunks, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_##name, setup, teardown)

int main(void)
{
	const struct CMUnitTest both[] = {
		TEST(life),
		TEST(strangers),
		TEST(replaced),
		TEST(unanswered),
		TEST(expiry),
	};
	const struct CMUnitTest local[] = {
		TEST(damaged_end),
		TEST(damaged_header),
		TEST(forgotten),
		TEST(expired_meanwhile),
		TEST(clock_was_ahead),
		TEST(room),
		TEST(two_writers_of_damaged_chunk),
	};
	return WORLD_RUN(both, local);
}
