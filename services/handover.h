// SPDX-License-Identifier: BSD-3-Clause
// Receives connections that relay-front has accepted but not read. The front connects to
// <run>/services.sock, and sends one message for each connection: the descriptor and one byte. The
// byte is 0, or 1 for a tunnel, which has no TLS. If a proxy has named the client, the client's
// struct net_address follows.
#pragma once

#include "lib/net/address.h"

#include <stdint.h>
#include <sys/types.h>
#include <uv.h>

enum { HANDOVER_FRONTS = 4 }; // connections of relay-front; one is usual

// Takes a connection. client: NET_UNSPECIFIED if the client is the socket's peer.
typedef void handover_take(void *context, int fd, const struct net_address *client, bool is_tunnel);

struct handover {
	uv_loop_t *loop;
	handover_take *take;
	void *context;
	uint32_t uid; // the user that may connect, besides root and our own user
	unsigned handles;
	struct handover_socket {
		struct handover *owner;
		uv_poll_t poll;
		int fd;
		bool used;
	} listener, fronts[HANDOVER_FRONTS];
	int next; // listener that replaces one that is being closed; -1: none
};

void handover_open(struct handover *handover, uv_loop_t *loop, handover_take *take, void *context);
// Takes ownership of a listening socket, and closes the previous one.
void handover_listen(struct handover *handover, int listener, uint32_t uid);
// Starts closing all sockets. The caller must run the loop until `handles` is 0.
void handover_close(struct handover *handover);

// Receives a message without blocking. Sets *passed to the attached descriptor, or -1. Returns the
// message's size or a negative errno.
ssize_t handover_receive(int fd, void *out, size_t room, int *passed);
