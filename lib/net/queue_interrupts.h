// SPDX-License-Identifier: BSD-3-Clause
// Tells which queue an interrupt of a NIC serves, by the name that the driver has given it. The
// kernel's netdev family would tell it only from Linux 6.8 on, and for fewer drivers. No I/O.
#pragma once

#include "lib/net/interface_interrupts.h"

#include <limits.h>

constexpr unsigned QUEUE_INTERRUPTS_NONE = UINT_MAX;

// Returns the queue of all->items[at], or QUEUE_INTERRUPTS_NONE. `interface` is the name of the
// NIC's interface, which has `channels` channels, at least 1.
[[nodiscard]] unsigned queue_interrupts_queue(const struct interface_interrupts *all, size_t at,
	const char *interface, unsigned channels);
