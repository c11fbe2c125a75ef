// SPDX-License-Identifier: BSD-3-Clause
// When datagrams for one address of a relay leave UDP for a stream by TLS, and when they go back.
// No I/O: what was sent and heard and the time go in, things to do come out.
//
//            nothing heard for a second          the stream is up
//     UDP -----------------------------> SILENT ------------------> STREAM
//      ^                                  |  ^                        |  |
//      |   a probe by UDP was answered    |  |   the stream has ended |  |
//      +----------------------------------+  +------------------------+  |
//      +-----------------------------------------------------------------+
//                      three probes by UDP in a row were answered
//
// A relay does not answer everything, so silence alone proves nothing: only its answers to probes
// count. The stream is opened after two seconds.
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum fallback_state { FALLBACK_UDP, FALLBACK_SILENT, FALLBACK_STREAM };

// What is to be done, as a set.
enum {
	FALLBACK_PROBE = 1, // send a request by UDP that the relay always answers
	FALLBACK_OPEN = 2,  // begin a stream
	FALLBACK_SHUT = 4,  // end it
	FALLBACK_MOVED = 8, // datagrams go another way from now on: the relay sees us elsewhere
};

// Members are for fallback.c. All times by one monotonic clock, in ms.
struct fallback {
	enum fallback_state state;
	bool opening, open;   // the stream
	bool waiting;         // for the answer to a probe
	unsigned answers;     // in a row, to probes beside the stream
	unsigned failures;    // of streams, in a row
	unsigned returns;     // to UDP that did not last
	uint32_t wait;        // between probes
	uint64_t sent_at;     // the last datagram of the core
	uint64_t asked_at;    // the first one since UDP was heard; never: it was heard
	uint64_t probe_at;    // the next probe
	uint64_t open_at;     // the next try of a stream
	uint64_t shut_at;     // the end of one that is not needed any more
	uint64_t returned_at; // the last time that UDP took over
	unsigned orders;      // that were not taken yet
};

void fallback_begin(struct fallback *fallback, uint64_t now);

// A datagram for the relay is about to leave, by whatever way.
void fallback_sent(struct fallback *fallback, uint64_t now);
// Something came from it by UDP.
void fallback_heard(struct fallback *fallback);
// The peer of a call misses our datagrams. Probes UDP although datagrams may still come in, because
// a firewall can block one direction. Returns false, and does nothing, if this address is not in
// use.
bool fallback_suspect(struct fallback *fallback, uint64_t now);
// A probe was answered by UDP.
void fallback_answered(struct fallback *fallback, uint64_t now);
// The stream is up; it has ended, or could not be opened.
void fallback_opened(struct fallback *fallback, uint64_t now);
void fallback_ended(struct fallback *fallback, uint64_t now);
// Another network, perhaps. lost: the stream cannot have survived it.
void fallback_network_changed(struct fallback *fallback, bool lost, uint64_t now);
void fallback_tick(struct fallback *fallback, uint64_t now);

// What is to be done since the last call.
unsigned fallback_take(struct fallback *fallback);
// UINT64_MAX: none.
uint64_t fallback_deadline(const struct fallback *fallback);
// Nothing is on its way, and nothing was sent for a while: it may be forgotten.
bool fallback_idle(const struct fallback *fallback, uint64_t now);

static inline bool fallback_by_stream(const struct fallback *fallback)
{
	return fallback->state == FALLBACK_STREAM;
}
