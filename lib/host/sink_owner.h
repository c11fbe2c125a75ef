// SPDX-License-Identifier: BSD-3-Clause
// Defines the user id that owns the dataplane's sink sockets (dataplane/server/sink_sockets.h).
//
// A sink socket is a UDP socket that discards all that it receives. With AF_PACKET and without BPF,
// the dataplane binds one to each UDP port of the relay. The kernel then sends no ICMP "port
// unreachable". In /proc/net/udp, the user id distinguishes sink sockets from the sockets of other
// programs.
#pragma once

// Debian assigns this id to no user. It is below 65,536, so it also exists in a container's user
// namespace.
enum { SINK_UID = 65533 };
