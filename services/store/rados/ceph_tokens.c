// SPDX-License-Identifier: BSD-3-Clause
// Spent tokens and the issuer's keys, which relay-services keeps for the control plane. A token is
// spent by a write that compares its key. Tokens do not depend on the clock.
#include "services/store/rados/private.h"

#include <sodium.h>

#include <errno.h>

enum { REMOVED_AT_ONCE = 64 };

struct token_job {
	struct job job;
	struct control_token_change change;
	struct site_token_keys keys; // of a swap
	store_done done;
	void *context;
};

// ---- keys ----

void ceph_tokens_note(struct ceph_store *store, const struct site_token_keys *keys)
{
	pthread_mutex_lock(&store->lock);
	if (keys->writes > store->tokens.writes)
		store->tokens = *keys;
	pthread_mutex_unlock(&store->lock);
}

bool site_token_keys(struct store *base, struct site_token_keys *out)
{
	struct ceph_store *store = (struct ceph_store *)base;
	struct tally tally;
	pthread_mutex_lock(&store->lock);
	*out = store->tokens;
	ceph_tally(store, &tally);
	pthread_mutex_unlock(&store->lock);
	for (struct site_token_key *key = out->keys; key < out->keys + out->count; key++)
		key->spent = key->state == SITE_TOKEN_RETIRED ? 0 : tally_spent(&tally, key->id);
	return store->knows_tokens;
}

static struct site_token_key *find(struct site_token_keys *keys, uint32_t id)
{
	for (unsigned i = 0; i < keys->count; i++)
		if (keys->keys[i].id == id)
			return &keys->keys[i];
	return NULL;
}

// Begins the transaction.
static int read_keys(struct ceph_store *store, struct transaction *site, bool of_spare,
	struct site_token_keys *out)
{
	(of_spare ? layout_want_spare : layout_want_site)(site);
	const int result = transactions_read(&store->pool, site, 1);
	if (layout_site_value(site, &store->lasting, SITE_TOKENS, out) == -EBADMSG ||
		(result == 0 && site->is_missing))
		return -EIO;
	ceph_tokens_note(store, out);
	return result;
}

static int write_keys(
	struct ceph_store *store, struct transaction *site, struct site_token_keys *keys)
{
	keys->writes++;
	layout_keep_site_value(site, SITE_TOKENS);
	layout_set_site_value(site, &store->lasting, SITE_TOKENS, keys);
	const int result = transactions_write(&store->pool, site, 1);
	if (result == 0)
		ceph_tokens_note(store, keys);
	return result;
}

static int run_issued(struct job *job)
{
	struct token_job *own = (struct token_job *)job;
	struct transaction site;
	int result = read_keys(job->store, &site, false, &own->keys);
	struct site_token_key *key = find(&own->keys, own->change.key_id);
	if (result == 0 && key)
		key->issued += own->change.count;
	if (result == 0)
		result = key ? write_keys(job->store, &site, &own->keys) : -ESTALE;
	transactions_end(&site, 1);
	return result;
}

static int run_swap(struct job *job)
{
	struct site_token_keys stored, next = ((struct token_job *)job)->keys;
	struct transaction site;
	int result = read_keys(job->store, &site, false, &stored);
	if (result == 0 && stored.version != next.version)
		result = -ESTALE;
	for (struct site_token_key *key = next.keys; key < next.keys + next.count; key++) {
		const struct site_token_key *old = find(&stored, key->id);
		key->issued = old ? old->issued : 0;
		key->spent = 0;
	}
	next.version++;
	next.writes = stored.writes;
	if (result == 0)
		result = write_keys(job->store, &site, &next);
	transactions_end(&site, 1);
	sodium_memzero(&stored, sizeof(stored));
	sodium_memzero(&next, sizeof(next));
	return result;
}

// Removes the spent tokens of all retired keys, also of those where that has failed before.
static int run_removal(struct job *job)
{
	const struct site_token_keys *keys = &((struct token_job *)job)->keys;
	struct transaction transactions[REMOVED_AT_ONCE];
	int result = ceph_spare_renew(job->store); // check_key may read only the spare
	for (unsigned at = 0; at < keys->count * TOKEN_SHARDS && result == 0;
		at += REMOVED_AT_ONCE) {
		const struct site_token_key *key = &keys->keys[at / TOKEN_SHARDS];
		if (key->state != SITE_TOKEN_RETIRED || job->store->closing)
			continue;
		for (unsigned i = 0; i < REMOVED_AT_ONCE; i++) {
			transaction_begin(
				&transactions[i], "tokens.%08x.%u", key->id, at % TOKEN_SHARDS + i);
			transaction_remove(&transactions[i]);
		}
		result = transactions_write_present(
			&job->store->pool, transactions, REMOVED_AT_ONCE);
		transactions_end(transactions, REMOVED_AT_ONCE);
	}
	return result;
}

// ---- spending ----

// Returns 0 if the key still accepts. Its spent tokens are removed only after it is retired, so
// this check follows the write: a token that was spent into the emptied set is refused here.
static int check_key(struct token_job *job)
{
	struct transaction site;
	const int result =
		read_keys(job->job.store, &site, !job->job.store->site_answers, &job->keys);
	const struct site_token_key *key = find(&job->keys, job->change.key_id);
	transactions_end(&site, 1);
	return result ? result : key && key->state != SITE_TOKEN_RETIRED ? 0 : -ESTALE;
}

static int run_issued_by_spare(struct job *job)
{
	return check_key((struct token_job *)job);
}

static int change_token(struct token_job *job, struct transaction *transaction, const char *key)
{
	struct ceph_store *store = job->job.store;
	const struct control_token_change *change = &job->change;
	const struct transaction_value value = transaction_value(transaction, key);
	const bool spends = change->kind == SITE_TOKEN_SPEND;
	struct spent_token token = {0};
	if (value.size == sizeof(token))
		memcpy(&token, value.bytes, sizeof(token));
	else
		memcpy(token.mark, change->mark, sizeof(token.mark));
	if (!spends && token.times == 0)
		return 0;
	if (spends && (token.times == UINT32_MAX || (value.size > 0 && token.times == 0) ||
			      sodium_memcmp(token.mark, change->mark, sizeof(token.mark)) != 0))
		return -EALREADY;
	token.times = spends ? token.times + 1 : token.times - 1;
	transaction_keep(transaction, key);
	transaction_set(transaction, key, &token, token.times > 0 ? sizeof(token) : 0);
	const int result = transactions_write(&store->pool, transaction, 1);
	pthread_mutex_lock(&store->lock);
	if (result == 0)
		tally_add_spent(
			&store->changes, change->key_id, (token.times > 0) - (value.size > 0));
	pthread_mutex_unlock(&store->lock);
	return result == 0 && spends ? check_key(job) : result;
}

static int run_change(struct job *job)
{
	struct token_job *own = (struct token_job *)job;
	char key[TRANSACTION_KEY_SIZE];
	struct transaction transaction;
	layout_token(&transaction, own->change.key_id, own->change.tag, key);
	transaction_want(&transaction, key);
	int result = transactions_read(&job->store->pool, &transaction, 1);
	if (result == 0)
		result = change_token(own, &transaction, key);
	transactions_end(&transaction, 1);
	return result;
}

// ---- on the loop ----

static void ran(struct job *job)
{
	static const uint8_t no_address[32];
	const struct token_job *own = (struct token_job *)job;
	struct ceph_store *store = job->store;
	const bool has_swapped = job->run == run_swap && job->result == 0;
	struct token_job *removal =
		has_swapped ? ceph_job(store, sizeof(*own), run_removal, NULL) : NULL;
	if (has_swapped)
		site_broadcast_event(&store->base, STORE_EVENT_KEYS, no_address);
	if (removal) {
		removal->keys = own->keys;
		jobs_add(&store->jobs, &removal->job);
	}
	const int result = job->result;
	if (job->run == run_issued_by_spare && result == 0) {
		const uint32_t earlier =
			store->uncounted.key_id == own->change.key_id ? store->uncounted.count : 0;
		store->uncounted = own->change;
		store->uncounted.count += earlier;
	}
	if (own->done)
		own->done(own->context,
			result == 0 || result == -EALREADY || result == -ESTALE ? result : -EAGAIN);
}

static struct token_job *make_job(
	struct store *base, int (*run)(struct job *job), store_done done, void *context)
{
	struct ceph_store *store = (struct ceph_store *)base;
	const bool can_run = run == run_swap ? store->site_answers : store->knows_tokens;
	struct token_job *job = can_run ? ceph_job(store, sizeof(*job), run, ran) : NULL;
	if (job) {
		job->job.queue_tag = run == run_swap || run == run_issued;
		job->done = done;
		job->context = context;
	}
	return job;
}

int site_token_change(struct store *store, const struct control_token_change *change,
	store_done done, void *context)
{
	const bool has_site = ((struct ceph_store *)store)->site_answers;
	struct token_job *job = make_job(store,
		change->kind != SITE_TOKEN_ISSUED ? run_change
		: has_site                        ? run_issued
						  : run_issued_by_spare,
		done, context);
	if (!job)
		return -EAGAIN;
	job->change = *change;
	return jobs_add(&job->job.store->jobs, &job->job);
}

void ceph_tokens_catch_up(struct ceph_store *store)
{
	if (store->uncounted.count > 0 && store->site_answers && !store->closing &&
		site_token_change(&store->base, &store->uncounted, NULL, NULL) == 0)
		store->uncounted.count = 0;
}

int site_token_swap(
	struct store *store, const struct site_token_keys *keys, store_done done, void *context)
{
	struct token_job *job =
		keys->count <= SITE_TOKEN_KEYS ? make_job(store, run_swap, done, context) : NULL;
	if (!job)
		return -EAGAIN;
	job->keys = *keys;
	return jobs_add(&job->job.store->jobs, &job->job);
}
