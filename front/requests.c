// SPDX-License-Identifier: BSD-3-Clause
// Retransmits a TURN client's requests until they are answered. The relay drops requests in a
// restart and at its limits, but a client by TCP sends each only once (RFC 8489 6.2.2). The relay
// takes a repeat as it takes one by UDP, so it has no second effect. The client gets only the
// first answer. The client's thread calls these functions.
#include "front/private.h"

#include "lib/net/number.h"
#include "lib/wire/stun.h"

#include <sodium.h>

#include <stdlib.h>

enum {
	KEPT_MAX = 32 * 1024, // bytes of one client; the oldest requests make room
	COST_MIN = 256,       // of a request, so that the list stays short
	PAUSE_FIRST_MS = 500,
	PAUSE_MAX_MS = 2000,
	TRANSACTION_AT = STUN_HEADER_LENGTH - STUN_TRANSACTION_LENGTH,
};
static_assert((int)STREAM_DATAGRAM_MAX <= (int)KEPT_MAX, "each request fits");

enum request_state : uint8_t {
	REQUEST_SENT,
	REQUEST_REPEATED,
	REQUEST_ANSWERED, // after a repeat, so further answers may come
};

struct kept_request {
	struct kept_request *next; // a later one
	uint64_t due_ms;           // of the next repeat
	uint64_t until_ms;         // when it is forgotten
	uint16_t pause_ms, length;
	enum request_state state;
	uint8_t bytes[] __attribute__((counted_by(length)));
};

static uint16_t cost_of(size_t length)
{
	return length > COST_MIN ? (uint16_t)length : COST_MIN;
}

static void forget(struct client *client, struct kept_request **link)
{
	struct kept_request *request = *link;
	*link = request->next;
	client->requests_cost -= cost_of(request->length);
	sodium_memzero(request, sizeof(*request) + request->length);
	free(request);
}

// Returns the link to the request with this message's transaction, or the list's last link.
static struct kept_request **find(struct client *client, const uint8_t *message)
{
	struct kept_request **link = &client->requests;
	while (*link && memcmp((*link)->bytes + TRANSACTION_AT, message + TRANSACTION_AT,
				STUN_TRANSACTION_LENGTH) != 0)
		link = &(*link)->next;
	return link;
}

// The relay ignores malformed requests and other methods (RFC 8489 6.3).
static bool earns_answer(const uint8_t *bytes, size_t length)
{
	struct stun_message m;
	return stun_parse(bytes, length, &m) == 0 && m.class == STUN_REQUEST &&
	       (m.method == STUN_BINDING || m.method == STUN_ALLOCATE || m.method == STUN_REFRESH ||
		       m.method == STUN_CREATE_PERMISSION || m.method == STUN_CHANNEL_BIND);
}

void requests_clear(struct client *client)
{
	while (client->requests)
		forget(client, &client->requests);
}

void requests_keep(struct client *client, const uint8_t *bytes, size_t length, uint64_t now_ms)
{
	if (!earns_answer(bytes, length))
		return;
	// A client that uses a transaction ID again waits for another answer.
	struct kept_request **earlier = find(client, bytes);
	if (*earlier)
		forget(client, earlier);
	while (client->requests && client->requests_cost + cost_of(length) > KEPT_MAX)
		forget(client, &client->requests);
	struct kept_request *request = malloc(sizeof(*request) + length);
	if (!request)
		return;
	*request = (struct kept_request){.due_ms = now_ms + PAUSE_FIRST_MS,
		.until_ms = now_ms + REQUEST_MS,
		.pause_ms = PAUSE_FIRST_MS,
		.length = (uint16_t)length};
	memcpy(request->bytes, bytes, length);
	*find(client, bytes) = request;
	client->requests_cost += cost_of(length);
}

bool requests_note_answer(
	struct client *client, const uint8_t *response, size_t length, uint64_t now_ms)
{
	if (length < STUN_HEADER_LENGTH)
		return true;
	struct kept_request **link = find(client, response), *request = *link;
	if (!request)
		return true;
	if (request->state == REQUEST_ANSWERED)
		return false;
	if (request->state == REQUEST_SENT) {
		forget(client, link);
		return true;
	}
	request->state = REQUEST_ANSWERED;
	request->until_ms = now_ms + REQUEST_MS;
	sodium_memzero(request->bytes + STUN_HEADER_LENGTH, request->length - STUN_HEADER_LENGTH);
	return true;
}

void requests_repeat(struct front *front, struct client *client)
{
	for (struct kept_request **link = &client->requests; *link;) {
		struct kept_request *request = *link;
		if (front->now_ms >= request->until_ms) {
			forget(client, link);
			continue;
		}
		if (request->state != REQUEST_ANSWERED && front->now_ms >= request->due_ms &&
			links_have_room(front, client) &&
			links_send(
				front, client, FRONT_DATAGRAM, request->bytes, request->length)) {
			request->state = REQUEST_REPEATED;
			request->pause_ms =
				(uint16_t)number_min(2u * request->pause_ms, PAUSE_MAX_MS);
			request->due_ms = front->now_ms + request->pause_ms;
		}
		link = &request->next;
	}
}
