// SPDX-License-Identifier: BSD-3-Clause
// Parses the header of HAProxy's PROXY protocol, versions 1 and 2. No I/O, no state.
#pragma once

#include "lib/net/address.h"

#include <stddef.h>

enum { PROXY_HEADER_MAX = 4096 }; // bytes, with the extensions of version 2

// Both are zero if the proxy names no TCP client, as in a health check. An IPv4-mapped address
// becomes an IPv4 address.
struct proxy_header {
	struct net_endpoint source, destination;
};

// Returns the length of the header with which the bytes begin, and fills *out. Returns 0 if bytes
// are missing, and -EBADMSG if this is no valid header. Skips the extensions of version 2.
[[nodiscard]] int proxy_header_parse(const uint8_t *bytes, size_t count, struct proxy_header *out);
