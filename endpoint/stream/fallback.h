// SPDX-License-Identifier: BSD-3-Clause
// Decides when a client falls back from UDP to TLS for one relay address, and when it returns to
// UDP. No I/O: the caller reports events and the time, and performs the resulting actions.
//
// Silence does not prove that UDP is blocked, because a relay does not answer every datagram. So
// the client sends probes: UDP requests that the relay always answers. The states are:
//
// - UDP: datagrams go by UDP. If the relay does not reply for one second, go to SILENT.
// - SILENT: send probes. If one is answered, return to UDP. After two seconds of silence in all,
//   open a TLS connection. When it is established, go to STREAM.
// - STREAM: datagrams go by TLS, and probes continue. If three probes in a row are answered,
//   return to UDP. If the TLS connection ends, return to SILENT.
#pragma once

#include <stdint.h>

enum fallback_state { FALLBACK_UDP, FALLBACK_SILENT, FALLBACK_STREAM };

// Actions for the caller, as a bit set.
enum {
	FALLBACK_PROBE = 1, // send a request by UDP that the relay always answers
	FALLBACK_OPEN = 2,  // open a TLS connection to the relay
	FALLBACK_SHUT = 4,  // close the TLS connection
	// The client has switched from UDP to TLS or back, so the relay now sees it at a new source
	// address.
	FALLBACK_MOVED = 8,
};

// The state of the fallback for one relay address. Only fallback.c uses the members. All times are
// in ms on one monotonic clock.
struct fallback {
	enum fallback_state state;
	// opening: the TLS connection is being set up. open: it is established.
	bool opening, open;
	bool waiting;      // a probe is waiting for its answer
	unsigned answers;  // consecutive UDP probes that were answered while TLS is in use
	unsigned failures; // consecutive failures of the TLS connection
	// Counts consecutive failed returns to UDP. A return has failed if the client needs TLS
	// again within a minute. Each failure doubles the delay before the next UDP probe.
	unsigned returns;
	uint32_t wait;    // the current interval between UDP probes, in ms
	uint64_t sent_at; // when the client last sent a datagram to the relay
	// When the client began to wait for a UDP reply: the send time of its oldest unanswered
	// datagram. UINT64_MAX if it is not waiting.
	uint64_t asked_at;
	uint64_t probe_at;    // when to send the next probe
	uint64_t open_at;     // when to try the next TLS connection
	uint64_t shut_at;     // when to close a TLS connection that is no longer needed
	uint64_t returned_at; // when datagrams last switched back to UDP
	unsigned orders;      // pending actions: FALLBACK_PROBE and the other bits
};

void fallback_begin(struct fallback *fallback, uint64_t now);

// Records that a datagram is about to leave for the relay, on either transport.
void fallback_sent(struct fallback *fallback, uint64_t now);
// Records that a datagram has arrived from the relay by UDP.
void fallback_heard(struct fallback *fallback);
// Starts to probe UDP without waiting for the relay to fall silent. Call it when outgoing datagrams
// seem to be lost: a firewall may block them and still let incoming ones pass.
//
// Returns false, and does nothing, if the client has not sent to the relay in the last second.
bool fallback_start_probing(struct fallback *fallback, uint64_t now);
// Records that a probe was answered by UDP.
void fallback_answered(struct fallback *fallback, uint64_t now);
// fallback_opened records that the TLS connection is up. fallback_ended records that it has ended,
// or has failed to open.
void fallback_opened(struct fallback *fallback, uint64_t now);
void fallback_ended(struct fallback *fallback, uint64_t now);
// Records that the client may have moved to another network. Resets the retry delays for UDP probes
// and TLS connections. In the states SILENT and STREAM, the next probe is due at once. Pass true
// for `lost` if the move has certainly broken the TLS connection.
void fallback_network_changed(struct fallback *fallback, bool lost, uint64_t now);
void fallback_tick(struct fallback *fallback, uint64_t now);

// Returns the pending actions (FALLBACK_PROBE and the other bits), and clears them.
unsigned fallback_take_actions(struct fallback *fallback);
// Returns when fallback_tick is due, or UINT64_MAX for never.
uint64_t fallback_deadline(const struct fallback *fallback);
// Returns true if the state may be discarded: no TLS connection exists, and nothing was sent for a
// while.
bool fallback_idle(const struct fallback *fallback, uint64_t now);

static inline bool fallback_by_stream(const struct fallback *fallback)
{
	return fallback->state == FALLBACK_STREAM;
}
