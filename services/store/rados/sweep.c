// SPDX-License-Identifier: BSD-3-Clause
// Removes what has expired. Its keys are gone already, so this only frees space. All machines
// sweep, and the progress in the object `site` keeps them from repeating much of each other's work.
// A sweep passes over objects that do not answer, and a later round removes what they hold.
#include "services/store/rados/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum {
	AT_ONCE = 32,
	PAGE = 256,
	LASTING_PAGES = 16,
	DIGEST_EPOCHS = 3,
	LISTING_MS = 1000,
	LETTER_KEYS = 3
};

// ---- each epoch: letters and chunks ----

static void remove_before(struct transaction *transaction, char kind, uint32_t epoch)
{
	const char first[] = {kind, '\0'};
	char end[16];
	snprintf(end, sizeof(end), "%c%08x", kind, epoch);
	transaction_remove_keys(transaction, first, end);
}

// Sweeps objects of letters whose transactions have begun. closes: they are parents that are to be
// split.
static void sweep_objects(struct pool *pool, const struct site_progress *progress,
	struct transaction *transactions, unsigned count, bool closes)
{
	for (unsigned i = 0; i < count; i++)
		transaction_scan(&transactions[i], "",
			1); // a read costs less than a write that finds nothing
	transactions_read(pool, transactions, count);
	for (struct transaction *transaction = transactions; transaction < transactions + count;
		transaction++) {
		const uint8_t split = transaction_value(transaction, SPLIT_KEY).size > 0
					      ? SPLIT_DRAINED
					      : SPLIT_CLOSED;
		if (transaction->count > 0) {
			remove_before(transaction, LETTER_DIGESTS, progress->now - DIGEST_EPOCHS);
			remove_before(transaction, LETTER_HEAD, progress->oldest);
			remove_before(transaction, LETTER_BODY, progress->oldest);
		}
		if (closes)
			transaction_set(transaction, SPLIT_KEY, &split, sizeof(split));
	}
	transactions_write_present(pool, transactions, count);
	transactions_end(transactions, count);
}

static void sweep_letters(
	struct ceph_store *store, const struct site_progress *progress, bool splits)
{
	struct transaction transactions[PAGE];
	for (unsigned i = 0; i < AT_ONCE; i++)
		layout_letters(
			&transactions[i], (struct letter_shard){progress->shard + i, 0}, false);
	sweep_objects(&store->pool, progress, transactions, AT_ONCE, splits);
	static_assert(AT_ONCE * LETTER_CHILDREN % PAGE == 0, "whole pages");
	for (unsigned i = 0; splits && i < AT_ONCE * LETTER_CHILDREN && !store->closing; i++) {
		const struct letter_shard shard = {
			progress->shard + i / LETTER_CHILDREN, i % LETTER_CHILDREN};
		layout_letters(&transactions[i % PAGE], shard, true);
		if (i % PAGE == PAGE - 1)
			sweep_objects(&store->pool, progress, transactions, PAGE, false);
	}
}

// Removes the chunks that one page of an index lists before `end`. Returns true if more may follow.
static bool remove_chunks(struct pool *pool, struct transaction *index, const char *end)
{
	struct transaction chunks[PAGE];
	unsigned count = 0, removed = 0;
	for (; count < index->count && strcmp(index->keys[count].key, end) < 0; count++) {
		transaction_begin(&chunks[count], "%s", index->keys[count].key);
		transaction_remove(&chunks[count]);
	}
	transactions_write_present(pool, chunks, count);
	for (unsigned i = 0; i < count; i++)
		if (chunks[i].result == 0 || chunks[i].result == -ECANCELED) {
			transaction_set(index, index->keys[i].key, NULL, 0);
			removed++;
		}
	transactions_end(chunks, count);
	return transactions_write_present(pool, index, 1) == 0 && count == PAGE && removed > 0;
}

static void sweep_chunks(struct ceph_store *store, const struct site_progress *progress)
{
	struct transaction indexes[AT_ONCE];
	char end[TRANSACTION_KEY_SIZE];
	snprintf(end, sizeof(end), "chunk.%08x", progress->oldest);
	for (bool has_more = true; has_more && !store->closing;) {
		has_more = false;
		for (unsigned i = 0; i < AT_ONCE; i++) {
			transaction_begin(&indexes[i], "chunks.%u", progress->shard + i);
			transaction_scan(&indexes[i], "", PAGE);
		}
		transactions_read(&store->pool, indexes, AT_ONCE);
		for (unsigned i = 0; i < AT_ONCE && !store->closing; i++)
			has_more |= remove_chunks(&store->pool, &indexes[i], end);
		transactions_end(indexes, AT_ONCE);
	}
}

// ---- each month: prekeys, records, and chunks that their index has lost ----

static bool has_expired(const void *context, const char *name)
{
	const struct site_progress *progress = context;
	const char *dot = strchr(name, '.');
	if (strncmp(name, "chunk.", strlen("chunk.")) == 0)
		return strtoul(dot + 1, NULL, 16) < progress->oldest;
	if (strncmp(name, "pile.", strlen("pile.")) != 0 &&
		strncmp(name, "records.", strlen("records.")) != 0)
		return false;
	const unsigned long month = strtoul(dot + 1, NULL, 10);
	return month != STORE_LASTING && month < services_month(progress->now);
}

// Sweeps slices of the pool for about a second. Each machine begins at another slice.
static void sweep_month(struct ceph_store *store, const struct site_progress *progress,
	struct site_listing *listing)
{
	const uint64_t until_ms = jobs_now_ms() + LISTING_MS;
	for (unsigned i = 0; i < POOL_SLICES && jobs_now_ms() < until_ms; i++) {
		const unsigned slice = store->swept_slice++ % POOL_SLICES;
		if (!listing->is_swept[slice])
			listing->is_swept[slice] =
				pool_remove_slice(&store->pool, slice, has_expired, progress,
					&store->closing) == 0;
	}
}

// ---- each second: some pages of the lasting records ----

// Keeps records that do not decrypt, as the local store does.
static int sweep_lasting(struct ceph_store *store, uint32_t now_s)
{
	struct plain_record record;
	struct transaction transaction;
	bool goes[PAGE] = {0};
	int64_t gone = 0;
	transaction_begin(&transaction, "records.%u.%u", STORE_LASTING, store->swept_shard);
	transaction_scan(&transaction, store->swept_key, PAGE);
	int result = transactions_read(&store->pool, &transaction, 1);
	for (unsigned i = 0; i < transaction.count; i++) {
		const struct transaction_key *key = &transaction.keys[i];
		uint8_t mark[SEAL_MARK_SIZE] = {0};
		goes[i] = sodium_hex2bin(mark, sizeof(mark), key->key, strlen(key->key), NULL, NULL,
				  NULL) == 0 &&
			  seal_record_open(&store->lasting, mark, key->value.bytes, key->value.size,
				  now_s, &record) == -ENOENT;
		gone += goes[i];
		if (goes[i])
			transaction_keep(&transaction, key->key);
	}
	for (unsigned i = 0; i < transaction.count; i++)
		if (goes[i])
			transaction_set(&transaction, transaction.keys[i].key, NULL, 0);
	if (result == 0)
		result = transactions_write(&store->pool, &transaction, 1);
	if (result == 0)
		ceph_count_lasting(store, -gone);
	if (result != -ECANCELED) {
		const bool has_more = transaction.more && transaction.count > 0;
		snprintf(store->swept_key, sizeof(store->swept_key), "%s",
			has_more ? transaction.keys[transaction.count - 1].key : "");
		store->swept_shard = (store->swept_shard + !has_more) % LASTING_SHARDS;
	}
	transactions_end(&transaction, 1);
	sodium_memzero(&record, sizeof(record));
	return result;
}

// ---- progress ----

struct cursor {
	struct site_progress progress;
	struct site_listing listing;
	bool splits;
};

// Begins the transaction.
static int read_cursor(struct ceph_store *store, struct transaction *site, struct cursor *out)
{
	*out = (struct cursor){0};
	layout_want_site(site);
	int result = transactions_read(&store->pool, site, 1);
	if (result == 0)
		result = layout_site_value(site, &store->lasting, SITE_PROGRESS, &out->progress);
	layout_site_value(site, &store->lasting, SITE_LISTING, &out->listing);
	if (out->listing.month != services_month(out->progress.now))
		out->listing = (struct site_listing){.month = services_month(out->progress.now)};
	out->splits = layout_has_format(site, LAYOUT_FORMAT_SPLIT);
	return result;
}

// Does the next piece of work. Returns false if there was none.
static bool step(struct ceph_store *store, struct cursor *cursor)
{
	struct site_progress *progress = &cursor->progress;
	if (progress->shard < LETTER_SHARDS) {
		sweep_letters(store, progress, cursor->splits);
		sweep_chunks(store, progress);
		progress->shard += AT_ONCE;
	} else if (progress->sweeping != progress->now) {
		progress->sweeping = progress->now;
		progress->shard = 0;
	} else if (progress->swept_month < cursor->listing.month) {
		sweep_month(store, progress, &cursor->listing);
	} else {
		return false;
	}
	return true;
}

// Notes a step, unless another machine has done so. The epoch may have advanced during a long step.
static int note_step(
	struct ceph_store *store, const struct cursor *before, const struct cursor *after)
{
	struct cursor now;
	struct transaction site;
	int result = read_cursor(store, &site, &now);
	if (result == 0) {
		if (now.splits == before->splits &&
			now.progress.sweeping == before->progress.sweeping &&
			now.progress.shard == before->progress.shard) {
			now.progress.sweeping = after->progress.sweeping;
			now.progress.shard = after->progress.shard;
		}
		for (unsigned i = 0; i < POOL_SLICES && now.listing.month == after->listing.month;
			i++)
			now.listing.is_swept[i] |= after->listing.is_swept[i];
		if (!memchr(now.listing.is_swept, 0, POOL_SLICES))
			now.progress.swept_month = now.listing.month;
		layout_keep_site_value(&site, SITE_PROGRESS);
		layout_keep_site_value(&site, SITE_LISTING);
		layout_set_site_value(&site, &store->lasting, SITE_PROGRESS, &now.progress);
		layout_set_site_value(&site, &store->lasting, SITE_LISTING, &now.listing);
		result = transactions_write(&store->pool, &site, 1);
	}
	transactions_end(&site, 1);
	return result;
}

// Returns true if the objects of letters may have a quarter of the keys at which Ceph warns.
static bool is_crowded(struct ceph_store *store)
{
	return 4 * LETTER_KEYS * ceph_counts(&store->base).letters / LETTER_SHARDS >
	       store->pool.most_keys;
}

// Returns true if the next step should follow at once.
static bool advance(struct ceph_store *store)
{
	struct cursor before;
	struct transaction site;
	const int result = read_cursor(store, &site, &before);
	struct cursor after = before;
	const bool grows = result == 0 && !before.splits && store->may_split && is_crowded(store);
	if (grows) {
		after.progress.shard = 0; // the new round splits each parent
		layout_allow_splits(&site, &store->lasting, &after.progress);
		transactions_write(&store->pool, &site, 1);
	}
	transactions_end(&site, 1);
	if (result != 0 || grows || !step(store, &after) || store->closing)
		return false;
	const int noted = note_step(store, &before, &after);
	return (noted == 0 || noted == -ECANCELED) && after.progress.shard != before.progress.shard;
}

int ceph_sweep(struct job *job)
{
	struct ceph_store *store = job->store;
	const uint32_t now_s = (uint32_t)time(NULL);
	if (!ceph_serves(store))
		return 0;
	ceph_spare_renew(store);
	for (unsigned i = 0; i < LASTING_PAGES && !store->closing; i++)
		if (sweep_lasting(store, now_s) != 0)
			break;
	while (!store->closing && advance(store))
		continue;
	return 0;
}
