// SPDX-License-Identifier: BSD-3-Clause
// Keeps the kernel from answering the relay's traffic with ICMP "port unreachable". This is needed
// if the dataplane uses AF_PACKET and lacks the capabilities for BPF, because the kernel's UDP
// stack then sees every datagram too. So this code binds a "sink" socket, which discards
// everything, to each UDP port of the relay. The sockets survive a restart (port/lasting.h). Only
// the main lcore calls these functions.
#pragma once

#include "ebpf/load.h"

#include <stdbool.h>

// Opens the sockets. Skips a UDP port that another program has bound. Needs CAP_CHOWN, so call it
// before the process drops its privileges. Returns 0 or a negative errno; -EMFILE if there are more
// ports than open files allowed.
int sink_sockets_open(const struct steer_config *config);
// Checks whether the relay may use the UDP ports `first` to `last` for TURN allocations. They must
// lie in the range for which sink sockets were opened. Without sink sockets, any range is allowed.
bool sink_sockets_have_port(uint16_t first, uint16_t last);
