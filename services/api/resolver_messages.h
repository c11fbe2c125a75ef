// SPDX-License-Identifier: BSD-3-Clause
// Lets the daemon relay-services do DNS look-ups for the control plane, which opens no IP socket.
// They are needed if the configuration gives the relay's public address as a host name (`external`
// in the section [address]). The control plane then listens on <run>/resolver.sock
// (SOCK_SEQPACKET). It sends a struct resolver_message, and relay-services returns it with the
// answer filled in.
#pragma once

#include "lib/net/address.h"

#include <assert.h>

#define RESOLVER_SOCKET "resolver.sock"

enum { RESOLVER_NAME_SIZE = 256, RESOLVER_ADDRESSES_MAX = 16 };

struct resolver_message {
	// Which of the configured listen addresses the look-up is for.
	uint32_t index;
	uint32_t family; // whether to look up IPv4 or IPv6 addresses (enum net_family)
	char name[RESOLVER_NAME_SIZE];
	// relay-services fills in the members from here on.
	int32_t error; // the result of getaddrinfo
	uint32_t count;
	uint8_t addresses[RESOLVER_ADDRESSES_MAX][16];
};
static_assert(sizeof(struct resolver_message) == 528, "crosses a process boundary");
