// SPDX-License-Identifier: BSD-3-Clause
// The inside of the phone: what its files share. One file, one job:
//
//     phone.c        making, entering and leaving, datagrams to whom they are for
//     relays.c       relay cores
//     bases.c        sockets and the addresses of this host
//     talk.c         the table of calls, their states and end
//     setup.c        until there is a session, with setup_caller.c and setup_callee.c
//     rivals.c       two devices of the callee that take a call at once
//     forking.c      a call that rings on all of them
//     payload.c      what handshakes carry
//     handshake_fragment.c  handshake messages in datagrams
//     leg.c          the relays' legs of a call
//     ways.c         by which relay a leg of ours goes
//     failover.c     other relays for a running call
//     direct.c       the agent: candidates
//     mapped.c       candidates that a router lets in
//     pairs.c        the agent's pairs, as numbers 2 and 3 of the paths
//     search.c       ways through hard NATs
//     uplink.c       what our own uplink does, and what was for nothing
//     waterfall.c    what was tried, for the user
//     media.c        frames out and in
//     news.c         what the paths tell
//     bulk.c         streams, by QUIC
//     phone_words.c  control messages: answer, hang up, candidates
//     levels.c       voice between phones that know levels, and the level of ours
//
// Invariants:
// - Time stands still within one entry (phone->now).
// - An event may call back into the phone. After one, return at once or look again. A
//   call that is over is marked (TALK_OVER) and freed when the outermost entry leaves, and so are
//   relay cores, so pointers stay good.
#pragma once

#include "endpoint/behaviour/discover.h"
#include "endpoint/core/recent.h"
#include "endpoint/core/transport.h"
#include "endpoint/paths/path_frame.h"
#include "endpoint/phone/slots.h"
#include "endpoint/phone/phone_gate.h"
#include "endpoint/phone/phone_quality.h"
#include "endpoint/phone/ringing.h"
#include "endpoint/phone/talk.h"
#include "endpoint/phone/token_limit.h"
#include "lib/crypto/blinding.h"
#include "lib/net/number.h"

#include <string.h>

enum {
	PHONE_OFFER_KIND = 'V',
	PHONE_OFFER_QUIET = 'D', // for streams alone
	PHONE_OFFER_VERSION = 1,
	PHONE_OFFER_FORKED = 2,     // in the place of the version
	PHONE_ACCEPT_DEVICES = 'D', // the acceptance of a leg that asks the caller to fork
	PHONE_OFFER_SIZE = 19,      // kind, version, call id, leg
	PHONE_DIRECT = 2,           // first number of a direct path
	PHONE_RING_MS = 60 * 1000,
	PHONE_WAITING_MS = 15 * 1000, // between two words WAITING
	PHONE_SECOND_MAPPING_MS = 90 * 1000,
	PHONE_LINGER_MS = 1000, // for the peer to confirm that it was told
	PHONE_LOST_MS = 30 * 1000,
	PHONE_SILENT_MS = 10 * 1000, // if the peer leaves after such a silence, the call was lost
	PHONE_HALF_MS = 20 * 1000,   // an invitation or an offer without the other
	PHONE_OFFERS_BURST = 20,     // handshakes that are tried at once
};

// ---- relays.c ----

struct known_relay {
	struct phone *phone;
	struct endpoint *core; // NULL: free
	struct phone_relay is;
	uint8_t number;
	bool home, registering, registered;
	bool leaving, dead; // not ours any more; to be freed
	bool waiting;       // for the relay's word that we have left
	bool by_tls;        // UDP does not reach it
	struct endpoint_transport observed;
	bool answers;
	size_t answers_at; // index of is.addresses
};

// Whether both name one relay: by an address, and by the key if both have it.
bool relays_same(const struct phone_relay *a, const struct phone_relay *b);
// The core for a relay, made where there is none. NULL: *error.
struct known_relay *relays_want(struct phone *phone, const struct phone_relay *is, int *error);
void relays_register(struct known_relay *relay);
// Nothing is registered anywhere, nor waits for being confirmed that.
bool relays_left(const struct phone *phone);
void relays_reap(struct phone *phone);
void relays_tick(struct phone *phone);
uint64_t relays_deadline(const struct phone *phone);
void relays_network_changed(struct phone *phone);
int relays_set(
	struct phone *phone, size_t home, const struct endpoint_transport *addresses, size_t count);
bool relays_are_at(const struct phone *phone, const struct endpoint_transport *source);
// Not STUN, not an envelope. False: from no relay of ours.
bool relays_receive(struct phone *phone, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);

// ---- bases.c ----

struct base {
	bool up;
	uint64_t call; // that it was opened for; 0: it is the phone's
	uint8_t family;
	uint16_t port;
	struct endpoint_transport mapped; // by the router; family 0: not
};

// The first base of a family; -1: none.
int bases_first(const struct phone *phone, unsigned family);

// ---- uplink.c ----

enum { UPLINK_MEMORIES = 8, UPLINK_FAILURES_MAX = 8 };

struct uplink_memory {
	bool used;
	uint8_t address[4]; // outside
	uint8_t failures;   // searches of many probes, since one was not
};

struct uplink {
	struct discover *discover; // while it is being learnt
	uint64_t due, learnt_at;
	bool known;
	struct behaviour is;
	struct uplink_memory memories[UPLINK_MEMORIES];
	unsigned next;
};

// The relay that shows us what our NATs do, and is the witness of peers' addresses. False: none.
bool uplink_relay(const struct phone *phone, struct endpoint_transport *out);
// Unless it is known.
void uplink_learn(struct phone *phone);
// Another network, or another place in it.
void uplink_changed(struct phone *phone);
bool uplink_receive(struct phone *phone, unsigned base, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);
void uplink_tick(struct phone *phone);
uint64_t uplink_deadline(const struct phone *phone);
void uplink_end(struct phone *phone);
uint8_t uplink_failures(struct phone *phone);
void uplink_searched(struct phone *phone, bool found);

// ---- the phone ----

struct phone {
	struct phone_config config; // without the identity's seed
	phone_token_at *token_at;   // NULL: each relay gets tokens
	struct phone_gate gate;
	bool gated, callee_absent;
	struct far_probe far_probe; // of all legs of the last call
	const struct lan *lan;      // by_lan.h; NULL: none
	const struct phone_lan_callee *lan_callee;
	bool has_streams;
	struct blinding_secret signing;     // for these alone
	bool takes_no_voice, takes_streams; // of others
	bool takes_crossing;                // ringing.h
	phone_first_ring_fn *is_first_ring; // ringing.h; may be NULL
	bool (*has_devices)(void *context); // forking.h; NULL: it is off
	bool rings_for_caller;              // the user has set no ring_timeout_ms
	struct phone_output output;
	struct phone_slots_config slots; // zeros: slots are not enabled
	struct endpoint_time now;
	uint64_t now_ns;                          // the same, more exactly if there is a clock
	uint64_t (*clock)(void);                  // burst.h; NULL: none
	void (*whole)(void *context, bool whole); // burst.h; NULL: packets stay short
	void (*suspect)(void *context);           // relay_moved.h; NULL: none
	void (*long_silence)(void *context);      // hiding.h; NULL: none
	unsigned depth;
	bool withdrawing;    // nothing new is begun
	bool hidden;         // all goes by circuits
	bool yields;         // somebody talks in another program
	bool levels;         // PHONE_SETTING_LEVELS
	bool voice_by_quic;  // PHONE_SETTING_QUIC
	bool proves_address; // PHONE_SETTING_PROVE_ADDRESS
	uint8_t level_max;
	uint64_t deadline_told;
	struct handshake_identity identity;
	struct endpoint_peer self;
	struct known_relay relays[PHONE_CORES_MAX];
	struct base bases[PHONE_BASES_MAX];
	struct phone_host hosts[PHONE_HOSTS_MAX];
	struct uplink uplink;
	size_t host_count;
	struct talk *talks[PHONE_CALLS_MAX];
	uint64_t last_call;
	struct fragments fragments;
	struct recent recent; // offers that were answered
	uint64_t offers_at;   // when the budget of offers was counted
	unsigned offers;      // that may still be opened
	uint64_t counters[PHONE_COUNTER_COUNT];
};

// ---- phone.c ----

void inside_enter(struct phone *phone, struct endpoint_time now);
void inside_leave(struct phone *phone);
void inside_tell(struct phone *phone, const struct phone_event *event);
void inside_tell_deadline(struct phone *phone);
void inside_count(struct phone *phone, enum phone_counter counter);
void inside_random(void *context, void *out, size_t size);

static inline bool inside_due(const struct phone *phone, uint64_t at)
{
	return at <= phone->now.monotonic_ms;
}

// ---- talk.c ----

struct talk *talk_make(struct phone *phone, bool caller, int *error);
struct talk *talk_find(struct phone *phone, uint64_t id);
// The first one with this id, or the next one behind another: the id is no secret, so a stranger's
// may be the same.
struct talk *talk_of_call_id(
	struct phone *phone, const uint8_t *call_id, const struct talk *behind);
struct talk *talk_of_leg(
	struct phone *phone, const struct known_relay *relay, uint64_t call, unsigned *number);
// Whether a call needs the relay.
bool talks_use(const struct phone *phone, const struct known_relay *relay);
// Whether a call of ours to that peer is not answered yet.
bool talks_call(const struct phone *phone, const struct endpoint_peer *peer);
bool talks_none(const struct phone *phone);
unsigned talks_incoming(const struct phone *phone);
void talks_tick(struct phone *phone);
// What was noted inside of callbacks, before the phone is left.
void talks_settle(struct phone *phone);
uint64_t talks_deadline(const struct phone *phone);
void talks_reap(struct phone *phone, bool all);
void talks_hosts_changed(struct phone *phone);
// Caller: chooses the relay of each leg (0 or -errno), and begins to register there.
int talk_choose_legs(struct talk *talk, const struct phone_contact *contact);
void talk_open_legs(struct talk *talk);
// Both sides are talking from now on.
void talk_answered(struct talk *talk);
// It is over for a reason that the user is told.
void talk_end(struct talk *talk, enum phone_end why);
// Ends a running call that the peer has left. It may have given up because it did not hear us.
void talk_peer_left(struct talk *talk);
// Ends it without telling the user. tell_peer: by a control message, where there is a session.
void talk_finish(struct talk *talk, bool tell_peer);
// All of them, and sooner.
void talks_finish(struct phone *phone);

// ---- setup.c, setup_caller.c, setup_callee.c ----

enum { SETUP_PROLOGUE_SIZE = 17 + PHONE_CALL_ID_SIZE + ENDPOINT_KEY_SIZE };

void setup_prologue(uint8_t out[static SETUP_PROLOGUE_SIZE], const uint8_t *call_id,
	const uint8_t *callee_namespace);
struct handshake_random setup_random(struct phone *phone);
void setup_send_offer(struct talk *talk);
void setup_send_answer(struct talk *talk);
// Takes an offer. Either relay or lan is NULL.
void setup_offered(struct phone *phone, struct known_relay *relay, const struct lan_origin *lan,
	const struct fragment_slot *whole);
// Callee: no offer could be opened in time.
void setup_misfit(struct talk *talk);
void setup_answered(struct talk *talk, const uint8_t *message, size_t size, bool by_leg,
	const struct lan_origin *lan);
// Makes the offer unless it is there. Returns false if that has ended the call.
bool setup_make_offer(struct talk *talk);

// The caller's side, as soon as its relay has registered us.
void setup_begin(struct talk *talk);
void setup_go_on(struct phone *phone); // the same of all calls
void setup_trouble(struct known_relay *relay, const struct endpoint_event *event);
void setup_invite(struct known_relay *relay, const struct endpoint_event *event);
// Takes a part of a handshake. by: the call by whose leg `number` it has come; NULL: by address.
void setup_fragment(struct known_relay *relay, struct talk *by, unsigned number,
	const uint8_t *data, size_t size);
void setup_fragment_by_lan(
	struct phone *phone, const struct lan_origin *lan, const uint8_t *data, size_t size);
void setup_tick(struct talk *talk);
void setup_wipe(struct talk *talk);
// Whether something may still come that brings the call about, though no leg is there.
bool setup_waits(const struct talk *talk);
// Callee: a leg is open, so the user may be told.
void setup_ring(struct talk *talk);
// Makes the session of an incoming call, and accepts its legs. Returns false if it has declined
// them.
bool setup_accept(struct talk *talk);

// ---- forking.c ----

// Delays the ringing if our identity has several devices. Legs then ask the caller to fork.
void forking_hold(struct talk *talk);
// Takes the acceptance of a leg, and ends the call if it is to be forked.
void forking_accepted(struct talk *talk, const struct endpoint_event *event);
// Ends the ringing of a forked call at the devices that have not accepted it.
void forking_stop_others(struct talk *talk);
// Handles that message. Returns false for any other one.
bool forking_hear_stop(struct phone *phone, const struct endpoint_event *event);
void forking_tick(struct talk *talk);

// ---- rivals.c ----

// Keeps the handshake as it was before the answer that the session is made of.
void rivals_begin(struct talk *talk, const struct handshake *handshake, const uint8_t *answer,
	size_t size, bool by_leg);
// Takes a later answer that has come by a leg.
void rivals_answered(struct talk *talk, unsigned number, const uint8_t *answer, size_t size);
uint64_t rivals_deadline(const struct talk *talk);
void rivals_end(struct talk *talk);

// ---- payload.c ----

enum { PAYLOAD_MAX = 1 + 64 + 40 + AGENT_CANDIDATES_SIZE };

// Returns the size; out has PAYLOAD_MAX bytes.
size_t payload_write(const struct talk *talk, bool offer, uint8_t *out);
// -EBADMSG.
int payload_read(const uint8_t *data, size_t size, bool offer, struct payload *out);

// Callee: the leg may be the only way for the answer.
void setup_leg_opened(struct talk *talk);

// ---- ways.c ----

// Caller: which relay the leg goes by. 0 or -errno.
int ways_choose(struct talk *talk, unsigned number, const struct phone_relay *at);
// Takes the event by which our relay does not pass the leg on. Returns true if another relay
// follows.
bool ways_refused(struct talk *talk, unsigned number, const struct endpoint_event *why);
// Opens the deferred legs if no own relay serves the call.
void ways_go_on(struct talk *talk);
bool ways_is_own(const struct phone *phone, const struct phone_relay *at);
// Returns an own relay other than `but`, if possible one that answers. NULL: there is none.
struct known_relay *ways_own_relay(struct phone *phone, const struct known_relay *but);
void ways_tick(struct talk *talk);
// Relays that were asked as well, and have registered us, are used if there is no session yet.
void ways_settle(struct talk *talk);
// Returns how long an own relay or its trunk may be silent.
unsigned ways_patience_ms(const struct phone *phone);
// Calls the gate's not_passed for the leg's relay.
void ways_report(
	const struct phone *phone, const struct leg *leg, const struct endpoint_event *why);
// Calls at the callee's relay, beside a leg that is passed on.
void ways_bypass(struct talk *talk, struct leg *leg);

// ---- silence.c ----

// Watches a leg whose OPEN is about to leave.
void silence_begin(const struct talk *talk, struct leg *leg);
// Closes the probes. Call it before the leg loses its relay.
void silence_end(const struct talk *talk, struct leg *leg);
void silence_tick(struct talk *talk, struct leg *leg);
uint64_t silence_deadline(const struct leg *leg);
// Returns true if the event belongs to a probe.
bool silence_event(const struct known_relay *relay, const struct endpoint_event *event);

// ---- failover.c ----

void failover_tick(struct talk *talk);
// Opens the leg through its standby, if that is wanted and has registered us.
void failover_open(struct talk *talk, unsigned number);
// Returns true if the event belongs to such an attempt.
bool failover_event(const struct known_relay *relay, const struct endpoint_event *event);
// Returns true if the callee may close the leg because an attempt has replaced it.
bool failover_replaces(const struct talk *talk, const struct leg *leg);
// Drops the leg's standby.
void failover_end(const struct talk *talk, struct leg *leg);

// ---- leg.c ----

// Sends the leg's OPEN through that relay, and writes the core's id to *call. Returns 0 or -errno.
int leg_request(
	const struct talk *talk, unsigned number, const struct known_relay *relay, uint64_t *call);
void leg_open(struct talk *talk, unsigned number);   // caller
void leg_accept(struct talk *talk, unsigned number); // callee
void leg_event(struct talk *talk, unsigned number, const struct endpoint_event *event);
void leg_tick(struct talk *talk, unsigned number);
// Closes a leg that may lead to another device, and opens it again later.
void leg_give_up(struct talk *talk, unsigned number);
// Ends a call that has no leg and awaits none.
void legs_end_if_none(struct talk *talk);
void legs_close(struct talk *talk);
bool legs_any(const struct talk *talk, enum leg_state state);

// ---- direct.c ----

int direct_begin(struct talk *talk); // makes the agent
// Forgets the peer, and keeps the credentials that our offer has told.
void direct_anew(struct talk *talk);
void direct_remote(struct talk *talk, const struct payload *payload);
void direct_candidates(
	struct talk *talk, const uint8_t *data, size_t size); // the peer's newer list
void direct_disclose(struct talk *talk); // tells the peer our candidates, now and when they change
// A relay sees us elsewhere than before.
void direct_observed(struct phone *phone, const struct endpoint_transport *old);
void direct_hosts(struct talk *talk); // this host has other addresses
bool direct_receive(struct phone *phone, unsigned base, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);
// Whether the peer may send to our sockets.
bool direct_wanted(const struct talk *talk);
void direct_tick(struct talk *talk);
void direct_end(struct talk *talk);

void direct_add_observed(struct talk *talk);
// A candidate of ours, if it is known as nothing better than this type.
void direct_forget(struct talk *talk, unsigned base, enum agent_candidate_type type,
	const struct endpoint_transport *old);

// ---- mapped.c ----

void mapped_add(struct talk *talk); // as candidates
// Whether an offer that is made now would lack an address that may be there in a moment.
bool mapped_expected(const struct talk *talk);
uint64_t mapped_wait_end(const struct talk *talk);

// ---- pairs.c ----

// What the agent tells of a pair: it can be used, it is proven, it can not be used any more.
void pairs_consider(struct talk *talk, uint32_t pair);
void pairs_confirmed(struct talk *talk, uint32_t pair);
void pairs_lost(struct talk *talk, uint32_t pair);
// Looks at all valid pairs again: one of the paths has fallen silent.
void pairs_again(struct talk *talk);
// The path that something authentic came by; -1: none.
int pairs_path_of(struct talk *talk, unsigned base, const struct endpoint_transport *source);
void pairs_send(struct talk *talk, unsigned path, const uint8_t *data, size_t size);
void pairs_info(const struct talk *talk, struct phone_call_info *out);

// ---- search.c ----

void search_make(struct talk *talk); // with the agent
// Whether IPv4 leaves by a network that counts bytes.
bool search_metered(const struct phone *phone);
void search_begin(struct talk *talk); // the peer may know where we are
void search_hear(struct talk *talk, unsigned word, const uint8_t *data, size_t size);
bool search_receive(struct talk *talk, unsigned base, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);
void search_settle(struct talk *talk); // what was noted inside of callbacks
void search_tick(struct talk *talk);
uint64_t search_deadline(const struct talk *talk);
void search_end(struct talk *talk);
// What our NATs do is known now, or not any more.
void searches_know(struct phone *phone);

// ---- waterfall.c ----

// The peer's list.
void waterfall_candidates(
	struct talk *talk, const struct agent_candidate *candidates, size_t count);
void waterfall_exhausted(struct talk *talk);
void waterfall_found(struct talk *talk, const struct agent_pair_info *info);
void waterfall_relay(struct talk *talk);
void waterfall_punch(struct talk *talk, const struct punch_event *event);
void waterfall_tell(struct talk *talk);

// ---- media.c ----

void media_session(struct talk *talk); // there is a session: paths may be used
// An envelope came by a leg (path 0 or 1), or to a base.
void media_from_leg(struct talk *talk, unsigned number, const uint8_t *data, size_t size);
void media_from_base(struct phone *phone, unsigned base, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);
void media_from_quic(struct talk *talk, int path, const uint8_t *data, size_t size);
void media_answered(struct talk *talk);
void media_info(const struct talk *talk, struct phone_call_info *out);
void media_tick(struct talk *talk);
uint64_t media_deadline(const struct talk *talk);
void media_usable(struct talk *talk, unsigned path, bool usable, unsigned rtt_ms);

// ---- slots.c ----

// Asks the peer of a new session for slots, if the program wants them.
void slots_session(struct talk *talk);
// Starts slots, because the peer has asked for them or has sent one.
void slots_begin(struct talk *talk);
// Handles the end of our word COVER. A peer that knows it has acknowledged it in a slot.
void slots_asked(const struct talk *talk);
// Draws how much longer than others a call that is over keeps its legs.
uint64_t slots_tail_ms(struct talk *talk);

// ---- bulk.c ----

void bulk_receive(struct talk *talk, int path, const uint8_t *data, size_t size);
void bulk_from_base(struct phone *phone, unsigned base, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);
// Whether a sealed frame of voice for that path leaves as a datagram of QUIC.
bool bulk_voice(struct talk *talk, unsigned path, const uint8_t *data, size_t size);
// Sends what is due, before the phone is left.
void bulk_settle(struct talk *talk);
uint64_t bulk_deadline(const struct talk *talk);
void bulk_end(struct talk *talk); // not from inside of an event

// ---- news.c ----

void news_event(void *context, const struct paths_event *event); // notes it; context: the talk
void news_tell(struct talk *talk);                               // the user what was noted

// ---- levels.c ----

// The call is answered: the peer is told what we know.
void levels_begin(struct talk *talk);
// The peer's word ABLE.
void levels_able(struct talk *talk, const uint8_t *body, size_t size);
// The peer's words about rising together.
void levels_proposed(struct talk *talk, const uint8_t *body, size_t size);
void levels_answered(struct talk *talk, const uint8_t *body, size_t size);
// What a voice frame that goes on these paths (a mask) has behind its number. Returns the size; 0:
// the peer does not know levels. out has FRAME_VOICE_MAX bytes.
size_t levels_write(struct talk *talk, unsigned paths, uint32_t number, const uint8_t *packet,
	size_t size, uint8_t *out);
// A frame of kind 5 has come: tells the user its packet and the copy.
void levels_heard(struct talk *talk, const struct frame *frame);
// Whether the line carries less than the highest level, as far as is known.
bool levels_narrow(const struct talk *talk);
// Whether both ends send at the highest level they want, so that their lines may carry more.
bool levels_have_room(const struct talk *talk);
// A packet that is no frame has left.
void levels_other(struct talk *talk, size_t size);
void levels_tick(struct talk *talk);
uint64_t levels_deadline(const struct talk *talk);

// ---- judging.c ----

// Asks the relay if that is due. in: what the reports say. True: phone_quality tells something else
// than before.
bool judging_tick(struct talk *talk, const struct law_input *in);
// The level has changed, or copies.
void judging_changed(struct talk *talk);
// The relay of that leg has answered.
void judging_heard(struct talk *talk, unsigned number, const struct endpoint_event *event);
// Puts what the relay has counted in the place of reports that are late.
void judging_instead(const struct talk *talk, struct law_input *in);

// ---- phone_words.c ----

// WORD_PUNCH and the next ones are enum punch_word.
enum word {
	WORD_ANSWER = 1,
	WORD_HANGUP,
	WORD_CANDIDATES,
	WORD_LOSS,
	WORD_PUNCH,
	WORD_ABLE = 32,
	WORD_PROPOSE,
	WORD_CONSENT,
	WORD_WAITING,
	WORD_COVER,
};

// Why a call that rings is not answered.
enum farewell : uint8_t { FAREWELL_DECLINED, FAREWELL_BUSY, FAREWELL_NO_ANSWER };

void words_say(struct talk *talk, enum word word, const void *body, size_t size);
void words_hear(struct talk *talk, uint8_t word, const uint8_t *body, size_t size);
