// SPDX-License-Identifier: BSD-3-Clause
// Migrates the store of offline messages from the local disk to Ceph. Also adds machines to a site,
// which is several machines that share that store and act as one relay. relayctl calls these
// functions, and they block. Each returns 0, or a negative errno and a one-line message in `error`.
#pragma once

#include "services/api/site_messages.h"
#include "services/store/store.h"

// The callback that copies the record of one spent admission token to Ceph, so that the token stays
// spent. Clients pay for service with such tokens.
//   taker   the callback's context pointer
//   key_id  the id of the key that issued the token
//   tag     a hash that identifies the token
//   value   16 bytes: 12 bytes of the token's MAC, then a 4-byte count of the token's uses
typedef int (*store_take_token)(
	void *taker, uint32_t key_id, const uint8_t tag[static 16], const void *value);

// Gives access to the control plane's database of admission tokens, which must not change during
// the migration.
struct store_tokens {
	// The keys that issue tokens. keys.count is 0 if the control plane has no token database.
	struct site_token_keys keys;
	// Calls `take` for each spent token. Returns 0, or the first error that `take` returns.
	int (*each)(void *context, store_take_token take, void *taker);
	void *context;
};

struct store_moved {
	uint64_t letters, chunks, prekeys, records, tokens;
	// The number of damaged objects that were not copied, or only in part. An object is a file
	// chunk, a user's set of prekeys, or a file of key-value records.
	uint64_t damaged;
	bool has_tokens; // true if this machine's admission token keys are now in Ceph
};

// Copies the local store to Ceph, switches over, and then deletes the local data. If the call is
// interrupted, at least one of the two stores is complete, and the next call resumes the work.
// `epoch` is the current time, counted in epochs (hours by default).
int store_move(const struct store_config *config, uint32_t epoch, const struct store_tokens *tokens,
	struct store_moved *out, char error[static STORE_ERROR_SIZE]);

// Joins this machine to a site, by installing the secrets that decrypt the site's data in Ceph.
// `bytes` is a copy of the store's secrets file (`chain`) from a machine of that site.
int store_join(const struct store_config *config, const uint8_t *bytes, size_t size,
	char error[static STORE_ERROR_SIZE]);
