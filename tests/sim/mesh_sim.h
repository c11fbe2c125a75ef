// SPDX-License-Identifier: BSD-3-Clause
// What the files of sim-mesh share: relays with the real cores of controlplane/mesh, the played
// dataplane and network between them, and what is counted.
#pragma once

#include "controlplane/mesh/private.h"
#include "controlplane/onion/box_keys.h"
#include "tests/lab/nat.h"
#include "tests/sim/clock.h"
#include "tests/sim/dice.h"
#include "tests/sim/map.h"
#include "tests/unit/fixtures/mesh_played.h"

enum {
	SEEDS = 4,
	OLD = 4,
	NO_NODE = UINT32_MAX,
};

// What a relay does to others.
enum lie {
	HONEST,
	SILENT,    // passes no record on
	FORGES,    // alters records that it passes on
	INVENTS,   // tells of records that do not exist
	REPEATS,   // sends each message three times, and old ones again
	DROPS,     // as an anchor, it passes nothing on
	MISPLACES, // tells relays behind NATs a wrong address of theirs
	LIES,
};

struct registrar;
struct onion;

// What comes to a relay at one turn of it: datagrams, one behind the other.
struct inbox {
	uint8_t *bytes;
	size_t size, room;
};
enum { INBOXES = 2 };

struct node {
	unsigned number, life; // life: of its control plane
	bool runs, half;
	bool narrow; // its path lets 1,280 bytes through
	enum lie lie;
	struct mesh_core *core;
	struct inbox inboxes[INBOXES];
	struct config *config;
	struct noise_key_pair key;
	struct nat *nat;            // NULL: it is behind none
	struct net_endpoint at[2];  // where it listens, and
	struct net_address seen[2]; // the same outside of its NAT
	unsigned places;
	int64_t clock_ms; // its clock less the right one
	uint64_t instance, order, due_us;
	struct played_dataplane plane;
	uint8_t kept[1200]; // a message to be repeated
	size_t kept_size;
	struct registrar *registrar;     // for clients; NULL: it has none
	struct onion *onion;             // once a circuit or a box has led here
	struct onion_box_keys box_keys;  // until its onion core has them
	uint8_t old[OLD][TRUNK_ID_SIZE]; // relays that it has known for more than a week
	unsigned old_count;
	uint8_t *file; // while it does not run; NULL: it never did
	size_t file_size;
};

// A key without a relay's core: it answers handshakes and nothing else.
struct sybil {
	struct noise_key_pair key;
	struct net_endpoint at;
	struct mesh_handshake *handshake;
};

struct mesh_options {
	uint64_t seed;
	unsigned relays, sybils;
	bool quiet;
};
extern struct mesh_options mesh_options;

extern struct node *nodes;
extern struct sybil *sybils;
extern struct dice chance; // of the network and the scenario

extern struct mesh_weather {
	uint32_t loss, late; // of a million
	uint32_t doubled;    // of datagrams; replay windows drop copies of frames
	bool split;          // halves do not hear each other
} weather;

// ---- mesh_network.c ----

// The node or the sybil that is there, or NULL.
void *network_at(const struct net_address *address);
bool is_sybil(const void *there);
void network_move_in(const struct net_address *address, void *who);
void network_move_out(const struct net_address *address);
// frame: NULL, if it is a datagram of a handshake.
void network_send(struct node *node, const struct net_endpoint *to, const uint8_t *bytes,
	size_t size, const struct played_frame *frame);
void network_send_sybil(const struct net_endpoint *from, const struct net_endpoint *to,
	const uint8_t *bytes, size_t size, const struct played_frame *frame);
// What the node's NAT needs to go on letting in what comes from there.
void network_keep_open(struct node *node, const struct net_endpoint *to);

// ---- mesh_world.c ----

void world_begin(void);
void world_end(void);
uint64_t world_wall_ms(const struct node *node);

// New keys and addresses.
void node_make(struct node *node, bool behind_nat);
// With a dataplane that knows nothing, and a control plane with the file of the one before.
void node_start(struct node *node);
void node_stop(struct node *node);
void node_restart_core(struct node *node); // trunks go on
void node_move(struct node *node);         // to other addresses, by a restart
struct node *node_of(const uint8_t *id);   // NULL: none
// Calls its core again within a second.
void node_wake(struct node *node);
void node_takes(struct node *node, const struct net_endpoint *from, const uint8_t *bytes,
	size_t size, const struct played_frame *frame);
// Whether what the node sends into a trunk arrives at its other end.
bool trunk_leads_there(const struct node *node, const struct played_trunk *trunk);

// ---- mesh_liars.c ----

struct sybil *sybil_of(const uint8_t *id);
void sybil_make(struct sybil *sybil, unsigned number);
void sybil_takes(struct sybil *sybil, const struct net_endpoint *from, const uint8_t *bytes,
	size_t size, const struct played_frame *frame);
// A liar sends a control message into a trunk.
void liar_sends(struct node *node, const struct api_trunk_send *send);
// The node tells a neighbour of a record; false: it has none.
bool node_tells(struct node *node, const uint8_t *record, size_t size);

// ---- mesh_noise.c ----

extern uint64_t signatures_checked, handshakes_real; // really

// ---- mesh_calls.c ----

void calls_begin(void); // chooses relays with clients
void calls_end(void);
void registrar_start(struct node *node); // with the node's control plane
void registrar_stop(struct node *node);
void registrar_forget(struct node *node); // its dataplane has ended
void registrar_takes_call(struct node *node, const uint8_t *relay,
	const struct api_trunk_name *trunk, const uint8_t *message, size_t size);
void registrar_takes_data(struct node *node, uint32_t slot, const uint8_t *bytes, size_t size);
void registrar_trunks_changed(struct node *node); // pairs end with their trunk
// Two clients of different relays begin a call, which ends by itself.
void calls_one(void);
unsigned calls_live(void);
// From now on nothing may get lost for good: calls of before are not judged.
void calls_judge(bool on);
// What must hold of all calls after some calm, and when all have ended.
void calls_check(void);
void calls_check_over(void);
struct call_figures {
	unsigned begun, opened, refused, broken, words, heard;
	unsigned hard, hard_opened; // between relays that only a third one joins
	unsigned cut_off;           // lost, to relays whose anchors all lie
	double slowest_s;           // until both could speak
};
extern struct call_figures call_figures;

// ---- mesh_onion.c ----

// A message of another relay about circuits, or a box; and a cell.
void onions_take(struct node *node, const uint8_t *relay, bool peer,
	const struct api_trunk_name *trunk, const uint8_t *message, size_t size);
void onions_take_cell(struct node *node, uint32_t slot, const uint8_t *bytes, size_t size);
// As mesh_output.box_keys.
bool onions_box_keys(struct node *node, uint16_t *day, uint8_t *out);
void onions_stop(struct node *node);   // with the node's control plane, and its keys
void onions_forget(struct node *node); // its dataplane has ended
// What must hold of relays a minute after all clients have left.
void onions_check_over(void);
void onions_end(void);

// ---- mesh_circuits.c ----

void circuits_begin(void); // clients build them
void circuits_leave(void); // and go
// What must hold of clients after some time.
void circuits_check(void);
struct circuit_figures {
	unsigned said, back, moved, sybils;
	double slowest_s; // until a client had a way
};
extern struct circuit_figures circuit_figures;

// ---- mesh_texts.c ----

void texts_begin(void);  // people write to each other by boxes
void texts_finish(void); // no more new ones
void texts_leave(void);
struct node *texts_relay(void); // of any of them
// A relay has opened a box for an address that it serves.
void texts_deliver(const struct node *node, const struct api_native_deliver *deliver);
void texts_check(void);
struct text_figures {
	unsigned left, arrived, confirmed, tries;
	unsigned stuck;  // texts that could not leave
	unsigned sybils; // of 1000 relays between
};
extern struct text_figures text_figures;

// ---- mesh_checks.c ----

__attribute__((format(printf, 1, 2), noreturn)) void mesh_fail(const char *format, ...);

// What must hold at any time, of each relay.
void check_books(void);
// What must hold after some calm.
void check_calm(void);
// From now on each relay has known some others for more than a week.
void make_old(void);
// How many of those that are honest do not know this one's last record; of: how many there are.
unsigned count_lacking(const struct node *about, unsigned *of);
// How many of all honest relays' neighbours are Sybils, in thousandths.
unsigned sybil_share(void);
