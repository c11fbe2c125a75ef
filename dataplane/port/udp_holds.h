// SPDX-License-Identifier: BSD-3-Clause
// Holds the relay's UDP ports in the kernel. The fast ports take their packets before the kernel
// sees them, so the kernel would give the same UDP port to another program, which then gets
// nothing. A hold is a socket that is bound to the port and never receives. It has neither
// SO_REUSEADDR nor SO_REUSEPORT, so the kernel refuses every other bind, also one to the wildcard
// address. lib/host/sink_owner.h says how to tell a hold from the socket of another program.
//
// Holds survive a restart (lasting.h). `own` is the index of the address among the listen
// addresses.
#pragma once

#include "lib/net/address.h"

// Switches holds on. Without this call, udp_holds_take holds nothing. With `as_sinks`, each hold
// also takes and discards its port's datagrams (server/host/sink_sockets.h). Returns 0 or -ENOMEM.
// Main lcore, before the workers start.
[[nodiscard]] int udp_holds_begin(unsigned addresses, bool as_sinks);

// Holds a port until the process ends. Returns 0, also if it is pinned already, or a negative
// errno. Main lcore, before it drops its privileges.
[[nodiscard]] int udp_holds_pin(unsigned own, const struct net_endpoint *at);

// Holds a relayed port until udp_holds_release. Returns 0, or -EADDRINUSE if another program has
// the port. After any other failure the call matters more than its hold: the function returns 0,
// and udp_holds_failure tells. Only the worker that has claimed the port may call these two.
[[nodiscard]] int udp_holds_take(unsigned own, const struct net_endpoint *at);
void udp_holds_release(unsigned own, uint16_t port);

// Returns the errno of the last relayed port that could not be held, or 0. Any thread.
int udp_holds_failure(void);
