// SPDX-License-Identifier: BSD-3-Clause
// The main lcore's event loop. It handles the workers' messages, the control socket, link states,
// signals, and the deadline of a drain (a graceful shutdown). It sleeps in epoll when idle, until
// an event or a worker wakes it.
#pragma once

#include "dataplane/server/dataplane.h"
#include "dataplane/server/host/sharing.h"
#include "dataplane/server/requests/api_socket.h"
#include "dataplane/server/ports/watch.h"

struct serve {
	struct dataplane *dataplane;
	struct api_socket api;
	int epoll;
	int signals; // signalfd
	int icmp[2]; // the sockets of icmp_copies.h: IPv4, IPv6; negative: none
	struct watch watch;
	struct sharing sharing;
	// Time (CLOCK_MONOTONIC) of the next check that the files of the dataplane's Unix sockets
	// still exist.
	uint64_t sockets_ms;
	uint64_t links_ms; // time of the next check of the ports' link states
	// True after SIGINT: the dataplane ends all relayed sessions when it exits. SIGTERM leaves
	// this false, so that the next dataplane process can continue the sessions.
	bool stops_for_good;
};

// Creates the epoll set, the doorbell by which workers wake the main lcore, and a signalfd. Blocks
// SIGTERM, SIGINT and SIGHUP, so that they arrive on the signalfd. Returns 0 or a negative errno.
[[nodiscard]] int serve_open(struct serve *serve, struct dataplane *dataplane);
// Opens a TAP interface for each DPDK port that has no kernel interface, such as a PCI NIC. The TAP
// carries non-relay traffic between that port and the kernel. Returns 0, or a negative errno and a
// message.
int serve_exceptions(struct serve *serve, char error[static DATAPLANE_ERROR_SIZE]);
// Opens kernel UDP sockets for datagrams that DPDK does not deliver, such as fragmented ones
// (server/host/host.h). The relay can run without them. If the configured port type is `socket`,
// opens the listening sockets instead. Returns 0, or a negative errno and a message.
int serve_host(struct serve *serve, char error[static DATAPLANE_ERROR_SIZE]);
// Sets what happens to a datagram for an unused UDP port in the range for TURN allocations. The
// relay's BPF programs either drop it or pass it to the kernel, as the setting `unallocated` in
// [guard] says. Call it after serve_host. Returns 0, or a negative errno and a message.
int serve_sharing(struct serve *serve, char error[static DATAPLANE_ERROR_SIZE]);
// Checks for signals during the start, before serve_run reads them. Returns true after SIGTERM or
// SIGINT.
bool serve_interrupted(struct serve *serve);
// Runs the loop. Returns true after SIGTERM or SIGINT, and when a restart is due
// (ports/self_restart.h). Returns false if the DPDK ports are lost. A second signal ends the
// process at once.
bool serve_run(struct serve *serve);
void serve_close(struct serve *serve);
