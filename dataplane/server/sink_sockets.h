// SPDX-License-Identifier: BSD-3-Clause
// Opens "sink" sockets, which discard everything, on each UDP port of the relay. A dataplane needs
// them if it may not load BPF programs. The kernel then gets a copy of each datagram, and without a
// socket it would answer "port unreachable". The sockets survive a restart (port/lasting.h). Only
// the main lcore calls these functions.
#pragma once

#include "ebpf/load.h"

#include <stdbool.h>

// Opens the sockets. Skips a UDP port that another program has bound. Needs CAP_CHOWN, so call it
// before the process drops its privileges. Returns 0 or a negative errno; -EMFILE if there are more
// ports than open files allowed.
int sink_sockets_open(const struct steer_config *config);
// Returns true if each relayed port from `first` to `last` lies in the range for which the sink
// sockets were opened. Also returns true if the dataplane uses no sink sockets.
bool sink_sockets_have_port(uint16_t first, uint16_t last);
