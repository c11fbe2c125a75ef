// SPDX-License-Identifier: BSD-3-Clause
// Pulls letters. One read gets the heads of all epochs of a queue, so an empty queue costs no more.
// Then the job deletes what the owner has seen, and reads the next letters.
#include "services/store/rados/private.h"

#include "lib/wire/services.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>

enum { WINDOW = 3 }; // epochs in which a queue gets letters

// The letters of a queue from one epoch.
struct source {
	struct letter_place place;
	unsigned queue, transaction;
	uint64_t top; // the upper half of their numbers
	unsigned seen, seen_kib;
};

struct candidate {
	uint64_t number;
	const struct source *source;
	struct head_entry entry;
};

struct pull {
	struct job job;
	store_pulled done;
	void *context;
	unsigned queue_count, most;
	size_t room;
	struct store_found found[SERVICES_PULL_COUNT];
	unsigned count;
	bool more;
	uint8_t *bodies;
	uint64_t deleted;
	struct wanted {
		struct store_queue queue;
		uint8_t address[32];
		// Of this run.
		struct letter_shard shard;
		enum split split;
		const struct transaction *parent; // NULL: it is not read
	} queues[];
};

// One run of the job.
struct search {
	struct pull *pull;
	struct source *sources; // by queue
	struct transaction *transactions;
	unsigned source_count, transaction_count;
	struct candidate chosen[STORE_PULL_MOST];
	unsigned count;
	size_t size;
};

// ---- heads ----

// A queue's new letters are numbered by its own epoch, because clients sort all queues by number.
// Adding 2 puts them above the numbers that a local store has given.
static void add_source(struct search *search, unsigned queue, uint32_t epoch, bool is_moved)
{
	struct ceph_store *store = search->pull->job.store;
	const struct wanted *wanted = &search->pull->queues[queue];
	struct source *source = &search->sources[search->source_count];
	struct chain_keys keys;
	char key[TRANSACTION_KEY_SIZE];
	if (!ceph_epoch_keys(store, epoch, &keys))
		return;
	*source = (struct source){.place = {.epoch = epoch, .is_moved = is_moved},
		.queue = queue,
		.top = (uint64_t)(is_moved ? epoch : wanted->queue.epoch + 2) << 32};
	crypto_shorthash_siphashx24(source->place.mark, wanted->address, 32, keys.mark);
	sodium_memzero(&keys, sizeof(keys));
	if (is_moved)
		layout_moved_letters(
			&search->transactions[search->transaction_count++], &source->place);
	source->transaction = search->transaction_count - 1;
	transaction_want(&search->transactions[source->transaction],
		layout_letter_key(LETTER_HEAD, &source->place, 0, key));
	search->source_count++;
}

// Begins the transaction on the queue's parent or child. Returns NULL if its epochs have expired.
static struct transaction *add_object(struct search *search, unsigned queue, bool of_child)
{
	const struct wanted *wanted = &search->pull->queues[queue];
	struct transaction *transaction = &search->transactions[search->transaction_count++];
	layout_letters(transaction, wanted->shard, of_child);
	for (uint32_t i = 0; i < WINDOW; i++)
		add_source(search, queue, wanted->queue.epoch - 1 + i, false);
	return transaction->count > 0 ? transaction : NULL;
}

// Reads a child only if its parent was closed before this run. Otherwise the pull could return a
// letter of the child and miss a lower one of the parent, which the next pull would delete.
static void add_sources(struct search *search, unsigned queue)
{
	const struct ceph_store *store = search->pull->job.store;
	const struct site_facts *facts = &store->facts;
	struct wanted *wanted = &search->pull->queues[queue];
	const uint32_t epoch = wanted->queue.epoch;
	wanted->shard = layout_letter_shard(&store->lasting, wanted->address);
	wanted->split = store->splits[wanted->shard.parent];
	struct transaction *parent =
		wanted->split == SPLIT_DRAINED ? NULL : add_object(search, queue, false);
	if (parent)
		transaction_want(parent, SPLIT_KEY);
	wanted->parent = parent;
	if (wanted->split != SPLIT_NONE)
		add_object(search, queue, true);
	for (uint32_t i = 0; i < WINDOW; i++)
		if (epoch - 1 + i <= facts->moved)
			add_source(search, queue, epoch - 1 + i, true);
	for (uint32_t i = 0; i < facts->late_count; i++)
		if (facts->late[i].epoch > epoch + 1 &&
			facts->late[i].epoch - epoch - 1 <= facts->late[i].behind)
			add_source(search, queue, facts->late[i].epoch, true);
}

// Lists the queues whose objects have not answered, unless that is all of them.
static void list_silent(const struct search *search)
{
	struct pull *pull = search->pull;
	for (unsigned i = 0; i < search->source_count && pull->count < SERVICES_PULL_COUNT; i++) {
		const struct source *source = &search->sources[i];
		if (search->transactions[source->transaction].result != 0 &&
			(pull->count == 0 || pull->found[pull->count - 1].queue != source->queue))
			pull->found[pull->count++] = (struct store_found){.queue = source->queue};
	}
	if (pull->count == pull->queue_count)
		pull->count = 0;
}

// Returns -ECANCELED if a parent has been split meanwhile.
static int read_heads(struct search *search)
{
	const struct pull *pull = search->pull;
	int result = transactions_read(
		&pull->job.store->pool, search->transactions, search->transaction_count);
	if (result == -EAGAIN)
		list_silent(search);
	for (const struct wanted *one = pull->queues; one < pull->queues + pull->queue_count; one++)
		if (one->parent &&
			ceph_note_split(pull->job.store, one->shard.parent, one->parent) &&
			one->split == SPLIT_NONE && result == 0)
			result = -ECANCELED;
	return result;
}

static struct transaction_value head_of(const struct search *search, const struct source *source)
{
	char key[TRANSACTION_KEY_SIZE];
	return transaction_value(&search->transactions[source->transaction],
		layout_letter_key(LETTER_HEAD, &source->place, 0, key));
}

// Returns false behind the last entry. Entries are sorted by their counters.
static bool entry_at(struct transaction_value head, size_t i, struct head_entry *out)
{
	if (i >= head.size / sizeof(*out))
		return false;
	memcpy(out, head.bytes + i * sizeof(*out), sizeof(*out));
	out->size %= SERVICES_LETTER_SIZES;
	return true;
}

// ---- deleting ----

static void keep_head(struct search *search, struct source *source)
{
	const struct transaction_value head = head_of(search, source);
	const uint64_t seen = search->pull->queues[source->queue].queue.seen;
	struct head_entry entry;
	char key[TRANSACTION_KEY_SIZE];
	for (; entry_at(head, source->seen, &entry) && (source->top | entry.counter) <= seen;
		source->seen++)
		source->seen_kib += 1u << 2 * entry.size;
	if (source->seen > 0)
		transaction_keep(&search->transactions[source->transaction],
			layout_letter_key(LETTER_HEAD, &source->place, 0, key));
}

static void shorten_head(struct search *search, const struct source *source)
{
	const struct transaction_value head = head_of(search, source);
	const size_t gone = source->seen * sizeof(struct head_entry);
	struct transaction *transaction = &search->transactions[source->transaction];
	struct head_entry entry;
	char key[TRANSACTION_KEY_SIZE];
	for (size_t i = 0; i < source->seen && entry_at(head, i, &entry); i++)
		transaction_set(transaction,
			layout_letter_key(LETTER_BODY, &source->place, entry.counter, key), NULL,
			0);
	if (gone > 0)
		transaction_set(transaction, layout_letter_key(LETTER_HEAD, &source->place, 0, key),
			head.bytes + gone, head.size - gone);
}

static int delete_seen(struct search *search)
{
	struct ceph_store *store = search->pull->job.store;
	for (unsigned i = 0; i < search->source_count; i++)
		keep_head(search, &search->sources[i]);
	for (unsigned i = 0; i < search->source_count; i++)
		shorten_head(search, &search->sources[i]);
	const int result =
		transactions_write(&store->pool, search->transactions, search->transaction_count);
	for (unsigned i = 0; i < search->source_count; i++) {
		const struct source *source = &search->sources[i];
		if (source->seen == 0 || search->transactions[source->transaction].result != 0)
			continue;
		search->pull->deleted += source->seen;
		ceph_count(store, source->place.epoch,
			(struct tally_day){.letters = -(int64_t)source->seen,
				.kib = -(int64_t)source->seen_kib});
	}
	return result;
}

// ---- reading ----

// Finds the first letter behind `after` in the sources of one queue.
static bool next_letter(const struct search *search, const struct source *first,
	const struct source *end, uint64_t after, struct candidate *out)
{
	out->source = NULL;
	for (const struct source *source = first; source < end; source++) {
		const struct transaction_value head = head_of(search, source);
		struct head_entry entry;
		size_t i = source->seen;
		while (entry_at(head, i, &entry) && (source->top | entry.counter) <= after)
			i++;
		if (entry_at(head, i, &entry) &&
			(!out->source || (source->top | entry.counter) < out->number))
			*out = (struct candidate){source->top | entry.counter, source, entry};
	}
	return out->source != NULL;
}

static void choose(struct search *search)
{
	struct pull *pull = search->pull;
	const struct source *all = search->sources + search->source_count;
	search->count = 0;
	search->size = 0;
	pull->more = false;
	for (const struct source *first = search->sources, *end = first; first < all; first = end) {
		struct candidate next = {.number = pull->queues[first->queue].queue.damaged};
		while (end < all && end->queue == first->queue)
			end++;
		while (next_letter(search, first, end, next.number, &next)) {
			const size_t size = services_letter_size[next.entry.size];
			if (search->count == pull->most || search->size + size > pull->room) {
				pull->more = true;
				break;
			}
			search->chosen[search->count++] = next;
			search->size += size;
		}
	}
}

// Passes over a letter that is damaged, or that another pull has deleted meanwhile.
static size_t open_letter(struct pull *pull, const struct candidate *letter,
	const struct transaction *transaction, uint8_t *out)
{
	const struct letter_place *place = &letter->source->place;
	const size_t size = services_letter_size[letter->entry.size];
	struct chain_keys keys;
	char key[TRANSACTION_KEY_SIZE];
	const struct transaction_value sealed = transaction_value(
		transaction, layout_letter_key(LETTER_BODY, place, letter->entry.counter, key));
	const bool is_whole =
		sealed.size == size + SEAL_SIZE &&
		ceph_epoch_keys(pull->job.store, place->epoch, &keys) &&
		seal_open(&keys, place->mark, letter->entry.counter, sealed.bytes, size, out);
	sodium_memzero(&keys, sizeof(keys));
	pull->queues[letter->source->queue].queue.damaged = letter->number;
	if (is_whole)
		pull->found[pull->count++] = (struct store_found){.queue = letter->source->queue,
			.size = (uint8_t)letter->entry.size,
			.number = letter->number,
			.body = out};
	return is_whole ? size : 0;
}

static int read_chosen(struct search *search)
{
	struct pull *pull = search->pull;
	struct transaction *transactions = calloc(search->transaction_count, sizeof(*transactions));
	char key[TRANSACTION_KEY_SIZE];
	free(pull->bodies);
	uint8_t *at = pull->bodies = malloc(search->size);
	if (!transactions || !at) {
		free(transactions);
		return -EAGAIN;
	}
	for (unsigned i = 0; i < search->transaction_count; i++)
		transaction_begin(&transactions[i], "%s", search->transactions[i].name);
	for (const struct candidate *one = search->chosen; one < search->chosen + search->count;
		one++)
		transaction_want(&transactions[one->source->transaction],
			layout_letter_key(
				LETTER_BODY, &one->source->place, one->entry.counter, key));
	const int result =
		transactions_read(&pull->job.store->pool, transactions, search->transaction_count);
	for (unsigned i = 0; i < search->count && result == 0; i++)
		at += open_letter(pull, &search->chosen[i],
			&transactions[search->chosen[i].source->transaction], at);
	transactions_end(transactions, search->transaction_count);
	free(transactions);
	return result;
}

// ---- the job ----

static int run(struct job *job)
{
	struct pull *pull = (struct pull *)job;
	const size_t most = (size_t)pull->queue_count * (3 * WINDOW + job->store->facts.late_count);
	struct search search = {.pull = pull,
		.sources = calloc(most + 1, sizeof(*search.sources)),
		.transactions = calloc(most + 1, sizeof(*search.transactions))};
	int result = search.sources && search.transactions ? 0 : -EAGAIN;
	for (unsigned i = 0; i < pull->queue_count && result == 0; i++)
		add_sources(&search, i);
	if (result == 0)
		result = read_heads(&search);
	if (result == 0)
		result = delete_seen(&search);
	// The owner takes an empty answer for the end, so the search goes on behind damaged
	// letters.
	while (result == 0 && pull->count == 0) {
		choose(&search);
		if (search.count == 0)
			break;
		result = read_chosen(&search);
	}
	if (search.transactions)
		transactions_end(search.transactions, search.transaction_count);
	free(search.transactions);
	free(search.sources);
	return result;
}

static void ran(struct job *job)
{
	struct pull *pull = (struct pull *)job;
	pthread_mutex_lock(&job->store->lock);
	job->store->counts.deleted += pull->deleted;
	pthread_mutex_unlock(&job->store->lock);
	pull->done(pull->context, job->result, pull->found, pull->count, pull->more);
	free(pull->bodies);
}

int ceph_pull(struct store *base, const struct store_queue *queues, unsigned count, unsigned most,
	size_t room, store_pulled done, void *context)
{
	struct ceph_store *store = (struct ceph_store *)base;
	struct pull *pull =
		ceph_request(store, sizeof(*pull) + count * sizeof(*pull->queues), run, ran);
	if (!pull)
		return -EAGAIN;
	pull->done = done;
	pull->context = context;
	pull->queue_count = count;
	pull->most = most < STORE_PULL_MOST ? most : STORE_PULL_MOST;
	pull->room = room;
	for (unsigned i = 0; i < count; i++) {
		pull->queues[i].queue = queues[i];
		memcpy(pull->queues[i].address, queues[i].address, sizeof(pull->queues[i].address));
	}
	return jobs_add(&store->jobs, &pull->job);
}
