// SPDX-License-Identifier: BSD-3-Clause
// The owner of the dataplane's sink sockets (dataplane/server/sink_sockets.h). By it,
// readers of /proc/net/udp tell them from the sockets of other programs.
#pragma once

// Debian gives this id to no user, and a container's 65,536 ids include it.
enum { SINK_UID = 65533 };
