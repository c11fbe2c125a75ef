// SPDX-License-Identifier: BSD-3-Clause
// Additional functions of a store in Ceph, which the machines of a site share. The rules of
// store.h hold. rados/README.md describes the pool's layout.
#pragma once

#include "controlplane/services/site_messages.h"
#include "controlplane/services/store/store.h"

// Returns true if the store is in Ceph.
bool site_store_is_ceph(const struct store *store);
// Returns true if the store is in Ceph, and this machine's clock is not trusted. The relay must not
// answer clients then, because they take their time from it. Any thread may call it.
bool site_doubts_clock(const struct store *store);

// The functions below may be called only for a store in Ceph.

// Runs `work` on a thread that may block on Ceph, and then `done` on the event loop. Any thread may
// call it. Returns 0 or -EAGAIN; after -EAGAIN, neither callback runs. `done` gets -EAGAIN if
// `work` has not run.
int site_defer(struct store *store, void (*work)(void *context), store_done done, void *context);

// Sends a notification about an address to the site's other machines, where store_config.heard gets
// it. STORE_NEWS_LETTER is repeated for a machine that has missed it. Other notifications can be
// lost.
void site_broadcast_news(
	struct store *store, enum store_news news, const uint8_t address[static 32]);

// Copies the token keys as they were last read from Ceph. Returns false if Ceph does not answer
// now.
bool site_token_keys(struct store *store, struct site_token_keys *out);
// site_token_change records spent, returned or issued tokens. site_token_swap replaces the token
// keys. Both copy their argument, and return 0 or -EAGAIN. `done` gets a result as in struct
// desk_token_changed.
int site_token_change(struct store *store, const struct desk_token_change *change, store_done done,
	void *context);
int site_token_swap(
	struct store *store, const struct site_token_keys *keys, store_done done, void *context);
