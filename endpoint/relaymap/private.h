// SPDX-License-Identifier: BSD-3-Clause
// The inside of the relay map: what its files share. One file, one job:
//
//     relaymap.c       entering and leaving, deadlines    known.c    which relays there are
//     measure.c        requests, answers, round trips     told.c     the word of relays
//     listing.c        how our own relays are asked       choose.c   which is the one, events
//     relay_address.c  where no relay may send us
//
// Invariants:
// - Time stands still within one entry (map->now).
// - A place of `relays` is free exactly when its id is 0. A relay keeps its place, whose number is
//   also its bit in `tellers` of others.
// - An address answers exactly when it has round trips (rtt_count > 0): they are thrown away when
//   it has been silent for RELAYMAP_SILENT_MS, and on another network.
#pragma once

#include "endpoint/relaymap/relaymap.h"
#include "endpoint/core/transport.h"

#include "lib/net/address.h"
#include "lib/wire/native.h"
#include "lib/wire/stun.h"

#include <string.h>

enum {
	MAP_BURST = 3, // requests of one measurement
	MAP_BURST_GAP_MS = 100,
	MAP_PACE_MS = 2,       // between any two, so that they do not wait for each other
	MAP_RETRY_MS = 1000,   // for who has answered before; doubled
	MAP_SETTLED_MS = 1000, // an answer is waited for
	MAP_TRANSACTIONS = 4,
};

struct map_transaction {
	bool used;
	uint8_t id[STUN_TRANSACTION_LENGTH];
	uint64_t sent_at;
};

struct map_address {
	struct endpoint_transport transport;
	struct map_transaction transactions[MAP_TRANSACTIONS];
	uint8_t next; // transaction to be overwritten
	uint32_t rtt[MAP_BURST];
	uint8_t rtt_next, rtt_count;
	bool proven;          // has answered once, on any network
	uint8_t left;         // requests of this measurement
	uint8_t retries;      // behind it
	uint32_t quiet;       // measurements since the last answer
	uint64_t due;         // ENDPOINT_NEVER: with the next round
	uint64_t asked_at;    // the first request since the last answer; ENDPOINT_NEVER: none
	uint64_t answered_at; // ENDPOINT_NEVER: never on this network
};

// What one of our own relays is asked for: the list from `first` on, in one part after the other.
struct map_ask {
	bool active;
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	uint8_t cookie[NATIVE_COOKIE_SIZE];
	uint8_t first, tries, parts;
	size_t address;
	uint64_t due, began_at;
	uint64_t again_at; // while it is not active
};

struct map_relay {
	uint32_t id;
	enum relaymap_source source;
	char name[RELAYMAP_NAME_SIZE], region[RELAYMAP_REGION_SIZE];
	bool named_itself; // or was named by configuration or card: others do not rename it
	bool has_key, key_told, other_key;
	uint8_t key[ENDPOINT_KEY_SIZE], claimed_key[ENDPOINT_KEY_SIZE];
	struct map_address addresses[ENDPOINT_RELAYS_MAX];
	size_t address_count;
	uint64_t tellers; // relays that name it, by their places
	uint64_t told_at; // ENDPOINT_NEVER: by none
	struct map_ask ask;
};

struct relaymap {
	struct relaymap_config config;
	struct relaymap_output output;
	uint64_t now, deadline;
	unsigned depth; // of entries
	struct map_relay relays[RELAYMAP_RELAYS_MAX];
	uint32_t last_id;

	uint64_t round_at;    // when all are measured again
	unsigned quiet;       // rounds without any answer
	uint64_t pace_at;     // no request before
	uint32_t strangers;   // requests that strangers may still get
	uint64_t stranger_at; // when there was one more last

	struct map_relay *chosen;
	uint32_t told_chosen; // its id as the owner knows it
	uint64_t choose_at;   // the first answer has come: when the first choice is made
	uint64_t patience;    // until then a choice that does not answer stays
	bool unsettled;       // RELAYMAP_SETTLED is to be told

	uint64_t counters[RELAYMAP_COUNTER_COUNT];
};

static inline void map_count(struct relaymap *map, enum relaymap_counter counter)
{
	map->counters[counter]++;
}

// ---- relaymap.c ----

void map_enter(struct relaymap *map, uint64_t now);
// Does what is due, tells events and the deadline, which it returns.
uint64_t map_leave(struct relaymap *map);
void map_random(struct relaymap *map, void *out, size_t size);
// A time around `after` from now, spread by an eighth, so that hosts do not come all at once.
uint64_t map_around(struct relaymap *map, uint64_t after);

// ---- relay_address.c ----

// IPv4 or IPv6 with a port; unused bytes are made zero.
bool map_transport_clean(struct endpoint_transport *transport);
// Whether a card or a relay may send us there.
bool map_address_allowed(struct relaymap *map, const struct endpoint_transport *transport);

// ---- known.c ----

// The known relay with this key, or else with one of these addresses; NULL: there is none.
struct map_relay *map_known_as(struct relaymap *map, const struct relaymap_relay *is);
// True, and noted, when the relay is known under another key.
bool map_key_contradicts(
	struct relaymap *map, struct map_relay *relay, const struct relaymap_relay *is);
void map_take_words(struct map_relay *relay, const struct relaymap_relay *is);
void map_take_key(struct map_relay *relay, const struct relaymap_relay *is, bool told);
// These and no others; what was measured of one that stays is kept. Returns whether any is new.
bool map_take_addresses(struct map_relay *relay, const struct relaymap_relay *is);
// NULL: there is no room.
struct map_relay *map_relay_new(
	struct relaymap *map, enum relaymap_source source, const struct relaymap_relay *is);
void map_forget(struct relaymap *map, struct map_relay *relay);

// In `tellers` of others.
static inline uint64_t map_bit(const struct relaymap *map, const struct map_relay *teller)
{
	static_assert(RELAYMAP_RELAYS_MAX <= 64, "a bit for each");
	return UINT64_C(1) << (teller - map->relays);
}

// ---- told.c ----

// What `teller`, one of our own, says: of itself, and of another.
void map_told_itself(
	struct relaymap *map, struct map_relay *teller, const struct native_relay *told);
void map_told_other(
	struct relaymap *map, const struct map_relay *teller, const struct native_relay *told);
// It has told all that it knows since then: what it has left out it does not name any more.
void map_told_all(struct relaymap *map, const struct map_relay *teller, uint64_t since);
// Forgets who was not named for RELAYMAP_TOLD_MS; returns when the next one will be.
uint64_t map_told_tick(struct relaymap *map);

// ---- measure.c ----

void map_measure(struct relaymap *map, struct map_relay *relay);
void map_measure_all(struct relaymap *map);
void map_measure_void(struct relaymap *map);
void map_measure_tick(struct relaymap *map);
uint64_t map_measure_deadline(const struct relaymap *map);
bool map_measure_answer(struct relaymap *map, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);
// Whether a measurement is not over yet: an answer may still come, or a request is to be sent.
[[nodiscard]] bool map_measure_open(const struct relaymap *map, const struct map_relay *relay);

static inline bool map_address_answers(const struct map_address *address)
{
	return address->rtt_count > 0;
}
uint32_t map_address_rtt(const struct map_address *address);
// The fastest address; NULL: none answers.
const struct map_address *map_fastest(const struct map_relay *relay);

// ---- listing.c ----

// The relay answers: it is asked if it is time to.
void map_ask_begin(struct relaymap *map, struct map_relay *relay, size_t address);
void map_ask_tick(struct relaymap *map);
uint64_t map_ask_deadline(const struct relaymap *map);
bool map_ask_answer(struct relaymap *map, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);

// ---- choose.c ----

// Looks whether another relay is the one now, and tells.
void map_choose(struct relaymap *map);
uint64_t map_choose_deadline(const struct relaymap *map);
