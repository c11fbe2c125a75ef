// SPDX-License-Identifier: BSD-3-Clause
// Sets up the slow path, which the code calls the "door". On this path, kernel UDP sockets receive
// the datagrams that no DPDK port delivers, such as fragmented ones. BPF programs (door.bpf.c)
// direct these datagrams to the sockets, within the current network namespace.
//
// The main lcore does the set-up when the dataplane starts. It needs CAP_BPF and CAP_NET_ADMIN.
#pragma once

#include "ebpf/door_map.h"
#include "ebpf/load.h"

struct steer_door {
	// The BPF link of the sk_lookup program that directs datagrams to the slow path's sockets.
	// The program stays attached while this descriptor is open.
	int link;
	// A UDP socket that discards the clients' datagrams while the dataplane restarts. Without
	// it, the kernel would answer with ICMP "port unreachable". The control plane's process
	// holds `sink` and `link` open during the restart.
	int sink;
	// A BPF filter for AF_PACKET sockets (SO_ATTACH_BPF) that drops GSO packets. No data is
	// lost: the kernel also splits each GSO packet, and delivers its datagrams to the slow
	// path.
	int one;
	struct steer_handles steering;      // the BPF maps that say which UDP ports are the relay's
	struct steer_door_workers *workers; // a mapped BPF map: which worker gets a datagram
};

#define STEER_DOOR_NONE ((struct steer_door){-1, -1, -1, STEER_HANDLES_NONE, NULL})

// Makes the kernel deliver UDP datagrams for the relay's addresses and ports to `sockets`. These
// are bound UDP sockets: first the main thread's, then one for each worker. An IPv6 socket also
// receives IPv4.
//
// Before the call, initialize *door with STEER_DOOR_NONE, and set door->sink to one more bound UDP
// socket.
//
// Returns 0 or a negative errno: -EINVAL on kernels before 5.9, which lack sk_lookup. Call
// steer_door_close even after an error.
[[nodiscard]] int steer_door_open(struct steer_door *door, const int *sockets, unsigned workers,
	const struct steer_config *config);
void steer_door_close(struct steer_door *door);
