// SPDX-License-Identifier: BSD-3-Clause
// A meeting's seat at one of the room's relays. It tries the routes of messages/route.h in rounds,
// until it is stopped. It is a child of the meeting (children.h), so that it has stages of its own.
#pragma once

#include "endpoint/client/relay/session.h"
#include "endpoint/messages/route.h"

struct meeting;

struct seat {
	struct operation op; // op.contact has this relay alone
	struct session session;
	struct meeting *meeting;
	struct route_message message;
	struct route route;
	uint64_t call;   // 0: no seat is asked for
	unsigned number; // in the room
	bool is_taken;
	bool route_worked; // the current route has led to a seat
	bool route_open;   // the own relay or the circuit leads to the room's relay
	bool lacks_trunk;  // an own relay works, but passes no seat on; circuits may serve
	bool waits;        // for a member who may begin the room
	int failure;       // the result of the last round or refusal; BR_OK: none
	unsigned unanswered, costly_rounds; // MEASUREs in a row; failed rounds that spent a token
	unsigned rested;                    // intervals since the last round
	uint64_t wait_until;
	uint64_t asked_at, answered_at, heard_at; // the last MEASURE, MEASURED, and data as a spare
	unsigned present;                         // taken seats; 0: not known yet
};

// Fills the room's entries of op->relays as far as op->privacy allows. Returns a code of client.h.
int meeting_route_prepare(struct operation *op);
// Starts a seat. Returns NULL on failure. After client_stop, it frees itself and reports nothing.
struct seat *meeting_route_start(struct meeting *m, const struct endpoint_contact_relay *relay);
// The next three need a taken seat.
// Works as room_seat_measure. Looks for another route if too many answers are missing.
void meeting_route_measure(struct seat *s, uint32_t want, unsigned layer);
// Probes UDP, and falls back to TLS if that fails. Incoming voice hides a block of the way out.
void meeting_route_suspect(const struct seat *s);
// Leaves the seat for so long that the members notice it, and takes a new one.
void meeting_route_renew(struct seat *s);
