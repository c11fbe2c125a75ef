// SPDX-License-Identifier: BSD-3-Clause
// Puts letters: one read and one write for each address. A letter gets its number in the write that
// stores it. Owners delete all up to a number, so a lower number that came later would be lost.
//
// The value of LETTER_DIGESTS is the queue's last counter (8), and a digest (8) for each of the
// last [letters] count letters of that epoch. It outlives them, for as long as the address can get
// more.
#include "services/store/rados/private.h"

#include "services/store/quota.h"
#include "lib/wire/services.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>

// An address gets letters in three epochs, so its other letters lie at most two epochs away.
enum { AROUND = 2, EPOCHS = 2 * AROUND + 1, DIGEST_SIZE = 8 };

struct put {
	struct job job;
	struct store_letter *letters;
	unsigned count;
	bool is_done[SERVICES_PUT_COUNT];
	uint64_t began_ms;
	store_done done;
	void *context;
	// Of this run. The letters arrive in the middle epoch.
	uint32_t first;
	bool has_keys[EPOCHS];
	struct chain_keys keys[EPOCHS];
};

// The digests and the head of the epoch of arrival, while letters are added to them.
struct queue {
	struct letter_place places[EPOCHS];
	struct transaction_value digests[EPOCHS];
	uint64_t counter;
	struct head_entry *head;
	size_t listed;
};

static void place_of(
	const struct put *put, unsigned at, const uint8_t *address, struct letter_place *out)
{
	*out = (struct letter_place){.epoch = put->first + at};
	crypto_shorthash_siphashx24(out->mark, address, 32, put->keys[at].mark);
}

// Returns the number of the parent. A write to a parent depends on its missing SPLIT_KEY.
static unsigned want(const struct put *put, const uint8_t *address, struct transaction *transaction,
	bool *is_child)
{
	struct letter_place place;
	char key[TRANSACTION_KEY_SIZE];
	const struct letter_shard shard = layout_letter_shard(&put->job.store->lasting, address);
	*is_child = put->job.store->splits[shard.parent] != SPLIT_NONE;
	layout_letters(transaction, shard, *is_child);
	if (!*is_child)
		transaction_want(transaction, SPLIT_KEY);
	for (unsigned at = 0; at < EPOCHS; at++) {
		if (!put->has_keys[at])
			continue;
		place_of(put, at, address, &place);
		transaction_want(transaction, layout_letter_key(LETTER_DIGESTS, &place, 0, key));
		if (at == AROUND)
			transaction_want(
				transaction, layout_letter_key(LETTER_HEAD, &place, 0, key));
	}
	return shard.parent;
}

// ---- judging ----

static void digest_of(const struct put *put, unsigned at, const struct store_letter *letter,
	uint8_t out[static DIGEST_SIZE])
{
	crypto_shorthash(
		out, letter->body, services_letter_size[letter->size], put->keys[at].digest);
}

static bool is_repeated(
	const struct put *put, const struct queue *queue, const struct store_letter *letter)
{
	uint8_t digest[DIGEST_SIZE];
	for (unsigned at = 0; at < EPOCHS; at++) {
		const struct transaction_value *known = &queue->digests[at];
		if (known->size <= DIGEST_SIZE)
			continue;
		digest_of(put, at, letter, digest);
		for (size_t i = DIGEST_SIZE; i + DIGEST_SIZE <= known->size; i += DIGEST_SIZE)
			if (memcmp(known->bytes + i, digest, DIGEST_SIZE) == 0)
				return true;
	}
	return false;
}

static int judge(const struct put *put, const struct queue *queue, struct store_letter *letter)
{
	struct quota quota = {0};
	if (is_repeated(put, queue, letter))
		return -EEXIST;
	for (size_t i = 0; i < queue->listed; i++)
		quota_include(&quota, letter, queue->head[i].size / SERVICES_LETTER_SIZES,
			1u << 2 * (queue->head[i].size % SERVICES_LETTER_SIZES));
	return quota_judge(&quota, &put->job.store->config, letter);
}

// Copies what was read. Returns the digests of the epoch of arrival, or NULL without memory.
static uint8_t *read_queue(const struct put *put, const uint8_t *address,
	const struct transaction *transaction, struct queue *out)
{
	char key[TRANSACTION_KEY_SIZE];
	for (unsigned at = 0; at < EPOCHS; at++) {
		uint64_t counter = 0;
		if (!put->has_keys[at])
			continue;
		place_of(put, at, address, &out->places[at]);
		out->digests[at] = transaction_value(
			transaction, layout_letter_key(LETTER_DIGESTS, &out->places[at], 0, key));
		if (out->digests[at].size >= sizeof(counter))
			memcpy(&counter, out->digests[at].bytes, sizeof(counter));
		out->counter = counter > out->counter ? counter : out->counter;
	}
	const struct transaction_value own = out->digests[AROUND];
	const struct transaction_value head = transaction_value(
		transaction, layout_letter_key(LETTER_HEAD, &out->places[AROUND], 0, key));
	uint8_t *digests = calloc(own.size / DIGEST_SIZE + put->count + 2, DIGEST_SIZE);
	out->listed = head.size / sizeof(*out->head);
	out->head = calloc(out->listed + put->count, sizeof(*out->head));
	if (!digests || !out->head) {
		free(digests);
		return NULL;
	}
	if (own.size > 0)
		memcpy(digests, own.bytes, own.size);
	out->digests[AROUND] =
		(struct transaction_value){digests, own.size ? own.size : DIGEST_SIZE};
	if (out->listed > 0)
		memcpy(out->head, head.bytes, out->listed * sizeof(*out->head));
	return digests;
}

static bool is_for(const struct put *put, unsigned i, const uint8_t *address)
{
	return !put->is_done[i] && memcmp(put->letters[i].address, address, 32) == 0;
}

// Judges the letters for one address, and prepares the write of those that are new.
static int add_letters(
	struct put *put, const uint8_t *address, struct transaction *transaction, bool is_child)
{
	struct queue queue = {.counter = is_child ? CHILD_COUNTERS : 0};
	char key[TRANSACTION_KEY_SIZE];
	const struct letter_place *place = &queue.places[AROUND];
	uint8_t *digests = read_queue(put, address, transaction, &queue);
	const size_t before = queue.listed;
	for (unsigned i = 0; digests && i < put->count; i++) {
		struct store_letter *letter = &put->letters[i];
		if (!is_for(put, i, address) || (letter->result = judge(put, &queue, letter)) != 0)
			continue;
		for (unsigned k = 0; k < transaction->count && queue.listed == before; k++)
			transaction_keep(transaction, transaction->keys[k].key);
		struct head_entry entry = {(uint32_t)++queue.counter, letter->size};
		layout_set_letter(transaction, &put->keys[AROUND], place, entry, letter->body);
		digest_of(put, AROUND, letter, digests + queue.digests[AROUND].size);
		queue.digests[AROUND].size += DIGEST_SIZE;
		entry.size += letter->charged * SERVICES_LETTER_SIZES;
		queue.head[queue.listed++] = entry;
	}
	if (digests && queue.listed > before) {
		const size_t size = queue.digests[AROUND].size;
		// Each waiting letter keeps its digest, or its postage would pay for a copy.
		const size_t count = put->job.store->config.count;
		const size_t most =
			((queue.listed > count ? queue.listed : count) + 1) * DIGEST_SIZE;
		const size_t dropped = size > most ? size - most : 0;
		memcpy(digests + dropped, &queue.counter, sizeof(queue.counter));
		transaction_set(transaction, layout_letter_key(LETTER_DIGESTS, place, 0, key),
			digests + dropped, size - dropped);
		transaction_set(transaction, layout_letter_key(LETTER_HEAD, place, 0, key),
			queue.head, queue.listed * sizeof(*queue.head));
	}
	const int result = digests ? 0 : -EAGAIN;
	free(digests);
	free(queue.head);
	return result;
}

// ---- the job ----

static void finish(struct put *put, const uint8_t *address)
{
	for (unsigned i = 0; i < put->count; i++) {
		if (!is_for(put, i, address))
			continue;
		put->is_done[i] = true;
		if (put->letters[i].result == 0)
			ceph_count(put->job.store, put->first + AROUND,
				(struct tally_day){
					.letters = 1, .kib = 1 << 2 * put->letters[i].size});
	}
}

static int run(struct job *job)
{
	struct put *put = (struct put *)job;
	struct pool *pool = &job->store->pool;
	const uint8_t *addresses[SERVICES_PUT_COUNT];
	struct transaction transactions[SERVICES_PUT_COUNT];
	unsigned parents[SERVICES_PUT_COUNT], count = 0;
	bool is_child[SERVICES_PUT_COUNT];
	put->first = job->store->now - AROUND;
	for (unsigned at = 0; at < EPOCHS; at++)
		put->has_keys[at] = ceph_epoch_keys(job->store, put->first + at, &put->keys[at]);
	if (!put->has_keys[AROUND] || !put->has_keys[EPOCHS - 1] || !ceph_serves(job->store))
		return -EAGAIN;
	for (unsigned i = 0; i < put->count; i++) {
		unsigned known = 0;
		while (known < count && memcmp(addresses[known], put->letters[i].address, 32) != 0)
			known++;
		if (put->is_done[i] || known < count)
			continue;
		addresses[count] = put->letters[i].address;
		parents[count] =
			want(put, addresses[count], &transactions[count], &is_child[count]);
		count++;
	}
	int result = transactions_read(pool, transactions, count);
	for (unsigned i = 0; i < count; i++)
		if (ceph_note_split(job->store, parents[i], &transactions[i]) && result == 0)
			result = -ECANCELED;
	for (unsigned i = 0; i < count && result == 0; i++)
		result = add_letters(put, addresses[i], &transactions[i], is_child[i]);
	if (result == 0) {
		result = transactions_write(pool, transactions, count);
		for (unsigned i = 0; i < count; i++)
			if (transactions[i].result == 0)
				finish(put, addresses[i]);
	}
	transactions_end(transactions, count);
	return result;
}

static void ran(struct job *job)
{
	const struct put *put = (struct put *)job;
	struct store_counts *counts = &job->store->counts;
	const uint64_t took_us = (jobs_now_ms() - put->began_ms) * 1000;
	pthread_mutex_lock(&job->store->lock);
	for (unsigned i = 0; i < put->count; i++) {
		counts->stored += put->is_done[i] && put->letters[i].result == 0;
		counts->repeated += put->is_done[i] && put->letters[i].result == -EEXIST;
		counts->refused += put->is_done[i] && put->letters[i].result == -EDQUOT;
	}
	counts->groups++;
	counts->sync_us += took_us;
	counts->longest_us = took_us > counts->longest_us ? took_us : counts->longest_us;
	pthread_mutex_unlock(&job->store->lock);
	put->done(put->context, job->result);
}

int ceph_put(struct store *base, struct store_letter *letters, unsigned count, store_done done,
	void *context)
{
	struct ceph_store *store = (struct ceph_store *)base;
	if (ceph_is_full(store))
		return -ENOSPC;
	struct put *put = ceph_request(store, sizeof(*put), run, ran);
	if (!put)
		return -EAGAIN;
	put->job.queue_tag = count > 0 ? jobs_queue_tag(letters[0].address) : 0;
	put->letters = letters;
	put->count = count;
	put->began_ms = jobs_now_ms();
	put->done = done;
	put->context = context;
	return jobs_add(&store->jobs, &put->job);
}
