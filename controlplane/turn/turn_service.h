// SPDX-License-Identifier: BSD-3-Clause
// What the files around the TURN core share: the core in its place between the dataplane's link,
// the store of tokens and the clock. Private to controlplane/turn. The event loop's thread.
#pragma once

#include "controlplane/admin/admin.h"
#include "controlplane/admin/saved_lines.h"
#include "controlplane/service.h"
#include "controlplane/turn/file_users.h"
#include "controlplane/turn/turn.h"
#include "controlplane/turn/watch.h"

struct turn_service {
	struct service_context *context;
	struct turn_core *core;
	struct turn_change *change;      // prepared; NULL: none
	struct user_table dropped_users; // by that change, if there is a user-file
	bool snapshot_running, snapshot_again;
	bool counted;         // the first snapshot of this connection is complete
	bool review_due;      // the link was too busy for the rules about peers
	bool limits_due;      // the dataplane lacks the present limits
	bool metered;         // it was told that there are tenants
	bool reading_tenants; // API_TENANTS is in flight
	uint64_t tenants_due_ms;
	uint64_t resyncs;
	struct turn_tables {
		uint64_t allocations;
		uint64_t receivers;  // workers that clients by UDP reach; 0: not known
		uint64_t least_free; // allocations that the fullest of them can still take
		uint64_t free;       // that all of them can
		bool is_crowded;     // one of them is half full
	} tables, tables_coming;
	uint64_t by_open_files; // allocations that the dataplane's limit allows
	struct file_users *users;
	struct saved_lines blocks;
	unsigned blocked_allocations; // that have yet to end
	struct turn_watcher {
		struct watch *watch; // nullptr: free
		struct admin_tie tie;
		uint64_t read_ms; // when relayctl last fetched events
	} watchers[WATCHES_MAX];
	// The guard's totals, which are read while a watch has seen nothing of its user.
	struct {
		bool is_reading;
		uint64_t due_ms;
		struct watch_guard coming;
	} guard_totals;
};

// Users by token, for struct turn_output, whose context is a struct turn_service; empty without a
// store.
struct turn_tokens turn_service_tokens(const struct turn_service *turn);

// Asks the dataplane for the names and sums of its tenants. Returns false if the link is too busy.
bool turn_bandwidth_read(struct turn_service *turn);
// Sends the limits and tenants. If that is not possible yet, it sets limits_due.
void turn_bandwidth_send(struct turn_service *turn);
// Keeps the sums fresh. Returns ms until it wants to be called again.
uint64_t turn_bandwidth_tick(struct turn_service *turn, uint64_t now_ms);
// Answers `relayctl tenants`.
void turn_bandwidth_table(
	void *self, const struct admin_request *request, struct admin_reply *reply);

// Takes a snapshot of the dataplane's allocations, after the running one if there is one.
void turn_service_snapshot(struct turn_service *turn);

// ---- turn_capacity.c ----

#define TURN_FULL "the relay is full: "

struct turn_capacity {
	uint64_t allocations;
	const char *full; // TURN_FULL and the key that sets this limit
};

// Asks the dataplane how full its workers' tables are, and how many files it may open.
void turn_capacity_look(void *self);
// Returns the lowest limit that binds clients of each transport.
struct turn_capacity turn_capacity_of(
	const struct turn_service *turn, const struct turn_usage *usage);
// Returns the capacity for operators, which also counts the connections of relay-front. It asks for
// the services' health.
struct turn_capacity turn_capacity_shown(
	const struct turn_service *turn, const struct turn_usage *usage);

// ---- turn_blocks.c ----

void turn_blocks_load(struct turn_service *turn);
// Repeats a failed save, and a snapshot that has left blocked allocations.
void turn_blocks_tick(struct turn_service *turn);
// Ends an allocation if its user or tenant is blocked.
void turn_blocks_judge(struct turn_service *turn, const struct api_snapshot_item *item);
// Run the verbs. The argument is "TENANT:USER". -ENXIO: no such tenant; -ESRCH: no such block.
void turn_blocks_add(void *self, const struct admin_request *request, struct admin_reply *reply);
void turn_blocks_remove(void *self, const struct admin_request *request, struct admin_reply *reply);
void turn_blocks_table(void *self, const struct admin_request *request, struct admin_reply *reply);

// ---- turn_watches.c ----

// Runs the verb. The argument "TENANT:USER" begins a watch, and an empty one continues it. -EACCES:
// [turn] watch is off; -EUSERS: too many watches; -ENXIO: no such tenant; -EOPNOTSUPP: clients have
// no names; -ESTALE: this connection has no watch.
void turn_watches_run(void *self, const struct admin_request *request, struct admin_reply *reply);
// Ends the watches that have lost their relayctl, and asks for the readings that are due.
void turn_watches_step(struct turn_service *turn);
void turn_watches_end(struct turn_service *turn);
