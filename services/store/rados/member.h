// SPDX-License-Identifier: BSD-3-Clause
// What a machine of a site keeps in its folder of [store]: the chain, which never lies in Ceph, the
// lock, and its id. relay-services and relayctl use it, each on one thread at a time.
#pragma once

#include "services/store/rados/layout.h"

enum member_state {
	MEMBER_NEW,   // the folder has no store
	MEMBER_LOCAL, // it has a local store
	MEMBER_JOINED,
};

struct member {
	const char *path;
	int folder, format; // descriptors; `format` holds the lock
	enum member_state state;
	struct chain chain; // fd -1: there is none
};

// All functions that take `error` return 0, or a negative errno and one line in it.

// Locks the folder, and reads the chain if there is one. -EBUSY: another process has the lock, and
// only `state` is valid.
[[nodiscard]] int member_open(
	struct member *member, const char *path, char error[static STORE_ERROR_SIZE]);
void member_close(struct member *member);
// Returns true if the local store has letters, files, prekeys or records.
bool member_has_data(const struct member *member);
// Marks the folder, so that no release opens it as a local store again.
int member_join(struct member *member, char error[static STORE_ERROR_SIZE]);

// Fills the facts of a new site with this chain.
void member_make_facts(const struct chain *chain, uint32_t epoch_seconds, struct site_facts *out);
// Adds format, facts and first progress to the write of `site`.
void member_set_facts(struct transaction *site, const struct chain_keys *lasting,
	const struct site_facts *facts, const struct chain *chain);
// Reads the facts from a transaction on `site`. -ENOENT, without a line: the pool has no site.
int member_read_facts(const struct transaction *site, const struct chain_keys *lasting,
	uint32_t epoch_seconds, struct site_facts *out, char error[static STORE_ERROR_SIZE]);
bool member_chain_fits(const struct chain *chain, const struct site_facts *facts);
