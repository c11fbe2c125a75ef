// SPDX-License-Identifier: BSD-3-Clause
// Removes what has expired. Its keys are gone already, so this only frees space. All machines
// sweep, and the progress in the object `site` keeps them from repeating much of each other's work.
#include "controlplane/services/store/rados/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { AT_ONCE = 32, PAGE = 256, LASTING_PAGES = 16, DIGEST_EPOCHS = 3 };

// ---- each epoch: letters and chunks ----

static void remove_before(struct visit *visit, char kind, uint32_t epoch)
{
	const char first[] = {kind, '\0'};
	char end[16];
	snprintf(end, sizeof(end), "%c%08x", kind, epoch);
	visit_remove_keys(visit, first, end);
}

static int sweep_letters(const struct pool *pool, const struct site_progress *progress)
{
	struct visit visits[AT_ONCE];
	for (unsigned i = 0; i < AT_ONCE; i++) {
		visit_begin(&visits[i], "letters.%u", progress->shard + i);
		visit_scan(&visits[i], "", 1); // a read costs less than a write that finds nothing
	}
	int result = visits_read(pool, visits, AT_ONCE);
	for (unsigned i = 0; i < AT_ONCE && result == 0; i++) {
		if (visits[i].count == 0)
			continue;
		remove_before(&visits[i], LETTER_DIGESTS, progress->now - DIGEST_EPOCHS);
		remove_before(&visits[i], LETTER_HEAD, progress->oldest);
		remove_before(&visits[i], LETTER_BODY, progress->oldest);
	}
	if (result == 0)
		result = visits_write_present(pool, visits, AT_ONCE);
	visits_end(visits, AT_ONCE);
	return result;
}

// Removes the chunks that one page of an index lists before `end`. Returns how many, or an error.
static int remove_chunks(const struct pool *pool, struct visit *index, const char *end)
{
	struct visit chunks[PAGE];
	unsigned count = 0;
	for (; count < index->count && strcmp(index->keys[count].key, end) < 0; count++) {
		visit_begin(&chunks[count], "%s", index->keys[count].key);
		visit_remove(&chunks[count]);
		visit_set(index, index->keys[count].key, NULL, 0);
	}
	int result = visits_write_present(pool, chunks, count);
	visits_end(chunks, count);
	if (result == 0)
		result = visits_write_present(pool, index, 1);
	return result ? result : (int)count;
}

static int sweep_chunks(const struct ceph_store *store, const struct site_progress *progress)
{
	struct visit indexes[AT_ONCE];
	char end[VISIT_KEY_SIZE];
	int result = 0;
	snprintf(end, sizeof(end), "chunk.%08x", progress->oldest);
	for (bool has_more = true; has_more && result >= 0;) {
		has_more = false;
		for (unsigned i = 0; i < AT_ONCE; i++) {
			visit_begin(&indexes[i], "chunks.%u", progress->shard + i);
			visit_scan(&indexes[i], "", PAGE);
		}
		result = store->closing ? -EAGAIN : visits_read(&store->pool, indexes, AT_ONCE);
		for (unsigned i = 0; i < AT_ONCE && result >= 0; i++) {
			result = remove_chunks(&store->pool, &indexes[i], end);
			has_more |= result == PAGE;
		}
		visits_end(indexes, AT_ONCE);
	}
	return result < 0 ? result : 0;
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

// ---- each second: some pages of the lasting records ----

// Keeps records that do not decrypt, as the local store does.
static int sweep_lasting(struct ceph_store *store, uint32_t now_s)
{
	struct plain_record record;
	struct visit visit;
	bool goes[PAGE] = {0};
	int64_t gone = 0;
	visit_begin(&visit, "records.%u.%u", STORE_LASTING, store->swept_shard);
	visit_scan(&visit, store->swept_key, PAGE);
	int result = visits_read(&store->pool, &visit, 1);
	for (unsigned i = 0; i < visit.count; i++) {
		const struct visit_key *key = &visit.keys[i];
		uint8_t mark[SEAL_MARK_SIZE] = {0};
		goes[i] = sodium_hex2bin(mark, sizeof(mark), key->key, strlen(key->key), NULL, NULL,
				  NULL) == 0 &&
			  seal_record_open(&store->lasting, mark, key->value.bytes, key->value.size,
				  now_s, &record) == -ENOENT;
		gone += goes[i];
		if (goes[i])
			visit_keep(&visit, key->key);
	}
	for (unsigned i = 0; i < visit.count; i++)
		if (goes[i])
			visit_set(&visit, visit.keys[i].key, NULL, 0);
	if (result == 0)
		result = visits_write(&store->pool, &visit, 1);
	if (result == 0) {
		const bool has_more = visit.more && visit.count > 0;
		ceph_count_lasting(store, -gone);
		snprintf(store->swept_key, sizeof(store->swept_key), "%s",
			has_more ? visit.keys[visit.count - 1].key : "");
		store->swept_shard = (store->swept_shard + !has_more) % LASTING_SHARDS;
	}
	visits_end(&visit, 1);
	sodium_memzero(&record, sizeof(record));
	return result;
}

// ---- progress ----

// Does the next piece of work, and notes it. Returns 1 if there was none.
static int step(struct ceph_store *store, struct site_progress *progress)
{
	if (progress->shard < LETTER_SHARDS) {
		int result = sweep_letters(&store->pool, progress);
		if (result == 0)
			result = sweep_chunks(store, progress);
		progress->shard += AT_ONCE;
		return result;
	}
	if (progress->swept_month < services_month(progress->now)) {
		progress->swept_month = services_month(progress->now);
		return pool_remove_each(&store->pool, has_expired, progress, &store->closing);
	}
	if (progress->sweeping == progress->now)
		return 1;
	progress->sweeping = progress->now;
	progress->shard = 0;
	return 0;
}

static int read_progress(struct ceph_store *store, struct visit *site, struct site_progress *out)
{
	layout_want_site(site);
	const int result = visits_read(&store->pool, site, 1);
	return result ? result : layout_site_value(site, &store->lasting, SITE_PROGRESS, out);
}

// Notes a step, unless another machine has done so. The epoch may have advanced during a long step.
static int note_step(struct ceph_store *store, const struct site_progress *before,
	const struct site_progress *after)
{
	struct site_progress progress;
	struct visit site;
	int result = read_progress(store, &site, &progress);
	if (result == 0) {
		if (progress.sweeping == before->sweeping && progress.shard == before->shard) {
			progress.sweeping = after->sweeping;
			progress.shard = after->shard;
		}
		if (progress.swept_month < after->swept_month)
			progress.swept_month = after->swept_month;
		layout_keep_site_value(&site, SITE_PROGRESS);
		layout_set_site_value(&site, &store->lasting, SITE_PROGRESS, &progress);
		result = visits_write(&store->pool, &site, 1);
	}
	visits_end(&site, 1);
	return result;
}

int ceph_sweep(struct job *job)
{
	struct ceph_store *store = job->store;
	const uint32_t now_s = (uint32_t)time(NULL);
	int result = ceph_serves(store) ? 0 : -EAGAIN;
	for (unsigned i = 0; i < LASTING_PAGES && result == 0 && !store->closing; i++)
		result = sweep_lasting(store, now_s);
	while ((result == 0 || result == -ECANCELED) && !store->closing) {
		struct site_progress before, after;
		struct visit site;
		result = read_progress(store, &site, &before);
		visits_end(&site, 1);
		after = before;
		if (result == 0)
			result = step(store, &after);
		if (result == 0)
			result = note_step(store, &before, &after);
	}
	return 0;
}
