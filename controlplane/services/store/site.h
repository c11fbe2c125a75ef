// SPDX-License-Identifier: BSD-3-Clause
// Additional functions for a store in Ceph. A site, which is several machines that act as one
// relay, shares such a store. The rules for threads and callbacks in store.h apply. rados/README.md
// describes the pool's layout.
#pragma once

#include "controlplane/services/site_messages.h"
#include "controlplane/services/store/store.h"

// Returns true if the store is in Ceph.
bool site_store_is_ceph(const struct store *store);
// Returns true if the store is in Ceph, and this machine's clock has jumped or disagrees with the
// other machines. The relay must not answer clients then, because clients take the current time
// from its answers. Any thread may call it.
bool site_doubts_clock(const struct store *store);

// The functions below may be called only for a store in Ceph.

// Runs `work` on a thread that may block on Ceph, and then `done` on the event loop. Any thread may
// call it. Returns 0 or -EAGAIN; after -EAGAIN, neither callback runs. `done` gets -EAGAIN if
// `work` has not run.
int site_defer(struct store *store, void (*work)(void *context), store_done done, void *context);

// Notifies the site's other machines of the event `news`, which concerns the recipient with this
// `address`. Each machine passes both to its callback store_config.heard. Notifications can be
// lost, but a missed STORE_NEWS_LETTER (a new offline message) is repeated.
void site_broadcast_news(
	struct store *store, enum store_news news, const uint8_t address[static 32]);

// Copies the site's keys for admission tokens, which clients present to be served, to *out. The
// keys are those last read from Ceph. Returns false if Ceph does not answer now.
bool site_token_keys(struct store *store, struct site_token_keys *out);
// site_token_change records in Ceph that clients' admission tokens were issued, used, or made
// usable again. site_token_swap replaces the keys that issue tokens.
//
// Both copy their argument, and return 0 or -EAGAIN. `done` gets 0 or a negative errno. The comment
// on struct desk_token_changed (../site_messages.h) lists the errors.
int site_token_change(struct store *store, const struct desk_token_change *change, store_done done,
	void *context);
int site_token_swap(
	struct store *store, const struct site_token_keys *keys, store_done done, void *context);
