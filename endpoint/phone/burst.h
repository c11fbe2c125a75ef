// SPDX-License-Identifier: BSD-3-Clause
// Functions that a driver (the phone's I/O layer) uses for fast file transfers. During a transfer,
// datagrams arrive in batches, and leave at intervals below a millisecond.
#pragma once

#include "endpoint/phone/phone.h"

// Call phone_burst_begin before a batch of received datagrams, and phone_burst_end after it. The
// phone answers the whole batch at the end. An event callback must not call either function.
void phone_burst_begin(struct phone *phone, struct endpoint_time now);
void phone_burst_end(struct phone *phone);

// Sets whether another program has a voice call. Files then leave bandwidth for it, as for the
// phone's own calls.
void phone_yield(struct phone *phone, bool yields);

// Tells the receiver to discard a stream's data. PHONE_STREAM_ENDED follows once the receiver
// knows.
void phone_stream_retract(struct phone *phone, uint64_t stream, struct endpoint_time now);

// Returns a pointer to a stream's message id of 16 bytes, or NULL if there is no such stream. See
// streams_message_id in endpoint/quic/streams.h.
uint8_t *phone_stream_message_id(struct phone *phone, uint64_t stream);

// Sets the callback with which the phone controls IP fragmentation of later datagrams. whole is
// true to forbid fragmentation, and false to allow it. If the callback is set, file packets grow to
// the MTU of a direct path.
void phone_set_whole(struct phone *phone, void (*whole)(void *context, bool whole));

// Gives the phone a clock that returns nanoseconds, with the same origin as
// endpoint_time.monotonic_ms. Without this clock, the phone's time has a resolution of 1 ms.
void phone_set_clock(struct phone *phone, uint64_t (*clock)(void));
