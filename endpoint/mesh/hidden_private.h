// SPDX-License-Identifier: BSD-3-Clause
// The state that hidden.c and the files hidden_{asking,failover,traffic}.c share.
#pragma once

#include "endpoint/mesh/hidden.h"

enum {
	FAILURES_MAX = 6,     // circuits in a row, before the user is told
	FAILURES_HASTY = 3,   // the same with config.hasty
	AGAIN_FIRST_MS = 500, // after a failure
};

struct line {
	struct hidden_circuit circuit;
	struct hidden_relay path[CELL_HOPS_MAX];
	unsigned count;
	bool near;
};

// Where the handle of a call is. The relay takes what is sent by handle from one place only, and a
// path check moves it. Meanwhile each datagram goes both ways, so that none is lost; the peer drops
// what comes twice.
enum voice_phase {
	VOICE_LARGE,  // the circuit in use
	VOICE_MOVING, // from there to `voice`
	VOICE_SMALL,  // `voice`
};

struct hidden_failover {
	uint64_t
		since_ms; // the circuit in use has taken over or failed, or the relays have changed
	bool own_answers; // our own relay has taken a new circuit since then
	bool changed_end; // in the last change, which has brought no circuit yet
	unsigned doublings; // of the time until the next change
	bool has_left_own;  // config.second_own was our first relay
};

struct hidden {
	struct hidden_config config;
	struct hidden_calls calls;
	struct hidden_output output; // of circuits
	struct entry_lease lease;
	bool end_wants_token; // the last relay has not accepted the circuit's admission
	bool has_entered;     // ENTER was sent, whose REFUSED 8 only means that no room has begun
	struct hidden_records records;
	struct hidden_teller own, end; // our own relay, and the one to reach
	size_t own_at;                 // of config.own: the one that is asked
	struct hidden_relay target;
	struct line lines[HIDDEN_CIRCUITS];
	int active;        // of lines; -1: none
	struct line voice; // of small cells, over the same relays
	enum voice_phase phase;
	uint64_t moving_ms;             // since then
	uint64_t voice_ms;              // not before that time
	struct hidden_circuit *answers; // where what is being delivered has come from; else NULL
	bool told_ready, told_covered;
	unsigned draws;     // of networks, since the beginning or the last failure
	unsigned drawn_for; // `failed`, then
	uint64_t confirm_until;
	uint64_t again_ms;
	uint64_t limit_at; // for the first circuit; ENDPOINT_NEVER: none, or it has passed
	unsigned failed;   // in a row
	unsigned read;     // of these, when relays' records were read anew
	uint32_t failures[HIDDEN_FAILURES][CELL_HOPS_MAX];
	unsigned failure_count;
	uint32_t suspects[CELL_HOPS_MAX]; // of the last failure
	enum reason_code why;
	struct hidden_failover failover;
	struct {
		uint16_t size;
		uint8_t data[CELL_LARGE_TEXT];
	} held[HIDDEN_HELD];
	unsigned held_count;
};

// hidden.c
void hidden_aim(struct hidden *hidden);                  // makes config.relay_key the target
bool hidden_misses_answers(const struct hidden *hidden); // on a circuit in use; needs an active one
void hidden_ask_later(struct hidden *hidden, enum reason_code why, uint64_t now_ms);
bool hidden_ends_at_own(const struct hidden *hidden);
int hidden_best_line(const struct hidden *hidden);

// hidden_asking.c
void hidden_read_records(struct hidden *hidden, uint64_t now_ms);
void hidden_look_at_records(struct hidden *hidden, uint64_t now_ms);
void hidden_ask_own(struct hidden *hidden, uint64_t now_ms);
void hidden_ask_end(struct hidden *hidden, uint64_t now_ms);

// hidden_failover.c
void hidden_failover_tick(struct hidden *hidden, uint64_t now_ms);
// Starts the time after which other relays are tried.
void hidden_failover_wait(struct hidden *hidden, uint64_t now_ms);
// Takes our former first relay out of the known ones. It knows our address, so as a middle relay it
// would know both ends.
void hidden_drop_former_own(struct hidden *hidden);

// hidden_traffic.c
void hidden_flush(struct hidden *hidden, uint64_t now_ms);
