// SPDX-License-Identifier: BSD-3-Clause
// Trunks on the main lcore: requests of the control plane (API_TRUNK_SET and the others), what
// workers tell, and the life of a trunk while no control plane runs. Main lcore.
//
// PING. A trunk from which no frame has come for 15 s is asked each second, and ends after five
// PINGs without a frame. One that carries calls by way of another relay is asked after a second, so
// that it can go by way of a third one before the callers give up. New keys are asked for at once
// by who has not begun the handshake. One PING in four is as long as the trunk's room. If three of
// those are lost while short ones arrive, the room shrinks.
//
// A far relay whose address changes sends from another place. Main sends a PING there, and only its
// PONG, from there, moves the trunk. So who repeats frames from elsewhere moves nothing.
#pragma once

#include "dataplane/api/messages.h"
#include "dataplane/server/trunk_chaff.h"

#include <stdbool.h>
#include <stdint.h>

struct command;
struct command_request;
struct connection;
struct dataplane;
struct trunk;
struct trunk_event; // stage/trunk.h
struct trunks;      // table/trunks.h

enum {
	TRUNK_LOOK_MS = 100,
	TRUNK_LOOK_PART = 64, // slots in one turn
	TRUNK_SILENT_MS = 15000,
	TRUNK_PING_MS = 1000,
	TRUNK_PINGS = 5, // without an answer
	// The same for calls by way of another relay: PING after so long, and the control plane
	// looks for another way after so many. The trunk itself ends no earlier than others.
	TRUNK_CARRIED_SILENT_MS = 1000,
	TRUNK_CARRIED_PING_MS = 500,
	TRUNK_CARRIED_PINGS = 2,
	TRUNK_LONG_PINGS = 4, // one in so many is long
	TRUNK_LONG_LOST = 3,
	// After message 3 nothing came: the handshake has failed.
	TRUNK_UNHEARD_MS = 15000,
};

// What main keeps of a trunk beside its entry in the table.
struct trunk_care {
	struct trunk_news {
		struct trunk_care *next;
		bool listed;
	} news; // of the slot: it stays when another trunk takes the slot
	uint16_t generation;
	bool tell_up;    // the control plane has to hear that it is up
	uint8_t unheard; // PINGs since the last frame
	uint8_t long_lost;
	bool long_asked; // the last PING was long
	uint32_t pings, lost, round_trip_us;
	uint64_t pinged_ms, pinged_us;
	uint64_t paired_ms; // when there was a call or a circuit last; 0: none yet
	uint64_t token;     // of the last PING; 0: answered
	uint64_t candidate_token, candidate_ms;
	struct net_endpoint candidate; // another place that the far relay may have moved to
};

// main: rw
struct trunk_server {
	struct trunks *table; // NULL: never asked for
	struct trunk_care *care;
	uint64_t looked_ms;
	uint32_t position;       // of a look at all that is not finished
	uint32_t used_to;        // no live trunk is at or behind this slot
	struct trunk_care *news; // a list of the trunks that the next turn looks after
	struct trunk_chaff chaff;
};

// API_MESH_SETTINGS: as settings_set.
int trunk_settings(struct dataplane *dataplane, const struct api_mesh_settings *settings,
	const struct command_request *from);
// The others, answered on their connection. 0; -EAGAIN: ask again later, nothing was done.
struct api_frame;
int request_trunk(struct connection *connection, const struct api_frame *frame);
// The next item of API_TRUNKS from *position on.
bool trunk_item(const struct dataplane *dataplane, uint32_t *position, struct api_trunk *out);

// All workers shall take the trunk's last change over. Only if command_all_free.
void trunk_publish(struct dataplane *dataplane, struct trunk *trunk);
// Ends the trunk and the calls through it. Only while nothing of it is pending, and as above.
void trunk_end(struct dataplane *dataplane, struct trunk *trunk);
// A worker has done so.
void trunk_adopted(struct dataplane *dataplane, uint32_t slot);
// A message of main's own inside a trunk, by worker 0. remote: NULL: where it leads. False: later.
bool trunk_say(struct dataplane *dataplane, uint32_t slot, uint16_t generation,
	const struct net_endpoint *remote, const uint8_t *message, size_t size);

// ---- trunk_life.c ----

// How long ago the last frame came, of a new trunk how old it is. now: TSC.
uint32_t trunk_silent_ms(const struct trunks *trunks, const struct trunk *trunk, uint64_t now);
// struct api_trunk's.
uint32_t trunk_idle(const struct dataplane *dataplane, const struct trunk *trunk, uint64_t now);
// Has the next turn look after a trunk that is new or has changed.
void trunk_note(struct dataplane *dataplane, uint32_t slot);
void trunk_told(struct dataplane *dataplane, const struct trunk_event *event);
// Once per turn of the loop. control: NULL: there is none.
// Returns true if the next turn should follow without a sleep.
bool trunk_tick(struct dataplane *dataplane, struct connection *control);
void trunk_server_close(struct dataplane *dataplane);
