// SPDX-License-Identifier: BSD-3-Clause
// Makes af_xdp and af_packet ports follow the MTU of their interfaces. A port whose buffers or
// rings have become too small is sent away, and recovery.h opens it again. A port that could not
// return stays open, and gets a warning. Main lcore.
#pragma once

struct dataplane;

// Keeps the workers from sending more by a port than its buffers and rings hold. The AF_XDP driver
// would copy such a packet beyond a buffer's end. Call it before a port that was opened sends.
void interface_mtus_limit(const struct dataplane *dataplane);
// Returns false if the workers could not be started again.
bool interface_mtus_watch(struct dataplane *dataplane);
