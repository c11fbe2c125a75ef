// SPDX-License-Identifier: BSD-3-Clause
// See files.h.
#include "services/store/local/files.h"

#include "services/store/local/private.h"

#include <sodium.h>

#include <dirent.h>
#include <stdckdint.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

enum { CLEAN_MS = 60000, PATIENCE_S = 3600 };

static const char unfinished[] = "unfinished";

// ---- epochs: called with the lock ----

static struct files_epoch *find_epoch(struct files *files, uint32_t epoch)
{
	for (unsigned i = 0; i < files->epoch_count; i++)
		if (files->epochs[i].epoch == epoch)
			return &files->epochs[i];
	return NULL;
}

// The chain does not go back. If the clock was ahead, it has passed epochs that are not over.
static bool has_expired(const struct local_store *store, uint32_t epoch)
{
	const uint64_t last = (uint64_t)epoch + SERVICES_CHUNK_EPOCHS;
	return last < store->chain.epoch && last + store->config.epochs < store->now;
}

// A chunk lives for as long as a letter that is sent at the end of the time in which the chunk can
// be written. So it has the keys of that epoch.
static int add_epoch(struct local_store *store, uint32_t epoch)
{
	struct files *files = &store->files;
	struct chain_keys keys;
	if (find_epoch(files, epoch))
		return 0;
	uint32_t last;
	if (ckd_add(&last, epoch, (int)SERVICES_CHUNK_EPOCHS) || has_expired(store, epoch))
		return -ESTALE;
	const uint32_t oldest = store->chain.epoch;
	chain_keys_of(&store->chain, last > oldest ? last : oldest, &keys);
	struct files_epoch *grown =
		realloc(files->epochs, (files->epoch_count + 1) * sizeof(*grown));
	if (!grown)
		return -ENOMEM;
	files->epochs = grown;
	struct files_epoch *added = &grown[files->epoch_count++];
	*added = (struct files_epoch){.epoch = epoch};
	memcpy(added->secret, keys.seal, sizeof(added->secret));
	memcpy(added->mark, keys.mark, sizeof(added->mark));
	sodium_memzero(&keys, sizeof(keys));
	return 0;
}

int files_add_epoch(struct local_store *store, uint32_t epoch)
{
	pthread_mutex_lock(&store->files.lock);
	int result = add_epoch(store, epoch);
	pthread_mutex_unlock(&store->files.lock);
	return result;
}

void files_count(struct files *files, const struct files_place *place, int difference)
{
	pthread_mutex_lock(&files->lock);
	struct files_epoch *epoch = find_epoch(files, place->epoch);
	if (epoch)
		epoch->chunks[place->size] += (uint32_t)difference;
	pthread_mutex_unlock(&files->lock);
}

void files_add_counts(struct files *files, struct store_counts *counts)
{
	pthread_mutex_lock(&files->lock);
	for (unsigned i = 0; i < files->epoch_count; i++)
		for (unsigned size = 0; size < SERVICES_CHUNK_SIZES; size++) {
			const uint64_t chunks = files->epochs[i].chunks[size];
			counts->chunks += chunks;
			counts->chunk_bytes += chunks * services_chunk_size((uint8_t)size);
		}
	pthread_mutex_unlock(&files->lock);
}

bool files_has_room(struct local_store *store, uint32_t size)
{
	struct store_counts counts = {0};
	struct statvfs disk;
	files_add_counts(&store->files, &counts);
	return !store_is_full(store) && fstatvfs(store->folder, &disk) == 0 &&
	       counts.chunk_bytes + size <=
		       (uint64_t)disk.f_blocks * disk.f_frsize / 100 * store->config.blobs;
}

// ---- places ----

int files_look_up(struct files *files, uint32_t epoch, const uint8_t *id, const uint8_t *secret,
	struct files_place *out)
{
	*out = (struct files_place){.epoch = epoch};
	pthread_mutex_lock(&files->lock);
	const struct files_epoch *found = find_epoch(files, epoch);
	if (found) {
		memcpy(out->secret, found->secret, sizeof(out->secret));
		memcpy(out->mark, found->mark, sizeof(out->mark));
	}
	pthread_mutex_unlock(&files->lock);
	if (!found)
		return -ENOENT;
	seal_chunk_mark(out->mark, id, out->id);
	seal_chunk_mark(out->mark, secret, out->asker);
	return 0;
}

void files_name(const struct files_place *place, bool finished, char out[static FILES_NAME_SIZE])
{
	char mark[2 * CHUNK_MARK_SIZE + 1];
	sodium_bin2hex(mark, sizeof(mark), place->id, sizeof(place->id));
	if (finished)
		snprintf(out, FILES_NAME_SIZE, "%u/%s.%u", place->epoch, mark, place->size);
	else
		snprintf(out, FILES_NAME_SIZE, "%s/%u.%s.%u", unfinished, place->epoch, mark,
			place->size);
}

int files_find(struct files *files, struct files_place *place, bool finished, struct chunk *out)
{
	char name[FILES_NAME_SIZE];
	int result = -ENOENT;
	for (uint8_t size = SERVICES_CHUNK_SIZES; size > 0 && result == -ENOENT; size--) {
		place->size = size - 1;
		files_name(place, finished, name);
		result = chunk_open_file(out, files->folder, name, place->secret);
	}
	if (result != -EBADMSG)
		return result;
	// The program ended, or the power went, when the file was made or deleted.
	if (unlinkat(files->folder, name, 0) == 0)
		files_count(files, place, -1);
	return -ENOENT;
}

int files_sync_folder(const struct files *files, const struct files_place *place, bool finished)
{
	char name[FILES_NAME_SIZE];
	files_name(place, finished, name);
	*strchr(name, '/') = '\0';
	int folder = openat(files->folder, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (folder < 0)
		return -errno;
	int result = fsync(folder) ? -errno : 0;
	close(folder);
	return result;
}

// ---- jobs ----

static void work_on(uv_work_t *work)
{
	struct pool_job *job = work->data;
	job->run(job);
}

static void worked(uv_work_t *work, int status);

static void start_next(struct local_store *store)
{
	struct files *files = &store->files;
	while (files->waiting && files->running < FILES_JOBS) {
		struct pool_job *job = files->waiting;
		files->waiting = job->next;
		files->running++;
		job->work.data = job;
		uv_queue_work(store->loop, &job->work, work_on, worked);
	}
}

static void worked(uv_work_t *work, int status)
{
	struct pool_job *job = work->data;
	struct local_store *store = job->store;
	if (status != 0)
		job->result = status;
	if (job->result == -EIO)
		store->counts.failed = EIO;
	store->files.running--;
	store->busy--;
	job->ran(job);
	start_next(store);
}

void files_start(struct local_store *store, struct pool_job *job)
{
	struct files *files = &store->files;
	*(files->waiting ? &files->last->next : &files->waiting) = job;
	files->last = job;
	job->next = NULL;
	job->store = store;
	store->busy++;
	start_next(store);
}

// ---- what is there ----

typedef void (*file_action)(
	struct local_store *store, int folder, const char *name, const void *context);

static int for_each_file(
	struct local_store *store, const char *name, file_action function, const void *context)
{
	int fd = openat(store->files.folder, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
	DIR *folder = fd < 0 ? NULL : fdopendir(fd);
	if (!folder)
		return -errno;
	for (struct dirent *item; (item = readdir(folder));)
		if (item->d_name[0] != '.')
			function(store, fd, item->d_name, context);
	closedir(folder);
	return 0;
}

// The epoch and size of an unfinished chunk.
static bool read_name(const char *name, struct files_place *out)
{
	unsigned epoch, size;
	char rest;
	*out = (struct files_place){0};
	if (sscanf(name, "%u.%*32[0-9a-f].%u%c", &epoch, &size, &rest) != 2 ||
		size >= SERVICES_CHUNK_SIZES)
		return false;
	out->epoch = epoch;
	out->size = (uint8_t)size;
	return true;
}

static void load_unfinished(
	struct local_store *store, int folder, const char *name, const void *context)
{
	struct files_place place;
	(void)context;
	if (!read_name(name, &place) || files_add_epoch(store, place.epoch) == -ESTALE)
		unlinkat(folder, name, 0);
	else
		files_count(&store->files, &place, 1);
}

static void load_chunk(struct local_store *store, int folder, const char *name, const void *context)
{
	struct files_place place = {.epoch = *(const uint32_t *)context};
	const char *size = strchr(name, '.');
	(void)folder;
	if (size && size[1] >= '0' && size[1] < '0' + SERVICES_CHUNK_SIZES) {
		place.size = (uint8_t)(size[1] - '0');
		files_count(&store->files, &place, 1);
	}
}

static void remove_file(
	struct local_store *store, int folder, const char *name, const void *context)
{
	(void)store, (void)context;
	unlinkat(folder, name, 0);
}

static void remove_epoch(struct local_store *store, uint32_t epoch)
{
	char name[16];
	snprintf(name, sizeof(name), "%u", epoch);
	for_each_file(store, name, remove_file, NULL);
	unlinkat(store->files.folder, name, AT_REMOVEDIR);
}

static void load_epoch(struct local_store *store, int folder, const char *name, const void *context)
{
	char *end;
	const uint32_t epoch = (uint32_t)strtoul(name, &end, 10);
	(void)folder, (void)context;
	if (*end)
		return;
	if (files_add_epoch(store, epoch) == -ESTALE)
		remove_epoch(store, epoch);
	else
		for_each_file(store, name, load_chunk, &epoch);
}

int files_open(struct local_store *store)
{
	struct files *files = &store->files;
	randombytes_buf(files->run, sizeof(files->run));
	if (mkdirat(store->folder, "blobs", 0700) != 0 && errno != EEXIST)
		return errno == ENOSPC ? 0 : -errno; // letters can still be fetched
	files->folder =
		openat(store->folder, "blobs", O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
	if (files->folder < 0 ||
		(mkdirat(files->folder, unfinished, 0700) != 0 && errno != EEXIST) ||
		fsync(files->folder) != 0)
		return -errno;
	int result = for_each_file(store, unfinished, load_unfinished, NULL);
	return result ? result : for_each_file(store, ".", load_epoch, NULL);
}

uint32_t files_newest(const struct files *files)
{
	uint32_t newest = 0;
	for (unsigned i = 0; i < files->epoch_count; i++)
		if (files->epochs[i].epoch > newest)
			newest = files->epochs[i].epoch;
	return newest;
}

void files_close(struct local_store *store)
{
	struct files *files = &store->files;
	if (files->folder >= 0)
		close(files->folder);
	if (files->epochs)
		sodium_memzero(files->epochs, files->epoch_count * sizeof(*files->epochs));
	free(files->epochs);
	pthread_mutex_destroy(&files->lock);
	pthread_mutex_destroy(&files->writers_lock);
}

// ---- what goes ----

struct cleaning {
	struct pool_job job;
	time_t before; // of the last data of chunks that will never be whole
	unsigned expired_count;
	uint32_t expired[];
};

static void remove_old(struct local_store *store, int folder, const char *name, const void *context)
{
	const time_t before = *(const time_t *)context;
	struct files_place place;
	struct stat st;
	if (fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && st.st_mtime < before &&
		chunk_remove(folder, name) == 0 && read_name(name, &place))
		files_count(&store->files, &place, -1);
}

static void clean(struct pool_job *job)
{
	const struct cleaning *cleaning = (const struct cleaning *)job;
	for (unsigned i = 0; i < cleaning->expired_count; i++)
		remove_epoch(job->store, cleaning->expired[i]);
	for_each_file(job->store, unfinished, remove_old, &cleaning->before);
}

static void cleaned(struct pool_job *job)
{
	job->store->files.cleans = false;
	free(job);
}

void files_tick(struct local_store *store)
{
	struct files *files = &store->files;
	const uint64_t now_ms = uv_now(store->loop);
	const bool is_due = now_ms >= files->cleaned_ms + CLEAN_MS ||
			    files->cleaned_epoch != store->chain.epoch;
	if (files->cleans || store->closing || !is_due || now_ms < store->settled_ms)
		return;
	pthread_mutex_lock(&files->lock);
	struct cleaning *cleaning =
		calloc(1, sizeof(*cleaning) + files->epoch_count * sizeof(uint32_t));
	for (unsigned i = files->epoch_count; cleaning && i > 0; i--) {
		struct files_epoch *epoch = &files->epochs[i - 1];
		if (!has_expired(store, epoch->epoch))
			continue;
		cleaning->expired[cleaning->expired_count++] = epoch->epoch;
		*epoch = files->epochs[--files->epoch_count];
		sodium_memzero(&files->epochs[files->epoch_count], sizeof(*epoch));
	}
	pthread_mutex_unlock(&files->lock);
	if (!cleaning)
		return;
	files->cleaned_ms = now_ms;
	files->cleaned_epoch = store->chain.epoch;
	files->cleans = true;
	cleaning->before = time(NULL) - PATIENCE_S;
	cleaning->job.run = clean;
	cleaning->job.ran = cleaned;
	files_start(store, &cleaning->job);
}
