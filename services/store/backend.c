// SPDX-License-Identifier: BSD-3-Clause
// Passes each call of store.h to the store on the local disk, or to the one in Ceph.
#include "services/store/backend.h"

int store_open(const struct store_config *config, struct uv_loop_s *loop, uint32_t epoch,
	struct store **out, char error[static STORE_ERROR_SIZE])
{
	const struct store_backend *backend = config->rados_pool ? &ceph_backend : &local_backend;
	return backend->open(config, loop, epoch, out, error);
}

void store_settle(struct store *store)
{
	store->backend->settle(store);
}

void store_close(struct store *store)
{
	if (store)
		store->backend->close(store);
}

void store_tick(struct store *store, uint32_t epoch)
{
	store->backend->tick(store, epoch);
}

struct store_counts store_counts(struct store *store)
{
	return store->backend->counts(store);
}

void store_count_days(
	const struct store *store, uint32_t epoch_seconds, struct store_day out[static STORE_DAYS])
{
	store->backend->count_days(store, epoch_seconds, out);
}

// ---- letters ----

int store_put(struct store *store, struct store_letter *letters, unsigned count, store_done done,
	void *context)
{
	return store->backend->put(store, letters, count, done, context);
}

int store_pull(struct store *store, const struct store_queue *queues, unsigned count, unsigned most,
	size_t room, store_pulled done, void *context)
{
	return store->backend->pull(store, queues, count, most, room, done, context);
}

// ---- prekeys ----

int store_prekeys_put(struct store *store, const struct store_prekeys_put *put,
	store_prekeys_done done, void *context)
{
	return store->backend->prekeys_put(store, put, done, context);
}

int store_prekeys_take(struct store *store, const struct store_prekeys_take *take,
	store_prekeys_done done, void *context)
{
	return store->backend->prekeys_take(store, take, done, context);
}

int store_prekeys_look(struct store *store, uint32_t month, const uint8_t address[static 32],
	store_prekeys_done done, void *context)
{
	return store->backend->prekeys_look(store, month, address, done, context);
}

// ---- records ----

int store_get(struct store *store, const struct store_key *key, store_got got, void *context)
{
	return store->backend->get(store, key, got, context);
}

int store_swap(struct store *store, const struct store_change *changes, unsigned count,
	store_done done, void *context)
{
	return store->backend->swap(store, changes, count, done, context);
}

// ---- chunks of files ----

int store_file_announce(struct store *store, const struct services_chunk *chunk,
	store_file_done done, void *context)
{
	return store->backend->file_announce(store, chunk, done, context);
}

int store_file_release(struct store *store, const struct services_chunk_path *path,
	store_file_done done, void *context)
{
	return store->backend->file_release(store, path, done, context);
}

int store_file_open(struct store *store, const struct services_chunk_path *path, bool writes,
	struct store_file **out)
{
	return store->backend->file_open(store, path, writes, out);
}

int store_file_finish(
	struct store *store, struct store_file *file, store_file_done done, void *context)
{
	return store->backend->file_finish(store, file, done, context);
}

uint32_t store_file_size(const struct store_file *file)
{
	return file->backend->file_size(file);
}

uint32_t store_file_stored(const struct store_file *file)
{
	return file->backend->file_stored(file);
}

int store_file_write(struct store_file *file, uint8_t block[static STORE_BLOCK_ROOM])
{
	return file->backend->file_write(file, block);
}

int store_file_read(
	const struct store_file *file, uint32_t number, uint8_t block[static STORE_BLOCK_ROOM])
{
	return file->backend->file_read(file, number, block);
}

void store_file_close(struct store_file *file)
{
	if (file)
		file->backend->file_close(file);
}
