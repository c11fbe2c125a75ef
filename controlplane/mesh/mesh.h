// SPDX-License-Identifier: BSD-3-Clause
// Trunks to other relays as an I/O-free core: which relay gets one, the handshakes that make its
// keys, and when these are renewed. Events of the dataplane, its answers and the time go in;
// requests and datagrams come out through struct mesh_output. What a trunk carries, its numbers and
// its PINGs are the dataplane's, which goes on while no control plane runs. The core knows other
// relays, and of clients only those whose data waits for a trunk (held.h). One thread (the event
// loop's).
#pragma once

#include "dataplane/api/messages.h"
#include "lib/config/config.h"
#include "lib/crypto/noise.h"
#include "lib/wire/record.h"
#include "lib/wire/trunk.h"
#include "lib/wire/trunk_forward.h"

#include <stddef.h>
#include <stdint.h>

struct mesh_output {
	void *context;
	// Queues a request for the dataplane. Returns its id (not 0), or 0 if that is not possible
	// now; answers come back by mesh_core_answer.
	uint32_t (*install)(void *context, enum api_type type, const void *payload, uint32_t size);
	// Queues a datagram to another relay.
	void (*send)(void *context, const struct api_packet_send *send, const uint8_t *payload);
	// A message about a call (lib/wire/trunk_calls.h), which that relay has sent by this trunk.
	void (*call)(void *context, const uint8_t relay[static TRUNK_ID_SIZE],
		const struct api_trunk_name *trunk, const uint8_t *message, size_t size);
	// The same about circuits (lib/wire/onion.h), REFUSED, or a box (lib/wire/box.h). peer: the
	// configuration names it.
	void (*circuit)(void *context, const uint8_t relay[static TRUNK_ID_SIZE], bool peer,
		const struct api_trunk_name *trunk, const uint8_t *message, size_t size);
	// Takes a FORWARD. NULL: they are dropped.
	void (*forward)(void *context, const struct forward_sender *from, const uint8_t *message,
		size_t size);
	// The keys for boxes that our record tells: of *day and the day after it, or if they are
	// not known, of today and tomorrow, and *day becomes today. False, or NULL: there are none.
	bool (*box_keys)(void *context, uint16_t *day, uint8_t keys[static RECORD_BOXES_SIZE]);
	// Tells if the guard blocks an address. NULL: it blocks none.
	bool (*blocks)(void *context, const struct net_address *address);
};

struct mesh_core;

// NULL only without memory. The configuration comes by mesh_core_reconfigure; until then nothing is
// dialled or answered.
struct mesh_core *mesh_core_create(const struct mesh_output *output);
void mesh_core_free(struct mesh_core *core);

// config is borrowed and must outlive the core, or the next call of this. key: the relay's; copied.
// It is NULL until the relay has one, and nothing is dialled or answered until then. Trunks to
// relays that are no longer admitted end.
void mesh_core_reconfigure(struct mesh_core *core, const struct config *config,
	const struct noise_key_pair *key, uint64_t now_ms);

// A (new) dataplane connection: its live trunks are asked for and taken over.
void mesh_core_connected(
	struct mesh_core *core, const struct api_hello_answer *hello, uint64_t now_ms);
void mesh_core_disconnected(struct mesh_core *core);
// Events were lost: the trunks are asked for again.
void mesh_core_resync(struct mesh_core *core);
// While draining, no relay that has no trunk gets one.
void mesh_core_drain(struct mesh_core *core, bool on);
// Ends all trunks and makes none, while another machine holds the site's home address. Afterwards
// each trunk begins with a handshake, so two machines never have the same trunk keys.
void mesh_core_stand_by(struct mesh_core *core, bool on, uint64_t now_ms);

// payload: punt->length bytes.
void mesh_core_punt(struct mesh_core *core, const struct api_trunk_punt *punt,
	const uint8_t *payload, uint64_t now_ms);
// An answer to request `id`; of a stream each item, and then one without payload. Not from inside
// install().
void mesh_core_answer(struct mesh_core *core, uint32_t id, int result, const void *payload,
	uint32_t size, uint64_t now_ms);
// wall_ms: since 1970, which other relays are told. Returns ms until it wants to be called again.
uint64_t mesh_core_tick(struct mesh_core *core, uint64_t now_ms, uint64_t wall_ms);

// Whether messages about calls reach a relay: 0 and the trunk to it (generation 0: it is being
// made), or NATIVE_REFUSED_RELAY_UNKNOWN or _SILENT. relay of zeros: whether there is a trunk to
// any; none is made or named.
unsigned mesh_core_reach(struct mesh_core *core, const uint8_t relay[static TRUNK_ID_SIZE],
	struct api_trunk_name *trunk);

// Does the same for FORWARD messages. Returns SERVICES_OLD_RELEASE if the relay's record lacks
// their flag.
unsigned mesh_core_reach_forwarding(struct mesh_core *core,
	const uint8_t relay[static TRUNK_ID_SIZE], struct api_trunk_name *trunk);
// Draws keys of relays that can be the middle relay of a hidden letter. Returns how many.
unsigned mesh_core_middles(
	const struct mesh_core *core, uint8_t (*keys)[RECORD_KEY_SIZE], unsigned room);

// What to add to this relay's clock, in ms, to get the time that most relays have which it has
// dialled. 0 if there are fewer than two.
int64_t mesh_core_clock(const struct mesh_core *core);

// Records of relays that serve circuits, from that id on and around the end, one behind the other
// as far as there is room; point of zeros: our own. Returns their size. own: our flags.
size_t mesh_core_records(const struct mesh_core *core, const uint8_t point[static TRUNK_ID_SIZE],
	uint8_t *out, size_t room, unsigned *count, uint8_t *own);

// What is to be kept over a restart: our record, and those of relays that have been proven for
// long. out has room for MESH_CORE_FILE_MAX; returns the size.
enum { MESH_CORE_FILE_MAX = 46174 };
size_t mesh_core_write(const struct mesh_core *core, uint8_t *out);
// Takes it, before anything is dialled. 0; -EINVAL: it is no such file; -EPROTONOSUPPORT: a later
// version's.
int mesh_core_read(struct mesh_core *core, const uint8_t *data, size_t size, uint64_t now_ms,
	uint64_t wall_ms);

// ---- telling ----

// Whether the dataplane serves trunks, and has told which there are.
bool mesh_core_ready(const struct mesh_core *core);

enum mesh_state : uint8_t {
	MESH_RESTING,
	MESH_ASKING,   // HELLO was sent
	MESH_PROVING,  // the handshake is under way
	MESH_UP,       //
	MESH_RENEWING, // up, beside a new handshake
};

// Why a configured relay has no trunk.
enum mesh_trouble : uint8_t {
	MESH_FINE,
	MESH_NO_ANSWER,
	MESH_NO_ADDRESS,    // none is configured: it has to dial
	MESH_OTHER_FAMILY,  // we listen on no address of a family that it has
	MESH_OTHER_VERSION, // no common one
	MESH_NOT_PROVEN,    // it answers, but does not prove to have the key
	MESH_SENT_BYE,      // `bye` tells why
};

struct mesh_relay_status {
	uint8_t id[TRUNK_ID_SIZE];
	bool peer; // configured
	bool up;
	enum mesh_state state;
	enum mesh_trouble trouble;
	enum trunk_bye_reason bye;
	uint64_t since_ms;         // in this state of being up or not
	bool proven;               // has shown its key at an address of its record, within a day
	bool has_clone;            // two relays use its key, at two addresses
	char name[64], region[32]; // of its record; empty without one
};
// The index-th relay, from 0. False: there is none.
bool mesh_core_relay(const struct mesh_core *core, unsigned index, uint64_t now_ms,
	struct mesh_relay_status *out);

struct mesh_figures {
	unsigned trunks;              // that are up
	uint64_t alone_ms;            // for so long there has been none
	unsigned records, proven;     // known relays, and those that have proven themselves
	unsigned neighbours, guests;  // that we have chosen, and that have dialled us
	unsigned signatures;          // checked in the last whole second
	unsigned compared, differing; // clocks of relays with a trunk; more than a minute off
	uint64_t gossip_bytes;        // in the last whole minute, both ways
	bool is_public;               // others reach this relay
	bool has_clone;               // another relay has the same key
	unsigned anchors;             // by way of which they do if it is not public
	unsigned reservations;        // of relays that this one is an anchor of
};
void mesh_core_figures(const struct mesh_core *core, struct mesh_figures *out);
// How many of the known relays are in one /16 or /32; apart because it reads all records.
unsigned mesh_core_largest(const struct mesh_core *core);

// Records by what became of them; see enum mesh_verdict in book.h. NULL: there is no such.
const char *mesh_core_verdict(const struct mesh_core *core, unsigned index, uint64_t *count);

// Counters without identity.
#define MESH_COUNTERS(X)                                                                           \
	X(dialled)                                                                                 \
	X(dials_failed)                                                                            \
	X(answered)                                                                                \
	X(proven)                                                                                  \
	X(renewed)                                                                                 \
	X(not_admitted)                                                                            \
	X(trunks_full)                                                                             \
	X(reservations_full)                                                                       \
	X(slots_full)                                                                              \
	X(not_opened)                                                                              \
	X(malformed)                                                                               \
	X(unexpected)                                                                              \
	X(installs_failed)                                                                         \
	X(byes_received)                                                                           \
	X(trunks_ended)                                                                            \
	X(relay_not_known)                                                                         \
	X(relay_not_reached)                                                                       \
	X(calls_above_rate)
#define MESH_ENUM_COUNTER(name) MESH_COUNTER_##name,
enum mesh_counter { MESH_COUNTERS(MESH_ENUM_COUNTER) MESH_COUNTER_COUNT };
extern const char *const mesh_counter_names[MESH_COUNTER_COUNT];
uint64_t mesh_core_counter(const struct mesh_core *core, enum mesh_counter counter);
