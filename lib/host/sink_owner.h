// SPDX-License-Identifier: BSD-3-Clause
// Tells how the sockets that hold the dataplane's UDP ports (dataplane/port/udp_holds.h) differ
// from those of other programs in the kernel's list.
//
// A hold is connected to HOLD_REMOTE_PORT of the loopback address. A sink
// (dataplane/server/host/sink_sockets.h) has to take all datagrams of its port, so it cannot be
// connected. It belongs to the user SINK_UID instead.
#pragma once

// Debian assigns this id to no user. It is below 65,536, so it also exists in a container's user
// namespace.
enum { SINK_UID = 65533 };

constexpr unsigned short HOLD_REMOTE_PORT = 9; // discard, RFC 863
