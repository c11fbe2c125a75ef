// SPDX-License-Identifier: BSD-3-Clause
// The users and tenants that the operator has blocked. The core knows an allocation's user only as
// a keyed hash, so it hashes the blocked names in the same way. No I/O; the event loop's thread.
#pragma once

#include "controlplane/table/id_table.h"
#include "controlplane/turn/turn.h"

enum { BLOCKED_USERS_MAX = 4096, BLOCKED_USER_SIZE = CONFIG_BLOCKED_SIZE };

struct blocked_user {
	char tenant[CONFIG_NAME_SIZE]; // empty: a user of [turn] itself
	char user[BLOCKED_USER_SIZE];  // empty: the whole tenant
};

// Parses "TENANT:USER", where one of the two may be empty. Returns false for any other text.
[[nodiscard]] bool blocked_user_parse(const char *text, struct blocked_user *out);
// Adds the keys of all names that stand for a user: with and without "EXPIRY:" and "@TENANT". An
// empty tenant_name means a user of [turn] itself.
void blocked_user_add_keys(const struct turn_core *core, struct id_table *keys, const char *user,
	const char *tenant_name);
// Returns the key by which such a table finds the user of a request or an allocation.
uint64_t blocked_user_key(uint64_t tag, unsigned tenant);
// Returns the list, which is valid until the next change.
const struct blocked_user *blocked_users_list(const struct turn_core *core, unsigned *count);
// Adds an entry unless it is there. Returns 0, -ENOSPC or -ENOMEM.
int blocked_users_add(struct turn_core *core, const struct blocked_user *entry);
// Removes an entry. Returns 0 or -ESRCH.
int blocked_users_remove(struct turn_core *core, const struct blocked_user *entry);
// Makes room for a list of this length, beside any configuration. Returns false without memory.
bool blocked_users_reserve(struct turn_core *core, unsigned count);
// Hashes the list and [turn] block-user anew, after the tenants have got their numbers.
void blocked_users_index(struct turn_core *core);
// Tells if a request or an allocation is of a blocked user or tenant.
bool blocked_users_match(const struct turn_core *core, uint64_t credential_tag, unsigned tenant);
// Counts the allocations that still have to end.
unsigned blocked_users_allocations(const struct turn_core *core);
