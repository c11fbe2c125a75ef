// SPDX-License-Identifier: BSD-3-Clause
// The inside of the search through hard NATs: what its files share. One file, one job:
//
//     punch.c        entering and leaving, the clock, sockets
//     plan.c         which method, how many, where
//     punch_words.c  what the two ends tell each other
//     ask.c          questions to relays
//     round.c        a round's life, from the agreement to its end
//     send.c         what goes out in it, and when
//     proof.c        that the peer is where it says
//
// Invariants:
// - Time stands still within one entry (punch->now).
// - A socket that was opened is in punch->sockets until it is closed, or kept for a pair.
// - Nothing is sent to the peer but by output.probe, whose owner holds rate and budget.
// - Whatever waits has a time that punch_deadline looks at.
#pragma once

#include "endpoint/punch/punch.h"

#include "lib/wire/stun.h"
#include "lib/net/number.h"

#include <string.h>

enum {
	PUNCH_SECRET_SIZE = 16,
	PUNCH_ASKS = 8,
	PUNCH_ASK_TRIES = 5,
	PUNCH_ASK_RTO_MS = 100,
	PUNCH_SCOUTS = 3,        // questions that show where a sequence is
	PUNCH_SCOUT_MS = 20,     // for the others, when one was answered
	PUNCH_ANSWER_MS = 3000,  // for the peer to say its part of a round
	PUNCH_OPENING_MS = 4000, // for its sockets to be open
	PUNCH_GRACE_MS = 700,    // for probes that are on their way
	PUNCH_HEARD_MS = 1500,   // for a pair that the peer has checked, and we not yet
	PUNCH_LAG_MS = 16,       // of probes that may be made up for at once
	PUNCH_RATE = 500,
	PUNCH_FIRST_PAUSE_MS = 1000, // between rounds of many probes; then twice as long each time
	PUNCH_LONGEST_PAUSE_MS = 5 * 60 * 1000,
	PUNCH_WALK_PAUSE_MS = 100, // between rounds of few probes
	PUNCH_NOTICE_MS = 250,     // the peer may not have noticed yet that its path is gone
	PUNCH_TRIES = 4,           // of these, before one waits as long as with the others
	PUNCH_WITNESSES_MAX = 4,   // relays that the peer may name within a call
};

#define PUNCH_NEVER UINT64_MAX

enum punch_question {
	QUESTION_NONE,
	QUESTION_KEY,   // what proofs of the peer's address will be made with
	QUESTION_PROOF, // of our address, for the peer
	QUESTION_SCOUT, // which port a new mapping gets
	QUESTION_PORT,  // how a fresh socket is seen
};

struct punch_ask {
	enum punch_question question;
	unsigned base;
	struct endpoint_transport relay;
	uint8_t id[STUN_TRANSACTION_LENGTH];
	unsigned tries;
	uint64_t due;
};

// Which ports of an address are aimed at: low + (start + i * step) % count * apart, i from 0.
struct punch_aim {
	uint16_t low, apart;
	uint32_t count, start, step;
};

// Our part of a round. A router that lets strangers in keeps a port from whoever knocks there
// before it is open; so in every other round, the quiet ones, what opens our ports does not arrive,
// and nothing that does is sent before the peer's are open.
struct punch_plan {
	enum punch_method method;
	bool opens;  // our ports are opened first, and we say READY
	bool waits;  // our probes, or the same ones again, wait for the peer's READY
	bool quiet;  // those that open are sent with few hops
	bool fresh;  // from a new socket, whose port has to be known: what was sent to another one
		     // may have spoiled that
	bool scouts; // our sequence's next port has to be known
	unsigned probes;
	unsigned peer_probes; // that the peer sends meanwhile, or behind ours
	unsigned pause_ms;    // between two of ours; 0: by the rate
};

enum punch_stage {
	STAGE_RESTING,   // no round
	STAGE_PREPARING, // scouts, or a fresh socket's port
	STAGE_AGREEING,  // leading: waits for the peer's ROUND
	STAGE_WAITING,   // for the peer's ports to be open
	STAGE_SENDING,
	STAGE_LISTENING, // all was sent
};

struct punch_round {
	enum punch_stage stage;
	unsigned number;
	struct punch_plan plan;
	struct punch_aim aim;
	uint16_t own_port, peer_port; // where a sequence is, or what a fresh socket has
	bool scouted;                 // own_port is known, or need not be
	bool opened, peer_ready;      // our ports, and the peer's
	unsigned turn, probes;        // turns taken; probes that went out
	int base;                     // the socket that scouted, or the fresh one; -1: none
	uint64_t start_at;            // of the first turn
	uint64_t next_at;             // of the next one
	uint64_t ends_at;             // of this stage, but SENDING
	uint64_t heard_until;         // what the agent has heard may become a pair
};

struct punch_profile {
	bool known, unwanted;
	struct behaviour behaviour;
};

struct punch {
	struct punch_config config;
	struct punch_output output;
	uint64_t now;
	bool begun, background, found;
	bool spent;              // no probes are left, here or there
	enum punch_why told;     // why there is no round
	uint8_t failures, tries; // rounds for nothing: of many probes, and of few
	uint64_t next_round_at, background_at;
	struct punch_profile own, peer;
	struct punch_round round;
	struct punch_ask asks[PUNCH_ASKS];

	uint8_t secret[PUNCH_SECRET_SIZE]; // only our relay sees it
	uint8_t key[PUNCH_SECRET_SIZE];    // by which the peer's proofs are checked
	bool has_key, peer_proven, has_claim;
	uint8_t claim[PUNCH_SECRET_SIZE];     // the peer's proof, while there is no key yet
	uint8_t challenge[PUNCH_SECRET_SIZE]; // the peer's, for us
	struct endpoint_transport witness;    // the peer's relay; family 0: none
	bool proof_owed;                      // the witness is still to be asked
	unsigned witnesses;
	uint64_t questions_at; // until when the questions that it may have us ask are used up

	int sockets[PUNCH_SOCKETS_MAX];
	unsigned socket_count;
};

// ---- punch.c ----

void punch_random(struct punch *punch, void *out, size_t size);
uint32_t punch_random_below(struct punch *punch, uint32_t bound);
// Another socket: its number, or -1.
[[nodiscard]] int punch_socket_open(struct punch *punch);
// keep: one that stays open and is not ours any more; -1: none.
void punch_sockets_close(struct punch *punch, int keep);
void punch_tell(struct punch *punch, bool begins, enum punch_method method, enum punch_why why);

// ---- plan.c ----

// tries: how many rounds of few probes were for nothing.
enum punch_method punch_plan_method(
	const struct behaviour *own, const struct behaviour *peer, unsigned tries);
// Whether a round of that method makes sense between the two.
bool punch_plan_possible(
	const struct behaviour *own, const struct behaviour *peer, enum punch_method method);
// number: of the round, from 1.
struct punch_plan punch_plan_make(
	const struct punch *punch, enum punch_method method, unsigned number);
// Where the probes of the round go, when both ports are known.
struct punch_aim punch_plan_aim(struct punch *punch, const struct punch_round *round);
uint16_t punch_aim_port(const struct punch_aim *aim, uint32_t turn);

// ---- punch_words.c ----

void punch_say_profile(struct punch *punch);
void punch_say_proof(struct punch *punch, const uint8_t proof[static PUNCH_SECRET_SIZE]);
void punch_say_round(struct punch *punch);
void punch_say_refusal(struct punch *punch, unsigned number, enum punch_why why);
void punch_say_ready(struct punch *punch);

// ---- ask.c ----

void punch_ask(struct punch *punch, enum punch_question question, unsigned base,
	const struct endpoint_transport *relay);
void punch_ask_tick(struct punch *punch);
uint64_t punch_ask_deadline(const struct punch *punch);
bool punch_ask_any(const struct punch *punch, enum punch_question question);
void punch_ask_forget(struct punch *punch, enum punch_question question);

// ---- proof.c ----

void punch_proof_begin(struct punch *punch);
// The peer says where it lets us prove our address.
void punch_proof_wanted(struct punch *punch, const uint8_t challenge[static PUNCH_SECRET_SIZE],
	const struct endpoint_transport *witness);
void punch_proof_claimed(struct punch *punch, const uint8_t proof[static PUNCH_SECRET_SIZE]);
void punch_proof_check(struct punch *punch);
// Asks the witness for the proof that is owed, as soon as that is allowed.
void punch_proof_give(struct punch *punch);

// ---- round.c ----

void punch_round_tick(struct punch *punch);
uint64_t punch_round_deadline(const struct punch *punch);
void punch_round_answered(
	struct punch *punch, enum punch_question question, const struct endpoint_transport *mapped);
void punch_round_heard(
	struct punch *punch, unsigned number, enum punch_method method, uint16_t port);
void punch_round_ready(struct punch *punch, unsigned number);
// The peer's profile is another one: a round that could not begin now is over.
void punch_round_doubt(struct punch *punch);
void punch_round_end(struct punch *punch, enum punch_why why);

// ---- send.c ----

void punch_send_begin(struct punch *punch);
void punch_send_tick(struct punch *punch);
// The first datagram of FRESH_PORT, which must not arrive.
void punch_send_opener(struct punch *punch);
