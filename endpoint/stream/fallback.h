// SPDX-License-Identifier: BSD-3-Clause
// Decides when datagrams for one relay address switch from UDP to TLS, and back. No I/O: events and
// the time go in, and actions come out.
//
//            nothing heard for a second          the stream is up
//     UDP -----------------------------> SILENT ------------------> STREAM
//      ^                                  |  ^                        |  |
//      |   a probe by UDP was answered    |  |   the stream has ended |  |
//      +----------------------------------+  +------------------------+  |
//      +-----------------------------------------------------------------+
//                      three probes by UDP in a row were answered
//
// The stream is a TLS connection to the relay. A relay does not answer every datagram, so silence
// alone proves nothing. Only answers to probes count. The stream is opened after two seconds of
// silence.
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum fallback_state { FALLBACK_UDP, FALLBACK_SILENT, FALLBACK_STREAM };

// Actions for the caller, as a bit set.
enum {
	FALLBACK_PROBE = 1, // send a request by UDP that the relay always answers
	FALLBACK_OPEN = 2,  // open a TLS connection to the relay
	FALLBACK_SHUT = 4,  // close the TLS connection
	FALLBACK_MOVED = 8, // the transport has changed, so the relay sees a new address
};

// The state of the fallback for one relay address. Only fallback.c uses the members. All times are
// in ms on one monotonic clock.
struct fallback {
	enum fallback_state state;
	bool opening, open; // the TLS connection is being opened; it is open
	bool waiting;       // a probe is waiting for its answer
	unsigned answers;   // consecutive UDP probes that were answered while TLS is in use
	unsigned failures;  // consecutive failures of the TLS connection
	unsigned returns;   // consecutive returns to UDP after which UDP soon failed again
	uint32_t wait;      // the current interval between probes
	uint64_t sent_at;   // when the client last sent a datagram to the relay
	// When the first datagram left after UDP was last heard; UINT64_MAX: none.
	uint64_t asked_at;
	uint64_t probe_at;    // when to send the next probe
	uint64_t open_at;     // when to try the next TLS connection
	uint64_t shut_at;     // when to close a TLS connection that is no longer needed
	uint64_t returned_at; // when datagrams last switched back to UDP
	unsigned orders;      // actions that wait for fallback_take_actions
};

void fallback_begin(struct fallback *fallback, uint64_t now);

// Records that a datagram is about to leave for the relay, on either transport.
void fallback_sent(struct fallback *fallback, uint64_t now);
// Records that a datagram has arrived from the relay by UDP.
void fallback_heard(struct fallback *fallback);
// Probes UDP after a call's peer has missed our datagrams. It does so even if datagrams still
// arrive, because a firewall can block one direction. Returns false, and does nothing, if this
// address is not in use.
bool fallback_suspect(struct fallback *fallback, uint64_t now);
// Records that a probe was answered by UDP.
void fallback_answered(struct fallback *fallback, uint64_t now);
// Record that the TLS connection is up (opened), or that it has ended or failed to open (ended).
void fallback_opened(struct fallback *fallback, uint64_t now);
void fallback_ended(struct fallback *fallback, uint64_t now);
// Handles a possible change of network. lost: the TLS connection cannot have survived the change.
void fallback_network_changed(struct fallback *fallback, bool lost, uint64_t now);
void fallback_tick(struct fallback *fallback, uint64_t now);

// Returns the pending actions, and clears them.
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
