// SPDX-License-Identifier: BSD-3-Clause
// Translates IPv4 addresses to IPv6 addresses, so that a host on an IPv6-only network can reach
// them (NAT64: RFC 6052, RFC 7050). Any thread may call the functions.
#pragma once

#include "endpoint/endpoint.h"

// Finds the NAT64 prefix in an IPv6 address that DNS has returned for ipv4only.arpa. Returns the
// prefix's length in bits, or 0 if the address has no such prefix.
uint8_t nat64_find(const struct endpoint_transport *address);
// Embeds an IPv4 address in a NAT64 prefix of `length` bits. Keeps the port.
struct endpoint_transport nat64_address(const struct endpoint_transport *prefix, uint8_t length,
	const struct endpoint_transport *v4);
