// SPDX-License-Identifier: BSD-3-Clause
// Keeps a TURN client's requests until they are answered. If the dataplane restarts meanwhile, the
// front repeats them, because clients do not retransmit over TCP (RFC 8489 6.2.2). The requests of
// a client lie back to back, the oldest first. stream_next has checked their lengths.
#include "front/private.h"

#include <sodium.h>

#include <stdlib.h>

enum {
	KEPT_MAX = 4096, // bytes of one client; the oldest requests make room
	HEADER = 20,
	TRANSACTION = 8,
};

static size_t size_of(const uint8_t *request)
{
	return HEADER + (size_t)(request[2] << 8 | request[3]);
}

static void forget(struct client *client, size_t at)
{
	const size_t size = size_of(client->requests + at), left = client->requests_length - size;
	memmove(client->requests + at, client->requests + at + size, left - at);
	sodium_memzero(client->requests + left, size);
	client->requests_length = (uint16_t)left;
}

void requests_clear(struct client *client)
{
	if (client->requests)
		sodium_memzero(client->requests, client->requests_length);
	free(client->requests);
	client->requests = NULL;
	client->requests_length = 0;
}

void requests_keep(struct client *client, const uint8_t *request, size_t length)
{
	if (length < HEADER || length > KEPT_MAX || size_of(request) != length)
		return;
	if (!client->requests)
		client->requests = calloc(1, KEPT_MAX);
	if (!client->requests)
		return;
	while (client->requests_length + length > KEPT_MAX)
		forget(client, 0);
	memcpy(client->requests + client->requests_length, request, length);
	client->requests_length += (uint16_t)length;
}

void requests_answered(struct client *client, const uint8_t *response, size_t length)
{
	for (size_t at = 0; length >= HEADER && at < client->requests_length;) {
		if (memcmp(client->requests + at + TRANSACTION, response + TRANSACTION,
			    HEADER - TRANSACTION) == 0)
			forget(client, at);
		else
			at += size_of(client->requests + at);
	}
	if (client->requests_length == 0)
		requests_clear(client);
}

void requests_repeat(struct front *front, const struct client *client)
{
	for (size_t at = 0; at < client->requests_length; at += size_of(client->requests + at))
		links_send(front, client, FRONT_DATAGRAM, client->requests + at,
			(uint32_t)size_of(client->requests + at));
}
