// SPDX-License-Identifier: BSD-3-Clause
// A watch follows one user for `relayctl watch`: it turns that user's requests, and the dataplane's
// readings of that user's allocations, into a bounded queue of events. No I/O; the event loop's
// thread. turn_watches.c connects it to relayctl and to the dataplane.
//
// No event holds an address, a port, or text that a client has sent. Allocations go by numbers that
// count from 1 in each watch. The name is wiped with the watch.
#pragma once

#include "controlplane/table/id_table.h"
#include "controlplane/turn/blocked_users.h"
#include "lib/rate/token_bucket.h"

constexpr unsigned WATCHES_MAX = 4;
constexpr unsigned WATCH_ALLOCATIONS_MAX = 32; // that one watch measures
constexpr unsigned WATCH_REQUESTS_A_SECOND = 50;
constexpr unsigned WATCH_REQUESTS_AT_ONCE = 200;
constexpr unsigned WATCH_EVENTS_MAX = 256; // that wait for relayctl
constexpr unsigned WATCH_READING_MS = 1000;
constexpr unsigned WATCH_RULE_SIZE = 128;
static_assert(WATCHES_MAX * WATCH_ALLOCATIONS_MAX <= API_WATCHED_MAX, "one worker may own all");

struct api_counter;
struct turn_call;
struct turn_request;

enum watch_kind : uint8_t {
	WATCH_NOTE, // about the watch itself
	WATCH_ALLOCATION,
	WATCH_REQUEST,
	WATCH_TRAFFIC,
	WATCH_DROP,
	WATCH_BLOCK,
	WATCH_END,
};

struct watch_event {
	enum watch_kind kind;
	uint8_t transport; // API_ALLOCATION_BY_*; 0: unknown
	uint16_t tenant;   // its number
	uint32_t number;   // of the allocation; 0: none
	uint64_t at_ms;    // monotonic
	// These are static text, or nullptr. `reason` is a word for scripts.
	const char *method, *result, *reason, *remedy;
	unsigned code;              // of a refusal
	char rule[WATCH_RULE_SIZE]; // the key or the line of the configuration that has decided
	char text[256];
	uint64_t dropped;
	struct watch_traffic {
		uint64_t interval_ms, packets[API_DIRECTIONS], bytes[API_DIRECTIONS];
		uint32_t remaining_ms, permissions, channels;
	} traffic;
};

// An allocation that the watch measures.
struct watch_allocation {
	uint64_t id; // 0: free
	uint32_t number;
	uint16_t tenant, worker;
	uint8_t transport;
	bool is_deleted; // by its client
	bool is_idle;    // its last traffic event had no packets
	bool has_reading;
	uint32_t request;  // of the reading that is on its way; 0: none
	uint64_t due_ms;   // of the next reading
	uint64_t until_ms; // the end of its lifetime; 0: unknown
	struct api_watch_reading last;
};

constexpr unsigned WATCH_GUARD_REASONS = 4;

// The guard's drops of all senders, by the reasons that can stop a request before its name is read.
struct watch_guard {
	bool is_known;
	uint64_t packets[WATCH_GUARD_REASONS];
};

struct watch {
	struct watch *next; // in core->watches
	struct blocked_user name;
	// The keyed hashes of the name, for the tenants that have a bit in `indexed`.
	struct id_table keys;
	uint64_t indexed[API_TENANTS_MAX / 64], indexed_ms;
	bool has_searched; // the allocations that were there before the watch
	bool has_seen;     // an allocation or a request of the user
	uint32_t numbers;  // given out
	struct watch_guard guard;
	struct watch_allocation allocations[WATCH_ALLOCATIONS_MAX];
	struct token_bucket requests;
	uint64_t skipped; // events that were left out
	unsigned count;
	struct watch_event events[WATCH_EVENTS_MAX];
};

// ---- watch.c ----

// Begins a watch. An empty tenant stands for all. Returns nullptr without memory.
[[nodiscard]] struct watch *watch_begin(struct turn_core *core, const struct blocked_user *name);
void watch_end(struct turn_core *core, struct watch *watch);

// Finds the user's earlier allocations, and notices new tenants and keys. Returns false while the
// core does not know the live allocations.
bool watch_update(const struct turn_core *core, struct watch *watch, uint64_t now_ms);

// Tells if a credential's tag is the watched user's.
bool watch_has_tag(
	const struct turn_core *core, struct watch *watch, uint64_t tag, unsigned tenant);

// Returns the entry of a live allocation of the user, and begins to measure it if it is new.
// Returns nullptr if there is no such allocation, or no room.
struct watch_allocation *watch_follow(
	const struct turn_core *core, struct watch *watch, uint64_t id, uint64_t now_ms);

// Queues a copy of the event, with this text. `of` may be nullptr. If the queue is full, the event
// only counts in `skipped`.
[[gnu::format(printf, 4, 5)]] void watch_report(struct watch *watch,
	const struct watch_allocation *of, struct watch_event event, const char *format, ...);

// ---- watch_requests.c: the core calls these around its work on a request ----

// Returns the transport of a request, as API_ALLOCATION_BY_*.
uint16_t watch_transport(const struct api_punt *punt);
// Notes the counters, because their change tells what becomes of the request.
void watch_request_begin(struct turn_core *core);
// Reports the result to each watch of the request's user. `call` is nullptr if the request had
// waited for the dataplane.
void watch_request_end(struct turn_core *core, const struct turn_request *request,
	const struct turn_call *call, uint64_t now_ms, uint64_t wall_s);

// ---- watch_traffic.c ----

// Takes the dataplane's answer about an allocation, or nullptr if there is none. Frees the entry if
// the allocation has ended.
void watch_take_reading(const struct turn_core *core, struct watch *watch,
	struct watch_allocation *of, const struct api_watch_reading *reading, uint64_t now_ms);
// Reports dropped packets with the cause and the remedy of that reason. With `of` nullptr, they are
// of any sender.
void watch_report_drops(struct watch *watch, const struct watch_allocation *of, const char *reason,
	uint64_t packets, uint64_t now_ms);

// ---- watch_guard.c ----

// Reports the blocks that have begun or ended since the allocation's last reading.
void watch_guard_report_blocks(struct watch *watch, const struct watch_allocation *of,
	const struct api_watch_reading *reading, uint64_t now_ms);
// Adds a counter of `relayctl stats` to the totals, if it is one of theirs.
void watch_guard_count(struct watch_guard *totals, const struct api_counter *counter);
// Reports the rise of the totals, if the watch has seen nothing of its user.
void watch_guard_take_totals(
	struct watch *watch, const struct watch_guard *totals, uint64_t now_ms);
