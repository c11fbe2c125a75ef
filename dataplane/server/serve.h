// SPDX-License-Identifier: BSD-3-Clause
// The main lcore's event loop. It serves the workers' messages, the control socket, link states,
// the drain deadline and signals. It sleeps in epoll when idle, and a worker's doorbell wakes it.
#pragma once

#include "dataplane/server/sharing.h"
#include "dataplane/server/socket.h"
#include "dataplane/server/unanswered.h"
#include "dataplane/server/watch.h"

struct dataplane;

struct serve {
	struct dataplane *dataplane;
	struct api_socket api;
	int epoll;
	int signals; // signalfd
	struct watch watch;
	struct sharing sharing;
	uint64_t sockets_ms; // time of the next check for deleted socket files
	uint64_t links_ms;   // time of the next check of the ports' link states
	struct unanswered unanswered;
	// True after SIGINT, which ends all calls. After SIGTERM, calls wait for the next
	// dataplane.
	bool stops_for_good;
};

// Creates the epoll set, the doorbell by which workers wake the main lcore, and a signalfd. Blocks
// SIGTERM, SIGINT and SIGHUP, so that they arrive on the signalfd. Returns 0 or a negative errno.
int serve_open(struct serve *serve, struct dataplane *dataplane);
// Opens the exception TAPs of the ports that need one. Returns 0, or a negative errno and a
// message.
int serve_exceptions(struct serve *serve, char error[static SOCKET_ERROR_SIZE]);
// Opens the slow path through the kernel (server/host.h). If the port's type is `socket`, opens its
// listening sockets instead. Returns 0, or a negative errno and the cause. The relay can run
// without the slow path.
int serve_host(struct serve *serve, char error[static SOCKET_ERROR_SIZE]);
// Applies the setting [guard] unallocated, which can leave unallocated relayed ports to the kernel.
// Call it after serve_host. Returns 0, or a negative errno and a message.
int serve_sharing(struct serve *serve, char error[static SOCKET_ERROR_SIZE]);
// Reads pending signals before serve_run. Returns true after SIGTERM or SIGINT.
bool serve_interrupted(struct serve *serve);
// Runs the loop. Returns true after SIGTERM or SIGINT, and false if the ports are lost. A second
// signal ends the process at once.
bool serve_run(struct serve *serve);
void serve_close(struct serve *serve);
