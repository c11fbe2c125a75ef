// SPDX-License-Identifier: BSD-3-Clause
// What the driver does for a phone that sends or takes files: datagrams come by the dozen, and
// leave at fractions of a millisecond.
#pragma once

#include "endpoint/phone/phone.h"

// The phone answers all datagrams that come between the two together, at the end. Not from inside
// an event.
void phone_burst_begin(struct phone *phone, struct endpoint_time now);
void phone_burst_end(struct phone *phone);

// Whether somebody talks beside this phone, in another program. Files then leave room for the
// voice, as beside a call of the phone's own.
void phone_yield(struct phone *phone, bool yields);

// Tells the receiver of a stream to discard what it has. PHONE_STREAM_ENDED follows once it knows.
void phone_stream_retract(struct phone *phone, uint64_t stream, struct endpoint_time now);

// Returns the 16 bytes of streams_message_id (endpoint/quic/streams.h), or NULL.
uint8_t *phone_stream_message_id(struct phone *phone, uint64_t stream);

// whole: what leaves from now on is lost if it is too long for its way, instead of fragmented; and
// false, as usual. With it, packets of files get as long as a direct path carries.
void phone_set_whole(struct phone *phone, void (*whole)(void *context, bool whole));

// clock: in ns, with the origin of monotonic_ms. Without it, milliseconds are all that there is.
void phone_set_clock(struct phone *phone, uint64_t (*clock)(void));
