// SPDX-License-Identifier: BSD-3-Clause
// Copies a client's HTTP between its TLS session and a server, by a pair of UNIX sockets. The
// server is relay-services, or that of credentials.h. Each direction reads only as fast as its
// other end takes bytes, so a tunnel holds one read at most. Both sockets are edge-triggered and
// have the client's tag.
#include "front/private.h"

#include "front/credentials.h"
#include "front/tls.h"

#include <sodium.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { RECORD_SIZE = 16 * 1024, BUFFER_SIZE = 32 * 1024 }; // the kernel doubles a buffer's size

static thread_local uint8_t bytes[TLS_READ_MIN];

// Asks for another event of each socket that is ready now.
static bool arm(struct front *front, struct client *client, bool is_new)
{
	const uint64_t tag = (uint64_t)(uintptr_t)client;
	const uint32_t events = EPOLLIN | EPOLLOUT | EPOLLET;

	client->deadline_ms = front->now_ms + SILENT_MS;
	return front_watch(front, client->tunnel, tag, events, is_new) == 0 &&
	       front_watch(front, client->fd, tag, events, false) == 0;
}

bool tunnel_begin(struct front *front, struct client *client, enum tunnel_server server,
	const uint8_t *request, size_t length)
{
	const bool to_services = server == TUNNEL_SERVICES;
	const enum front_counter busy = to_services ? FRONT_COUNT_services_busy : FRONT_COUNT_none;
	const int size = BUFFER_SIZE;
	int ends[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) {
		clients_end(front, client, busy);
		return true;
	}
	for (unsigned i = 0; i < 2; i++)
		setsockopt(ends[i], SOL_SOCKET, SO_SNDBUF, &size, sizeof(size));
	const int given =
		to_services ? services_give(front, client, ends[1]) : credentials_give(ends[1]);
	close(ends[1]);
	if (given == -ENOTCONN) {
		close(ends[0]);
		return false;
	}
	client->state = CLIENT_TUNNEL;
	client->tunnel = ends[0];
	if (given == 0 && client_keep(client, request, length) && arm(front, client, true))
		count(front, to_services ? FRONT_COUNT_to_services : FRONT_COUNT_pages);
	else
		clients_end(front, client, busy);
	return true;
}

// Moves bytes towards the server. Returns how many, 0 at the end, or a negative errno.
static ssize_t copy_request(struct client *client)
{
	if (!client->partial) {
		const ssize_t length = client_read(client, bytes, sizeof(bytes));
		if (length <= 0)
			return length;
		const bool kept = client_keep(client, bytes, (size_t)length);
		sodium_memzero(bytes, (size_t)length);
		if (!kept)
			return -ENOMEM;
	}
	ssize_t sent = send(client->tunnel, client->partial, client->partial_length, MSG_NOSIGNAL);
	if (sent < 0 && errno == EAGAIN)
		return -EAGAIN;
	if (sent < 0) // the server has closed, and its answer may still wait
		sent = client->partial_length;
	client->partial_length -= (uint32_t)sent;
	memmove(client->partial, client->partial + sent, client->partial_length);
	sodium_memzero(client->partial + client->partial_length, (size_t)sent);
	if (client->partial_length == 0) {
		free(client->partial);
		client->partial = NULL;
	}
	return sent;
}

// Moves bytes towards the client, with the same results.
static ssize_t copy_answer(struct client *client)
{
	ssize_t sent = client->tls ? tls_write(client->tls, bytes, 0) : 0;
	if (sent < 0)
		return sent;
	const ssize_t length = recv(client->tunnel, bytes, RECORD_SIZE, MSG_PEEK);
	if (length <= 0)
		return length < 0 ? -errno : 0;
	sent = client_write(client, bytes, (size_t)length);
	if (sent > 0)
		sent = recv(client->tunnel, bytes, (size_t)sent, 0);
	sodium_memzero(bytes, (size_t)length);
	return sent;
}

void tunnel_ready(struct front *front, struct client *client)
{
	const ssize_t in = copy_request(client), out = copy_answer(client);
	const bool is_open = (in > 0 || in == -EAGAIN) && (out > 0 || out == -EAGAIN);

	if (!is_open || ((in > 0 || out > 0) && !arm(front, client, false)))
		clients_end(front, client, FRONT_COUNT_none);
}
