// SPDX-License-Identifier: BSD-3-Clause
// Executes the control plane's trunk requests, such as API_TRUNK_SET, and handles the workers'
// trunk events. Keeps trunks alive even while no control plane runs. Main lcore.
//
// After 15 s of silence, a trunk gets a PING each second. It ends after five PINGs without a
// received frame. A trunk that carries calls through a transit relay gets a PING after one second,
// so that it can be rerouted before the callers give up. The responder of a handshake probes new
// keys at once. Every fourth PING has the trunk's maximum size. If three of those are lost while
// short ones arrive, that maximum shrinks.
//
// If frames arrive from a new address, main sends a PING there. Only a PONG from that address moves
// the trunk, so replayed frames cannot move it.
#pragma once

#include "dataplane/api/messages.h"
#include "dataplane/server/mesh/trunk_chaff.h"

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
	TRUNK_LOOK_PART = 64, // slots scanned in one turn of the main loop
	TRUNK_SILENT_MS = 15000,
	TRUNK_PING_MS = 1000,
	TRUNK_PINGS = 5, // unanswered PINGs that end a trunk
	// For a trunk with calls through a transit relay: the silence before a PING, the PING
	// interval, and the PINGs before the control plane seeks another route. Such a trunk ends
	// no earlier than others.
	TRUNK_CARRIED_SILENT_MS = 1000,
	TRUNK_CARRIED_PING_MS = 500,
	TRUNK_CARRIED_PINGS = 2,
	TRUNK_LONG_PINGS = 4, // every nth PING has the maximum size
	TRUNK_LONG_LOST = 3,
	// The handshake has failed if no frame arrives for this long after its message 3.
	TRUNK_UNHEARD_MS = 15000,
};

// The main lcore's own state for a trunk, in addition to the table entry.
struct trunk_care {
	struct trunk_change {
		struct trunk_care *next;
		bool listed;
	} changed; // link in trunk_server.changed; survives when another trunk reuses the slot
	uint16_t generation;
	bool tell_up;    // the control plane has yet to get API_TRUNK_UP
	uint8_t unheard; // PINGs since the last frame
	uint8_t long_lost;
	bool long_asked; // the last PING was long
	uint32_t pings, lost, round_trip_us;
	uint64_t pinged_ms, pinged_us;
	uint64_t paired_ms; // when the trunk last carried a call or circuit; 0: never
	uint64_t token;     // of the last PING; 0: answered
	uint64_t candidate_token, candidate_ms;
	struct net_endpoint candidate; // unverified new address of the far relay
};

// main: rw
struct trunk_server {
	struct trunks *table; // NULL until trunks are first enabled
	struct trunk_care *care;
	uint64_t looked_ms;
	uint32_t position;          // where the running scan of the table continues
	uint32_t used_to;           // all live trunks are in slots below this index
	struct trunk_care *changed; // a list of the trunks that the next turn looks after
	struct trunk_chaff chaff;
};

// Executes API_MESH_SETTINGS. Returns the same values as settings_set.
int trunk_settings(struct dataplane *dataplane, const struct api_mesh_settings *settings,
	const struct command_request *from);
// Executes any other trunk request, and answers on its connection. Returns 0, or -EAGAIN if nothing
// was done and the caller must retry.
struct api_frame;
int request_trunk(struct connection *connection, const struct api_frame *frame);
// Describes the first trunk at or after *position, for API_TRUNKS. Returns false at the end.
bool trunk_item(const struct dataplane *dataplane, uint32_t *position, struct api_trunk *out);

// Sends the trunk's last change to all workers. command_all_free must be true.
void trunk_publish(struct dataplane *dataplane, struct trunk *trunk);
// Ends the trunk and its calls. trunk->pending must be 0, and command_all_free must be true.
void trunk_end(struct dataplane *dataplane, struct trunk *trunk);
// Records that one worker has applied the change from trunk_publish.
void trunk_adopted(struct dataplane *dataplane, uint32_t slot);
// Has worker 0 send a message through a trunk. remote NULL: to the trunk's current address. Returns
// false if the worker's command queue is full.
bool trunk_say(struct dataplane *dataplane, uint32_t slot, uint16_t generation,
	const struct net_endpoint *remote, const uint8_t *message, size_t size);

// ---- trunk_life.c ----

// Returns the ms since the last received frame, or the trunk's age if there was none. now: TSC.
uint32_t trunk_silent_ms(const struct trunks *trunks, const struct trunk *trunk, uint64_t now);
// Returns api_trunk.idle: 1 + the ms since the trunk last carried a call or data; UINT32_MAX:
// never.
uint32_t trunk_idle(const struct dataplane *dataplane, const struct trunk *trunk, uint64_t now);
// Queues a new or changed trunk for the next trunk_tick.
void trunk_note(struct dataplane *dataplane, uint32_t slot);
void trunk_told(struct dataplane *dataplane, const struct trunk_event *event);
// Sends PINGs and chaff, switches keys, and ends dead trunks. Call it once per turn of the main
// loop. control may be NULL. Returns true if the next turn should follow without a sleep.
bool trunk_tick(struct dataplane *dataplane, struct connection *control);
void trunk_server_close(struct dataplane *dataplane);
