// SPDX-License-Identifier: BSD-3-Clause
// The user id that owns the dataplane's sink sockets (dataplane/server/sink_sockets.h). Readers of
// /proc/net/udp use it to tell these sockets from the sockets of other programs.
#pragma once

// Debian gives this id to no user, and a container's 65,536 ids include it.
enum { SINK_UID = 65533 };
