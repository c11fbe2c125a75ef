// SPDX-License-Identifier: BSD-3-Clause
// What the files of endpoint/group share.
#pragma once

#include "endpoint/group/layers.h"
#include "endpoint/group/sender_keys.h"
#include "endpoint/session/handshake.h"
#include "endpoint/session/handshake_fragment.h"

#include <sodium.h>
#include <string.h>

enum {
	GROUP_NONCE_SIZE = 16,
	GROUP_VERDICTS = 1024,
	GROUP_VERDICT_SIZE = GROUP_KEY_SIZE + 1, // identity, enum group_standing
};

enum member_state {
	MEMBER_UNKNOWN,
	MEMBER_NAMED,   // by a fresh HELLO; the identity is only a claim
	MEMBER_SHAKING, // our offer or answer is made
	MEMBER_PROVEN,
};

// Another member.
struct member {
	unsigned seat;
	enum member_state state;
	uint64_t seen_at, proven_at;
	uint8_t identity[GROUP_KEY_SIZE];
	struct envelope_session session;

	struct {
		uint8_t ours[GROUP_NONCE_SIZE], theirs[GROUP_NONCE_SIZE];
		uint64_t hello_at, part_at;
		struct handshake handshake;
		struct fragments fragments;
		uint8_t id[FRAGMENT_ID_SIZE], message[HANDSHAKE_OFFER_OVERHEAD];
		unsigned parts_sent, parts_left;
		bool offer_arrived;
	} greeting;

	// admit.c
	enum group_standing trust, standing, our_standing;
	bool asked, audible;

	// key_exchange.c
	uint32_t version, acknowledged, their_version;
	unsigned tries;
	uint64_t state_at;
	struct sender_keys keys;

	// record_exchange.c
	struct {
		bool is_heard, is_answered;
		uint64_t theirs, confirmed; // its weight; our weight that it knows
		uint64_t fetching,
			fetched; // its weight at the start of this fetch (0: none) and the last
		uint32_t position, tries;
		uint64_t tell_at, fetch_at;
	} record;

	// speakers.c
	uint64_t heard_at, chosen_at, differs_since;
	unsigned missed; // the relay's answers since its last frame, while we asked for its frames
	uint8_t loudness;
	bool narrow, differs, muted;
};

// A ring; the newest verdict on an identity counts.
struct verdicts {
	uint32_t count;
	uint8_t all[GROUP_VERDICTS][GROUP_VERDICT_SIZE];
};

// The roster: we, and the members who get our key.
struct listeners {
	uint8_t hash[GROUP_KEY_SIZE];
};

struct group {
	struct group_output output;
	struct handshake_identity self;
	uint8_t hello_key[GROUP_KEY_SIZE];
	bool seated;
	bool briefed; // the members who were here first have told what they know
	unsigned seat;
	uint64_t now, seated_at, admitted_at, part_at;
	struct member *members[ROOM_MEMBERS];
	struct room_record *record;
	uint64_t weight, fetch_at;
	struct verdicts own; // the user's
	struct listeners listeners;

	struct sender_key key, next_key;
	uint64_t switch_at; // to next_key, if that is valid
	uint32_t number;    // of the next frame

	struct layers layers;
	uint64_t asked_at, answer_of; // the last MEASURE; the last one that was answered
	uint32_t want;
	unsigned layer;          // as asked
	unsigned taken, sending; // sets of layers

	unsigned loudness;
	uint64_t quiet_at, frame_at, hint_at;
	uint8_t hint[GROUP_SPEAKERS]; // the loudest, as a member that takes all has told
};

// Returns the member in the lowest seat from `seat` on, or NULL.
static inline struct member *group_from(const struct group *g, unsigned seat)
{
	while (seat < ROOM_MEMBERS && g->members[seat] == NULL)
		seat++;
	return seat < ROOM_MEMBERS ? g->members[seat] : NULL;
}

static inline struct member *group_next(const struct group *g, const struct member *m)
{
	return group_from(g, m->seat + 1);
}

static inline bool group_is_owner(const struct group *g, const uint8_t *identity)
{
	return memcmp(g->record->card.identity_key, identity, GROUP_KEY_SIZE) == 0;
}

// Returns true if the member's STATE shows a program that cannot check who listens.
static inline bool group_is_outdated(const struct member *m)
{
	return m->their_version != 0 && m->their_version < GROUP_FIRST_VERSION;
}

// ---- group.c ----

void group_derive(
	const char *context, const void *in, size_t size, uint8_t out[static GROUP_KEY_SIZE]);
void group_send_to(struct group *g, const struct member *m, const uint8_t *body, size_t size);
void group_emit(struct group *g, const struct member *m, enum group_event event);
// Treats a member as gone, and its seat as newly taken.
void group_reset(struct group *g, struct member *m);
unsigned group_others(const struct group *g);

// ---- greeting.c ----

void greeting_hello(struct group *g, struct member *m, const uint8_t *body, size_t size);
void greeting_part(struct group *g, struct member *m, const uint8_t *body, size_t size);
// Opens an envelope. The first one proves the member that has offered.
[[nodiscard]] bool greeting_open(
	struct group *g, struct member *m, const uint8_t *body, size_t size, uint8_t *plain);
void greeting_tick(struct group *g, struct member *m);

// ---- admit.c ----

void admit_proven(struct group *g, struct member *m);
// Returns the standing that a member gets if no further update comes.
enum group_standing admit_merit(const struct group *g, const struct member *m);
// Applies contacts and verdicts to all members.
void admit_review(struct group *g);
void admit_tick(struct group *g);

// ---- listeners.c ----

// Computes g->listeners anew.
void listeners_review(struct group *g);
// Returns the field "roster" of the frame with this number.
uint32_t listeners_check(const struct listeners *listeners, uint32_t number);

// ---- key_exchange.c ----

// Sends the member a new STATE.
void key_exchange_tell(struct member *m);
// Changes our key before a member gets it, so that earlier frames stay closed.
void key_exchange_step(struct group *g);
// Begins the change to a random key.
void key_exchange_renew(struct group *g);
void key_exchange_word(struct group *g, struct member *m, const struct group_word *word);
void key_exchange_send(struct group *g, struct member *m, struct group_word word);
void key_exchange_tick(struct group *g);

// ---- record_exchange.c ----

// Applies a change of the record, if there is one.
void record_exchange_follow(struct group *g);
// Returns true if the member has no further entries for us.
bool record_exchange_is_done(const struct group *g, const struct member *m);
void record_exchange_word(struct group *g, struct member *m, const struct group_word *word);
void record_exchange_tick(struct group *g);

// ---- speakers.c ----

void speakers_frame(
	struct group *g, struct member *m, uint32_t number, const struct group_frame *frame);
// Notes an answer of the relay.
void speakers_measured(struct group *g);
// Returns how many other members take part: they are audible, and have not stopped sending.
unsigned speakers_alive(const struct group *g);
// Sends a frame without voice, if one is due.
void speakers_tick(struct group *g);
// Returns the set of members to take.
uint32_t speakers_choose(const struct group *g);
// Returns true if the member's frames have stopped, by its fault or by that of our link.
bool speakers_is_lost(const struct group *g, const struct member *m);
bool speakers_is_muted(const struct group *g, const struct member *m);
bool speakers_speaks(const struct group *g, const struct member *m);
