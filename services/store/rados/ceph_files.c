// SPDX-License-Identifier: BSD-3-Clause
// Chunks of files: one object each. A block is appended by a write that compares writer and length,
// so a client can go on at any machine. Opening, reading and writing wait for Ceph.
#include "services/store/rados/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>

enum { TRIES = 8 };

struct ceph_file {
	struct store_file base;
	struct ceph_store *store;
	uint32_t epoch; // of the keys: the last one in which the chunk can be written
	struct chain_keys keys;
	uint8_t id[CHUNK_MARK_SIZE], asker[CHUNK_MARK_SIZE]; // marks; of the secret that is shown
	struct chunk_header header;
	struct chunk_written written;
	uint8_t key[32];
	int failed; // of a write
};

// Returns false if the epoch has no keys.
static bool locate(struct ceph_store *store, uint32_t epoch, const uint8_t *id,
	const uint8_t *secret, struct ceph_file *out)
{
	*out = (struct ceph_file){
		.base = {&ceph_backend}, .store = store, .epoch = epoch + SERVICES_CHUNK_EPOCHS};
	if (out->epoch < epoch || !ceph_epoch_keys(store, out->epoch, &out->keys))
		return false;
	seal_chunk_mark(out->keys.mark, id, out->id);
	seal_chunk_mark(out->keys.mark, secret, out->asker);
	return true;
}

static bool is_whole(const struct ceph_file *file)
{
	return file->written.blocks == file->header.size / SERVICES_BLOCK_SIZE;
}

static bool is_writer(const struct ceph_file *file)
{
	return sodium_memcmp(file->header.writer, file->asker, CHUNK_MARK_SIZE) == 0;
}

// Begins the transaction. Returns 0, -ENOENT or an error of the pool.
static int read_chunk(struct ceph_file *file, struct transaction *transaction)
{
	layout_chunk(transaction, file->epoch, file->id);
	transaction_want(transaction, CHUNK_HEADER_KEY);
	transaction_want(transaction, CHUNK_WRITTEN_KEY);
	const int result = transactions_read(&file->store->pool, transaction, 1);
	const struct transaction_value header = transaction_value(transaction, CHUNK_HEADER_KEY);
	const struct transaction_value written = transaction_value(transaction, CHUNK_WRITTEN_KEY);
	if (result != 0 || header.size != sizeof(file->header) ||
		written.size != sizeof(file->written))
		return result ? result : -ENOENT;
	memcpy(&file->header, header.bytes, header.size);
	memcpy(&file->written, written.bytes, written.size);
	if (!seal_chunk_is_sound(&file->header) ||
		file->written.blocks > file->header.size / SERVICES_BLOCK_SIZE)
		return -ENOENT;
	seal_chunk_key(&file->header, file->keys.seal, file->key);
	return 0;
}

// Ends an earlier request that still writes, on whichever machine.
static int take_over(struct ceph_file *file, struct transaction *transaction)
{
	if (is_whole(file))
		return 0;
	randombytes_buf(file->written.writer, sizeof(file->written.writer));
	transaction_keep(transaction, CHUNK_WRITTEN_KEY);
	transaction_set(transaction, CHUNK_WRITTEN_KEY, &file->written, sizeof(file->written));
	return transactions_write(&file->store->pool, transaction, 1);
}

static void count(const struct ceph_file *file, int64_t chunks)
{
	ceph_count(file->store, file->epoch,
		(struct tally_day){
			.chunks = chunks, .chunk_kib = chunks * (file->header.size / 1024)});
}

static int list(const struct ceph_file *file, bool is_listed)
{
	struct transaction index;
	layout_list_chunk(&index, file->epoch, file->id, is_listed);
	const int result = transactions_write(&file->store->pool, &index, 1);
	transactions_end(&index, 1);
	return result;
}

// ---- data ----

static int open_file(struct ceph_file *file, bool writes)
{
	struct transaction transaction;
	int result = read_chunk(file, &transaction);
	if (result == 0 && writes)
		result = is_writer(file) ? take_over(file, &transaction) : -ENOENT;
	else if (result == 0 &&
		 (!is_whole(file) || seal_chunk_reader(&file->header, file->asker) < 0))
		result = -ENOENT;
	transactions_end(&transaction, 1);
	return result;
}

int ceph_file_open(struct store *base, const struct services_chunk_path *path, bool writes,
	struct store_file **out)
{
	struct ceph_store *store = (struct ceph_store *)base;
	struct ceph_file *file = ceph_serves(store) ? malloc(sizeof(*file)) : NULL;
	if (!file)
		return -EAGAIN;
	int result = !locate(store, path->epoch, path->id, path->secret, file) ? -ENOENT
		     : writes && ceph_is_full(store)                           ? -ENOSPC
									       : -ECANCELED;
	for (unsigned i = 0; i < TRIES && result == -ECANCELED; i++)
		result = open_file(file, writes);
	if (result == 0)
		*out = &file->base;
	else
		ceph_file_close(&file->base);
	return result == -ECANCELED ? -EAGAIN : result;
}

void ceph_file_close(struct store_file *file)
{
	sodium_memzero(file, sizeof(struct ceph_file));
	free(file);
}

uint32_t ceph_file_size(const struct store_file *file)
{
	return ((const struct ceph_file *)file)->header.size;
}

uint32_t ceph_file_stored(const struct store_file *file)
{
	return ((const struct ceph_file *)file)->written.blocks * SERVICES_BLOCK_SIZE;
}

int ceph_file_write(struct store_file *opened, uint8_t block[static STORE_BLOCK_ROOM])
{
	struct ceph_file *file = (struct ceph_file *)opened;
	struct chunk_written next = file->written;
	struct transaction transaction;
	if (file->failed == 0 && is_whole(file))
		file->failed = -EFBIG;
	if (file->failed != 0)
		return file->failed;
	seal_block(file->key, next.blocks, block);
	layout_chunk(&transaction, file->epoch, file->id);
	transaction_expect(&transaction, CHUNK_WRITTEN_KEY, &file->written, sizeof(file->written));
	transaction_set_data(
		&transaction, (uint64_t)next.blocks++ * STORE_BLOCK_ROOM, block, STORE_BLOCK_ROOM);
	transaction_set(&transaction, CHUNK_WRITTEN_KEY, &next, sizeof(next));
	const int result = transactions_write(&file->store->pool, &transaction, 1);
	transactions_end(&transaction, 1);
	if (result == 0)
		file->written = next;
	return file->failed = result == -ECANCELED ? -ESTALE : result;
}

int ceph_file_read(
	const struct store_file *opened, uint32_t number, uint8_t block[static STORE_BLOCK_ROOM])
{
	const struct ceph_file *file = (const struct ceph_file *)opened;
	struct transaction transaction;
	layout_chunk(&transaction, file->epoch, file->id);
	transaction_want_data(
		&transaction, (uint64_t)number * STORE_BLOCK_ROOM, block, STORE_BLOCK_ROOM);
	int result = transactions_read(&file->store->pool, &transaction, 1);
	if (result == 0 && (transaction.data_size != STORE_BLOCK_ROOM ||
				   !seal_block_open(file->key, number, block)))
		result = -EBADMSG;
	transactions_end(&transaction, 1);
	return result;
}

// ---- jobs ----

struct file_job {
	struct job job;
	struct ceph_file file;
	struct chunk_header announced;
	bool is_new;
	store_file_done done;
	void *context;
};

static void ran(struct job *job)
{
	const struct file_job *own = (struct file_job *)job;
	own->done(own->context, &(struct store_filed){.result = job->result,
					.stored = ceph_file_stored(&own->file.base),
					.size = own->file.header.size,
					.is_new = own->is_new});
}

static struct file_job *make_job(
	struct store *store, int (*run)(struct job *job), store_file_done done, void *context)
{
	struct file_job *job = ceph_request((struct ceph_store *)store, sizeof(*job), run, ran);
	if (job) {
		job->done = done;
		job->context = context;
	}
	return job;
}

// Does nothing, because each block is on all replicas when its write returns.
static int run_finish(struct job *job)
{
	(void)job;
	return 0;
}

int ceph_file_finish(
	struct store *store, struct store_file *opened, store_file_done done, void *context)
{
	const struct ceph_file *file = (struct ceph_file *)opened;
	if (file->failed != 0)
		return file->failed;
	struct file_job *job = make_job(store, run_finish, done, context);
	if (!job)
		return -EAGAIN;
	job->file = *file;
	const int result = jobs_add(&file->store->jobs, &job->job);
	if (result == 0)
		ceph_file_close(opened);
	return result;
}

static bool has_room(struct ceph_store *store, uint32_t size)
{
	const struct store_counts counts = ceph_counts(&store->base);
	if (counts.space_unknown)
		return store->config.blobs > 0;
	return !counts.full &&
	       counts.chunk_bytes + size <= counts.disk_bytes / 100 * store->config.blobs;
}

// Lists the chunk first, so that the sweep finds it whatever fails.
static int make(struct file_job *job, struct transaction *transaction)
{
	struct ceph_file *file = &job->file;
	file->header = job->announced;
	file->written = (struct chunk_written){0};
	int result = has_room(file->store, file->header.size) ? list(file, true) : -ENOSPC;
	if (result != 0)
		return result;
	transaction_keep(transaction, CHUNK_HEADER_KEY);
	transaction_set(transaction, CHUNK_HEADER_KEY, &file->header, sizeof(file->header));
	transaction_set(transaction, CHUNK_WRITTEN_KEY, &file->written, sizeof(file->written));
	result = transactions_write(&file->store->pool, transaction, 1);
	job->is_new = result == 0;
	if (job->is_new)
		count(file, 1);
	return result;
}

static int run_announce(struct job *job)
{
	struct file_job *own = (struct file_job *)job;
	struct ceph_file *file = &own->file;
	struct transaction transaction;
	int result = read_chunk(file, &transaction);
	if (result == -ENOENT)
		result = make(own, &transaction);
	else if (result == 0)
		result = is_writer(file) && file->header.size == own->announced.size &&
					 file->header.readers == own->announced.readers
				 ? take_over(file, &transaction)
				 : -EEXIST;
	transactions_end(&transaction, 1);
	return result;
}

int ceph_file_announce(
	struct store *base, const struct services_chunk *chunk, store_file_done done, void *context)
{
	struct ceph_store *store = (struct ceph_store *)base;
	struct file_job *job = make_job(base, run_announce, done, context);
	if (!job)
		return -EAGAIN;
	if (!locate(store, chunk->epoch, chunk->id, chunk->writer, &job->file)) {
		free(job);
		return -ESTALE;
	}
	seal_chunk_header(job->file.keys.mark, chunk, &job->announced);
	return jobs_add(&store->jobs, &job->job);
}

static int release(struct ceph_file *file, struct transaction *transaction)
{
	struct chunk_header *header = &file->header;
	const int reader = seal_chunk_reader(header, file->asker);
	if (reader < 0 && !is_writer(file))
		return -ENOENT;
	if (reader >= 0)
		memset(header->reader[reader], 0, CHUNK_MARK_SIZE);
	const bool goes = is_writer(file) ||
			  sodium_is_zero((const uint8_t *)header->reader, sizeof(header->reader));
	transaction_keep(transaction, CHUNK_HEADER_KEY);
	if (goes)
		transaction_remove(transaction);
	else
		transaction_set(transaction, CHUNK_HEADER_KEY, header, sizeof(*header));
	const int result = transactions_write(&file->store->pool, transaction, 1);
	if (result == 0 && goes) {
		count(file, -1);
		list(file, false); // after a failure, the sweep removes the entry
	}
	return result;
}

static int run_release(struct job *job)
{
	struct ceph_file *file = &((struct file_job *)job)->file;
	struct transaction transaction;
	int result = read_chunk(file, &transaction);
	if (result == 0)
		result = release(file, &transaction);
	transactions_end(&transaction, 1);
	return result;
}

int ceph_file_release(struct store *base, const struct services_chunk_path *path,
	store_file_done done, void *context)
{
	struct ceph_store *store = (struct ceph_store *)base;
	struct file_job *job = make_job(base, run_release, done, context);
	if (!job)
		return -EAGAIN;
	if (locate(store, path->epoch, path->id, path->secret, &job->file))
		return jobs_add(&store->jobs, &job->job);
	free(job);
	return -ENOENT;
}
