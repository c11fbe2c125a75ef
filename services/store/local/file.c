// SPDX-License-Identifier: BSD-3-Clause
// Chunks of files, as store.h offers them. Threads of the HTTP server read and write the data. What
// has to be synced is a job of the pool.
#include "services/store/local/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct local_file {
	struct store_file base;
	struct local_file *next; // of the writers; files->writers_lock
	struct files *files;
	struct files_place place;
	pthread_mutex_t lock; // of what follows, for a writer
	enum { READS, WRITES, FINISHES, REPLACED } state;
	struct chunk chunk;
	bool finished; // all of it is on disk
	int failed;    // of a write
};

// ---- writers: a chunk has one at most ----

// Returns the chain of a chunk's writers. Its id is a keyed hash.
static struct local_file **writers_of(struct files *files, const struct files_place *place)
{
	return &files->writers[(place->id[0] << 8 | place->id[1]) % FILES_WRITER_CHAINS];
}

// If a client comes again because its connection broke, the earlier one may not have ended here.
// Called with files->writers_lock.
static bool replace_writers(struct files *files, const struct files_place *place)
{
	bool replaced = true;
	for (struct local_file *other = *writers_of(files, place); other; other = other->next) {
		if (other->place.epoch != place->epoch ||
			memcmp(other->place.id, place->id, sizeof(place->id)) != 0)
			continue;
		pthread_mutex_lock(&other->lock);
		if (other->state == FINISHES)
			replaced = false;
		else
			other->state = REPLACED;
		pthread_mutex_unlock(&other->lock);
	}
	return replaced;
}

static void forget_writer(struct local_file *file)
{
	pthread_mutex_lock(&file->files->writers_lock);
	for (struct local_file **link = writers_of(file->files, &file->place); *link;
		link = &(*link)->next)
		if (*link == file) {
			*link = file->next;
			break;
		}
	pthread_mutex_unlock(&file->files->writers_lock);
}

// ---- opening ----

static int open_written(struct local_file *file)
{
	int result = files_find(file->files, &file->place, false, &file->chunk);
	if (result == 0)
		result = chunk_resume_writing(&file->chunk, file->files->run);
	if (result == -ENOENT) {
		result = files_find(file->files, &file->place, true, &file->chunk);
		file->finished = true;
	}
	if (result == 0 &&
		sodium_memcmp(file->chunk.header.writer, file->place.asker, CHUNK_MARK_SIZE) != 0)
		result = -EKEYREJECTED;
	return result;
}

static int open_read(struct local_file *file)
{
	int result = files_find(file->files, &file->place, true, &file->chunk);
	file->finished = true;
	return result == 0 && seal_chunk_reader(&file->chunk.header, file->place.asker) < 0
		       ? -ENOENT
		       : result;
}

static int open_file(
	struct files *files, const struct files_place *place, bool writes, struct local_file **out)
{
	struct local_file *file = calloc(1, sizeof(*file));
	if (!file)
		return -ENOMEM;
	*file = (struct local_file){
		.base = {&local_backend}, .files = files, .place = *place, .chunk.fd = -1};
	pthread_mutex_init(&file->lock, NULL);
	int result = 0;
	if (writes) {
		pthread_mutex_lock(&files->writers_lock);
		result = replace_writers(files, place) ? 0 : -EAGAIN;
		// The lock keeps away the next writer until this one knows how much is there.
		pthread_mutex_lock(&file->lock);
		file->state = WRITES;
		file->next = *writers_of(files, place);
		*writers_of(files, place) = file;
		pthread_mutex_unlock(&files->writers_lock);
		if (result == 0)
			result = open_written(file);
		pthread_mutex_unlock(&file->lock);
	} else {
		result = open_read(file);
	}
	if (result == 0)
		*out = file;
	else
		local_file_close(&file->base);
	return result;
}

int local_file_open(struct store *base, const struct services_chunk_path *path, bool writes,
	struct store_file **out)
{
	struct local_store *store = (struct local_store *)base;
	struct files_place place;
	struct local_file *file;
	int result = files_look_up(&store->files, path->epoch, path->id, path->secret, &place);
	if (result == 0 && writes && store_is_full(store))
		result = -ENOSPC;
	if (result == 0)
		result = open_file(&store->files, &place, writes, &file);
	if (result == 0)
		*out = &file->base;
	sodium_memzero(&place, sizeof(place));
	return result == -EKEYREJECTED ? -ENOENT : result;
}

void local_file_close(struct store_file *opened)
{
	struct local_file *file = (struct local_file *)opened;
	if (file->state != READS)
		forget_writer(file);
	chunk_close(&file->chunk);
	pthread_mutex_destroy(&file->lock);
	sodium_memzero(file, sizeof(*file));
	free(file);
}

// ---- data ----

uint32_t local_file_size(const struct store_file *opened)
{
	const struct local_file *file = (const struct local_file *)opened;
	return file->chunk.header.size;
}

uint32_t local_file_stored(const struct store_file *opened)
{
	const struct local_file *file = (const struct local_file *)opened;
	return chunk_stored(&file->chunk);
}

int local_file_write(struct store_file *opened, uint8_t block[static STORE_BLOCK_ROOM])
{
	struct local_file *file = (struct local_file *)opened;
	pthread_mutex_lock(&file->lock);
	int result = file->state == WRITES ? file->failed : -ESTALE;
	if (result == 0)
		result = file->failed = chunk_write(&file->chunk, block);
	pthread_mutex_unlock(&file->lock);
	return result;
}

int local_file_read(
	const struct store_file *opened, uint32_t number, uint8_t block[static STORE_BLOCK_ROOM])
{
	const struct local_file *file = (const struct local_file *)opened;
	return chunk_read(&file->chunk, number, block);
}

// ---- finishing ----

static void make_folder(struct local_store *store, uint32_t epoch)
{
	char name[16];
	snprintf(name, sizeof(name), "%u", epoch);
	if (spares_make_folder(&store->spares, store->files.folder, name) == 0)
		fsync(store->files.folder);
}

// A chunk that is all there moves to its place, where readers find it.
static int sync_file(struct local_store *store, struct local_file *file)
{
	const struct files *files = file->files;
	char from[FILES_NAME_SIZE], to[FILES_NAME_SIZE];
	if (file->failed || file->finished)
		return file->failed;
	files_name(&file->place, false, from);
	files_name(&file->place, true, to);
	int result = chunk_sync(&file->chunk);
	if (result != 0)
		return result;
	if (chunk_stored(&file->chunk) == file->chunk.header.size) {
		make_folder(store, file->place.epoch);
		if (renameat(files->folder, from, files->folder, to) != 0)
			return -errno;
		file->finished = true;
	}
	return files_sync_folder(files, &file->place, file->finished);
}

struct file_job {
	struct pool_job job;
	struct files_place place;
	struct local_file *file;
	struct chunk_header header; // of a new chunk
	struct store_filed filed;
	store_file_done done;
	void *context;
};

static void finish(struct pool_job *base)
{
	struct file_job *job = (struct file_job *)base;
	base->result = sync_file(base->store, job->file);
	job->filed.size = job->file->chunk.header.size;
	job->filed.stored = chunk_stored(&job->file->chunk);
}

static void ran(struct pool_job *base)
{
	struct file_job *job = (struct file_job *)base;
	if (job->file)
		local_file_close(&job->file->base);
	job->filed.result = base->result;
	job->done(job->context, &job->filed);
	sodium_memzero(job, sizeof(*job));
	free(job);
}

static struct file_job *make_job(
	void (*run)(struct pool_job *job), store_file_done done, void *context)
{
	struct file_job *job = calloc(1, sizeof(*job));
	if (job)
		*job = (struct file_job){
			.job = {.run = run, .ran = ran}, .done = done, .context = context};
	return job;
}

int local_file_finish(
	struct store *base, struct store_file *opened, store_file_done done, void *context)
{
	struct local_store *store = (struct local_store *)base;
	struct local_file *file = (struct local_file *)opened;
	struct file_job *job = make_job(finish, done, context);
	if (!job)
		return -ENOMEM;
	pthread_mutex_lock(&file->lock);
	const bool is_current = file->state == WRITES;
	if (is_current)
		file->state = FINISHES;
	pthread_mutex_unlock(&file->lock);
	if (!is_current) {
		free(job);
		return -ESTALE;
	}
	job->file = file;
	files_start(store, &job->job);
	return 0;
}

// ---- announcing ----

static int make(struct file_job *job)
{
	struct local_store *store = job->job.store;
	char name[FILES_NAME_SIZE];
	struct chunk chunk;
	if (!files_has_room(store, job->header.size))
		return -ENOSPC;
	files_name(&job->place, false, name);
	int result = chunk_make(
		&chunk, &store->spares, store->files.folder, name, &job->header, job->place.secret);
	if (result != 0)
		return result == -EEXIST ? -EAGAIN : result;
	chunk_close(&chunk);
	files_count(&store->files, &job->place, 1);
	job->filed.is_new = true;
	return 0;
}

static void announce(struct pool_job *base)
{
	struct file_job *job = (struct file_job *)base;
	const uint8_t size = job->place.size;
	struct local_file *file;
	job->filed.size = job->header.size;
	base->result = open_file(&base->store->files, &job->place, true, &file);
	if (base->result == -ENOENT) {
		job->place.size = size;
		base->result = make(job);
	}
	if (base->result == -EKEYREJECTED)
		base->result = -EEXIST;
	if (base->result != 0 || job->filed.is_new)
		return;
	const struct chunk_header *header = &file->chunk.header;
	if (header->size != job->header.size || header->readers != job->header.readers)
		base->result = -EEXIST;
	else if (chunk_stored(&file->chunk) == header->size)
		base->result = sync_file(base->store, file); // its last answer was never sent
	job->filed.stored = chunk_stored(&file->chunk);
	local_file_close(&file->base);
}

int local_file_announce(
	struct store *base, const struct services_chunk *chunk, store_file_done done, void *context)
{
	struct local_store *store = (struct local_store *)base;
	struct file_job *job = make_job(announce, done, context);
	int result = job ? files_add_epoch(store, chunk->epoch) : -ENOMEM;
	if (result == 0)
		result = files_look_up(
			&store->files, chunk->epoch, chunk->id, chunk->writer, &job->place);
	if (result != 0) {
		free(job);
		return result;
	}
	job->place.size = chunk->size;
	seal_chunk_header(job->place.mark, chunk, &job->header);
	files_start(store, &job->job);
	return 0;
}

// ---- releasing ----

static int release_in(struct file_job *job, bool finished)
{
	struct files *files = &job->job.store->files;
	char name[FILES_NAME_SIZE];
	struct chunk chunk;
	unsigned left = 0;
	int result = files_find(files, &job->place, finished, &chunk);
	if (result != 0)
		return result;
	if (sodium_memcmp(chunk.header.writer, job->place.asker, CHUNK_MARK_SIZE) != 0)
		result = chunk_release(&chunk, job->place.asker, &left);
	files_name(&job->place, finished, name);
	if (result == 0 && left == 0 && chunk_remove(files->folder, name) == 0) {
		files_count(files, &job->place, -1);
		result = files_sync_folder(files, &job->place, finished);
	}
	chunk_close(&chunk);
	return result;
}

static void release(struct pool_job *base)
{
	struct file_job *job = (struct file_job *)base;
	base->result = release_in(job, false);
	if (base->result == -ENOENT)
		base->result = release_in(job, true);
}

int local_file_release(struct store *base, const struct services_chunk_path *path,
	store_file_done done, void *context)
{
	struct local_store *store = (struct local_store *)base;
	struct file_job *job = make_job(release, done, context);
	int result =
		job ? files_look_up(&store->files, path->epoch, path->id, path->secret, &job->place)
		    : -ENOMEM;
	if (result == 0)
		files_start(store, &job->job);
	else
		free(job);
	return result;
}
