// SPDX-License-Identifier: BSD-3-Clause
// See ../move.h. A move has these steps, and a new call goes on after any of them:
//
//     1. `site` says that a move is under way, so no machine serves the pool
//     2. the pool is emptied, and everything is copied; the local store is still the valid one
//     3. `format` in the folder says Ceph: from here on the copy is the valid one
//     4. `site` says that the move is over
//     5. the local data is deleted
#include "services/store/move.h"

#include "services/store/rados/copy.h"
#include "services/store/rados/tally.h"
#include "lib/log/advice.h"

#include <sodium.h>

#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>

enum { TIMEOUT_MS = 30000, LOCK_TRIES = 50, LOCK_WAIT_US = 100000 };

struct mover {
	const struct store_config *config;
	struct chain_keys lasting;
	struct pool pool;
	struct member member;
	bool has_site;
	struct site_facts facts;
	struct copy copy;
	char *error;
};

// ---- opening ----

static int open_site(struct mover *mover)
{
	const struct store_config *config = mover->config;
	struct transaction site;
	chain_lasting_keys(config->lasting_secret, &mover->lasting);
	int result = pool_open(
		&mover->pool, config->rados_conf, config->rados_pool, TIMEOUT_MS, mover->error);
	if (result != 0)
		return result;
	layout_want_site(&site);
	result = transactions_read(&mover->pool, &site, 1);
	result = result ? pool_explain(mover->error, result)
			: member_read_facts(&site, &mover->lasting, config->epoch_seconds,
				  &mover->facts, mover->error);
	transactions_end(&site, 1);
	mover->has_site = result == 0;
	return result == -ENOENT ? 0 : result;
}

// Waits a little, because relay-services takes the lock for a moment each second. Returns 0 without
// the lock if relay-services has it and serves the site.
static int open_folder(struct mover *mover)
{
	const char *folder = mover->config->folder;
	for (unsigned i = 0; i < LOCK_TRIES; i++) {
		const int result = member_open(&mover->member, folder, mover->error);
		if (result != -EBUSY)
			return result;
		usleep(LOCK_WAIT_US);
	}
	if (mover->member.state == MEMBER_JOINED && mover->has_site && !mover->facts.is_moving)
		return 0;
	return pool_fail(mover->error, -EBUSY,
		"%s is in use by another relayctl, or relay-services still serves it: after you "
		"set "
		"[store] rados, run %s",
		folder, ADVICE_RESTART("relay-controlplane"));
}

static struct mover *begin(const struct store_config *config, char *error)
{
	struct mover *mover = calloc(1, sizeof(*mover));
	pool_fail(error, 0, "out of memory");
	if (!mover)
		return NULL;
	mover->config = config;
	mover->error = error;
	mover->member = (struct member){.folder = -1, .format = -1, .chain.fd = -1};
	return mover;
}

static void end(struct mover *mover)
{
	member_close(&mover->member);
	pool_close(&mover->pool);
	sodium_memzero(mover, sizeof(*mover));
	free(mover);
}

// Writes the transaction on `site`, and ends it.
static int write_site(struct mover *mover, struct transaction *site, int result)
{
	if (result == 0)
		result = transactions_write(&mover->pool, site, 1);
	transactions_end(site, 1);
	if (result == -ECANCELED)
		return pool_fail(mover->error, result,
			"another machine has changed the Ceph pool meanwhile: run this command "
			"again");
	return result ? pool_explain(mover->error, result) : 0;
}

// ---- tokens ----

static int copy_token(void *taker, uint32_t key_id, const uint8_t tag[static 16], const void *value)
{
	struct copy *copy = taker;
	char key[TRANSACTION_KEY_SIZE];
	struct transaction *transaction = copy_next(copy, 0);
	layout_token(transaction, key_id, tag, key);
	transaction_set(transaction, key, value, sizeof(struct spent_token));
	tally_add_spent(&copy->tally, key_id, 1);
	copy->moved->tokens++;
	return copy->result;
}

static bool shares_key(const struct site_token_keys *one, const struct site_token_keys *other)
{
	for (unsigned i = 0; i < one->count; i++)
		for (unsigned k = 0; k < other->count; k++)
			if (one->keys[i].id == other->keys[k].id)
				return true;
	return false;
}

// Gives the site the keys last, so that no machine accepts a token before the spent ones are there.
static int give_token_keys(struct mover *mover, const struct site_token_keys *local)
{
	struct site_token_keys keys = *local;
	struct tally tally;
	struct transaction site;
	keys.version = 1;
	keys.writes = 1;
	layout_want_site(&site);
	const int result = transactions_read(&mover->pool, &site, 1);
	layout_site_value(&site, &mover->lasting, SITE_TALLY, &tally);
	memcpy(tally.tokens, mover->copy.tally.tokens, sizeof(tally.tokens));
	transaction_expect(&site, "tokens", NULL, 0);
	layout_set_site_value(&site, &mover->lasting, SITE_TOKENS, &keys);
	layout_set_site_value(&site, &mover->lasting, SITE_TALLY, &tally);
	sodium_memzero(&keys, sizeof(keys));
	return write_site(mover, &site, result);
}

static int move_tokens(struct mover *mover, const struct store_tokens *tokens)
{
	struct copy *copy = &mover->copy;
	struct site_token_keys keys;
	struct transaction site;
	if (tokens->keys.count == 0)
		return 0;
	layout_want_site(&site);
	int result = transactions_read(&mover->pool, &site, 1);
	const bool has_keys =
		layout_site_value(&site, &mover->lasting, SITE_TOKENS, &keys) != -ENOENT;
	const bool has_others = has_keys && !shares_key(&keys, &tokens->keys);
	transactions_end(&site, 1);
	sodium_memzero(&keys, sizeof(keys));
	if (result != 0 || has_others)
		return result ? pool_explain(mover->error, result) : 0;
	result = tokens->each(tokens->context, copy_token, copy);
	if (copy_flush(copy) != 0)
		return copy->result;
	if (result != 0)
		return pool_fail(mover->error, result,
			"cannot read the spent tokens: %s; check the disk of [node] state",
			strerror(-result));
	result = has_keys ? 0 : give_token_keys(mover, &tokens->keys);
	copy->moved->has_tokens = result == 0;
	return result;
}

// ---- the steps ----

static int announce_move(struct mover *mover)
{
	struct transaction site;
	member_make_facts(&mover->member.chain, mover->config->epoch_seconds, &mover->copy.facts);
	mover->copy.facts.is_moving = 1;
	transaction_begin(&site, SITE_OBJECT);
	site.is_missing = true;
	if (!mover->has_site)
		transaction_expect(&site, "format", NULL, 0);
	member_set_facts(&site, &mover->lasting, &mover->copy.facts, &mover->member.chain);
	transaction_set(&site, "tokens", NULL, 0);
	return write_site(mover, &site, 0);
}

static bool is_data(const void *context, const char *name)
{
	(void)context;
	return strcmp(name, SITE_OBJECT) != 0;
}

static int write_facts(
	struct mover *mover, const struct site_facts *facts, const struct tally *tally)
{
	struct transaction site;
	transaction_begin(&site, SITE_OBJECT);
	layout_set_site_value(&site, &mover->lasting, SITE_FACTS, facts);
	if (tally)
		layout_set_site_value(&site, &mover->lasting, SITE_TALLY, tally);
	return write_site(mover, &site, 0);
}

// Begins anew each time, because the local store may have served since an interrupted copy.
static int copy_store(struct mover *mover, const struct store_tokens *tokens)
{
	struct member *member = &mover->member;
	if (member->chain.fd < 0 && chain_open(&member->chain, member->folder, mover->copy.now,
					    member->state == MEMBER_NEW) != 0)
		return pool_fail(mover->error, -ENOKEY,
			"cannot read %s/chain; without it nothing in the store can be read",
			member->path);
	if (mover->has_site &&
		(!mover->facts.is_moving || !member_chain_fits(&member->chain, &mover->facts)))
		return pool_fail(mover->error, -EEXIST,
			"the Ceph pool already holds another store, and stores cannot be merged: "
			"name an empty pool in [store] rados, or use relayctl store join on this "
			"machine");
	if (member->chain.epoch > mover->copy.now ||
		member->chain.month > services_month(mover->copy.now))
		return pool_fail(mover->error, -ERANGE,
			"the encryption keys in %s are dated in the future: check the clock; if it "
			"is right, this store cannot be moved before that date",
			member->path);
	int result = announce_move(mover);
	if (result == 0 && (result = pool_remove_each(&mover->pool, is_data, NULL, NULL)) != 0)
		pool_explain(mover->error, result);
	if (result == 0)
		result = copy_all(&mover->copy);
	if (result == 0)
		result = move_tokens(mover, tokens);
	mover->facts = mover->copy.facts;
	if (result == 0)
		result = write_facts(mover, &mover->facts, &mover->copy.tally);
	return result ? result : member_join(member, mover->error);
}

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *walk)
{
	(void)st, (void)kind, (void)walk;
	return remove(path);
}

static int remove_local_data(const struct mover *mover)
{
	static const char *const folders[] = {"letters", "blobs", "piles", "records", "spare"};
	char path[512];
	for (size_t i = 0; i < sizeof(folders) / sizeof(*folders); i++) {
		snprintf(path, sizeof(path), "%s/%s", mover->member.path, folders[i]);
		if (nftw(path, remove_entry, 8, FTW_DEPTH | FTW_PHYS) != 0 && errno != ENOENT)
			return pool_fail(mover->error, -errno,
				"the store is in Ceph, but %s cannot be deleted: %s; delete it "
				"yourself",
				path, strerror(errno));
	}
	return 0;
}

static int move(struct mover *mover, const struct store_tokens *tokens)
{
	struct member *member = &mover->member;
	int result = 0;
	if (member->state != MEMBER_JOINED)
		result = copy_store(mover, tokens);
	else if (!mover->has_site ||
		 (member->format >= 0 && !member_chain_fits(&member->chain, &mover->facts)))
		result = pool_fail(mover->error, -ENOENT,
			"the store of %s has been moved to another Ceph pool: correct [store] "
			"rados",
			member->path);
	else
		result = move_tokens(mover, tokens);
	if (result == 0 && mover->facts.is_moving) {
		mover->facts.is_moving = 0;
		result = write_facts(mover, &mover->facts, NULL);
	}
	return result ? result : remove_local_data(mover);
}

int store_move(const struct store_config *config, uint32_t epoch, const struct store_tokens *tokens,
	struct store_moved *out, char error[static STORE_ERROR_SIZE])
{
	struct mover *mover = begin(config, error);
	if (!mover)
		return -ENOMEM;
	*out = (struct store_moved){0};
	mover->copy = (struct copy){.pool = &mover->pool,
		.member = &mover->member,
		.now = epoch,
		.moved = out,
		.error = error};
	int result = open_site(mover);
	if (result == 0)
		result = open_folder(mover);
	if (result == 0)
		result = move(mover, tokens);
	end(mover);
	return result;
}

// ---- joining ----

static int join(struct mover *mover, const struct chain *given)
{
	struct member *member = &mover->member;
	if (!mover->has_site || mover->facts.is_moving)
		return pool_fail(mover->error, -ENOENT,
			"the Ceph pool holds no store yet: set up the first machine, where "
			"relayctl "
			"status says what is missing");
	if (!member_chain_fits(given, &mover->facts))
		return pool_fail(mover->error, -EKEYREJECTED,
			"this `chain` file does not belong to the store in Ceph: copy the file "
			"from a machine where relayctl store shows that letters are accepted");
	int result = open_folder(mover);
	if (result != 0 || member->format < 0)
		return result;
	if (member->state == MEMBER_LOCAL && member_has_data(member))
		return pool_fail(mover->error, -EEXIST,
			"%s holds a local store, which cannot be merged with the site's: empty "
			"that "
			"folder (its letters will be lost), then run this command again",
			member->path);
	// An older copy would bring back the keys of letters that have expired.
	if (member->chain.fd < 0 || !member_chain_fits(&member->chain, &mover->facts)) {
		chain_close(&member->chain);
		member->chain = *given;
		result = chain_create(&member->chain, member->folder);
	}
	if (result != 0)
		return pool_fail(mover->error, result,
			"cannot write %s/chain: %s; check that folder", member->path,
			strerror(-result));
	result = member_join(member, mover->error);
	return result ? result : remove_local_data(mover);
}

int store_join(const struct store_config *config, const uint8_t *bytes, size_t size,
	char error[static STORE_ERROR_SIZE])
{
	struct chain given = {.fd = -1};
	if (chain_parse(&given, bytes, size) != 0)
		return pool_fail(error, -EBADMSG,
			"this is not the file `chain` of a store, or it was damaged in transit: "
			"copy its %d bytes again as binary data, not through a terminal",
			CHAIN_FILE_SIZE);
	struct mover *mover = begin(config, error);
	int result = mover ? open_site(mover) : -ENOMEM;
	if (result == 0)
		result = join(mover, &given);
	if (mover)
		end(mover);
	chain_close(&given);
	return result;
}
