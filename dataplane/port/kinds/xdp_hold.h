// SPDX-License-Identifier: BSD-3-Clause
// Tells when the kernel has let go of a closed af_xdp port's buffers. Until then, a zero-copy NIC
// may write to them. Linux takes them from the driver in a work queue, which first needs the RTNL
// lock (xp_release_deferred). The reset of any NIC may hold that lock for seconds.
//
// The same step frees the interface's queue for another socket. So a bind to that queue fails with
// EBUSY for just as long as the driver has the buffers.
//
// The threads of port.h call these functions.
#pragma once

#include "dataplane/port/port.h"

// Returns true if the driver receives into the buffers of this AF_XDP socket.
bool xdp_is_zero_copy(int fd);
// Returns what the kernel holds of a port. Call it before the port is closed.
struct port_hold xdp_hold_of(const struct port *port);
// Waits about a second at most, and also while another task has the RTNL lock. Clears the bits of
// the queues that are free, and returns true if all are.
bool xdp_hold_wait(struct port_hold *hold);
