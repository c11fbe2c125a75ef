// SPDX-License-Identifier: BSD-3-Clause
// The state of one call of a phone. private.h has the functions and the invariants.
#pragma once

#include "endpoint/agent/agent.h"
#include "endpoint/core/recent.h"
#include "endpoint/core/far_probe.h"
#include "endpoint/paths/path_control.h"
#include "endpoint/paths/paths.h"
#include "endpoint/paths/slot.h"
#include "endpoint/phone/by_lan_private.h"
#include "endpoint/phone/phone_quality.h"
#include "endpoint/punch/punch.h"
#include "endpoint/quality/agree.h"
#include "endpoint/quality/judge.h"
#include "endpoint/quality/law.h"
#include "endpoint/quality/meter.h"
#include "endpoint/quality/report.h"
#include "endpoint/session/envelope.h"
#include "endpoint/session/handshake.h"
#include "endpoint/session/handshake_fragment.h"

enum farewell : uint8_t;

enum { PHONE_LEGS = PHONE_RELAYS_MAX, PHONE_CALL_ID_SIZE = FRAGMENT_ID_SIZE, PHONE_NEWS_MAX = 8 };

struct known_relay;

enum talk_state {
	TALK_CALLING,  // caller: until the peer has proven itself
	TALK_RINGING,  // caller: until it answers
	TALK_HALF,     // callee: an invitation without an offer, or the other way round
	TALK_INCOMING, // callee: until we answer
	TALK_TALKING,
	TALK_ENDING, // over for the user; the peer is being told
	TALK_OVER,   // to be freed
};

enum leg_state { LEG_NONE, LEG_INVITED, LEG_OPENING, LEG_OPEN, LEG_RESTING };

// The probe of a leg that does not ring (silence.c). Zeros: none.
struct silence {
	uint64_t due;
	struct far_probe relay;
};

// Our other relay, through which a silent leg of a running call is opened again (failover.c).
struct standby {
	struct known_relay *relay; // NULL: it was never needed
	bool is_wanted;
	uint64_t call;           // the core's id of the attempt; 0: none
	uint64_t replaces_until; // the callee may still close the leg for an attempt that has ended
};

struct leg {
	enum leg_state state;
	struct known_relay *relay;
	uint64_t call;     // the core's id
	uint64_t retry_at; // caller: to be opened again
	unsigned failures;
	enum endpoint_end why; // of the last end

	// Caller.
	struct phone_relay at;      // the callee's
	bool passed_on;             // `relay` is our own, which passes the call on to `at`
	struct known_relay *itself; // `at`, which is asked as well; NULL: not yet
	struct known_relay *spare;  // our other relay, which is asked while `relay` is silent
	bool refused;               // by our other relay
	bool deferred; // no own relay leads to `at`; it is asked when no own relay serves the call
	struct silence silence;
	struct standby standby;
};

// What a handshake carries besides keys: who we are to the relay, how to check paths with us, and
// our candidates.
struct payload {
	struct endpoint_peer peer; // of an offer
	struct agent_credentials credentials;
	bool has_candidates;
	struct agent_candidate candidates[AGENT_REMOTE_MAX];
	size_t candidate_count;
	uint32_t generation;
};

// The handshake, until there is a session; the callee keeps its answer until the caller has it.
struct setup {
	struct handshake handshake;
	bool has_offer;  // it was made, or opened
	bool has_answer; // callee: it was made
	// Callee: as the offer was. FRAGMENT_SMALL: the caller may be at another relay, where only
	// the leg leads.
	enum fragment_cut cut;
	bool tiny;                             // callee: tiny parts of the offer have come
	uint8_t message[FRAGMENT_MESSAGE_MAX]; // what we say: offer or answer
	size_t message_size;
	struct payload remote;   // callee: of the offer
	struct known_relay *via; // callee: where the offer came from
	unsigned tries;
	uint64_t due, answered_at; // due: of what is repeated; a callee without offer: declines
};

// What the other phone knows (levels.c).
enum {
	ABLE_LEVELS = 1, // frames with reports, and copies
	ABLE_LONG = 8,   // its program decodes packets of 20 to 120 ms
};

enum { LEVELS_COPIED_MAX = 320, LEVELS_KEPT = REPORT_COPY_MAX };

// A packet that was sent, for its copy.
struct sent_packet {
	bool used;
	uint8_t level;
	uint32_t number;
	uint16_t size;
	uint8_t data[LEVELS_COPIED_MAX];
};

// judging.c
struct judging {
	struct judge judge;
	unsigned path;     // the leg that is asked; others: none
	uint64_t asked_at; // the relay
	bool answers;      // as far as we know
	bool bad;          // what the reports said then
	enum phone_quality_where where;
	uint8_t percent;     // of our frames, that get lost there
	uint64_t changed_at; // the level
	unsigned queue_ms;   // then
};

struct levels {
	uint32_t able; // what the peer knows; 0: it has not said
	bool running;  // our frames have reports
	bool follows;  // our program encodes as we say
	bool told;     // the first level
	struct law law;
	struct meter meter;
	struct agree agree;
	enum phone_quality_why why;
	struct judging judging;
	uint64_t step_at;     // of the law
	uint64_t written_at;  // the last frame
	unsigned path;        // that the law knows
	unsigned others;      // bits sent beside one copy of the voice since the law's last step
	struct report report; // the peer's last one
	uint64_t reported_at; // 0: none
	struct sent_packet sent[LEVELS_KEPT];
	unsigned next;
};

// Another way, to be told.
struct path_news {
	uint8_t before, now;
	enum phone_path_why why;
};

struct talk {
	struct phone *phone;
	uint64_t id;
	enum talk_state state;
	bool caller;
	bool refused;       // callee: declined; what comes late is declined, too
	bool rang;          // callee: the user was told
	bool quiet;         // for streams alone
	bool relay_only;    // the peer never learns our address
	bool came_by_trunk; // callee: the offer was passed on
	bool has_offer_id;
	uint8_t offer_id[RECENT_ID_SIZE]; // callee: how the offer begins, which is never the same
	uint8_t call_id[PHONE_CALL_ID_SIZE];
	uint8_t identity_key[ENDPOINT_KEY_SIZE]; // of the peer
	struct endpoint_peer peer;
	enum phone_trust trust;
	struct leg legs[PHONE_LEGS];
	unsigned leg_count; // caller: relays of the contact
	struct talk_lan lan;
	struct setup *setup;
	struct rivals *rivals; // caller, for some seconds after the answer; else NULL
	// ---- forking.h ----
	bool forked;
	uint64_t
		fork_at; // callee: it rings no sooner; caller: it stops the other devices once more
	uint64_t give_up_at;    // this state lasts no longer
	uint64_t waiting_at;    // caller: when the callee is told that we still wait
	enum farewell farewell; // for the word HANGUP
	uint64_t spare_at;      // caller: when our other relay is asked as well
	uint64_t itself_at;     // caller: when the callee's relays are asked as well
	uint64_t failover_at;   // caller: a silent call tries other relays no sooner
	struct phone_call_info info;

	bool has_session;
	struct envelope_session session;
	struct paths paths;
	struct control control;
	struct levels levels;
	bool covered; // frames on legs wait for slots
	struct slot_queue slots[PHONE_LEGS];
	uint64_t rekey_at;
	uint8_t loss_told; // percent, to the peer
	struct path_news news[PHONE_NEWS_MAX];
	unsigned news_count;
	uint8_t doubted;   // paths that have fallen silent: relays are to be asked, pairs checked
	uint64_t ask_from; // not before

	struct agent *agent;
	struct agent_credentials credentials; // ours
	bool disclosed;                       // the peer has or gets our candidates
	struct payload held;                  // the peer's, until then
	uint32_t told_generation;             // of ours
	uint32_t direct[2];                   // pairs behind paths 2 and 3; 0: none
	struct punch *punch;                  // NULL: none
	bool pairs_changed, found;            // found: a pair is proven, and not silent
	bool engaged, engaged_told;           // the relay carries the call
	unsigned steps_changed;               // bit set
	int second_base;                      // opened for this call; -1: none
	uint64_t second_base_at;
	uint64_t search_at; // for a direct path, again
	unsigned searches;
	uint64_t proven_at; // when packets last got through in both directions

	struct streams *streams; // NULL: none was begun
	bool streams_over;
	bool streams_heard;    // something came in this entry
	unsigned streams_way;  // the path that is used
	uint32_t streams_pair; // behind it; 0: none
	int streams_from;      // the path by which a packet has come last; negative: none
	bool voice_by_quic;
	uint64_t streams_at;  // ns: the time that the connection has seen
	uint64_t streams_due; // ms
	// When streams_way last brought data or an acknowledgement; 0: never.
	uint64_t streams_carried_ms;
};
