// SPDX-License-Identifier: BSD-3-Clause
// Keeps a number of calls up on a TURN server, and sends their packets at an exact rate.
//
// A call has two ends, each with a UDP port of its own. End 2n is a client of the server. End 2n +
// 1 is another client, or a plain peer. A transport moves the datagrams: kernel sockets
// (sockets.h), AF_XDP (xdp.h), or DPDK in the benchmark. A client by TCP or TLS has a connection
// instead (load_streams.h). One thread at a time uses an engine.
#pragma once

#include "lib/net/address.h"
#include "perf/generator/histogram.h"
#include "perf/relayload/mix.h"

#include <stdatomic.h>
#include <stddef.h>

#define ENGINE_MS     UINT64_C(1000000)
#define ENGINE_SECOND UINT64_C(1000000000)

enum { ENGINE_USER_MAX = 256 };

// An engine whose plan has `handshakes` needs room for so many calls more than its trials have.
enum { ENGINE_DIRECT_CALLS = 64 };

struct engine;

struct engine_transport {
	void *context;
	// Gives an end a new port. Returns 0 or -errno.
	int (*open)(void *context, unsigned end, bool ipv6, struct net_endpoint *local);
	void (*close)(void *context, unsigned end);
	void (*send)(void *context, unsigned end, const struct net_endpoint *to,
		const uint8_t *data, size_t length);
	// Sends what is queued, and passes what has come to engine_receive(). If `idle`, it may
	// wait a millisecond. Returns true if more datagrams are waiting.
	bool (*poll)(void *context, struct engine *engine, bool idle);
	// Counts the datagrams that this machine itself has dropped so far.
	uint64_t (*dropped)(void *context);
};

// All engines of a run share one plan.
struct engine_plan {
	struct net_endpoint server[2]; // IPv4 and IPv6; port 0: none
	uint16_t tls_port;
	char server_name[256]; // for TLS; empty: none
	const char *user;
	const char *password; // NULL: none
	const char *secret;   // of REST credentials; NULL: none
	long expiry;          // of REST credentials, in seconds since 1970
	unsigned tenants;     // that share the calls; tN has the secret SECRET-N. 0: none
	struct mix mix;
	bool tagged[2]; // the frames of IPv4 and of IPv6 have a VLAN tag
	unsigned engines;
	unsigned setup_rate;   // calls/s, of all engines together
	unsigned call_seconds; // in a trial, a call is replaced after so long
	// For each call that a trial replaces, so many further clients allocate by TLS and leave.
	// Browsers do that for the calls that go direct.
	unsigned handshakes;
	unsigned late_ms;  // a trial waits so long for its last packets
	atomic_bool stop;  // any thread writes; ends set-ups and trials early
	atomic_uint calls; // that are up; engines write, any thread reads
};

struct engine_failure {
	enum {
		ENGINE_FINE,
		ENGINE_REFUSED,
		ENGINE_SILENT,
		ENGINE_NO_PATH,
		ENGINE_NO_PORT,
		ENGINE_BROKEN
	} kind;
	const char *request; // its name
	// ENGINE_REFUSED: STUN's, 0 for a malformed answer. ENGINE_NO_PORT, ENGINE_BROKEN: errno.
	unsigned code;
	bool ipv6;
	enum mix_transport by;
};

struct engine_trial {
	unsigned calls, allocations;
	unsigned replaced;                          // calls that ended and began again
	unsigned handshakes;                        // of the clients that only allocate
	uint64_t natural_rate;                      // packets/s of these calls in real life
	uint64_t due, sent, received, dropped_here; // packets
	uint64_t duplicates;                        // further copies of received packets
	uint64_t bytes;                             // of the payloads that were sent
	uint64_t wire_bytes;           // of their Ethernet frames, with preamble and gap
	struct engine_failure failure; // the first
	struct histogram latency;      // ns
};

// Makes engine `index` of the plan, for up to `room` calls. Ends the program without memory.
struct engine *engine_open(struct engine_plan *plan, unsigned index, unsigned room,
	const struct engine_transport *transport);

// Deletes all allocations, and frees the engine. Gives up on a silent server after some seconds.
// Returns the number of allocations whose deletion the server has not confirmed.
unsigned engine_close(struct engine *engine);

// Makes the next engine_settle() refresh the calls that lost packets, if the last trial lost over a
// tenth. The answers tell an overloaded server from one that has ended or refuses these calls.
void engine_check_losses(struct engine *engine);

// Ends all calls but the first `calls`, and waits until the server has deleted them.
void engine_shrink(struct engine *engine, unsigned calls);

// Begins or ends calls until `calls` are up, or one fails. Starts a new result, and returns it.
const struct engine_trial *engine_settle(struct engine *engine, unsigned calls);

// Runs a trial after engine_settle(), and completes its result. rate: packets/s; 0: the natural
// one.
void engine_run(struct engine *engine, double seconds, double rate);

// Takes a datagram that has come to an end's port.
void engine_receive(
	struct engine *engine, unsigned end, const uint8_t *data, size_t length, uint64_t now);

// Reads the engines' clock, in ns.
uint64_t engine_now(void);

// Tells if this machine has spoiled a trial: it sent too few packets, or dropped some.
static inline bool engine_was_limit(const struct engine_trial *trial)
{
	return trial->sent * 100 < trial->due * 98 || trial->dropped_here > 0;
}
