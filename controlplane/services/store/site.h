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

// Sends a notification about a recipient's `address` to the site's other machines. Their callback
// store_config.heard gets it. A notification of a new offline message (STORE_NEWS_LETTER) is
// repeated for a machine that has missed it. Other notifications can be lost.
void site_broadcast_news(
	struct store *store, enum store_news news, const uint8_t address[static 32]);

// Copies the keys that issue admission tokens to *out, as they were last read from Ceph. Returns
// false if Ceph does not answer now.
bool site_token_keys(struct store *store, struct site_token_keys *out);
// site_token_change records in Ceph that admission tokens were issued, spent or returned.
// site_token_swap replaces the keys that issue tokens. Both functions copy their argument, and
// return 0 or -EAGAIN. `done` gets 0 or an error that struct desk_token_changed lists
// (../site_messages.h).
int site_token_change(struct store *store, const struct desk_token_change *change, store_done done,
	void *context);
int site_token_swap(
	struct store *store, const struct site_token_keys *keys, store_done done, void *context);
