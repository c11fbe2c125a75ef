// SPDX-License-Identifier: BSD-3-Clause
// Prekeys: one object for each address and month. An item leaves only after a write has counted it
// as taken, and that write compares the state. So no two machines hand out the same item.
#include "services/store/rados/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <time.h>

struct prekey_batch_job {
	struct job job;
	uint32_t month;
	uint8_t address[32];
	struct store_prekeys_put put;
	uint64_t who;
	bool wants_item, only_reads;
	store_prekeys_done done;
	void *context;
	// Of this run.
	struct chain_keys keys;
	uint8_t mark[SEAL_MARK_SIZE];
	struct prekey_batch_state state;
	bool has_bundle, has_item;
	uint8_t sealed[PREKEY_BUNDLE_ROOM], bundle[SERVICES_BUNDLE_SIZE], item[SERVICES_ITEM_SIZE];
};

// Begins the transaction, and reads state and bundle. Returns 0, -ENOENT, -ERANGE if the month has
// no keys, or an error of the pool.
static int read_prekey_batch(
	struct prekey_batch_job *batch, uint32_t month, struct transaction *transaction)
{
	*transaction = (struct transaction){0};
	batch->state = (struct prekey_batch_state){0};
	batch->has_bundle = batch->has_item = false;
	if (!ceph_month_keys(batch->job.store, month, false, &batch->keys))
		return -ERANGE;
	crypto_shorthash_siphashx24(batch->mark, batch->address, 32, batch->keys.mark);
	layout_prekey_batch(transaction, month, batch->mark);
	transaction_want(transaction, BATCH_KEY);
	transaction_want_data(transaction, 0, batch->sealed, sizeof(batch->sealed));
	const int result = transactions_read(&batch->job.store->pool, transaction, 1);
	const struct transaction_value state = transaction_value(transaction, BATCH_KEY);
	if (result != 0 || state.size != sizeof(batch->state))
		return result ? result : -ENOENT;
	memcpy(&batch->state, state.bytes, state.size);
	batch->has_bundle = batch->state.count <= SERVICES_ITEMS_MAX &&
			    batch->state.taken <= batch->state.count &&
			    batch->state.missed <= SERVICES_TAKES_MAX &&
			    transaction->data_size == sizeof(batch->sealed) &&
			    seal_open(&batch->keys, batch->mark, PREKEY_BUNDLE, batch->sealed,
				    sizeof(batch->bundle), batch->bundle);
	if (!batch->has_bundle) // the owner replaces a damaged batch when it next asks
		batch->state = (struct prekey_batch_state){0};
	return batch->has_bundle ? 0 : -ENOENT;
}

static int run_look(struct job *job)
{
	struct prekey_batch_job *batch = (struct prekey_batch_job *)job;
	struct transaction transaction;
	const int result = read_prekey_batch(batch, batch->month, &transaction);
	transactions_end(&transaction, 1);
	return result == -ERANGE ? -ENOENT : result;
}

// ---- putting ----

static int write_prekey_batch(struct prekey_batch_job *batch, struct transaction *transaction)
{
	const struct store_prekeys_put *put = &batch->put;
	const size_t size = PREKEY_BUNDLE_ROOM + (size_t)put->count * PREKEY_ITEM_ROOM;
	uint8_t *bytes = malloc(size);
	if (!bytes)
		return -EAGAIN;
	seal_bytes(
		&batch->keys, batch->mark, PREKEY_BUNDLE, put->bundle, SERVICES_BUNDLE_SIZE, bytes);
	for (size_t i = 0; i < put->count; i++)
		seal_bytes(&batch->keys, batch->mark, (unsigned)i,
			put->items + i * SERVICES_ITEM_SIZE, SERVICES_ITEM_SIZE,
			bytes + PREKEY_BUNDLE_ROOM + i * PREKEY_ITEM_ROOM);
	if (put->count > 0)
		batch->state = (struct prekey_batch_state){.count = put->count};
	batch->state.version = put->version;
	transaction_keep(transaction, BATCH_KEY);
	transaction_set(transaction, BATCH_KEY, &batch->state, sizeof(batch->state));
	transaction_set_data(transaction, 0, bytes, size);
	if (put->count > 0)
		transaction_truncate(transaction, size);
	free(bytes);
	return transactions_write(&batch->job.store->pool, transaction, 1);
}

static int run_put(struct job *job)
{
	struct prekey_batch_job *batch = (struct prekey_batch_job *)job;
	const struct store_prekeys_put *put = &batch->put;
	struct transaction transaction;
	int result = read_prekey_batch(batch, batch->month, &transaction);
	if (result == 0 && put->version <= batch->state.version)
		result = put->version == batch->state.version && memcmp(put->bundle, batch->bundle,
									 sizeof(batch->bundle)) == 0
				 ? 0
				 : -ESTALE;
	else if (result == 0 || result == -ENOENT)
		result = write_prekey_batch(batch, &transaction);
	transactions_end(&transaction, 1);
	return result == -ERANGE ? -ENOENT : result;
}

// ---- taking ----

// Hashes the minute in, so that the batch holds no time.
static uint64_t taker_of(const struct prekey_batch_job *batch, uint64_t minutes_ago)
{
	uint64_t input[4] = {batch->who, (uint64_t)time(NULL) / STORE_SAME_ITEM_S - minutes_ago};
	uint64_t hash;
	memcpy(&input[2], batch->mark, sizeof(batch->mark));
	crypto_shorthash(
		(uint8_t *)&hash, (const uint8_t *)input, sizeof(input), batch->keys.digest);
	return hash;
}

// Reads the state again, because an item of a newer batch would decrypt, too.
static int read_item(
	struct prekey_batch_job *batch, const struct transaction *first, unsigned number)
{
	const struct transaction_value before = transaction_value(first, BATCH_KEY);
	uint8_t sealed[PREKEY_ITEM_ROOM];
	struct transaction transaction;
	transaction_begin(&transaction, "%s", first->name);
	transaction_want(&transaction, BATCH_KEY);
	transaction_want_data(&transaction,
		PREKEY_BUNDLE_ROOM + (uint64_t)number * PREKEY_ITEM_ROOM, sealed, sizeof(sealed));
	int result = transactions_read(&batch->job.store->pool, &transaction, 1);
	const struct transaction_value state = transaction_value(&transaction, BATCH_KEY);
	if (result == 0 &&
		(state.size != before.size || memcmp(state.bytes, before.bytes, state.size) != 0))
		result = -ECANCELED;
	batch->has_item = result == 0 && transaction.data_size == sizeof(sealed) &&
			  seal_open(&batch->keys, batch->mark, number, sealed, sizeof(batch->item),
				  batch->item);
	transactions_end(&transaction, 1);
	return result;
}

static int take(struct prekey_batch_job *batch, struct transaction *transaction)
{
	struct prekey_batch_state *state = &batch->state;
	const uint64_t taker = taker_of(batch, 0), earlier = taker_of(batch, 1);
	for (unsigned i = 0; i < state->taken; i++)
		if (state->takers[i] == taker || state->takers[i] == earlier)
			return read_item(batch, transaction, i);
	if (batch->wants_item && state->taken < state->count) {
		const int result = read_item(batch, transaction, state->taken);
		if (result != 0)
			return result;
		state->takers[state->taken++] = taker;
	}
	if (!batch->has_item && state->missed < SERVICES_TAKES_MAX)
		state->missed++;
	transaction_keep(transaction, BATCH_KEY);
	transaction_set(transaction, BATCH_KEY, state, sizeof(*state));
	return transactions_write(&batch->job.store->pool, transaction, 1);
}

static int run_take(struct job *job)
{
	struct prekey_batch_job *batch = (struct prekey_batch_job *)job;
	int result = -ENOENT;
	// The taker's clock may be ahead.
	for (uint32_t i = 0; i < 2 && (result == -ENOENT || result == -ERANGE); i++) {
		struct transaction transaction;
		result = read_prekey_batch(batch, batch->month + i, &transaction);
		if (result == 0 && !batch->only_reads)
			result = take(batch, &transaction);
		transactions_end(&transaction, 1);
	}
	return result == -ERANGE ? -ENOENT : result;
}

// ---- on the loop ----

static void ran(struct job *job)
{
	const struct prekey_batch_job *batch = (struct prekey_batch_job *)job;
	const bool gives = job->run == run_take && job->result == 0;
	batch->done(batch->context, job->result,
		&(struct store_prekey_batch){.version = batch->state.version,
			.missed = batch->state.missed,
			.left = batch->state.count - batch->state.taken,
			.bundle = gives ? batch->bundle : NULL,
			.item = gives && batch->has_item ? batch->item : NULL});
}

static struct prekey_batch_job *make_job(struct store *store, int (*run)(struct job *job),
	uint32_t month, const uint8_t *address, store_prekeys_done done, void *context)
{
	struct prekey_batch_job *batch =
		ceph_request((struct ceph_store *)store, sizeof(*batch), run, ran);
	if (!batch)
		return NULL;
	batch->job.queue_tag = jobs_queue_tag(address);
	batch->month = month;
	memcpy(batch->address, address, sizeof(batch->address));
	batch->done = done;
	batch->context = context;
	return batch;
}

static int add(struct prekey_batch_job *batch)
{
	return batch ? jobs_add(&batch->job.store->jobs, &batch->job) : -EAGAIN;
}

int ceph_prekeys_put(struct store *store, const struct store_prekeys_put *put,
	store_prekeys_done done, void *context)
{
	if (ceph_is_full((struct ceph_store *)store))
		return -ENOSPC;
	struct prekey_batch_job *batch =
		make_job(store, run_put, put->month, put->address, done, context);
	if (batch)
		batch->put = *put;
	return add(batch);
}

int ceph_prekeys_take(struct store *store, const struct store_prekeys_take *wanted,
	store_prekeys_done done, void *context)
{
	struct prekey_batch_job *batch =
		make_job(store, run_take, wanted->month, wanted->address, done, context);
	if (batch) {
		batch->who = wanted->who;
		batch->wants_item = wanted->wants_item;
		batch->only_reads = wanted->only_reads;
	}
	return add(batch);
}

int ceph_prekeys_look(struct store *store, uint32_t month, const uint8_t address[static 32],
	store_prekeys_done done, void *context)
{
	return add(make_job(store, run_look, month, address, done, context));
}
