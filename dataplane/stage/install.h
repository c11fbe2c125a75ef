// SPDX-License-Identifier: BSD-3-Clause
// Applies the control plane's decisions to one worker's TURN allocations, permissions and channels.
// The worker calls these functions on its own lcore, mostly to execute commands of the main lcore.
#pragma once

#include "dataplane/table/ledger.h"

#include <stdint.h>

struct client_key;
struct node_addresses;
struct worker;

// Executes one request of the control plane: it installs, refreshes or removes an allocation,
// installs permissions, or binds a channel. `type` is the request's API message type. The caller
// has checked that `size` is valid for that type. Returns 0, or a negative errno that messages.h
// lists.
int install_execute(
	struct worker *worker, uint32_t type, const void *payload, uint32_t size, uint64_t now);
// Restores one allocation, permission or channel after a restart. `record` was saved by the
// previous dataplane process (table/ledger.h). It is validated like a new request, and may be
// modified. Returns:
// - 0 on success;
// - -ENOENT if the record's allocation has ended;
// - another negative errno if the record is refused, for example after a change of IP addresses.
int install_record(
	struct worker *worker, enum ledger_pool pool, struct ledger_record *record, uint64_t now);
// Keeps a TCP client's allocation alive after a restart of the dataplane. Call it once the client's
// connection is known to have survived. Returns false if the client has no allocation.
//
// A restart gives each TCP client's allocation a short timeout, in case its connection is gone.
// This function resets the timeout to the allocation's real remaining lifetime.
bool install_keep_client(struct worker *worker, const struct client_key *client, uint64_t now);
// Switches the worker to new listen addresses (worker_settings.h), between two bursts.
void install_addresses(struct worker *worker, const struct node_addresses *addresses);
// Ends and wipes all of the worker's allocations, and reports them to the control plane. It runs,
// for example, when a drain (a graceful shutdown) reaches its deadline. Each call handles a limited
// number and advances *position, which starts at 0. Returns true when all are done.
bool install_end_some(struct worker *worker, uint32_t *position);
// Ends the allocations of all clients of one relay-front process, the daemon that accepts TCP and
// TLS connections. `front` is that process's index. Each call ends a limited number and advances
// *position, which starts at 0. Returns true when all are done.
bool install_end_front(struct worker *worker, unsigned front, uint32_t *position);
// Ends the allocation of a client that is gone, if it has one.
void install_end_client(struct worker *worker, const struct client_key *client);
