// SPDX-License-Identifier: BSD-3-Clause
// One UDP socket on each port of the relay, for a dataplane that may not load BPF programs. Then
// the kernel gets a copy of each datagram, and without a socket it would answer "port unreachable".
// The sockets queue nothing, and outlast the process (port/lasting.h). Main lcore.
#pragma once

#include "ebpf/load.h"

#include <stdbool.h>

// Opens the sockets. Skips a port that another program has. Needs CAP_CHOWN, so call it before the
// sandbox. Returns 0 or a negative errno; -EMFILE if there are more ports than open files allowed.
int sink_sockets_open(const struct steer_config *config);
// Returns false if sink sockets are in use, and were not opened for all of these relayed ports.
bool sink_sockets_cover(uint16_t first, uint16_t last);
