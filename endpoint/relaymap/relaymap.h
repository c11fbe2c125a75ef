// SPDX-License-Identifier: BSD-3-Clause
// The relays that a host knows, how fast each answers from here, and which is the one to use. No
// I/O: datagrams and time go in, datagrams and events come out; relaymap_driver.h runs it on libuv.
//
//     relaymap_create -> relaymap_add (our own first, then those of contacts' cards)
//     -> RELAYMAP_CHOSEN, RELAYMAP_SETTLED -> relaymap_list
//
// Each relay is asked by STUN, three times within a quarter of a second, and again every three
// minutes and at once on another network; its round trip is the shortest of the last three. Our own
// relays are asked, too, what they are called and which others their operator names (LIST,
// docs/protocol/native.md). The relay that was chosen stays the one until another is faster by 10
// ms and a third, or it has been silent for 8 s while another answers.
//
// Sources rank. What we were configured with stands above what a card says, and that above what
// a relay tells of others: nobody changes a key or an address that somebody above has given, and
// another key for a relay that is known is shown (other_key) and not taken. Cards and relays can
// name anybody's address, so:
// - one in a special-purpose range (private, loopback, ...) is taken only where a relay of our own
//   lies in the same range;
// - an IP address is taken once of all that relays tell, whatever the port;
// - one that has never answered is asked ever more seldom, and all of these together get
//   RELAYMAP_STRANGERS requests, and one more each RELAYMAP_STRANGER_MS.
// A relay's word about others is forgotten when the relay does not repeat it, and after a day.
//
// Rules for all functions:
// - One thread at a time for one map.
// - Events come at the end of the outermost function that takes `now`; in the callback every
//   function may be called but relaymap_free. send, deadline and random must not call back.
// - now: monotonic milliseconds of any origin, never going back.
// - Failures are 0 or a negative errno. Bad datagrams are counted by reason and change nothing.
//
// Memory: one block of about 100 KiB.
#pragma once

#include "endpoint/endpoint.h"

enum {
	RELAYMAP_RELAYS_MAX = 64,
	RELAYMAP_TOLD_MAX = 48, // of these, known by a relay's word alone
	RELAYMAP_NAME_SIZE = 64,
	RELAYMAP_REGION_SIZE = 32,

	RELAYMAP_BETTER_MS = 10, // and a third
	RELAYMAP_SILENT_MS = 8 * 1000,
	RELAYMAP_ROUND_MS = 3 * 60 * 1000, // until all are measured again
	RELAYMAP_LIST_MS = 15 * 60 * 1000, // until our relays are asked for others again
	RELAYMAP_TOLD_MS = 24 * 60 * 60 * 1000,
	RELAYMAP_STRANGERS = 256,
	RELAYMAP_STRANGER_MS = 60 * 1000,
};

// The source that tells of a relay; the smallest, if several do.
enum relaymap_source {
	RELAYMAP_OWN = 1, // our configuration
	RELAYMAP_CARD,    // somebody's contact card
	RELAYMAP_TOLD,    // a relay of ours
};

// Text is terminated, a-z, 0-9 and -, and empty where it is not known.
struct relaymap_relay {
	char name[RELAYMAP_NAME_SIZE];
	char region[RELAYMAP_REGION_SIZE];
	bool has_key;
	uint8_t key[ENDPOINT_KEY_SIZE]; // X25519
	struct endpoint_transport addresses[ENDPOINT_RELAYS_MAX];
	size_t address_count; // at least 1
};

struct relaymap_entry {
	uint32_t id; // never given twice
	enum relaymap_source source;
	struct relaymap_relay relay;
	bool chosen;
	bool answers;         // within the last RELAYMAP_SILENT_MS that it was asked
	uint32_t rtt_ms;      // of its fastest address; 0 may be a very short one: see answers
	size_t fastest;       // that address, where it answers
	uint64_t answered_at; // ENDPOINT_NEVER: never on this network
	uint64_t told_at;     // when a relay named it last; ENDPOINT_NEVER: none has
	bool key_told;        // relay.key is no more than a relay's word
	bool other_key;       // somebody has named it with another key:
	uint8_t claimed_key[ENDPOINT_KEY_SIZE];
};

struct relaymap_config {
	bool no_lists; // relays are measured only, and not asked for others
	// Random bytes for everything. NULL: libsodium's.
	void (*random)(void *context, void *out, size_t size);
	void *random_context;
};

enum relaymap_event_type {
	// Another relay is the one to use: chosen, before (0: there was none).
	RELAYMAP_CHOSEN = 1,
	// Each relay has answered or was given a second for it, and none is being asked for others.
	// Comes once for each time that all are measured.
	RELAYMAP_SETTLED,
};

struct relaymap_event {
	enum relaymap_event_type type;
	uint32_t chosen, before; // ids
};

struct relaymap_output {
	void *context;
	// False: there is no way to it from here (no such family), so no answer is waited for.
	bool (*send)(void *context, const struct endpoint_transport *destination,
		const uint8_t *data, size_t size);
	void (*event)(void *context, const struct relaymap_event *event); // NULL: nobody listens
	// The time of the next relaymap_tick is another one now (ms). May be NULL.
	void (*deadline)(void *context, uint64_t at);
};

struct relaymap;

// -ENOMEM. Calls sodium_init.
int relaymap_create(struct relaymap **out, const struct relaymap_config *config,
	const struct relaymap_output *output);
// NULL is fine.
void relaymap_free(struct relaymap *map);

// A relay of our own or of a card (source), which is measured at once. One that is known is
// completed as far as its source may. Returns its id (positive); -EINVAL: no address, or one that
// is none; -EADDRNOTAVAIL: of a card, and nobody should go there (see above); -EEXIST: known with
// another key, which stays; -ENOSPC: RELAYMAP_RELAYS_MAX are known by better sources.
int64_t relaymap_add(struct relaymap *map, enum relaymap_source source,
	const struct relaymap_relay *relay, uint64_t now);

// The host is on another network: what was measured is void, the choice stays for
// RELAYMAP_SILENT_MS until it answers.
void relaymap_network_changed(struct relaymap *map, uint64_t now);

// A datagram came in. True: it was an answer to the map (whether it was good or not). data may be
// anything, of any size.
bool relaymap_receive(struct relaymap *map, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now);
// Does what is due and returns the next deadline (ms). Calling too often is fine.
uint64_t relaymap_tick(struct relaymap *map, uint64_t now);

// All of them, by round trip, those that do not answer last. Returns how many.
size_t relaymap_list(
	const struct relaymap *map, struct relaymap_entry out[static RELAYMAP_RELAYS_MAX]);
// Returns true if a round trip is so much shorter than another that a change of relays pays.
bool relaymap_is_better(uint32_t rtt_ms, uint32_t than_ms);

// Counters without identity.
#define RELAYMAP_COUNTERS(X)                                                                       \
	X(requests)                                                                                \
	X(requests_strangers) /* of these, to cards' and told addresses that had not answered */   \
	X(answers)                                                                                 \
	X(lists)               /* asked for, in parts */                                           \
	X(listed)              /* parts that came */                                               \
	X(held_strangers)      /* not sent now: RELAYMAP_STRANGERS */                              \
	X(refused_address)     /* where no relay of a card or a list may be */                     \
	X(refused_key)         /* another key for a known relay */                                 \
	X(refused_name)        /* a name that another relay has */                                 \
	X(refused_full)        /* no room for what a relay tells */                                \
	X(ignored_malformed)   /* an answer that is none */                                        \
	X(ignored_source)      /* from elsewhere than was asked */                                 \
	X(ignored_transaction) /* answers nothing that was asked */
#define RELAYMAP_ENUM_COUNTER(name) RELAYMAP_COUNTER_##name,
enum relaymap_counter { RELAYMAP_COUNTERS(RELAYMAP_ENUM_COUNTER) RELAYMAP_COUNTER_COUNT };
uint64_t relaymap_counter(const struct relaymap *map, enum relaymap_counter counter);
