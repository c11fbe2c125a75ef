// SPDX-License-Identifier: BSD-3-Clause
// Calls of one user, without any I/O: the end-to-end session, the search for a direct path, the
// relays' legs, and the choice which of them each frame takes. It owns what it joins: a relay
// core (endpoint/endpoint.h) for each relay, and for each call a handshake (endpoint/session), an
// ICE agent (endpoint/agent) and the choice of paths (endpoint/paths). endpoint/phone/README.md
// tells in which order things happen.
//
//     phone_create -> phone_base_up (the sockets) -> phone_hosts (the interfaces)
//     phone_listen -> PHONE_REGISTERED -> PHONE_INCOMING -> phone_answer -> PHONE_ANSWERED
//     phone_call   -> PHONE_RINGING -> PHONE_ANSWERED
//     then phone_voice and PHONE_VOICE, PHONE_PATH, until phone_hangup or PHONE_ENDED
//
// The rules of endpoint.h hold: one thread at a time uses a phone; callbacks come from inside the
// functions that take `now`, and may call every function but phone_free and phone_receive; pointers
// in events are valid until the callback returns; failures are negative errnos; bad datagrams are
// counted and change nothing. endpoint/phone/phone_driver.h runs it on a libuv loop, and
// endpoint_phone(3) is the manual.
#pragma once

#include "endpoint/endpoint.h"

#ifdef __cplusplus
extern "C" {
#endif

enum {
	PHONE_RELAYS_MAX = 2, // of one contact, or our own
	PHONE_CORES_MAX = 8,  // relays in use at once
	PHONE_CALLS_MAX = 8,  // at once, in any state
	PHONE_BASES_MAX =
		336, // sockets; most of them only while a way through hard NATs is searched
	PHONE_HOSTS_MAX = 32,   // addresses of the host; more are ignored
	PHONE_VOICE_MAX = 1004, // bytes of phone_voice
	PHONE_PATHS = 4,        // 0 and 1: the relays' legs; 2 and 3: direct
	PHONE_MAPPING_MS = 250, // see phone_output.mapping_expected
};

// One relay, by up to four transport addresses.
struct phone_relay {
	bool has_key;
	uint8_t key[ENDPOINT_KEY_SIZE]; // X25519
	struct endpoint_transport addresses[ENDPOINT_RELAYS_MAX];
	size_t address_count;
};

// A contact to call. phone_contact_resolve (phone_contact.h) makes it of a card.
struct phone_contact {
	uint8_t identity_key[ENDPOINT_KEY_SIZE]; // Ed25519: a call ends if another one answers
	struct endpoint_peer peer;               // where the contact is reached
	struct phone_relay relays[PHONE_RELAYS_MAX];
	size_t relay_count;
};

// An address of this host. A lower class is tried first; those of class PHONE_HOST_VIRTUAL
// (bridges, containers) only as far as room is left.
enum phone_host_class { PHONE_HOST_NORMAL, PHONE_HOST_METERED, PHONE_HOST_VPN, PHONE_HOST_VIRTUAL };
struct phone_host {
	struct endpoint_transport transport; // the port is not looked at
	enum phone_host_class kind;
	uint32_t interface; // of the kernel's numbering; the same number: the same link
};

// What to do with a caller, by the identity that it has proven.
enum phone_trust {
	PHONE_KNOWN,    // rings, and learns our candidates at once
	PHONE_STRANGER, // rings; learns where we are only when the call is answered
	PHONE_REFUSED,  // is told that the call is declined; nothing rings
};

// How much is done to find a direct path through hard NATs. If one end is on a metered network,
// PHONE_SEARCH_ALL counts as PHONE_SEARCH_LITTLE.
enum phone_search {
	PHONE_SEARCH_ALL,
	PHONE_SEARCH_LITTLE, // no rounds of hundreds of probes
	PHONE_SEARCH_OFF,    // the usual checks only
};

struct phone_config {
	// Three times 32 random bytes that are drawn once, kept, and the same on all devices of a
	// user. phone_config_contact and endpoint_contact_make give the card that others need.
	uint8_t namespace_id[ENDPOINT_KEY_SIZE];
	uint8_t identity_seed[ENDPOINT_KEY_SIZE]; // RFC 8032; expanded, not kept
	uint8_t delivery_seed[ENDPOINT_KEY_SIZE];
	struct phone_relay relays[PHONE_RELAYS_MAX]; // our own
	size_t relay_count;                          // 0: can only call
	// For a phone that has no relays above: our own relay. It passes calls on to relays of
	// contacts that it has trunks to; only for that is anything registered there. It also shows
	// what our NATs do and confirms the addresses of peers. Without it the relay of the call
	// does that.
	struct phone_relay witness;
	uint32_t epoch_seconds, lease_seconds; // 0: as endpoint.h
	// Without a direct path the relay carries the call so long after the answer; UINT32_MAX:
	// 800. 0: at once.
	uint32_t relay_after_ms;
	// How long a call rings. 0: ours 60000, and one that comes in as long as its caller waits.
	uint32_t ring_timeout_ms;
	uint32_t second_mapping_ms; // after which a second socket is opened; 0: 90000
	bool relay_only; // no direct paths: the peer does not learn our address; relay_after_ms is
			 // 0
	bool allow_loopback; // as candidates; for tests on one machine
	enum phone_search search;
	uint16_t probe_rate;   // of the search, a second: 1 to 1000; 0: 500
	uint32_t probe_budget; // of a call; 0: 8192
	// phone_driver.h: the router is not asked to let the peer in.
	bool no_port_mapping;

	// Decides about a caller by the identity that it has proven. NULL: every caller is a
	// stranger.
	enum phone_trust (*trust)(void *context, const uint8_t identity_key[ENDPOINT_KEY_SIZE],
		const struct endpoint_peer *peer);
	void *trust_context;
	// As in endpoint.h. NULL: no tokens; libsodium's randomness.
	bool (*token)(void *context, struct endpoint_token *out);
	void *token_context;
	void (*random)(void *context, void *out, size_t size);
	void *random_context;
};

enum phone_event_type {
	// A lease at one of our own relays was made or renewed: relay.
	PHONE_REGISTERED = 1,
	// Something is wrong with a relay: relay (inner is ENDPOINT_UNREACHABLE or
	// ENDPOINT_REFUSED).
	PHONE_TROUBLE,
	// An event of a relay core that belongs to no call of the phone: relay. The phone does
	// nothing about it.
	PHONE_OTHER,
	// A call comes in: call, incoming.
	PHONE_INCOMING,
	// The peer has proven who it is and rings: call.
	PHONE_RINGING,
	// Answered, at both sides: call. From now on phone_voice works as soon as a path does.
	PHONE_ANSWERED,
	// Voice has come: call, data, path.number.
	PHONE_VOICE,
	// Frames go another way from now on: call, path.
	PHONE_PATH,
	// How much of our voice the peer misses: call, loss.
	PHONE_LOSS,
	// A step of the search for a path has begun or ended: call, step. phone_call_info has all.
	PHONE_STEP,
	// Over, with all its streams; the id means nothing any more: call, ended.
	PHONE_ENDED,
	// Of phone_streams.h. A peer has called for streams alone: call, incoming.
	PHONE_CONNECT,
	// Streams: call, stream.id; what else: as said there.
	PHONE_STREAM_OFFERED, // stream.thing
	PHONE_STREAM_DATA,    // data, stream.offset
	PHONE_STREAM_WHOLE,   // data: its BLAKE3, 32 bytes
	PHONE_STREAM_ROOM,
	PHONE_STREAM_ENDED, // stream.result, stream.answer; data: its BLAKE3, or zeros
	// Encode like this from now on: call, level. Only with PHONE_SETTING_LEVELS
	// (phone_quality.h).
	PHONE_LEVEL,
};

enum phone_end {
	PHONE_END_BY_PEER = 1,
	PHONE_END_BY_SELF,     // in answer to nothing else than a signal at the peer's other device
	PHONE_END_DECLINED,    // by the user at the other side
	PHONE_END_REFUSED,     // the other side does not take calls from us
	PHONE_END_NO_ANSWER,   // it rang, and the user did not answer
	PHONE_END_UNREACHABLE, // the peer is not registered at any of its relays, or none answers
	PHONE_END_NOT_PEER,    // another identity than the contact's has answered
	PHONE_END_LOST,        // no path has worked in both directions for 30 s
	PHONE_END_CANCELLED,   // the caller gave up before we answered
	PHONE_END_TAKEN,       // answered at another of our devices
	PHONE_END_RELAY,       // the relays refuse: inner of the last PHONE_TROUBLE
	PHONE_END_BROKEN,      // the peer breaks the protocol
	PHONE_END_BUSY,        // the other side is in another call
};

// Why frames go another way.
enum phone_path_why {
	PHONE_PATH_FIRST = 1, // the first path of this call
	PHONE_PATH_ENGAGED,   // no direct path in time: the relay
	PHONE_PATH_BETTER,    // planned: a better path was found
	PHONE_PATH_SILENT,    // the one before has fallen silent
	PHONE_PATH_BOTH,      // on all at once, until it is known which of them live
	PHONE_PATH_GONE,      // nothing comes on any of them
	PHONE_PATH_BACK,      // something does again
};

// The ways that are tried, in order; those from PHONE_STEP_FRESH_PORT on while the relay carries
// the call.
enum phone_step {
	PHONE_STEP_HOST,       // the hosts' own addresses
	PHONE_STEP_IPV6,       // the same, of IPv6
	PHONE_STEP_MAPPED,     // what a router maps for one of them
	PHONE_STEP_REFLEXIVE,  // where relays see them
	PHONE_STEP_WALK,       // where a NAT's next mappings will be
	PHONE_STEP_RELAY,      // in time, whatever the others do
	PHONE_STEP_FRESH_PORT, // new sockets, for routers that an early packet has made refuse
	PHONE_STEP_BIRTHDAY,   // many sockets at one end, many random ports probed at the other
	PHONE_STEP_BLOCKS,     // random ports within small ranges at both ends
	PHONE_STEPS,
};

enum phone_step_state {
	PHONE_STEP_AHEAD, // not begun
	PHONE_STEP_TRYING,
	PHONE_STEP_WON, // it carries, or did when it was found
	PHONE_STEP_FAILED,
	PHONE_STEP_SKIPPED,
};

enum phone_step_why {
	PHONE_WHY_NO_ADDRESS = 1, // none of that kind
	PHONE_WHY_NO_ANSWER,      // to checks, or from the peer to the search
	PHONE_WHY_OTHER_WAY,      // another one was found first
	PHONE_WHY_IN_TIME,        // relay: no direct path was there
	PHONE_WHY_NO_MEETING,     // all probes were for nothing
	PHONE_WHY_NO_PROOF,       // the peer has not proven its address
	PHONE_WHY_UNWANTED,       // switched off, or a metered network, at one of the ends
	PHONE_WHY_HOPELESS,       // both NATs draw any of all ports
	PHONE_WHY_SPENT,          // probe_budget
	PHONE_WHY_STOPPED,        // the network has changed
};

struct phone_step_info {
	enum phone_step_state state;
	enum phone_step_why why; // 0: none
	unsigned tries, probes;
	uint64_t at_ms; // of the last change, monotonic; 0: none
};

// In words for users, in English, without a full stop. Static; unknown values have a text, too. Any
// thread.
const char *phone_end_text(enum phone_end why);
const char *phone_step_text(enum phone_step step);
const char *phone_step_why_text(enum phone_step_why why); // "": none

struct phone_event {
	enum phone_event_type type;
	uint64_t call;
	const uint8_t *data;
	size_t size;
	union {
		struct {
			size_t number; // of phone_core
			const struct endpoint_event *inner;
			const struct phone_relay *is;
		} relay;
		struct {
			const uint8_t *identity_key; // 32, proven
			const struct endpoint_peer *peer;
			enum phone_trust trust;
		} incoming;
		struct {
			uint8_t number;      // PHONE_VOICE: it came on
			uint8_t before, now; // PHONE_PATH: bit sets of paths
			enum phone_path_why why;
		} path;
		struct {
			uint8_t percent;
		} loss;
		struct {
			uint8_t number; // 0 to 5
			uint8_t ms;     // of each packet of Opus
			uint16_t bytes; // the same
			bool copies;    // the phone sends each packet twice
		} level;
		enum phone_step step;
		struct {
			enum phone_end why;
		} ended;
		struct {
			uint64_t id;
			union {
				const struct phone_thing *thing;
				uint64_t offset; // 0 again: what was there is not what is sent
			};
			uint8_t result, answer; // enum phone_stream_result, phone_stream_answer
		} stream;
	};
};

struct phone_output {
	void *context;
	// A datagram from the socket `base`. Must not call back.
	void (*send)(void *context, unsigned base, const struct endpoint_transport *destination,
		const uint8_t *data, size_t size);
	// Another socket of that family: its number below PHONE_BASES_MAX, or a negative errno.
	// NULL: there are no more. Must not call back.
	int (*base_open)(void *context, unsigned family);
	void (*base_close)(void *context, unsigned base);
	// What is sent from there from now on passes at most so many routers (IP_TTL); 0: as usual.
	// NULL: cannot be limited. Must not call back.
	void (*hops)(void *context, unsigned base, unsigned hops);
	void (*event)(void *context, const struct phone_event *event);
	// As in endpoint.h.
	void (*deadline)(void *context, uint64_t monotonic_ms);
	// A relay sees the first socket of this family at this address. NULL: not wanted. Must not
	// call back.
	void (*observed)(void *context, const struct endpoint_transport *observed);
	// Whether phone_mapped may come in a moment: a caller's first offer waits for it, until
	// PHONE_MAPPING_MS after phone_call. NULL: it never does. Must not call back.
	bool (*mapping_expected)(void *context);
};

struct phone;

// Makes a phone that does nothing yet. config and output are copied. 0; -EINVAL: a relay without
// address, too many of them, or an invalid address; -ENOMEM.
int phone_create(
	struct phone **out, const struct phone_config *config, const struct phone_output *output);
// Ends at once without telling relays or peers, and wipes all keys. Closes the sockets that the
// phone has opened. NULL is fine.
void phone_free(struct phone *phone);

// There is a socket `base` (below PHONE_BASES_MAX), bound to all addresses of a family (4 or 6) and
// to this port (0: not known). The first one of each family carries the messages to relays.
void phone_base_up(struct phone *phone, unsigned base, unsigned family, uint16_t port);
// The addresses that this host has now. To be called at first and whenever they may have changed;
// the same addresses again change nothing.
void phone_hosts(struct phone *phone, const struct phone_host *hosts, size_t count,
	struct endpoint_time now);

// The router forwards what arrives at `external` to this socket. The address becomes a candidate of
// present and future calls. NULL: the router does not forward, and is not expected to.
void phone_mapped(struct phone *phone, unsigned base, const struct endpoint_transport *external,
	struct endpoint_time now);

// A datagram came to the socket `base`. data may be anything, of any size.
void phone_receive(struct phone *phone, unsigned base, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, struct endpoint_time now);
// Does what is due and returns the next deadline (monotonic ms, or ENDPOINT_NEVER). Calling too
// early is harmless.
uint64_t phone_tick(struct phone *phone, struct endpoint_time now);
// When phone_tick is wanted.
uint64_t phone_deadline(const struct phone *phone);

// One of our own relays (by its place in the configuration) has these addresses now, 1 to
// ENDPOINT_RELAYS_MAX. 0; -EINVAL as endpoint_set_relays; -ENOENT: there is no such relay.
int phone_set_relay(struct phone *phone, size_t number, const struct endpoint_transport *addresses,
	size_t count, struct endpoint_time now);

// Registers at our own relays and stays registered. PHONE_REGISTERED follows for each.
void phone_listen(struct phone *phone, struct endpoint_time now);
// Hangs up all calls and, when the peers know, gives all leases back. True: nothing is left to wait
// for; otherwise PHONE_OTHER with ENDPOINT_WITHDRAWN follows for each relay, at the latest after
// three seconds; calling again tells whether that was the last.
bool phone_withdraw(struct phone *phone, struct endpoint_time now);

// Calls a contact and stores the id of the call, which is never used again. If the contact is at
// another relay than we are, ours passes the call on; we go there ourselves if it does not, or if
// nothing has come of it after a second and a half. PHONE_RINGING,
// PHONE_ANSWERED or PHONE_ENDED follow, not from inside. 0; -EINVAL: no relay, or an invalid key;
// -EMFILE: there are PHONE_CALLS_MAX calls or PHONE_CORES_MAX relays already; -ENOMEM.
int phone_call(struct phone *phone, const struct phone_contact *contact, uint64_t *call,
	struct endpoint_time now);
// Answers a call that rings here. PHONE_ANSWERED follows. 0; -ENOENT: no such call, or it does not
// ring here.
int phone_answer(struct phone *phone, uint64_t call, struct endpoint_time now);
// Ends a call in any state, and declines one that rings. The peer is told; no event follows here.
// 0; -ENOENT: no such call.
int phone_hangup(struct phone *phone, uint64_t call, struct endpoint_time now);

// Sends one voice payload, as voice_sender_encode (voice/voice.h) makes it, on the path or paths
// that are in use. It may get lost. 0; -ENOTCONN: not answered, or no path yet; -EMSGSIZE: more
// than PHONE_VOICE_MAX bytes; -ENOENT: no such call.
int phone_voice(struct phone *phone, uint64_t call, const void *data, size_t size,
	struct endpoint_time now);

// Tells the peer how much of its voice is missing here, in percent, so that its codec makes up for
// it. It may be called often: only a change is sent. 0; -ENOENT: no such call; -ENOTCONN: not
// answered; -EINVAL: more than 100.
int phone_report_loss(
	struct phone *phone, uint64_t call, unsigned percent, struct endpoint_time now);

enum phone_state { PHONE_CALLING, PHONE_STATE_RINGING, PHONE_STATE_INCOMING, PHONE_TALKING };

struct phone_path_info {
	bool usable;
	unsigned round_trip_ms;                  // 0: not measured
	uint64_t sent, received;                 // frames
	struct endpoint_transport local, remote; // direct: the pair; else the relay and ourselves
};

struct phone_call_info {
	enum phone_state state;
	uint8_t paths; // bit set of those in use
	struct phone_path_info path[PHONE_PATHS];
	uint64_t called_ms, answered_ms; // monotonic; 0: not yet
	uint64_t direct_ms;              // first frame of ours on a direct path; 0: none
	uint64_t relay_ms;               // first voice of ours on a relay's leg; 0: none
	unsigned switches;
	struct phone_step_info steps[PHONE_STEPS];
	uint64_t rejected; // envelopes that were none of this session
	uint64_t replays;
};
// All about a call, until PHONE_ENDED or phone_hangup. 0 or -ENOENT.
int phone_call_info(const struct phone *phone, uint64_t call, struct phone_call_info *out);

// The endpoint of a relay, for messages and files: 0 to relay_count - 1 are our own relays. Its
// events come as PHONE_OTHER. It belongs to the phone. NULL: no such number.
struct endpoint *phone_core(const struct phone *phone, size_t number);

#define PHONE_COUNTERS(X)                                                                          \
	X(received)                                                                                \
	X(ignored_source)    /* neither a relay nor a peer */                                      \
	X(ignored_fragment)  /* no part of a handshake */                                          \
	X(ignored_handshake) /* not made for us, altered, or too many */                           \
	X(ignored_identity)  /* refused, or not who was called */                                  \
	X(ignored_envelope)  /* of no session of ours, or altered */                               \
	X(ignored_replay)                                                                          \
	X(ignored_frame) /* sealed by the peer, and yet malformed */                               \
	X(handshakes)                                                                              \
	X(calls)
#define PHONE_ENUM_COUNTER(name) PHONE_COUNTER_##name,
enum phone_counter { PHONE_COUNTERS(PHONE_ENUM_COUNTER) PHONE_COUNTER_COUNT };
// Name of a counter, static; NULL: no such counter.
const char *phone_counter_name(enum phone_counter counter);
// How often it has happened since phone_create; 0: no such counter.
uint64_t phone_counter(const struct phone *phone, enum phone_counter counter);

#ifdef __cplusplus
}
#endif
