// SPDX-License-Identifier: BSD-3-Clause
// Looks up host names for relay-controlplane, which opens no IP socket. The control plane listens
// on <run>/resolver.sock (SOCK_SEQPACKET) while [address] external has a name. Each message comes
// back with its answer filled in.
#pragma once

#include "lib/net/address.h"

#include <assert.h>

#define RESOLVER_SOCKET "resolver.sock"

enum { RESOLVER_NAME_SIZE = 256, RESOLVER_ADDRESSES_MAX = 16 };

struct resolver_message {
	uint32_t index;  // of the listen address
	uint32_t family; // enum net_family
	char name[RESOLVER_NAME_SIZE];
	// The answer.
	int32_t error; // of getaddrinfo
	uint32_t count;
	uint8_t addresses[RESOLVER_ADDRESSES_MAX][16];
};
static_assert(sizeof(struct resolver_message) == 528, "crosses a process boundary");

// Connects to the socket in the folder `run`, unless it is connected or there is no socket. A
// thread answers until the control plane hangs up. The event loop calls this every second.
void resolver_connect(const char *run);
