// SPDX-License-Identifier: BSD-3-Clause
// The user id that owns the dataplane's sink sockets (dataplane/server/sink_sockets.h). These UDP
// sockets discard everything, and only keep the kernel from answering "port unreachable" on the
// relay's ports. Readers of /proc/net/udp use the id to tell these sockets from the sockets of
// other programs.
#pragma once

// Debian assigns this id to no user. It is below 65,536, so it also exists in a container's user
// namespace.
enum { SINK_UID = 65533 };
