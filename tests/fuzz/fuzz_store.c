// SPDX-License-Identifier: BSD-3-Clause
// Damage to a store of letters and files on disk: an input is a list of bytes that differ, in any
// of its files. Held: it opens unless its keys are damaged; each letter that comes is one that was
// sent, and comes once; a new one has the highest number; and if the letters themselves are whole,
// all of them are there once the indexes are made anew. So is a file that was not touched.
//
// topic: services
// inputs: 100
// wrap: time
// wrap: clock_gettime
// wrap: uv_now
// wrap: uv_hrtime
// wrap: uv_queue_work
// wrap: uv_run
// wrap: fstatvfs
#include "tests/fuzz/demand.h"
#include "tests/fuzz/reproducible.h"
#include "tests/fuzz/still_clock.h"
#include "tests/unit/fixtures/file_world.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

enum { FILES_MAX = 16, CHANGE = 4, NEW = 99 };

static struct store_world world;
static struct file {
	char path[128]; // in the store's folder
	uint8_t *bytes;
	size_t size;
} files[FILES_MAX];
static unsigned file_count;

// Letters 1 to 5 of one owner and 11 to 13 of another, without 1, which is deleted.
static bool is_sent(unsigned owner, unsigned number)
{
	return owner == 1 ? number >= 2 && number <= 5 : number >= 11 && number <= 13;
}

static int open_store(void)
{
	char error[STORE_ERROR_SIZE];
	return world_open(&world, error);
}

static void write_store(void)
{
	DEMAND(open_store() == 0);
	DEMAND(world_put(&world, 1, 1, 3, 0, NULL) == 0);
	DEMAND(world_put(&world, 2, 11, 2, 1, NULL) == 0);
	DEMAND(world_pull(&world, 1, WORLD_EPOCH, 0, 1) == 1);
	world_pull(&world, 1, WORLD_EPOCH, world.found[0].number, 0);
	world_close(&world);
	DEMAND(open_store() == 0);
	DEMAND(world_put(&world, 1, 4, 2, 0, NULL) == 0);
	DEMAND(world_put(&world, 2, 13, 1, 2, NULL) == 0);
	DEMAND(file_announce(&world, 1, WORLD_EPOCH, 0, 1) == 0);
	DEMAND(file_put(&world, 1, WORLD_EPOCH, 1) == 0);
	world_close(&world);
}

// ---- its files in memory ----

static int keep(const char *path, const struct stat *st, int kind, struct FTW *place)
{
	(void)place;
	if (kind != FTW_F)
		return 0;
	struct file *file = &files[file_count++];
	DEMAND(file_count <= FILES_MAX);
	snprintf(file->path, sizeof(file->path), "%s", path + strlen(world.folder) + 1);
	file->size = (size_t)st->st_size;
	file->bytes = malloc(file->size);
	int fd = open(path, O_RDONLY);
	DEMAND(file->bytes && read(fd, file->bytes, file->size) == st->st_size);
	close(fd);
	return 0;
}

static int by_path(const void *one, const void *other)
{
	return strcmp(((const struct file *)one)->path, ((const struct file *)other)->path);
}

// Folders stay.
static int delete_file(const char *path, const struct stat *st, int kind, struct FTW *place)
{
	(void)st, (void)place;
	return kind == FTW_F ? unlink(path) : 0;
}

static int delete_index(const char *path, const struct stat *st, int kind, struct FTW *place)
{
	const char *name = path + place->base;
	(void)st;
	return kind == FTW_F && (strcmp(name, "index") == 0 || strcmp(name, "entries") == 0)
		       ? unlink(path)
		       : 0;
}

static int delete_all(const char *path, const struct stat *st, int kind, struct FTW *place)
{
	(void)st, (void)kind, (void)place;
	return remove(path);
}

static void remove_store(void)
{
	nftw(world.folder, delete_all, 16, FTW_DEPTH | FTW_PHYS);
}

// Makes the folder of a file again: the store deletes that of a part without a whole letter.
static void restore_folder(char *path)
{
	char *last = strrchr(path, '/');
	*last = '\0';
	DEMAND(mkdir(path, 0700) == 0 || errno == EEXIST);
	*last = '/';
}

static struct touched {
	bool letters, keys, blobs;
} restore(const uint8_t *data, size_t size)
{
	struct touched touched = {0};
	nftw(world.folder, delete_file, 16, FTW_DEPTH | FTW_PHYS);
	for (unsigned i = 0; i < file_count; i++) {
		char path[256];
		snprintf(path, sizeof(path), "%s/%s", world.folder, files[i].path);
		restore_folder(path);
		int fd = open(path, O_RDWR | O_CREAT | O_TRUNC, 0600);
		DEMAND(fd >= 0 && write(fd, files[i].bytes, files[i].size) > 0);
		for (size_t at = 0; at + CHANGE <= size; at += CHANGE) {
			const size_t place =
				(data[at + 1] | (size_t)data[at + 2] << 8) % files[i].size;
			const uint8_t byte = files[i].bytes[place] ^ data[at + 3];
			if (data[at] % file_count != i)
				continue;
			DEMAND(pwrite(fd, &byte, 1, (off_t)place) == 1);
			touched.letters |= strstr(files[i].path, "/letters") != NULL;
			touched.keys |= strchr(files[i].path, '/') == NULL;
			touched.blobs |= strstr(files[i].path, "blobs/") != NULL;
		}
		close(fd);
	}
	return touched;
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc, (void)argv;
	randombytes_set_implementation(&reproducible);
	if (sodium_init() < 0)
		return -1;
	world_make(&world);
	world.config.blobs = 90;
	atexit(remove_store);
	write_store();
	nftw(world.folder, keep, 16, FTW_PHYS);
	qsort(files, file_count, sizeof(*files), by_path); // the same ones for each input
	return 0;
}

// ---- the same run each time: jobs go in order on this thread, and the disk's space is fixed ----

enum { JOBS = 16 };

static struct queued {
	uv_work_t *request;
	uv_work_cb work;
	uv_after_work_cb after;
} queue[JOBS];
static unsigned queued, begun;

int __wrap_uv_queue_work(
	uv_loop_t *loop, uv_work_t *request, uv_work_cb work, uv_after_work_cb after);
int __wrap_uv_queue_work(
	uv_loop_t *loop, uv_work_t *request, uv_work_cb work, uv_after_work_cb after)
{
	DEMAND(queued - begun < JOBS);
	request->loop = loop;
	queue[queued++ % JOBS] = (struct queued){request, work, after};
	return 0;
}

int __real_uv_run(uv_loop_t *loop, uv_run_mode mode);
int __wrap_uv_run(uv_loop_t *loop, uv_run_mode mode);
int __wrap_uv_run(uv_loop_t *loop, uv_run_mode mode)
{
	int alive;
	do {
		if (begun < queued) {
			const struct queued job = queue[begun++ % JOBS];
			job.work(job.request);
			job.after(job.request, 0);
		}
		alive = __real_uv_run(loop, UV_RUN_NOWAIT) || begun < queued;
	} while (alive && mode == UV_RUN_DEFAULT);
	return alive;
}

int __wrap_fstatvfs(int fd, struct statvfs *out);
int __wrap_fstatvfs(int fd, struct statvfs *out)
{
	(void)fd;
	*out = (struct statvfs){.f_bsize = 4096,
		.f_frsize = 4096,
		.f_blocks = 1 << 24,
		.f_bfree = 1 << 23,
		.f_bavail = 1 << 23,
		.f_files = 1 << 24,
		.f_ffree = 1 << 23,
		.f_favail = 1 << 23};
	return 0;
}

// ---- what holds ----

// Returns how many there are. *last: the highest number.
static unsigned check_letters(unsigned owner, uint64_t *last)
{
	unsigned times[NEW + 1] = {0};
	const unsigned count = world_pull(&world, owner, WORLD_EPOCH, 0, WORLD_FOUND);
	*last = 0;
	for (unsigned i = 0; i < count; i++) {
		unsigned number = 1;
		while (number <= NEW && !world_found(&world, i, number))
			number++;
		DEMAND(number == NEW || is_sent(owner, number));
		DEMAND(times[number]++ == 0);
		*last = world.found[i].number > *last ? world.found[i].number : *last;
	}
	return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint64_t last;
	random_state = size;
	const struct touched touched = restore(data, size);
	if (open_store() != 0) {
		DEMAND(touched.keys);
		return 0;
	}
	check_letters(1, &last);
	check_letters(2, &last);
	DEMAND(touched.keys || touched.blobs || file_get(&world, 1, WORLD_EPOCH, 1) == 0);
	file_get(&world, 1, WORLD_EPOCH, 1);
	if (world_put(&world, 2, NEW, 1, 0, NULL) == 0) {
		const unsigned count = world_pull(&world, 2, WORLD_EPOCH, 0, 9);
		DEMAND(count > 0 && world_found(&world, count - 1, NEW));
		DEMAND(world.found[count - 1].number > last);
	}
	world_tick(&world, WORLD_EPOCH + 2); // sorts
	world_close(&world);
	nftw(world.folder, delete_index, 16, FTW_PHYS);
	world.epoch = WORLD_EPOCH;
	DEMAND(open_store() == 0);
	DEMAND(touched.keys || touched.letters ||
		check_letters(1, &last) + check_letters(2, &last) == 4 + 3 + 1);
	world_close(&world);
	return 0;
}
