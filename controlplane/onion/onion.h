// SPDX-License-Identifier: BSD-3-Clause
// Circuits that clients build through this relay and others (docs/protocol/onion.md), as a core
// without I/O. Messages, the dataplane's answers and the time go in; requests and datagrams come
// out through struct onion_output.
//
//    CREATE of a client            handshake, API_CIRCUIT_SET, CREATED
//    EXTEND of another relay       the same, EXTENDED
//    CREATE through a circuit      EXTEND to the relay that it names, and EXTENDED back as CREATED
//
// Boxes (lib/wire/box.h), single messages that need no circuit, are opened here, too, and go on by
// the same ways.
//
// What a cell does is the dataplane's, which goes on while no control plane runs. A circuit that a
// control plane before this one has made is not extended any more.
//
// Of a client the core keeps its address while a handshake is under way, 5 s at most. Of a circuit
// it keeps the relays beside this one until the circuit ends. One thread (the event loop's).
#pragma once

#include "controlplane/onion/box_keys.h"
#include "dataplane/api/messages.h"
#include "lib/config/config.h"
#include "lib/crypto/noise.h"
#include "lib/wire/onion.h"

#include <stddef.h>
#include <stdint.h>

struct onion_output {
	void *context;
	// Queues a request for the dataplane. Returns its id (not 0), or 0 if that is not possible
	// now; answers come back by onion_core_answer.
	uint32_t (*install)(void *context, enum api_type type, const void *payload, uint32_t size);
	// Queues a datagram to a client.
	void (*send)(void *context, const struct api_packet_send *send, const uint8_t *payload);
	// As registration_output.reach.
	unsigned (*reach)(void *context, const uint8_t relay[static NATIVE_RELAY_ID_SIZE],
		struct api_trunk_name *trunk);
	// As service_circuits.records.
	size_t (*records)(void *context, const uint8_t point[static NATIVE_RELAY_ID_SIZE],
		uint8_t *out, size_t room, unsigned *count, uint8_t *own);
	// Since 1970. NULL: no boxes are served.
	uint64_t (*wall_ms)(void *context);
};

struct onion_core;

// NULL only without memory. Nothing is served before onion_core_reconfigure.
struct onion_core *onion_core_create(const struct onion_output *output);
void onion_core_free(struct onion_core *core);
// config is borrowed and must outlive the core, or the next call of this. key: the relay's, copied;
// NULL: there is none, and nothing is served.
void onion_core_reconfigure(
	struct onion_core *core, const struct config *config, const struct noise_key_pair *key);

// A (new) dataplane connection: its circuits are not known here.
void onion_core_connected(struct onion_core *core);
void onion_core_disconnected(struct onion_core *core);
void onion_core_drain(struct onion_core *core, bool on);

// A client's message. payload: punt->length bytes. wall_ms: since 1970.
void onion_core_punt(struct onion_core *core, const struct api_native_punt *punt,
	const uint8_t *payload, uint64_t now_ms, uint64_t wall_ms);
// A message of another relay, or a box. peer: the configuration names it.
void onion_core_relay(struct onion_core *core, const uint8_t relay[static NATIVE_RELAY_ID_SIZE],
	bool peer, const struct api_trunk_name *trunk, const uint8_t *message, size_t size,
	uint64_t now_ms);
// An answer to request `id`. Not from inside install().
void onion_core_answer(
	struct onion_core *core, uint32_t id, int result, const void *payload, uint32_t size);
// API_CIRCUIT_ENDED. NULL: any may have ended.
void onion_core_ended(struct onion_core *core, const struct api_circuit_name *ended);
// Forgets handshakes that are over, and opens boxes whose time has come. Returns ms until it wants
// to be called again. After a box has come, that is sooner: onion_core_wait tells.
uint64_t onion_core_tick(struct onion_core *core, uint64_t now_ms);
// ms until the next box leaves; UINT64_MAX: none waits.
uint64_t onion_core_wait(const struct onion_core *core, uint64_t now_ms);

// Notes that the client at `place` has a lease. A circuit that begins here is then admitted.
void onion_core_admit(struct onion_core *core, const struct net_endpoint *place);
// Returns true if `place` is the end of an admitted circuit that comes from another relay.
bool onion_core_is_guest(const struct onion_core *core, const struct net_endpoint *place);
// Charges a guest's call to the neighbouring relay. Returns false if its budget is used up.
bool onion_core_charge(struct onion_core *core, const struct net_endpoint *place, uint64_t now_ms);

// Whether clients and relays are served.
bool onion_core_serves(const struct onion_core *core);

// For this relay's record: public keys for boxes of *day and the day after it. If they are not
// known, *day becomes today. False: no boxes are served.
bool onion_core_box_keys(struct onion_core *core, uint64_t now_ms, uint16_t *day,
	uint8_t out[static ONION_BOX_TOLD]);

// Counters without identity.
#define ONION_COUNTERS(X)                                                                          \
	X(begun_small) /* circuits of small cells, and of large ones */                            \
	X(begun_large)                                                                             \
	X(extended)                                                                                \
	X(answered_again)                                                                          \
	X(records_told)                                                                            \
	X(malformed)                                                                               \
	X(not_opened)                                                                              \
	X(install_failed)                                                                          \
	X(boxes_passed_on) /* to another relay */                                                  \
	X(boxes_delivered) /* to an address here */                                                \
	X(boxes_not_served)                                                                        \
	X(boxes_busy) /* above the rate */                                                         \
	X(boxes_full) /* no room to wait, or to remember them */                                   \
	X(boxes_not_opened)                                                                        \
	X(boxes_stale)                                                                             \
	X(boxes_seen)                                                                              \
	X(boxes_hops)        /* no more relays may follow, or it leads back */                     \
	X(boxes_not_reached) /* the next relay */                                                  \
	X(boxes_no_address)  /* nobody is registered there */                                      \
	X(refused_full)                                                                            \
	X(refused_busy) /* above a rate */                                                         \
	X(refused_draining)                                                                        \
	X(refused_not_served)                                                                      \
	X(refused_relay_unknown) /* or back to where the circuit comes from */                     \
	X(refused_relay_silent)                                                                    \
	X(refused_hops) /* no more relays may follow */
#define ONION_ENUM_COUNTER(name) ONION_COUNTER_##name,
enum onion_counter { ONION_COUNTERS(ONION_ENUM_COUNTER) ONION_COUNTER_COUNT };
extern const char *const onion_counter_names[ONION_COUNTER_COUNT];
uint64_t onion_core_counter(const struct onion_core *core, enum onion_counter counter);
