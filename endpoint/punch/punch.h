// SPDX-License-Identifier: BSD-3-Clause
// Punching through NATs that give each destination another port, where the checks of endpoint/agent
// find no way: both ends learn how the other's NAT allocates ports, agree on a moment through the
// relay, and send small authenticated probes to where the other will be. No I/O: datagrams, words
// and time go in, the same comes out. One for each call; the agent of the call seals the probes,
// holds their rate and budget, and takes over where one has arrived.
//
//     punch_create -> punch_own, punch_hear -> (a word for the peer) -> sockets, probes
//     -> the agent has a pair -> punch_found
//
// Methods, by what the two NATs do (endpoint/behaviour):
//
//     both have one port, yet no way   FRESH_PORT  new sockets; the first datagram goes no
//                                                  further than our own routers
//     a sequence, with either          WALK        one's i-th probe to the other's i-th next
//                                                  port, the other's to each second one: they
//                                                  meet whatever flows of others come between
//     one port, and random ones        BIRTHDAY    many sockets open towards the one port,
//                                                  whose owner probes random ports
//     random ones of small ranges      BLOCKS      both probe random ports of the other's
//     random ones of all ports, both   none        n * m = -65000^2 ln(1 - P) are too many
//
// K sockets and M probes meet among N ports with P = 1 - exp(-K M / N).
//
// The rules of endpoint/agent/agent.h hold: one thread at a time; send-like callbacks must not call
// back; now is monotonic milliseconds; failures are negative errnos. Only IPv4: IPv6 is not
// translated, and the agent's checks open its firewalls.
#pragma once

#include "endpoint/behaviour/behaviour.h"

enum {
	PUNCH_SOCKETS_MAX = 320, // at once
	PUNCH_PROBES_MAX = 1024, // of one round of BIRTHDAY
	PUNCH_WORD_MAX = 64,     // bytes of a word for the peer
};

enum punch_method {
	PUNCH_NOTHING,
	PUNCH_WALK,
	PUNCH_FRESH_PORT,
	PUNCH_BIRTHDAY,
	PUNCH_BLOCKS,
	PUNCH_METHODS,
};

// Why a round has ended, or why there is none.
enum punch_why {
	PUNCH_FOUND = 1,  // the agent has a pair
	PUNCH_NO_MEETING, // all probes were sent, none arrived
	PUNCH_NO_ANSWER,  // the peer did not take part
	PUNCH_NO_PROOF,   // the peer could not prove its address
	PUNCH_SPENT,      // no probes are left for this call
	PUNCH_UNWANTED,   // we, or the peer, do not want so many probes (switched off, metered)
	PUNCH_HOPELESS,   // no method would get through in any sensible time
	PUNCH_STOPPED,    // the network has changed, or the call is over
};

// Words for the peer, by the reliable channel of the session. A newer one of a kind takes the place
// of an older one that has not arrived.
enum punch_word { PUNCH_PROFILE, PUNCH_PROOF, PUNCH_ROUND, PUNCH_READY, PUNCH_WORDS };

struct punch_event {
	enum punch_method method;
	bool begins;        // else it ends: why
	enum punch_why why; // with PUNCH_NOTHING: why there is no method
	unsigned round;     // 1, 2, ...
	unsigned probes;    // sent in it
};

struct punch_config {
	bool leading;     // the caller: says when a round begins
	bool unwanted;    // no rounds of many probes (BIRTHDAY, BLOCKS) from or to here
	unsigned base;    // the socket that has an own port known to the peer
	uint16_t rate;    // probes a second
	uint8_t failures; // on this network, of rounds of many probes, before this call
	// Our relay, by which we let the peer prove its address; IPv4. And on how many ports behind
	// `port + 2` it answers, too.
	struct endpoint_transport relay;
	unsigned relay_ports;
	void (*random)(void *context, void *out, size_t size); // NULL: libsodium's
	void *random_context;
};

struct punch_output {
	void *context;
	// Another IPv4 socket, to be a quiet base of the agent: its number, or a negative errno.
	int (*open)(void *context);
	void (*close)(void *context, unsigned base);
	// agent_probe. hops: how many routers it may pass; 0: as usual. -EAGAIN: too soon;
	// -EDQUOT: no more.
	int (*probe)(void *context, unsigned base, const struct endpoint_transport *destination,
		unsigned hops);
	// A question to a relay.
	void (*ask)(void *context, unsigned base, const struct endpoint_transport *destination,
		const uint8_t *data, size_t size);
	// The peer receives at this IP address: agent_proven.
	void (*proven)(void *context, const struct endpoint_transport *address);
	void (*say)(void *context, enum punch_word word, const uint8_t *data, size_t size);
	void (*event)(void *context, const struct punch_event *event);
	// Returns true if the relay that the peer names may be asked for a proof of our address
	// now. needed: the search depends on that proof. NULL: always.
	bool (*may_prove)(void *context, const struct endpoint_transport *witness, bool needed);
};

struct punch;

// -EINVAL: no relay of IPv4; -ENOMEM.
int punch_create(
	struct punch **out, const struct punch_config *config, const struct punch_output *output);
// Closes its sockets, tells nothing, wipes. NULL is fine.
void punch_free(struct punch *punch);

// What the NAT does in front of config.base, whenever that is known anew; NULL: the network is
// another one and nothing is known yet.
void punch_own(struct punch *punch, const struct behaviour *behaviour, uint64_t now);
// The session is there and the peer may know where we are: words may be said.
void punch_begin(struct punch *punch, uint64_t now);
// The usual checks had their time, and the call runs by the relay: methods that need more than a
// moment may begin.
void punch_background(struct punch *punch, uint64_t now);
// A word of the peer's. -EBADMSG: malformed; it changes nothing.
int punch_hear(
	struct punch *punch, enum punch_word word, const uint8_t *data, size_t size, uint64_t now);
// A datagram from a relay. Whether it answers a question of ours.
bool punch_receive(struct punch *punch, unsigned base, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now);
// The agent has a pair that only the peer has checked: its socket stays open for a while.
void punch_heard(struct punch *punch, uint64_t now);
// The agent has a pair on this base, proven in both directions: the round ends, all sockets but
// that one are closed.
void punch_found(struct punch *punch, unsigned base, uint64_t now);
// There is none any more, or nothing arrives on it: a round begins at once.
void punch_lost(struct punch *punch, uint64_t now);

uint64_t punch_tick(struct punch *punch, uint64_t now);
uint64_t punch_deadline(const struct punch *punch);
