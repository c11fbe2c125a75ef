// SPDX-License-Identifier: BSD-3-Clause
// Additional functions for a store in Ceph. A site, which is several machines that act as one
// relay, shares such a store. The rules for threads and callbacks in store.h apply. rados/README.md
// describes the pool's layout.
#pragma once

#include "services/api/site_messages.h"
#include "services/store/store.h"

// Returns true if the store is in Ceph.
bool site_store_is_ceph(const struct store *store);
// Returns true if the store is in Ceph, and this machine's clock has jumped or disagrees with the
// other machines. The relay must not answer clients then, because clients take the current time
// from its answers. Any thread may call it.
bool site_doubts_clock(const struct store *store);

// ---- only for a store in Ceph ----

// Runs `work` on a thread that may block on Ceph, and then `done` on the event loop. Any thread may
// call it. Returns 0 or -EAGAIN; after -EAGAIN, neither callback runs. `done` gets -EAGAIN if
// `work` has not run.
int site_defer(struct store *store, void (*work)(void *context), store_done done, void *context);

// Sends the event `event` about the recipient `address` to the site's other machines. Each of them
// passes it to its callback store_config.heard.
//
// Events can be lost. The store retransmits only STORE_EVENT_LETTER (a new offline message).
void site_broadcast_event(
	struct store *store, enum store_event event, const uint8_t address[static 32]);

// Copies the site's keys for admission tokens, which clients present to be served, to *out. The
// keys are those last read from Ceph. Returns false if Ceph does not answer now.
bool site_token_keys(struct store *store, struct site_token_keys *out);
// Records in Ceph that admission tokens, with which clients pay for service, were issued, spent or
// refunded. Copies `change`. Returns 0 or -EAGAIN. `done` gets 0 or a negative errno:
//   -EALREADY  another request has already spent the token
//   -ESTALE    the token's key is no longer accepted
//   -EAGAIN    Ceph does not answer
int site_token_change(struct store *store, const struct control_token_change *change,
	store_done done, void *context);
// Replaces the keys in Ceph that issue clients' admission tokens, by compare-and-swap. Copies
// `keys`. Returns 0 or -EAGAIN. `done` gets 0 or a negative errno:
//   -ESTALE  the version in Ceph differs from keys->version
//   -EAGAIN  Ceph does not answer
int site_token_swap(
	struct store *store, const struct site_token_keys *keys, store_done done, void *context);
