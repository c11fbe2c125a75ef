// SPDX-License-Identifier: BSD-3-Clause
// Migrates a local store to Ceph, and adds machines to the site. relayctl calls these
// functions, and they block. Each returns 0, or a negative errno and one line in error.
#pragma once

#include "controlplane/services/site_messages.h"
#include "controlplane/services/store/store.h"

// The callback that receives one spent token. `value` has 12 bytes of the token's MAC (its mark),
// and 4 bytes that count how often it was spent.
typedef int (*store_take_token)(
	void *taker, uint32_t key_id, const uint8_t tag[static 16], const void *value);

// The control plane's store of tokens, which must not change during the move.
struct store_tokens {
	struct site_token_keys keys; // keys.count is 0 if the control plane has no such store
	// Calls `take` for each spent token. Returns 0, or the first error that `take` returns.
	int (*each)(void *context, store_take_token take, void *taker);
	void *context;
};

struct store_moved {
	uint64_t letters, chunks, piles, records, tokens;
	// Counts the chunks, sets of prekeys and record files that were left out, in whole or in
	// part.
	uint64_t damaged;
	bool has_tokens; // true if the site now uses this machine's token keys
};

// Copies the local store to Ceph, switches over, and then deletes the local data. After an
// interruption, the local store or the copy is complete, and the next call resumes. `epoch` is the
// current epoch.
int store_move(const struct store_config *config, uint32_t epoch, const struct store_tokens *tokens,
	struct store_moved *out, char error[static STORE_ERROR_SIZE]);

// Joins this machine to a site by installing the site's key chain (chain.h). `bytes` is the
// contents of the file `chain` from another machine.
int store_join(const struct store_config *config, const uint8_t *bytes, size_t size,
	char error[static STORE_ERROR_SIZE]);
