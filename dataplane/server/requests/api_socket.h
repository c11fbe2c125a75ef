// SPDX-License-Identifier: BSD-3-Clause
// Listens on <run>/dataplane.sock, checks who connects, and does the I/O for the connections
// (connection.h). Main lcore; never blocks.
//
// There are only CONNECTIONS_MAX slots, and a starting control plane must always get one. A
// connection that sends no hello within SOCKET_HELLO_MS is closed. If all slots are taken, a
// process with control rights evicts the connection that has been idle longest, except the control
// connection.
#pragma once

#include "dataplane/server/connection.h"
#include "lib/config/config.h"

#include <stdint.h>

enum { SOCKET_ERROR_SIZE = 512, SOCKET_HELLO_MS = 5000 };

struct api_socket {
	struct api_server server;
	char path[sizeof("/dataplane.sock") + CONFIG_PATH_SIZE];
	int run;    // directory descriptor that carries the lock of this instance
	int listen; // -1: not yet
	int epoll;  // serve.c's
	unsigned socket_group;
	bool lost; // the socket file cannot be recreated, and this was logged
};

void socket_init(struct api_socket *api, struct dataplane *dataplane);
// Locks the run directory for this instance. Returns -EADDRINUSE if another instance holds it.
int socket_claim(
	struct api_socket *api, const struct config *config, char error[static SOCKET_ERROR_SIZE]);
// Creates the socket file (0660), in the place of one that a dead instance left, and listens.
int socket_listen(struct api_socket *api, char error[static SOCKET_ERROR_SIZE]);
// Closes connections, removes the file.
void socket_close(struct api_socket *api);

// epoll's data.u64 for the listening socket and for connections (their serial).
enum { SOCKET_EPOLL_LISTEN = 0 };

// Accepts the pending connections.
void socket_accept(struct api_socket *api);
// Handles the epoll events of the connection with this serial.
void socket_ready(struct api_socket *api, uint64_t serial, uint32_t events);
// Resumes requests that waited for queue space or command slots, sends output, and closes finished
// connections.
void socket_work(struct api_socket *api);
struct connection *socket_connection(struct api_socket *api, uint64_t serial);
// Recreates the run folder and the socket if they were deleted. Returns false if they are still
// missing.
bool socket_keep(struct api_socket *api, const struct config *config);
