// SPDX-License-Identifier: BSD-3-Clause
// Relays behind NATs: how they are reached, and how this one is when it is behind one.
//
//    relay behind a NAT   RESERVE ->   anchor, which is public, and named in the relay's record
//    another relay        handshake in TRANSIT ->   anchor   ->   relay behind the NAT
//    both                 MEET, then PINGs straight to each other: the trunk leaves the anchor
//
// Three files: anchors.c has both sides of reservations, transit.c handshakes by way of a third
// relay and which one that is, meeting.c the way past it. No I/O, one thread.
#pragma once

#include "lib/rate/token_bucket.h"
#include "dataplane/api/messages.h"
#include "lib/wire/reach.h"
#include "lib/wire/record.h"
#include "lib/wire/trunk.h"

enum {
	MESH_ANCHORS = 2,            // that a relay uses which is not public
	MESH_ANCHORS_EACH_MS = 2000, // RESERVE, until it is answered
	MESH_ANCHORS_TRIES = 3,
	MESH_ANCHORS_CHOOSE_MS = 1000,
	MESH_ANCHORS_SETTLE_MS = 3000,    // before one alone is told of
	MESH_ANCHORS_RECALLED_MS = 10000, // before those of the last record are given up
	MESH_ANCHORS_UNPROVEN_MS = 30000, // age of a trunk before a relay that is not public serves
	MESH_AVOIDED = 8,
	MESH_AVOID_SILENT_MS = 60000,
	MESH_AVOID_FULL_MS = 600000,

	// Reservations that an anchor gives, beside those of its configuration:
	MESH_RESERVED_ADDRESS = 8, // for one IPv4 address
	MESH_RESERVED_PREFIX = 32, // for a /24 or /48

	MESH_WAYS_MAX = 256,      // to relays at other anchors
	MESH_WAY_MS = 600000,     // a trunk that leads to others is kept so long
	MESH_CARRIED_MAX = 128,   // trunks of strangers by way of one relay
	MESH_CARRIED_SECOND = 10, // handshakes that come by TRANSIT
	MESH_HELLOS_SECOND = 100, // the same of HELLOs
	MESH_SOUGHT_SECOND = 10,  // relays that others ask a way to
	MESH_SOUGHT_DIALS = 10,   // made for that; then one in MESH_SOUGHT_DIAL_MS
	MESH_SOUGHT_DIAL_MS = 10000,

	MESH_PINGS = 6, // that a MEET leads to
	MESH_MEETS = 3, // of one relay; then one in MESH_MEET_AGAIN_MS
	MESH_MEETS_SECOND = 2,
	MESH_MEET_WAIT_MS = 100,
	MESH_MEET_SOON_MS = 5000, // a datagram may have been lost
	MESH_MEET_AGAIN_MS = 300000,
	MESH_MEET_LATER_MS = 3600000,
};

struct mesh_core;
struct mesh_relay;

// ---- anchors.c ----

// An anchor of ours.
struct mesh_anchor {
	uint8_t id[TRUNK_ID_SIZE];
	bool set, reserved;
	struct api_trunk_name trunk; // through which it was asked
	uint32_t receive_index;      // of the trunk's keys at that time
	unsigned asked;              // times without an answer
	uint64_t due_ms;
};

struct mesh_anchors {
	struct mesh_anchor list[MESH_ANCHORS];
	uint64_t changed_ms; // which of them have reserved a place
	uint64_t choose_ms;  // not before
	// Those that our record names.
	uint8_t told[MESH_ANCHORS][TRUNK_ID_SIZE];
	unsigned told_count;
	struct {
		uint8_t id[TRUNK_ID_SIZE];
		uint64_t until_ms;
	} avoided[MESH_AVOIDED];
	unsigned avoided_next;
};

// A place that we, as an anchor, have reserved for a relay.
struct mesh_reservation {
	uint64_t until_ms; // 0: none
	struct net_address at;
};

void mesh_anchors_tick(struct mesh_core *core);
// Whether there are as many as are needed.
bool mesh_anchors_settled(const struct mesh_core *core);
// Those of our record before a restart are tried first.
void mesh_anchors_recall(struct mesh_core *core, const struct record *record);
void mesh_anchors_reserved(struct mesh_core *core, struct mesh_relay *relay,
	const struct reach_reserved *reserved, const struct api_trunk_name *trunk);
bool mesh_anchors_has(const struct mesh_core *core, const uint8_t *id);
void mesh_reserve(struct mesh_core *core, struct mesh_relay *relay,
	const struct reach_reserve *reserve, const struct net_endpoint *from);
void mesh_unreserve(struct mesh_core *core, struct mesh_relay *relay);
unsigned mesh_reservations(const struct mesh_core *core);

// ---- transit.c ----

// By whom others are reached that we could not find by ourselves.
struct mesh_transit {
	struct token_bucket hellos, handshakes, sought, dials;
	uint8_t ways[MESH_WAYS_MAX][TRUNK_ID_SIZE]; // that the dataplane was told
	unsigned way_count, way_next;
};

struct mesh_place;

// A place in a trunk, for API_TRUNK_SET.
struct net_endpoint mesh_place_in(const struct api_trunk_name *trunk);
// A datagram of a handshake to a place in a trunk.
void mesh_transit_send(struct mesh_core *core, const struct mesh_place *place,
	const uint8_t *datagram, size_t size);
// TRANSIT out of the trunk of `by`.
void mesh_transit_handle_message(struct mesh_core *core, struct mesh_relay *by,
	const struct api_trunk_punt *punt, const uint8_t *payload);
// Adds places in trunks that lead to the relay to its dial, and dials relays that do. False: there
// are none.
bool mesh_transit_find(struct mesh_core *core, struct mesh_relay *relay);
// There is a trunk to `by`: dials that have waited for it go on.
void mesh_transit_heard(struct mesh_core *core, struct mesh_relay *by);
// It is gone: what it has carried looks for another way.
void mesh_transit_lost(struct mesh_core *core, const struct mesh_relay *by);
// Whether this relay can dial that one at an address of its record.
bool mesh_is_public(const struct mesh_core *core, const uint8_t *id);
// The relay in whose trunk that place lies. NULL: it is none in a trunk, or that has ended.
struct mesh_relay *mesh_transit_by(const struct mesh_core *core, const struct net_endpoint *place);
// The relay whose trunk carries that one's. NULL: none, or it is not known.
struct mesh_relay *mesh_carrier(const struct mesh_core *core, const struct mesh_relay *relay);
// By which trunk what is for that relay is passed on; NULL: no longer. hops: as API_RELAY_SET.
void mesh_way_set(struct mesh_core *core, const uint8_t *id, const struct api_trunk_name *trunk,
	unsigned hops);

// ---- meeting.c ----

enum mesh_meeting_phase : uint8_t {
	MESH_MEETING_RESTS,
	MESH_MEETING_LOOKS_OUT, // asks the carrier where we are seen
	MESH_MEETING_ASKS,      // MEET was sent
	MESH_MEETING_PINGS,
	MESH_MEETING_WAITS, // for the dataplane to move the trunk
	MESH_MEETING_ENDS,  // the dataplane was asked whether it has
};

struct mesh_meeting {
	enum mesh_meeting_phase phase;
	bool met; // the trunk has left its carrier, for one of `places`
	uint8_t sent, tries, count;
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	uint64_t due_ms, since_ms; // 0: nothing is due
	struct net_endpoint places[REACH_PLACES_MAX];
	struct token_bucket taken;
};

// The trunk to that relay has new keys.
void mesh_meeting_begin(struct mesh_core *core, struct mesh_relay *relay);
void mesh_meeting_handle_message(
	struct mesh_core *core, struct mesh_relay *relay, const struct reach_meet *meet);
// `by` has told where it sees us.
void mesh_meeting_observed(struct mesh_core *core, const struct mesh_relay *by);
// What the dataplane says of its trunk.
void mesh_meeting_looked(
	struct mesh_core *core, struct mesh_relay *relay, const struct api_trunk *trunk);
uint64_t mesh_meeting_tick(struct mesh_core *core, struct mesh_relay *relay);

// ---- all of them ----

// A control message that is about reaching relays. False: it is none.
bool mesh_reach_handle_message(struct mesh_core *core, struct mesh_relay *relay,
	const struct api_trunk_punt *punt, const uint8_t *message);
