// SPDX-License-Identifier: BSD-3-Clause
// Finds overlaps between the kernel's ephemeral ports and the relay's ports. An overlap is harmful,
// because the relay would receive the replies to the host's own outgoing connections.
//
// To avoid that, the relay reserves its ports. If too few ephemeral ports remain, it widens the
// ephemeral range. Any thread may call these functions.
#pragma once

#include "lib/net/port_set.h"

#include <stdint.h>

enum {
	LOCAL_PORTS_LEAST = 4096, // fewest ports that the host keeps for its own connections
	// The relay stops widening the ephemeral range once the range has this many unreserved
	// ports.
	LOCAL_PORTS_WANTED = 16384,
	// The lowest port to which the relay may extend the ephemeral range. Lower ports are left
	// to servers.
	LOCAL_PORTS_LOWEST = 10240,
};

#define LOCAL_PORTS_RANGE_FILE    "/proc/sys/net/ipv4/ip_local_port_range"
#define LOCAL_PORTS_RESERVED_FILE "/proc/sys/net/ipv4/ip_local_reserved_ports"

// The kernel's settings for ephemeral ports. A new socket gets a port from `first` to `last` that
// is not in `reserved`.
struct local_ports {
	struct port_set reserved;
	unsigned first, last;
};

// Reads the ephemeral port settings of this network namespace. Returns 0 or a negative errno.
int local_ports_read(struct local_ports *out);

// Counts the ports from `first` to `last` that the kernel may pick as ephemeral ports. `range` is
// the text of net.ipv4.ip_local_port_range ("32768\t60999"). `reserved` is the text of
// net.ipv4.ip_local_reserved_ports ("49152-65535,8080", or empty). Malformed text counts as naming
// no port.
unsigned local_ports_overlap(
	const char *range, const char *reserved, uint16_t first, uint16_t last);

// Computes how far to extend the ephemeral range downwards, to make up for newly reserved ports.
// - `first` to `last` is the current ephemeral range.
// - `before` is the old set of reserved ports, and `reserved` is the new set.
//
// Returns the range's new first port, which is `first` if enough ports remain. Returns 0 if even
// the widest range has too few ports.
unsigned local_ports_range_start(const struct port_set *before, const struct port_set *reserved,
	unsigned first, unsigned last);
