// SPDX-License-Identifier: BSD-3-Clause
// Keeps the pace of a phone's slots (phone/slots.h). A libuv timer counts from the loop's last
// turn, so its error would show what else the program does. This clock is a timerfd with absolute
// times. A random delay hides the microseconds that caches and other packets still add.
#pragma once

#include "endpoint/client/base/operation.h"
#include "endpoint/phone/slots.h"

struct slot_clock;

// Enables the phone's slots, and asks for them if the settings do. NULL: no memory or descriptor.
struct slot_clock *slot_clock_open(struct operation *op, struct phone *phone);
// Returns true while a call has slots. NULL is fine here and below.
bool slot_clock_runs(const struct slot_clock *clock);
// Returns the first time from at_ms on when a codec's work delays no slot.
uint64_t slot_clock_between(const struct slot_clock *clock, uint64_t at_ms);
// Stops the clock. The loop frees it.
void slot_clock_close(struct slot_clock *clock);
