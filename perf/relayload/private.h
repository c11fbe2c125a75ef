// SPDX-License-Identifier: BSD-3-Clause
// What the parts of an engine share: engine.c has the loop, signalling.c the requests, and media.c
// the packets of calls. Only engine.c reads a clock.
#pragma once

#include "lib/wire/turn_client.h"
#include "perf/relayload/engine.h"
#include "perf/relayload/load_streams.h"

enum { DATAGRAM_MAX = 1400, CALL_CHANNEL = 0x4000 };

// A packet that arrives after so many later ones were sent counts as lost. At ten million packets a
// second and thread, that takes over six seconds.
enum { AWAITED_BITS = 1 << 26 };

// Both ends of a call go through a phase together.
enum phase {
	PHASE_IDLE,
	PHASE_LOCATE, // Allocate; a peer learns its public address by a Binding request
	PHASE_PERMIT, // ChannelBind or CreatePermission
	PHASE_PROBE,  // one packet each way: no media goes to an address that has not delivered it
	PHASE_LIVE,
	PHASE_REFRESH, // with media, as the next one
	PHASE_PERMIT_AGAIN,
	PHASE_DRAIN, // waits for the last packets
	PHASE_DELETE,
};

// What each packet needs of a call.
struct call {
	struct net_endpoint address[2]; // at which the other end reaches each end
	uint32_t tag[2];                // random; marks the packets to each end
	uint32_t in_flight;             // packets of this trial
	struct mix_call kind;
	uint8_t phase, tries;
	uint64_t due; // of a retransmission or a refresh
};

// What only requests need of an end.
struct end {
	struct turn_credentials credentials;
	uint8_t transaction[STUN_TRANSACTION_LENGTH];
	uint8_t repeats; // of this phase's request, after error responses
	bool open, waiting;
	bool allocated; // or perhaps so, because the answer is missing
};

struct engine {
	struct engine_plan *plan;
	struct engine_transport transport;
	struct load_streams *streams; // NULL: all clients use UDP
	unsigned index, room;
	struct call *calls;
	struct end *ends;
	uint16_t *rates;   // packets/s of each end; 0: it sends no media
	uint64_t *awaited; // a ring with a bit for each packet: it was sent, and has not arrived
	unsigned wanted, used; // calls now, and the most so far
	unsigned active;       // calls that are not idle
	unsigned live;         // calls that send media
	unsigned busy;         // calls that are neither idle nor in PHASE_LIVE
	unsigned abandoned;    // allocations that could not be deleted
	unsigned next_checked, next_replaced;
	uint32_t lifetime; // seconds; the shortest that the server has granted
	uint64_t check_due, setup_due, last_answer;
	uint64_t random;
	uint16_t trial_number;
	char realm[TURN_REALM_SIZE];
	struct engine_trial trial;
};

static inline bool end_is_client(const struct engine *engine, unsigned end)
{
	return end % 2 == 0 || engine->calls[end / 2].kind.paired;
}

// Tells an end's family. Relayed addresses, and so peers, are IPv4 if the server has that.
static inline bool end_is_ipv6(const struct engine *engine, unsigned end)
{
	return engine->plan->server[0].port == 0 ||
	       (end_is_client(engine, end) && engine->calls[end / 2].kind.ipv6);
}

static inline const struct net_endpoint *end_server(const struct engine *engine, unsigned end)
{
	return &engine->plan->server[end_is_ipv6(engine, end)];
}

static inline enum mix_transport end_transport(const struct engine *engine, unsigned end)
{
	return engine->calls[end / 2].kind.by[end % 2];
}

// to: the server, unless the end is a plain peer.
static inline void end_write(struct engine *engine, unsigned end, const struct net_endpoint *to,
	const uint8_t *data, size_t length)
{
	if (end_transport(engine, end) == MIX_UDP)
		engine->transport.send(engine->transport.context, end, to, data, length);
	else
		load_streams_send(engine->streams, end, data, length);
}

static inline struct mix_call call_kind(const struct engine *engine, unsigned call)
{
	return mix_call(&engine->plan->mix, call * engine->plan->engines + engine->index);
}

// Does what is due for a call: begins, refreshes or ends it, or repeats its requests.
void signalling_check(struct engine *engine, unsigned call, uint64_t now);
// Ends a call in PHASE_LIVE. If it is still wanted, it begins again on new ports.
void signalling_hang_up(struct engine *engine, unsigned call, uint64_t now);
// Lets both ends of an idle call that is not wanted allocate by TLS, and leave again.
void signalling_go_direct(struct engine *engine, unsigned call, uint64_t now);
// Takes the end of a connection. error: an errno.
void signalling_take_loss(struct engine *engine, unsigned end, int error, uint64_t now);
void signalling_take_answer(
	struct engine *engine, unsigned end, const struct stun_message *answer, uint64_t now);
void signalling_take_probe(struct engine *engine, unsigned end, uint64_t now);

// The first bytes of a payload. The rest is zero.
struct stamp {
	uint8_t rtp[4]; // looks like RTP, and not like STUN
	uint32_t tag;
	uint16_t trial, length;
	uint32_t probe;
	uint64_t time;
	uint64_t number; // counts the engine's packets in the trial
};

// Sends a packet or a video frame of a random call. At least one must be live. Returns the number
// of packets.
unsigned media_send(struct engine *engine, uint64_t now);
void media_send_probe(struct engine *engine, unsigned end);
// Counts a payload that has come to an end. Returns true if it is the other end's probe.
bool media_take(
	struct engine *engine, unsigned end, const uint8_t *payload, size_t length, uint64_t now);
