// SPDX-License-Identifier: BSD-3-Clause
// What the files of the onion core share. Private to controlplane/onion and its tests.
#pragma once

#include "controlplane/onion/holding.h"
#include "controlplane/onion/onion.h"
#include "controlplane/onion/rates.h"
#include "controlplane/onion/seen.h"
#include "controlplane/table/id_table.h"
#include "lib/wire/box.h"
#include "lib/wire/cell.h"
#include "lib/wire/onion_handshake.h"

#include <sys/queue.h>

enum {
	ONION_CREATIONS_MAX = 1024, // handshakes remembered, so that a repetition gets the same
	ONION_CREATION_MS = 5000,
	ONION_CREATIONS_SHARE = 4, // 1/4 of them for one network, or one relay that is no peer
	ONION_TRIES_MAX = 4,       // relays by which one circuit may be tried to go on
	ONION_BUSY_MS = 1000,
	ONION_DELIVERIES = 64, // whose answers are waited for
};

// The one that asked, for the answer. Another relay has a place in the trunk (NET_TRUNK), with the
// asker's handle in it.
struct onion_party {
	struct net_endpoint client, server;
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	uint16_t worker;
	uint8_t relay[NATIVE_RELAY_ID_SIZE]; // zeros: a client
	bool peer;
	bool admitted; // another relay says that the first relay has admitted the client
	bool again;    // not the question's first piece, for which alone a refusal goes out
};

enum onion_phase {
	ONION_FREE,
	ONION_ASSEMBLING, // pieces of the question
	ONION_INSTALLING, // the dataplane gets the keys
	ONION_ANSWERED,   // message has the answer
};

// A handshake of somebody with this relay.
struct onion_creation {
	TAILQ_ENTRY(onion_creation) link;
	uint64_t name; // a keyed hash of its client and transaction
	enum onion_phase phase;
	uint32_t source;  // of whom: a keyed hash of its network
	uint32_t request; // API_CIRCUIT_SET
	uint64_t until_ms;
	struct onion_party party;
	uint8_t hops, class;
	struct native_handle handle; // ANSWERED
	struct onion_answer *answer; // INSTALLING
	struct onion_assembly message;
};

// What is known of a circuit that leads through this relay.
struct onion_circuit {
	struct native_handle handle; // generation 0: not known
	struct native_handle next;
	struct net_endpoint place, server; // of its client as long as it ends here
	uint16_t worker;
	uint8_t hops; // that may follow
	uint8_t tries;
	bool extended;
	bool admitted;                        // the first relay has admitted the client
	bool from_peer;                       // the configuration names `before`
	uint8_t before[NATIVE_RELAY_ID_SIZE]; // who asked for it; zeros: a client
	uint8_t after[NATIVE_RELAY_ID_SIZE];  // who was asked last
	uint8_t asked[NATIVE_TRANSACTION_SIZE], asks[NATIVE_TRANSACTION_SIZE]; // by CREATE, EXTEND
};

// A box that waits: closed, or opened and for the trunk to the next relay.
struct onion_waiting_box {
	uint64_t until_ms;                    // for the trunk; 0: it is closed
	uint8_t before[NATIVE_RELAY_ID_SIZE]; // who has sent it; zeros: a client
	uint8_t next[NATIVE_RELAY_ID_SIZE];
	uint8_t data[BOX_SIZE];
};

struct onion_boxes {
	struct onion_box_keys keys;
	int64_t offset_ms; // the largest of wall clock less ours, since there are keys
	struct onion_seen seen;
	struct onion_holding holding;
	struct onion_rates rates;
	struct onion_due_box {
		uint64_t due_ms;
		struct onion_waiting_box *box;
	} * heap; // binary; the first box leaves next
	unsigned count, room;
	uint32_t deliveries[ONION_DELIVERIES]; // ids of API_NATIVE_DELIVER
	unsigned delivery;
};

struct onion_core {
	struct onion_output output;
	const struct config *config; // NULL: none yet
	struct noise_key_pair key;
	bool has_key, connected, draining;
	unsigned told; // circuits that the dataplane was told to serve
	uint64_t now_ms;
	uint8_t hash_key[16];
	struct onion_rates rates;

	struct onion_rates guest_calls;
	struct onion_creation *creations; // NULL: trunks were never wanted, or there is no memory
	unsigned creation_count;          // places from this one on were never used
	unsigned unused_count;
	uint16_t unused[ONION_CREATIONS_MAX]; // free places below creation_count
	TAILQ_HEAD(onion_creation_list, onion_creation) by_age;
	struct id_table by_name, by_request; // pointers to creations
	struct id_table by_source;           // source + 1 -> number of its creations

	struct onion_circuit *circuits; // by their place in the dataplane's table
	unsigned circuit_room;

	struct onion_boxes boxes;
	uint64_t counters[ONION_COUNTER_COUNT];
};

static inline void onion_count(struct onion_core *core, enum onion_counter counter)
{
	core->counters[counter]++;
}

// As the wire and the dataplane's messages have it.
static inline struct native_handle onion_handle_at(const uint8_t bytes[static NATIVE_HANDLE_SIZE])
{
	struct native_by_handle data = {0};
	native_by_handle_parse(bytes, NATIVE_HANDLE_SIZE, &data);
	return data.handle;
}

// ---- onion.c ----

void onion_refuse(struct onion_core *core, const struct onion_party *party, unsigned reason,
	enum onion_counter counter);
// A message to a client or another relay.
void onion_send(struct onion_core *core, const struct onion_party *party, const uint8_t *message,
	size_t size);
void onion_send_trunk(struct onion_core *core, const struct api_trunk_name *trunk,
	const uint8_t *message, size_t size);

// Keyed; never 0.
uint64_t onion_hash(const struct onion_core *core, const void *data, size_t size);
// One for all clients of a /24 or /48; one for each relay.
uint32_t onion_source_of(const struct onion_core *core, const struct onion_party *party);

// ---- creating.c ----

// A piece of a question to this relay.
void onion_creating(struct onion_core *core, const struct onion_party *party, unsigned hops,
	const struct onion_part *part);
void onion_creating_answer(
	struct onion_core *core, uint32_t id, int result, const void *payload, uint32_t size);
void onion_creating_forget(struct onion_core *core, bool all);

// ---- extending.c ----

// The circuit that the dataplane has made. NULL: no memory.
struct onion_circuit *onion_circuit_add(
	struct onion_core *core, const struct api_circuit_made *made);
void onion_circuits_forget(struct onion_core *core);
// Returns the circuit whose client has this place, or NULL.
struct onion_circuit *onion_circuit_at(
	const struct onion_core *core, const struct net_endpoint *place);
// A piece of a client's question to another relay, by a circuit that ends here.
void onion_extending(struct onion_core *core, const struct onion_party *party,
	const struct onion_create *create);
// What the other relay says to it.
void onion_extended(struct onion_core *core, const uint8_t *relay,
	const struct api_trunk_name *trunk, const struct onion_extended *extended);
void onion_extend_refused(
	struct onion_core *core, const uint8_t *relay, const struct native_refused *refused);

// ---- boxes.c ----

bool onion_boxes_served(const struct onion_core *core);
void onion_boxes_take(
	struct onion_core *core, const struct onion_party *party, const uint8_t *data, size_t size);
// When it wants to be called again; UINT64_MAX: not before a box comes.
uint64_t onion_boxes_tick(struct onion_core *core);
// An answer of the dataplane. False: to none of its requests.
bool onion_boxes_answer(struct onion_core *core, uint32_t id, int result);
// What waits is lost.
void onion_boxes_forget(struct onion_core *core);
void onion_boxes_free(struct onion_core *core);
