// SPDX-License-Identifier: BSD-3-Clause
// Functions with which the I/O layer tunes a phone for fast file transfers: batched receiving,
// packet sizes, and a clock for pacing below a millisecond. A phone is the state machine for all
// calls of one user (phone.h). Each file or text travels in its own QUIC stream.
#pragma once

#include "endpoint/phone/phone.h"

// Call phone_burst_begin before a batch of received datagrams, and phone_burst_end after it. The
// phone answers the whole batch at the end. An event callback must not call either function.
void phone_burst_begin(struct phone *phone, struct endpoint_time now);
void phone_burst_end(struct phone *phone);

// Sets whether another program has a voice call. File transfers then leave bandwidth for that call,
// as they do for the phone's own voice calls.
void phone_yield(struct phone *phone, bool yields);

// Aborts a file or text that we are sending, and tells the peer to discard what it has received.
// The event PHONE_STREAM_ENDED follows once the peer knows.
void phone_stream_retract(struct phone *phone, uint64_t stream, struct endpoint_time now);

// Returns a pointer to the 16-byte id of the message that a stream carries, or NULL if there is no
// such stream. The sender writes the id there, and the receiver reads it. See streams_message_id in
// endpoint/quic/streams.h.
uint8_t *phone_stream_message_id(struct phone *phone, uint64_t stream);

// Enables path MTU discovery for file transfers between directly connected peers. The phone calls
// the callback with true before it sends an MTU probe, and with false afterwards. The callback must
// forbid IP fragmentation on true, and allow it again on false.
void phone_set_whole(struct phone *phone, void (*whole)(void *context, bool whole));

// Gives the phone a clock that returns nanoseconds, with the same origin as
// endpoint_time.monotonic_ms. Without this clock, the phone's time has a resolution of 1 ms.
void phone_set_clock(struct phone *phone, uint64_t (*clock)(void));
