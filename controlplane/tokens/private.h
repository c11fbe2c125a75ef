// SPDX-License-Identifier: BSD-3-Clause
// What the files of this folder share: the store on disk, the keys in memory and the tokens
// themselves. Private to controlplane/tokens and its tests. The loop's thread, where nothing else
// is said.
#pragma once

#include "controlplane/tokens/issuing.h"

#include <assert.h>
#include <lmdb.h>
#include <uv.h>

// ---- the store; for threads see store.h ----

enum { TOKEN_STORE_FORMAT = 1 };

struct token_record {
	uint8_t format, state, slot, zero[5];
	uint64_t created_s, issued;
	uint8_t secret[TOKEN_STORE_SECRET_SIZE];
};
static_assert(sizeof(struct token_record) == 56, "on disk");

struct token_spending {
	uint8_t mark[TOKEN_STORE_MARK_SIZE];
	uint32_t times; // told done, less those returned
};
static_assert(sizeof(struct token_spending) == 16, "on disk");

struct token_store {
	MDB_env *env;
	MDB_txn *reading;   // reset, but for the moment of a look
	MDB_cursor *reader; // of the keys, in it; made once, so that reading takes no memory
	MDB_dbi keys, spent[TOKEN_STORE_KEYS_MAX];
	uint64_t spent_max;
	int folder; // descriptor, which holds the lock
};

// A negative errno of an error of LMDB's.
int token_store_error(int rc);
// 0 or a negative errno; -ENOSPC also where the disk was full in the middle of it.
int token_store_finish(const struct token_store *store, MDB_txn *txn);
MDB_val token_store_tag_key(const uint8_t tag[static TOKEN_STORE_TAG_SIZE]);
// 0, -ENOENT, or another negative errno.
int token_store_lookup(MDB_txn *txn, MDB_dbi dbi, const uint8_t tag[static TOKEN_STORE_TAG_SIZE],
	struct token_spending *out);
uint64_t token_store_entries(MDB_txn *txn, MDB_dbi dbi);

// ---- keys and tokens ----

// A key with what is derived from it; in locked memory.
struct token_ring_key {
	uint32_t id;
	uint8_t state, slot;
	uint64_t created_s, issued;
	struct voprf_key key;
	uint8_t tag_key[32]; // under which nonces are hashed before they are stored
};

struct token_ring {
	unsigned count;
	struct token_ring_key keys[TOKEN_STORE_KEYS_MAX]; // oldest first; at most one issues
};

// The keys as they are on disk; -EPROTO when a secret there is none. Wipes what was there before.
[[nodiscard]] int token_ring_load(struct token_ring *ring, struct token_store *store);
// Does the same with keys from elsewhere.
int token_ring_fill(struct token_ring *ring, const struct token_store_key *stored, unsigned count);
// NULL: there is none.
const struct token_ring_key *token_ring_find(const struct token_ring *ring, uint32_t id);
const struct token_ring_key *token_ring_issuing(const struct token_ring *ring);
void token_ring_tag(const struct token_ring_key *key, const uint8_t nonce[static TOKEN_NONCE_SIZE],
	uint8_t tag[static TOKEN_STORE_TAG_SIZE]);
// Puts the changes that make a new key the issuing one into out (room for 3 + TOKEN_STORE_KEYS_MAX)
// and the new key into *made, which they borrow; their number.
size_t token_ring_rotation(const struct token_ring *ring, uint64_t now_s,
	struct token_store_change *out, struct token_store_key *made);

struct tokens_waiter {
	tokens_done done; // NULL: a return
	void *context;
};

// Changes that are committed together, and who waits for each.
struct tokens_batch {
	unsigned count;
	int result; // of the commit
	struct token_store_change *changes;
	struct tokens_waiter *waiters;
};

enum {
	// Of a batch: returns have room of their own, since what is not returned is lost.
	TOKENS_BATCH_MAX = 2 * TOKENS_WAITING_MAX,
	TOKENS_ISSUES_MAX = 8, // at once
};

struct tokens {
	uv_loop_t *loop;
	struct token_store *store; // NULL in a site
	struct token_site *site;   // NULL on a single machine
	struct token_ring *ring;
	uint64_t spent_max, spent; // over all keys
	uv_prepare_t prepare; // before the loop waits, what its turn has gathered goes on its way
	uv_work_t work;
	bool committing;
	struct tokens_batch batches[2];
	unsigned filling;   // index of the batch that gathers; the other one may be on its way
	unsigned spendings; // in the batch that gathers
	bool key_change;    // a rotation or retirement is under way
	unsigned issues;
	bool closing;
	unsigned references; // of what keeps this memory: the handle, work under way
	int failed;          // not 0: the disk cannot be trusted
	bool disk_full;
	uint64_t counters[TOKENS_COUNTER_COUNT];
};

static inline void tokens_count(struct tokens *tokens, enum tokens_counter counter)
{
	tokens->counters[counter]++;
}

void tokens_release(struct tokens *tokens);
// What a commit came to, for what is told and refused from now on.
void tokens_note_commit(struct tokens *tokens, int result);
// Counts the result of a spending, or of a return.
void tokens_count_change(struct tokens *tokens, bool spends, int result);

// ---- site_tokens.c ----

// Both return 0 or -EAGAIN. `done` may be NULL, and gets control_token_changed.result or
// -ECANCELED.
int token_site_change(struct tokens *tokens, const struct token_store_change *change,
	tokens_done done, void *context);
int token_site_change_keys(struct tokens *tokens, const struct token_store_change *changes,
	size_t count, tokens_done done, void *context);
// Returns true if a key that the ring lacks is no key of the site.
bool token_site_knows_keys(const struct token_site *site);
uint64_t token_site_spent(const struct token_site *site, unsigned slot);
const char *token_site_trouble(const struct tokens *tokens);
// Ends all requests. `closed` gets a handle whose data is `tokens`.
void token_site_close(struct tokens *tokens, uv_close_cb closed);
void token_site_free(struct token_site *site);
