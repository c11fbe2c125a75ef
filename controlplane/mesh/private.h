// SPDX-License-Identifier: BSD-3-Clause
// What the files of the mesh core share. Private to controlplane/mesh and its tests.
#pragma once

#include "controlplane/mesh/answering.h"
#include "controlplane/mesh/calls.h"
#include "controlplane/mesh/gossip.h"
#include "controlplane/mesh/held.h"
#include "controlplane/mesh/mesh.h"
#include "controlplane/mesh/neighbours.h"
#include "controlplane/mesh/reach.h"
#include "controlplane/mesh/self.h"
#include "controlplane/mesh/clones.h"
#include "controlplane/table/keyed_set.h"

enum {
	MESH_DIAL_MS = 5000,       // for an answer to HELLO, and again for each message
	MESH_PLACE_APART_MS = 250, // between a relay's addresses
	MESH_SMALL_FROM = 2,       // message 1 is cut small from this repetition on
	MESH_REST_FIRST_MS = 1000, // after a failure; doubled with each
	MESH_REST_LAST_MS = 60000,
	MESH_RENEW_MS = 600000,      // by who began, and
	MESH_RENEW_LATE_MS = 720000, // by the other
	MESH_KEYS_MS = 3600000,
	MESH_FAREWELL_MS = 10000,
	MESH_FAREWELLS_MAX = 16,
	MESH_PREFIX_TRUNKS = 16, // of relays that are not configured, in a /24 or /48
	// Its addresses, those of the last meeting, its own place, where it was heard, anchors and
	// a relay before these.
	MESH_PLACES_MAX = CONFIG_RELAY_ADDRESSES_MAX + RECORD_ADDRESSES_MAX + REACH_PLACES_MAX +
			  RECORD_ANCHORS_MAX + 3,
	MESH_CARRIES_MS = 300000, // a trunk is kept so long after the last use
	MESH_CLOCK_MS = 60000,    // what clocks may differ by, before it is told
	MESH_STRANGERS_MAX = 65536,
	MESH_FOUND = 16384,       // one for each slot of the dataplane's largest table
	MESH_UNASKED_MS = 600000, // longer than any NAT lets answers in
};

struct mesh_place {
	struct net_endpoint remote, server;
	uint8_t relay[TRUNK_ID_SIZE]; // who is meant, if remote lies in the trunk to another one
};

// A handshake that we have begun.
struct mesh_dial {
	struct mesh_handshake handshake;
	uint64_t since_ms; // when this phase began
	// Asking: where, and how often each place was asked.
	struct mesh_place places[MESH_PLACES_MAX];
	uint64_t from_ms[MESH_PLACES_MAX];
	uint8_t tries[MESH_PLACES_MAX];
	uint8_t place_count;
	uint8_t by[TRUNK_ID_SIZE]; // a relay before its anchors; zeros: none
	// Proving: who answered from where, both cookies, how often the message was sent.
	bool proving, installed;
	uint8_t sent;
	uint16_t worker;
	struct mesh_place place;
	uint8_t cookie[TRUNK_COOKIE_SIZE], answer[TRUNK_COOKIE_SIZE];
};

// What each look at all relays reads comes first, side by side.
struct mesh_relay {
	struct keyed_node node; // in by_id; the key follows
	uint8_t id[TRUNK_ID_SIZE];
	bool peer;
	// Of one that the configuration does not name:
	bool ours;      // dialled by us
	bool neighbour; // one of those that gossip goes to
	bool carries;   // what clients send

	bool live;    // the dataplane has a trunk
	bool heard;   // a frame has come through it
	bool began;   // its keys are of a handshake that we began
	bool carried; // it goes by way of another one
	bool met;     // this control plane has done a handshake with it
	struct api_trunk_name trunk;
	uint64_t wanted_ms;     // one that is not configured is dialled until then, and not ended
	uint64_t unused_ms;     // when the dataplane said that nothing uses it; 0: never
	struct mesh_link *link; // while it is up and gossip is wanted
	struct mesh_dial *dial;
	uint64_t rest_ms; // until then nothing is dialled
	uint64_t renew_ms;
	uint64_t guard_ms; // when a trunk in transit is next compared with the guard's rules
	uint32_t set_id;   // API_TRUNK_SET under way; 0: none
	unsigned failures;
	struct mesh_reservation reservation;
	struct mesh_meeting meeting;

	uint8_t key[TRUNK_KEY_SIZE]; // zeros: a control plane before us has proven it
	struct net_endpoint addresses[CONFIG_RELAY_ADDRESSES_MAX]; // configured
	unsigned address_count;
	struct net_endpoint known[RECORD_ADDRESSES_MAX]; // of its record
	unsigned known_count;
	uint8_t anchors[RECORD_ANCHORS_MAX][TRUNK_ID_SIZE]; // the same
	unsigned anchor_count;

	struct mesh_place place; // where it was when it proved itself
	uint32_t receive_index;  // of its keys
	uint32_t set_index;      // of those under way
	bool set_began;
	struct mesh_place set_place;

	uint8_t middle[TRUNK_ID_SIZE]; // that joins our families with its ones; zeros: none yet
	uint8_t trouble, bye;
	uint64_t since_ms; // up, or not
	struct mesh_calls calls;
	struct mesh_clones clones;
	uint64_t wall_offset_ms;      // its wall clock less our now_ms, if we have met
	struct net_endpoint observed; // where it sees us
	struct net_endpoint heard_at; // where its last message came from, if `place` does not tell
};

struct mesh_core {
	struct mesh_output output;
	const struct config *config; // NULL: none yet
	struct noise_key_pair key;
	uint64_t instance;
	uint64_t now_ms, wall_offset_ms;
	bool connected, draining;
	bool standby;     // another machine of the site has our key and the home address
	uint32_t list_id; // API_TRUNKS under way; 0: none
	bool listed;      // it has been answered
	bool told;        // the dataplane serves trunks
	uint64_t met_ms;  // when there was a trunk last, or trunks were asked for first; 0: never

	struct mesh_book *book;
	struct mesh_gossip gossip;
	struct mesh_neighbours neighbours;
	struct mesh_self self;
	struct mesh_anchors anchors;
	struct mesh_transit transit;
	struct token_bucket meetings; // that others have asked for
	uint32_t look_id;             // API_TRUNKS under way for one; 0: none

	struct mesh_relay **relays;
	unsigned relay_count, relay_room;
	struct keyed_set by_id;
	uint16_t found[MESH_FOUND]; // see mesh_find_trunk
	struct mesh_answering answering;
	struct {
		uint32_t id; // of API_TRUNK_SET; 0: free
		uint8_t reason;
	} farewells[MESH_FAREWELLS_MAX];
	struct mesh_held *held[MESH_HELD_MAX];
	unsigned held_count;
	uint64_t counters[MESH_COUNTER_COUNT];
};

static inline void mesh_count(struct mesh_core *core, enum mesh_counter counter)
{
	core->counters[counter]++;
}

// Whether trunks are wanted, and the dataplane's own are known.
static inline bool mesh_serves(const struct mesh_core *core)
{
	return core->config && core->config->federation.mode != CONFIG_FEDERATION_OFF &&
	       core->listed;
}

// The families of our addresses in the mesh: 1 IPv4, 2 IPv6.
static inline uint8_t mesh_families(const struct mesh_core *core)
{
	uint8_t families = 0;
	for (unsigned i = 0; i < core->config->address.listen_count; i++)
		if (config_is_native(core->config, i))
			families |= core->config->address.listen[i].family == NET_IPV4 ? 1 : 2;
	return families;
}

// ---- mesh.c ----

// Sends a control message into a trunk. remote: NULL, or another place of the far relay.
void mesh_say(struct mesh_core *core, const struct api_trunk_name *trunk,
	const struct net_endpoint *remote, const uint8_t *message, size_t size);
// A datagram of a handshake. sender: who has sent it, by way of another relay; else NULL.
void mesh_handshake_take(struct mesh_core *core, const struct api_trunk_punt *punt,
	const uint8_t *payload, const uint8_t *sender);

// Asks the dataplane how its trunks are.
void mesh_look(struct mesh_core *core);

// ---- relays.c ----

struct mesh_relay *mesh_find(const struct mesh_core *core, const uint8_t *id);
struct mesh_relay *mesh_find_trunk(
	const struct mesh_core *core, uint32_t slot, uint16_t generation);
// The relay with that id, made if there is none. NULL without memory.
struct mesh_relay *mesh_add(struct mesh_core *core, const uint8_t *id);
void mesh_remove(struct mesh_core *core, struct mesh_relay *relay);
// 0: it may have a trunk; else enum trunk_bye_reason. at: where it is, or NULL.
unsigned mesh_admission(
	const struct mesh_core *core, const uint8_t *id, const struct net_endpoint *at);
// Whether a configured relay has this address, or one with a trunk.
bool mesh_is_peer_address(const struct mesh_core *core, const struct net_address *address);
// Whether it may have a trunk at all, and a record here.
bool mesh_admits(void *core, const uint8_t *id);
// Tells if the guard blocks an address of the relay's record or configuration. The dataplane cannot
// see that for a trunk in transit.
bool mesh_is_blocked(const struct mesh_core *core, const struct mesh_relay *relay);
// The relay of that id. If it is not there yet, but a seed or in the book, it is made, and dialled
// at once. Until then (now) it is wanted. NULL: not known, or there is no room for it.
struct mesh_relay *mesh_reach(struct mesh_core *core, const uint8_t *id, uint64_t until_ms);
// The same for what a client sends: its trunk is kept.
struct mesh_relay *mesh_carry(struct mesh_core *core, const uint8_t *id);
bool mesh_has_address(const struct mesh_relay *relay);
// Returns a configured address, or behind those one of the record.
const struct net_endpoint *mesh_address(const struct mesh_relay *relay, unsigned i);
// Tells if one of the places has this address, on any port.
bool mesh_is_among(
	const struct net_endpoint *places, unsigned count, const struct net_address *address);
// Whether it can be dialled, perhaps by way of another relay.
bool mesh_has_way(const struct mesh_relay *relay);
// Takes addresses from the book; another one than before is tried at once. A trunk to an address
// that has left the record is renewed.
void mesh_know(struct mesh_core *core, struct mesh_relay *relay);
// Takes the configured relays over.
void mesh_take_peers(struct mesh_core *core);

// ---- neighbours.c ----

// Chooses neighbours, and tries relays that have not proven themselves yet.
void mesh_neighbours_tick(struct mesh_core *core);
// Lets records go over a trunk that is up, and no more over one that is not.
void mesh_neighbours_link(struct mesh_core *core, struct mesh_relay *relay);

// ---- self.c ----

// Another configuration: our record may change.
void mesh_self_reconfigure(struct mesh_core *core);
// The record that we had before a restart: unless something has changed, it stays.
void mesh_self_recall(struct mesh_core *core, const uint8_t *bytes, size_t size);
// Makes our record, and tells it.
void mesh_self_tick(struct mesh_core *core);
// A relay has proven itself, and its handshake has brought a record.
void mesh_self_met(struct mesh_core *core, struct mesh_relay *relay,
	const struct mesh_handshake *handshake, const struct net_endpoint *at);
bool mesh_self_is_public(const struct mesh_core *core);
// Whether another relay has our key, as after a copy of the machine: by its record, by a peer's
// word, or by a line of the configuration.
bool mesh_self_has_clone(const struct mesh_core *core);
// Something goes to an address that has not asked for it, or a trunk ends. What comes from there
// soon does not show that we are public.
void mesh_self_spoke(struct mesh_core *core, const struct net_address *to);
void mesh_self_parts(struct mesh_core *core, const struct mesh_relay *relay);

// ---- clock.c ----

// How much another relay's clock is ahead of ours, if this control plane has met it.
static inline int64_t mesh_clock_ahead(const struct mesh_core *core, const struct mesh_relay *relay)
{
	return (int64_t)(relay->wall_offset_ms - core->wall_offset_ms);
}

// ---- circuits.c ----

// Hands the message to output.circuit. False: it is about no circuit.
bool mesh_circuits_take(
	struct mesh_core *core, struct mesh_relay *relay, const uint8_t *message, size_t size);

// Returns true if clients may draw this relay as a middle relay.
bool mesh_circuits_offers(const struct mesh_core *core, const struct mesh_entry *entry);

// ---- forwarding.c ----

// Hands the message to output.forward. Returns false if it is no FORWARD.
bool mesh_forwarding_take(struct mesh_core *core, const struct mesh_relay *relay,
	const uint8_t *message, size_t size);

// ---- held.c ----

// Whether a trunk may come about while a client waits.
bool mesh_is_coming(const struct mesh_core *core, const struct mesh_relay *relay);

// ---- dial.c ----

void mesh_dial(struct mesh_core *core, struct mesh_relay *relay);
// One more place to ask at.
void mesh_dial_add(
	struct mesh_core *core, struct mesh_relay *relay, const struct mesh_place *place);
void mesh_dial_end(struct mesh_core *core, struct mesh_relay *relay);
void mesh_dial_failed(struct mesh_core *core, struct mesh_relay *relay, enum mesh_trouble trouble);
void mesh_dial_cookie(struct mesh_core *core, const struct api_trunk_punt *punt,
	const struct trunk_cookie *cookie);
void mesh_dial_part(
	struct mesh_core *core, const struct api_trunk_punt *punt, const struct trunk_part *part);
// The dataplane has the keys: the last message goes out.
void mesh_dial_installed(struct mesh_core *core, struct mesh_relay *relay);
// Repeats what is due. When it wants to be called again.
uint64_t mesh_dial_tick(struct mesh_core *core, struct mesh_relay *relay);
// Draws the terms of a new handshake.
struct trunk_terms mesh_terms(const struct mesh_core *core);
// Sends a handshake's message. cookie: the receiver's; answer: ours, for what it answers.
void mesh_send_message(struct mesh_core *core, const struct mesh_handshake *handshake,
	const struct mesh_place *place, uint16_t worker, const uint8_t *cookie,
	const uint8_t *answer);

// ---- trunk.c ----

// Gives the dataplane a proven relay's keys. False: not possible now.
bool mesh_install(struct mesh_core *core, struct mesh_relay *relay,
	const struct mesh_handshake *handshake, const struct mesh_place *place);
void mesh_installed(struct mesh_core *core, struct mesh_relay *relay, int result,
	const struct api_trunk_name *name);
// A part of a handshake that another relay began.
void mesh_answer_part(struct mesh_core *core, const struct api_trunk_punt *punt,
	const struct trunk_part *part, const uint8_t *sender);
void mesh_heard(struct mesh_core *core, struct mesh_relay *relay);
void mesh_ended(struct mesh_core *core, struct mesh_relay *relay);
// Calls go on if a handshake by another way ends before the callers give up.
void mesh_silent(struct mesh_core *core, struct mesh_relay *relay);
void mesh_control(
	struct mesh_core *core, struct mesh_relay *relay, const uint8_t *message, size_t size);
// Ends a trunk, and tells the other relay why.
void mesh_dismiss(struct mesh_core *core, struct mesh_relay *relay, unsigned reason);
void mesh_end_trunk(struct mesh_core *core, const struct api_trunk_name *trunk, unsigned reason);
// One that the dataplane has had before this connection.
void mesh_take_over(struct mesh_core *core, const struct api_trunk *trunk);
// What the dataplane says of the use of a trunk.
void mesh_used(struct mesh_core *core, struct mesh_relay *relay, const struct api_trunk *trunk);
// When a live trunk, or a relay without one, has something to do.
uint64_t mesh_relay_tick(struct mesh_core *core, struct mesh_relay *relay);
