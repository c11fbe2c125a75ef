// SPDX-License-Identifier: BSD-3-Clause
// Records: names and push tokens. The write of a swap compares the sealed value that was read, so
// of two machines that expect the same version, one fails.
#include "services/store/rados/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <time.h>

// One record during a run.
struct slot {
	struct chain_keys keys;
	uint8_t mark[SEAL_MARK_SIZE];
	char key[TRANSACTION_KEY_SIZE];
};

struct records_job {
	struct job job;
	store_got got;
	store_done done;
	void *context;
	struct plain_record record; // of a get
	uint32_t now_s;
	unsigned count;
	// Their data follow.
	struct change {
		struct store_change change;
		bool is_made;
	} changes[];
};

// Returns false if the month has no keys.
static bool want(struct ceph_store *store, const struct store_key *key, struct slot *slot,
	struct transaction *transaction)
{
	if (key->month == STORE_LASTING)
		slot->keys = store->lasting;
	else if (!ceph_month_keys(store, key->month, true, &slot->keys))
		return false;
	seal_record_mark(&slot->keys, key, slot->mark);
	layout_record(transaction, key->month, store->wide_month, slot->mark, slot->key);
	transaction_want(transaction, slot->key);
	return true;
}

// Returns the size of the data, -ENOENT or -EBADMSG.
static int open_record(
	struct records_job *job, const struct slot *slot, const struct transaction *transaction)
{
	const struct transaction_value value = transaction_value(transaction, slot->key);
	return value.size == 0 ? -ENOENT
			       : seal_record_open(&slot->keys, slot->mark, value.bytes, value.size,
					 job->now_s, &job->record);
}

static int run_get(struct job *job)
{
	struct records_job *get = (struct records_job *)job;
	struct transaction transaction;
	struct slot slot;
	if (!want(job->store, &get->changes[0].change.key, &slot, &transaction))
		return -ENOENT;
	int result = transactions_read(&job->store->pool, &transaction, 1);
	if (result == 0)
		result = open_record(get, &slot, &transaction);
	transactions_end(&transaction, 1);
	return result;
}

// ---- swapping ----

static int prepare(struct records_job *swap, const struct store_change *change,
	const struct slot *slot, struct transaction *transaction)
{
	uint8_t sealed[SEALED_RECORD_MAX];
	if (transaction->result != 0) // a silent object holds up no other
		return 0;
	const int size = open_record(swap, slot, transaction);
	const uint32_t version = size < 0 ? 0 : swap->record.version;
	if (change->expected != STORE_ANY_VERSION && change->expected != version)
		return -ESTALE;
	if (change->size == 0 && transaction_value(transaction, slot->key).size == 0)
		return 0;
	// A new push token comes with the same 720 addresses, and a renewal with the same token.
	if (change->key.kind != STORE_NAME && size > 0 && (size_t)size == change->size &&
		memcmp(swap->record.data, change->data, change->size) == 0)
		return 0;
	if (change->size > 0 && version == 0 && ceph_is_full(swap->job.store))
		return -ENOSPC;
	transaction_keep(transaction, slot->key);
	transaction_set(transaction, slot->key, sealed,
		change->size ? seal_record(&slot->keys, slot->mark, change, version, sealed) : 0);
	return 0;
}

// Makes the changes from `first` on that can run in parallel: one that expects a version, or many
// that do not. slots and transactions have room for all.
static int make_changes(struct records_job *swap, struct change *first, struct slot *slots,
	struct transaction *transactions)
{
	struct ceph_store *store = swap->job.store;
	const size_t left = (size_t)(swap->changes + swap->count - first);
	size_t count = 0, prepared = 0;
	int refusal = 0;
	do {
		if (!want(store, &first[count].change.key, &slots[count], &transactions[count]))
			refusal = -ERANGE;
	} while (refusal == 0 && ++count < left && !first[count].is_made &&
		 first->change.expected == STORE_ANY_VERSION &&
		 first[count].change.expected == STORE_ANY_VERSION);
	const int unread = transactions_read(&store->pool, transactions, count);
	for (; prepared < count; prepared++) {
		const int own = prepare(
			swap, &first[prepared].change, &slots[prepared], &transactions[prepared]);
		if (own != 0) {
			refusal = own;
			break;
		}
	}
	const int result = transactions_write(&store->pool, transactions, prepared);
	for (size_t i = 0; i < prepared; i++) {
		const struct store_change *change = &first[i].change;
		first[i].is_made = transactions[i].result == 0;
		if (first[i].is_made && change->key.month == STORE_LASTING)
			ceph_count_lasting(store,
				(change->size > 0) -
					(transaction_value(&transactions[i], slots[i].key).size >
						0));
	}
	transactions_end(transactions, count);
	return unread ? unread : result ? result : refusal;
}

static int run_swap(struct job *job)
{
	struct records_job *swap = (struct records_job *)job;
	struct slot *slots = calloc(swap->count + 1, sizeof(*slots));
	struct transaction *transactions = calloc(swap->count + 1, sizeof(*transactions));
	int result = slots && transactions ? 0 : -EAGAIN;
	for (unsigned i = 0; i < swap->count && result == 0; i++)
		if (!swap->changes[i].is_made)
			result = make_changes(swap, &swap->changes[i], slots, transactions);
	if (slots)
		sodium_memzero(slots, swap->count * sizeof(*slots));
	free(slots);
	free(transactions);
	return result;
}

// ---- on the loop ----

static void ran(struct job *job)
{
	const struct records_job *own = (struct records_job *)job;
	if (!own->got)
		own->done(own->context, job->result);
	else if (job->result < 0)
		own->got(own->context, job->result, &(struct store_record){0});
	else
		own->got(own->context, 0,
			&(struct store_record){
				own->record.version, own->record.data, (size_t)job->result});
}

static struct records_job *make_job(struct store *store, int (*run)(struct job *job),
	unsigned count, size_t size, void *context)
{
	const uint32_t now_s = (uint32_t)time(NULL); // before the clock is checked
	struct records_job *job = ceph_request((struct ceph_store *)store,
		sizeof(*job) + count * sizeof(*job->changes) + size, run, ran);
	if (job) {
		job->context = context;
		job->now_s = now_s;
		job->count = count;
	}
	return job;
}

static int add(struct records_job *job)
{
	job->job.queue_tag = job->count > 0 ? jobs_queue_tag(job->changes[0].change.key.id) : 0;
	return jobs_add(&job->job.store->jobs, &job->job);
}

int ceph_get(struct store *store, const struct store_key *key, store_got got, void *context)
{
	struct records_job *job = make_job(store, run_get, 1, 0, context);
	if (!job)
		return -EAGAIN;
	job->got = got;
	job->changes[0].change.key = *key;
	return add(job);
}

int ceph_swap(struct store *store, const struct store_change *changes, unsigned count,
	store_done done, void *context)
{
	size_t size = 0;
	for (unsigned i = 0; i < count; i++) {
		if (changes[i].size > STORE_RECORD_MAX)
			return -EMSGSIZE;
		size += changes[i].size;
	}
	struct records_job *job = make_job(store, run_swap, count, size, context);
	if (!job)
		return -EAGAIN;
	job->done = done;
	uint8_t *data = (uint8_t *)&job->changes[count];
	for (unsigned i = 0; i < count; i++) {
		job->changes[i].change = changes[i];
		if (changes[i].size > 0)
			job->changes[i].change.data =
				memcpy(data, changes[i].data, changes[i].size);
		data += changes[i].size;
	}
	return add(job);
}
