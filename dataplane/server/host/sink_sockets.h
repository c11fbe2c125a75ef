// SPDX-License-Identifier: BSD-3-Clause
// Keeps the kernel from answering the relay's traffic with ICMP "port unreachable". This is needed
// if the dataplane uses AF_PACKET and lacks the capabilities for BPF, because the kernel's UDP
// stack then sees every datagram too. So this code binds a "sink" socket, which discards
// everything, to each UDP port of the relay. The sockets are holds (port/udp_holds.h). Only
// the main lcore calls these functions.
#pragma once

#include "ebpf/load.h"

// Binds a sink socket to each relayed port of each address; the listen ports have theirs. Skips a
// port that another program has bound. Returns 0 or a negative errno; -EMFILE if the limit on open
// files is too low.
//
// Call it before the process drops its privileges. It needs CAP_CHOWN to give the sockets their own
// user id, which tells them apart from other programs' sockets.
[[nodiscard]] int sink_sockets_open(const struct steer_config *config);
// Returns true if the UDP ports `first` to `last` lie within the port range for TURN allocations
// that was passed to sink_sockets_open. Always returns true if sink_sockets_open was not called.
bool sink_sockets_have_port(uint16_t first, uint16_t last);
