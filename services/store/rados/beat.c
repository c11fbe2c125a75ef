// SPDX-License-Identifier: BSD-3-Clause
// The beat connects to Ceph, checks that this machine belongs to the site, compares clocks, moves
// the chain, and exchanges counts. One beat runs at a time, on a thread of the jobs.
#include "services/store/rados/private.h"

#include "lib/file/file.h"
#include "lib/log/shell_word.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { SPACE_MS = 5000, TRIES = 8, PROBES = 16, EPOCHS_AHEAD = SERVICES_CHUNK_EPOCHS + 4 };

// ---- attaching ----

static int read_id(struct ceph_store *store, char *trouble)
{
	char path[SITE_NAME_SIZE + 8];
	uint8_t id[(CLOCKS_ID_SIZE - 1) / 2];
	size_t size = 0;
	int result = 0;
	snprintf(path, sizeof(path), "%s/member", store->folder);
	if (file_read(path, id, sizeof(id), &size) != 0 || size != sizeof(id)) {
		randombytes_buf(id, sizeof(id));
		result = file_replace(path, id, sizeof(id), 0600);
	}
	sodium_bin2hex(store->clocks.id, sizeof(store->clocks.id), id, sizeof(id));
	return result ? pool_fail(trouble, result, "cannot write %s: %s; check that disk", path,
				strerror(-result))
		      : 0;
}

// Makes the site in an empty pool. Of two machines that try at once, one gets -ECANCELED.
static int found_site(struct ceph_store *store, struct transaction *site, char *trouble)
{
	struct member *member = &store->member;
	if (member->state == MEMBER_JOINED)
		return pool_fail(trouble, -ENOENT,
			"the Ceph pool \"%s\" is empty, but this machine has used a store in Ceph "
			"before: correct [store] rados and restart relay-controlplane; to begin "
			"with an empty store, empty %s on all machines",
			store->name, store->folder);
	// The clock of another machine may still be in the last epoch.
	int result = member->chain.fd >= 0
			     ? 0
			     : chain_open(&member->chain, member->folder, store->now - 1, true);
	if (result != 0)
		return pool_fail(trouble, result, "cannot make %s/chain: %s; check that folder",
			store->folder, strerror(-result));
	member_make_facts(&member->chain, store->config.epoch_seconds, &store->facts);
	transaction_keep(site, "format");
	member_set_facts(site, &store->lasting, &store->facts, &member->chain);
	result = transactions_write(&store->pool, site, 1);
	return result == 0 || result == -ECANCELED ? result : pool_explain(trouble, result);
}

static int check_site(struct ceph_store *store, struct transaction *site, char *trouble)
{
	struct member *member = &store->member;
	int result = member_read_facts(
		site, &store->lasting, store->config.epoch_seconds, &store->facts, trouble);
	if (result != 0 && result != -ENOENT)
		return result;
	if (result == 0 && store->facts.is_moving)
		return pool_fail(trouble, -EBUSY,
			"the move into Ceph is not finished: run relayctl store move on the "
			"machine "
			"where it began");
	if (result == -ENOENT && member->state != MEMBER_JOINED && member_has_data(member))
		return pool_fail(trouble, -EEXIST,
			"%s holds a local store: run relayctl store move to bring it into Ceph",
			store->folder);
	if (result == -ENOENT)
		return found_site(store, site, trouble);
	if (member->state == MEMBER_LOCAL && member_has_data(member))
		return pool_fail(trouble, -EEXIST,
			"both %s and the Ceph pool hold a store, and stores cannot be merged: to "
			"keep the local store, name an empty pool in [store] rados, restart "
			"relay-controlplane and run relayctl store move; to discard it, empty that "
			"folder and run relayctl store join",
			store->folder);
	if (member->chain.fd < 0 || !member_chain_fits(&member->chain, &store->facts))
		return pool_fail(trouble, -ENOKEY,
			"this machine lacks the keys of the store in Ceph: copy the file `chain` "
			"from "
			"another machine of the site with relayctl store join");
	return 0;
}

// Holds the folder's lock only after success, so that relayctl can move or join meanwhile.
static int attach(struct ceph_store *store, char *trouble)
{
	struct transaction site;
	layout_want_site(&site);
	int result = transactions_read(&store->pool, &site, 1);
	if (result == -EAGAIN) {
		transactions_end(&site, 1);
		result = ceph_spare_read(store, &site);
	}
	if (result != 0)
		pool_explain(trouble, result);
	else
		result = member_open(&store->member, store->folder, trouble);
	if (result == 0)
		result = check_site(store, &site, trouble);
	transactions_end(&site, 1);
	if (result == 0 && store->member.state != MEMBER_JOINED)
		result = member_join(&store->member, trouble);
	if (result == 0)
		result = read_id(store, trouble);
	if (result != 0)
		member_close(&store->member);
	store->is_attached = store->chain_is_stored = result == 0;
	return result;
}

// ---- the object `site` ----

struct site {
	struct site_progress progress;
	struct tally tally;
	struct site_token_keys tokens;
};

// Takes the values that `site` and its spare both have.
static int take_values(struct ceph_store *store, const struct transaction *transaction,
	struct site_token_keys *tokens)
{
	uint32_t wide_month;
	if (layout_site_value(transaction, &store->lasting, SITE_WIDE_MONTH, &wide_month) ==
			-EBADMSG ||
		layout_site_value(transaction, &store->lasting, SITE_TOKENS, tokens) == -EBADMSG)
		return -EBADMSG;
	if (wide_month != 0)
		store->wide_month = wide_month;
	ceph_tokens_note(store, tokens);
	return 0;
}

static bool read_spare(struct ceph_store *store)
{
	struct site_token_keys tokens;
	struct transaction spare;
	const bool is_read =
		ceph_spare_read(store, &spare) == 0 && take_values(store, &spare, &tokens) == 0;
	transactions_end(&spare, 1);
	sodium_memzero(&tokens, sizeof(tokens));
	return is_read;
}

static int read_site(struct ceph_store *store, struct transaction *transaction, struct site *out)
{
	layout_want_site(transaction);
	const int result = transactions_read(&store->pool, transaction, 1);
	if (result != 0)
		return result;
	layout_site_value(transaction, &store->lasting, SITE_TALLY, &out->tally);
	if (take_values(store, transaction, &out->tokens) != 0)
		return -EBADMSG;
	return layout_site_value(transaction, &store->lasting, SITE_PROGRESS, &out->progress);
}

// Advances the site to the epoch `believed`, and adds our counts.
static int update_site(struct ceph_store *store, uint32_t believed, struct site *site)
{
	struct site_progress *progress = &site->progress;
	struct transaction transaction;
	int result = read_site(store, &transaction, site);
	const struct tally before = site->tally;
	const bool advances = believed > progress->now;
	if (advances && progress->now == 0) // a new site has nothing to sweep
		progress->sweeping = believed;
	if (advances)
		progress->now = believed;
	const uint32_t kept = clocks_kept_epochs(&store->clocks);
	if (advances && believed > kept + (uint64_t)progress->oldest)
		progress->oldest = believed - kept;
	tally_add(&site->tally, &store->flying);
	const uint64_t expired = tally_expire(&site->tally,
		tally_day_of(progress->oldest, store->config.epoch_seconds), &site->tokens);
	if (result == 0 && (advances || memcmp(&before, &site->tally, sizeof(before)) != 0)) {
		layout_keep_site_value(&transaction, SITE_PROGRESS);
		layout_keep_site_value(&transaction, SITE_TALLY);
		if (advances)
			layout_set_site_value(
				&transaction, &store->lasting, SITE_PROGRESS, progress);
		layout_set_site_value(&transaction, &store->lasting, SITE_TALLY, &site->tally);
		result = transactions_write(&store->pool, &transaction, 1);
	}
	transactions_end(&transaction, 1);
	pthread_mutex_lock(&store->lock);
	if (result == 0) {
		store->site = site->tally;
		store->flying = (struct tally){0};
		store->counts.expired += expired;
	}
	pthread_mutex_unlock(&store->lock);
	return result;
}

static int exchange(struct ceph_store *store, uint32_t believed, struct site_progress *out)
{
	struct site site = {0};
	int result = -ECANCELED;
	pthread_mutex_lock(&store->lock);
	tally_add(&store->flying, &store->changes);
	store->changes = (struct tally){0};
	pthread_mutex_unlock(&store->lock);
	for (unsigned i = 0; i < TRIES && result == -ECANCELED; i++)
		result = update_site(store, believed, &site);
	if (result == -ECANCELED) { // the next beat adds our counts
		struct transaction transaction;
		result = read_site(store, &transaction, &site);
		transactions_end(&transaction, 1);
	}
	*out = site.progress;
	sodium_memzero(&site, sizeof(site));
	return result;
}

// ---- keys ----

static int derive_keys(struct ceph_store *store, uint32_t now)
{
	struct chain chain = store->member.chain;
	const uint32_t count =
		now + EPOCHS_AHEAD > chain.epoch ? now + EPOCHS_AHEAD - chain.epoch : 0;
	struct chain_keys *keys = calloc((size_t)count + 1, sizeof(*keys)), *old = store->keys;
	const uint32_t old_count = store->key_count;
	for (uint32_t i = 0; keys && i < count; i++) {
		chain_keys_of(&chain, chain.epoch, &keys[i]);
		chain_move(&chain, chain.epoch + 1);
	}
	sodium_memzero(&chain, sizeof(chain));
	if (!keys)
		return -ENOMEM;
	pthread_mutex_lock(&store->lock);
	store->chain = store->member.chain;
	store->keys = keys;
	store->key_count = count;
	pthread_mutex_unlock(&store->lock);
	if (old)
		sodium_memzero(old, old_count * sizeof(*old));
	free(old);
	return 0;
}

// Follows the site, not this machine's clock. So a machine with a wrong clock forgets in time, too.
static int move_chain(
	struct ceph_store *store, const struct site_progress *progress, uint32_t now, char *trouble)
{
	struct chain *chain = &store->member.chain;
	const uint32_t month = services_month(progress->now);
	const bool moves = chain->epoch < progress->oldest || chain->month < month;
	chain_move(chain, progress->oldest);
	chain_move_month(chain, month);
	if ((moves || store->chain.epoch + store->key_count != now + EPOCHS_AHEAD) &&
		derive_keys(store, now) != 0)
		return pool_fail(trouble, -ENOMEM, "out of memory");
	const int result = moves || !store->chain_is_stored ? chain_store(chain) : 0;
	store->chain_is_stored = result == 0;
	if (result != 0)
		return pool_fail(trouble, result,
			"cannot write %s/chain, so expired letters could still be decrypted: %s; "
			"check that disk",
			store->folder, strerror(-result));
	if (chain->epoch > now + 1)
		return pool_fail(trouble, -ERANGE,
			"the site's clocks were far in the future, so the store has already erased "
			"its encryption keys for today: on all machines, set [store] rados to a "
			"new pool, empty %s and restart relay-controlplane",
			store->folder);
	return 0;
}

// ---- the beat ----

static void explain_clock(const struct ceph_store *store, int verdict, char *trouble)
{
	if (verdict == CLOCK_OUTVOTED)
		pool_fail(trouble, 0,
			"this machine's clock differs by more than %d s from the clocks of the "
			"other machines of the site: correct it, for example with NTP",
			CLOCKS_NEAR_S);
	else if (verdict == CLOCK_COMPARES)
		pool_fail(trouble, 0,
			"this machine is comparing its clock with the site's other machines: wait "
			"a few seconds");
	else if (verdict == CLOCK_ALONE)
		pool_fail(trouble, 0,
			"the clock differs by more than a day from the time last written to Ceph, "
			"and no other machine confirms it: correct the clock, or start another "
			"machine; if they are gone for good, run rados -p %s -N " POOL_NAMESPACE
			" rm " CLOCKS_OBJECT,
			SHELL_WORD(store->name));
	else if (verdict == CLOCK_SETTLES)
		pool_fail(trouble, 0,
			"the clock differs by more than a day from the time last written to the "
			"store: if it is wrong, correct it within ten minutes; after that the "
			"relay accepts it");
}

static void look_at_space(struct ceph_store *store)
{
	struct pool_space space;
	if (jobs_now_ms() < store->space_ms || store->closing)
		return;
	store->space_ms = jobs_now_ms() + SPACE_MS;
	if (pool_space(&store->pool, store->name, ceph_counts(&store->base).bytes, &space) != 0)
		return;
	pthread_mutex_lock(&store->lock);
	store->space = space;
	pthread_mutex_unlock(&store->lock);
}

// Returns true if one of some objects in random placement groups answers.
static bool answers_partly(struct ceph_store *store)
{
	struct transaction transactions[PROBES];
	bool answers = false;
	for (unsigned i = 0; i < PROBES; i++) {
		transaction_begin(&transactions[i], "probe-%u", randombytes_random());
		transaction_want(&transactions[i], "none");
	}
	transactions_read(&store->pool, transactions, PROBES);
	for (unsigned i = 0; i < PROBES; i++)
		answers |= transactions[i].result == 0;
	transactions_end(transactions, PROBES);
	return answers;
}

// Returns the verdict on the clock, or a negative errno. While only a part of the pool is silent, a
// trusted clock stays trusted, but nothing expires. ceph_serves notices if the clock jumps.
static int beat(struct ceph_store *store, bool *has_site, bool *has_spare, char *trouble)
{
	const uint32_t now = store->now, before = store->trusted_now;
	struct clocks *clocks = &store->clocks;
	struct site_progress progress;
	int verdict = clocks_exchange(clocks, &store->pool, store->config.epochs);
	store->trusted_now = verdict == CLOCK_TRUSTED && !clocks->uses_spare ? now : 0;
	store->may_split = store->trusted_now != 0;
	if (verdict == -EAGAIN && clocks->trusted_ms != 0 && clocks->doubted_ms == 0 &&
		!store->closing && answers_partly(store))
		verdict = CLOCK_TRUSTED;
	if (verdict < 0)
		return pool_explain(trouble, verdict);
	// `now` may be from before a step of the clock, so two beats have to agree on it.
	const uint32_t believed = before < store->trusted_now ? before : store->trusted_now;
	int result = exchange(store, believed, &progress);
	*has_site = result == 0;
	const bool is_silent = result == -EAGAIN && !store->closing;
	*has_spare = is_silent && read_spare(store);
	if (*has_spare || (is_silent && store->keys && answers_partly(store))) {
		progress = (struct site_progress){0};
		result = 0;
	}
	if (result == -ENOENT || result == -EBADMSG)
		return pool_fail(trouble, result,
			"the store has vanished from the Ceph pool \"%s\", or is damaged: check "
			"the "
			"pool, then restart relay-services",
			store->name);
	if (result != 0)
		return pool_explain(trouble, result);
	const uint32_t site_now =
		progress.now > store->member.chain.epoch ? progress.now : store->member.chain.epoch;
	result = move_chain(store, &progress, verdict == CLOCK_TRUSTED ? now : site_now, trouble);
	if (result != 0)
		return result;
	if (*has_site)
		ceph_events_watch(store);
	look_at_space(store);
	explain_clock(store, verdict, trouble);
	return verdict;
}

// Connects if necessary. Ceph blocklists a connection by its address and nonce, so a new one works.
static int connect_pool(struct ceph_store *store, char *trouble)
{
	struct pool *pool = &store->pool;
	if (pool->is_blocklisted && pool->io) {
		store->answers = store->site_answers = store->knows_tokens = false;
		if (pool->users > 0)
			return pool_explain(trouble, -EAGAIN);
		ceph_events_close(store);
		pool_close(pool);
		store->notifying = 0;
	}
	return pool->io ? 0 : pool_open(pool, store->conf, store->name, 0, trouble);
}

void ceph_beat(struct ceph_store *store, char trouble[static STORE_ERROR_SIZE])
{
	bool has_site = false, has_spare = false;
	trouble[0] = '\0';
	int result = connect_pool(store, trouble);
	if (result == 0 && !store->is_attached)
		result = attach(store, trouble);
	if (result == -ECANCELED)
		result = attach(store, trouble);
	if (result == 0)
		result = beat(store, &has_site, &has_spare, trouble);
	if (result < 0 && store->pool.is_blocklisted && store->pool.io)
		pool_fail(trouble, result,
			"Ceph has blocklisted this machine, which now connects again: if this "
			"message stays, run ceph osd blocklist ls");
	if (result < 0)
		silence_forget(&store->pool.silence);
	const struct clocks *clocks = &store->clocks;
	store->is_outvoted = clocks->doubted_ms != 0;
	if (result == CLOCK_TRUSTED)
		store->offset_ms =
			clocks->own.trusted * INT64_C(1000) - (int64_t)clocks->trusted_ms;
	store->running = clocks_running(clocks);
	store->recent = clocks_recent(clocks, EVENTS_KEPT_S);
	store->answers = result >= 0;
	store->site_answers = result >= 0 && has_site;
	store->knows_tokens = result >= 0 && (has_site || has_spare);
	// A new connection takes a corrected key or caps. No other thread has used this one.
	if (result == -EACCES && !store->keys && !store->is_attached)
		pool_close(&store->pool);
}
