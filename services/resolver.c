// SPDX-License-Identifier: BSD-3-Clause
// See resolver.h.
#include "services/resolver.h"

#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static atomic_int connection = -1; // the loop sets it, and the thread clears it

static void look_up(struct resolver_message *message)
{
	const struct addrinfo hints = {
		.ai_family = message->family == NET_IPV4 ? AF_INET : AF_INET6,
		.ai_socktype = SOCK_DGRAM};
	struct addrinfo *list;

	message->name[sizeof(message->name) - 1] = 0;
	message->count = 0;
	message->error = getaddrinfo(message->name, NULL, &hints, &list);
	if (message->error != 0)
		return;
	for (const struct addrinfo *item = list; item && message->count < RESOLVER_ADDRESSES_MAX;
		item = item->ai_next) {
		const void *found = item->ai_addr;
		uint8_t *out = message->addresses[message->count++];
		if (item->ai_family == AF_INET)
			memcpy(out, &((const struct sockaddr_in *)found)->sin_addr, 4);
		else
			memcpy(out, &((const struct sockaddr_in6 *)found)->sin6_addr, 16);
	}
	freeaddrinfo(list);
}

static void answer(void)
{
	struct resolver_message message;

	while (recv(connection, &message, sizeof(message), 0) == sizeof(message)) {
		look_up(&message);
		if (send(connection, &message, sizeof(message), MSG_NOSIGNAL) < 0)
			break;
	}
}

// Connects on the thread, because a control plane with a full backlog would hold up the loop.
static void *serve(void *address)
{
	if (connect(connection, (const struct sockaddr *)address, sizeof(struct sockaddr_un)) == 0)
		answer();
	close(atomic_exchange(&connection, -1));
	return NULL;
}

void resolver_connect(const char *run)
{
	static struct sockaddr_un address = {.sun_family = AF_UNIX};
	pthread_t thread;

	if (connection >= 0)
		return;
	snprintf(address.sun_path, sizeof(address.sun_path), "%s/" RESOLVER_SOCKET, run);
	if (access(address.sun_path, F_OK) != 0)
		return;
	connection = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	if (connection < 0)
		return;
	if (pthread_create(&thread, NULL, serve, &address) == 0)
		pthread_detach(thread);
	else
		close(atomic_exchange(&connection, -1));
}
