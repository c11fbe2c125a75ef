// SPDX-License-Identifier: BSD-3-Clause
// See forward_bridge.h.
#include "controlplane/services_control/forward_bridge.h"

#include "controlplane/link/dataplane_link.h"
#include "controlplane/service.h"
#include "services/api/messages.h"

#include <sys/socket.h>
#include <uv.h>

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { BATCH = 64, BUFFER = 1 << 20, MIDDLES_MS = 250 };

struct forward_socket {
	uv_poll_t poll; // first: its address is freed
	int fd;
	uint64_t draw_ms; // until then `middles` is used again, because a draw reads all records
	struct control_middles middles;
};

// Returns 0, also while the trunk is being made, or the reason why the relay is not reached.
static unsigned to_trunk(const struct forward_bridge *bridge, const uint8_t *relay,
	const uint8_t *message, size_t size)
{
	const struct service_forwarding *forwarding = &bridge->context->forwarding;
	struct api_trunk_name trunk = {0};
	struct {
		struct api_trunk_send head;
		uint8_t message[FORWARD_MAX];
	} out;
	const unsigned reason = forwarding->mesh
					? forwarding->reach(forwarding->mesh, relay, &trunk)
					: NATIVE_REFUSED_RELAY_UNKNOWN;
	if (reason != 0 || trunk.generation == 0)
		return reason;
	out.head = (struct api_trunk_send){
		.slot = trunk.slot, .generation = trunk.generation, .length = (uint16_t)size};
	memcpy(out.message, message, size);
	dataplane_link_request_bulk(bridge->context->link, API_TRUNK_SEND, &out,
		(uint32_t)(sizeof(out.head) + size), NULL, NULL);
	return 0;
}

static void to_services(const struct forward_bridge *bridge, const void *message, size_t size)
{
	(void)send(bridge->socket->fd, message, size, MSG_DONTWAIT | MSG_NOSIGNAL);
}

// Overwrites a request's piece with its refusal. Returns the size, or 0 for another message.
static size_t make_refusal(struct control_forward *forward, size_t size, unsigned reason)
{
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	struct trunk_forward piece;
	if (trunk_forward_parse(forward->message, size, &piece) != 0 ||
		piece.kind != FORWARD_REQUEST)
		return 0;
	memcpy(transaction, piece.transaction, sizeof(transaction));
	piece = (struct trunk_forward){
		.transaction = transaction, .kind = FORWARD_REFUSAL, .number = (uint16_t)reason};
	return trunk_forward_build(forward->message, sizeof(forward->message), &piece);
}

static void from_trunk(
	void *context, const struct forward_sender *from, const uint8_t *message, size_t size)
{
	const struct forward_bridge *bridge = context;
	struct control_forward forward = {.type = CONTROL_FORWARD, .other = *from};
	memcpy(forward.message, message, size);
	if (bridge->socket) {
		to_services(bridge, &forward, CONTROL_FORWARD_HEAD + size);
		return;
	}
	size = make_refusal(&forward, size,
		bridge->context->config->services.enabled ? NATIVE_REFUSED_RELAY_SILENT
							  : (unsigned)SERVICES_NOT_SERVED);
	if (size > 0)
		(void)to_trunk(bridge, from->relay, forward.message, size);
}

static void from_services(
	const struct forward_bridge *bridge, struct control_forward *forward, size_t size)
{
	const unsigned reason = to_trunk(bridge, forward->other.relay, forward->message, size);
	size = reason != 0 ? make_refusal(forward, size, reason) : 0;
	if (size > 0)
		to_services(bridge, forward, CONTROL_FORWARD_HEAD + size);
}

static void tell_middles(const struct forward_bridge *bridge)
{
	const struct service_forwarding *forwarding = &bridge->context->forwarding;
	struct control_middles *middles = &bridge->socket->middles;
	const uint64_t now_ms = uv_now(bridge->context->loop);
	middles->type = CONTROL_MIDDLES;
	if (forwarding->mesh && now_ms >= bridge->socket->draw_ms) {
		middles->count =
			forwarding->middles(forwarding->mesh, middles->keys, SERVICES_MIDDLES_MAX);
		bridge->socket->draw_ms = now_ms + MIDDLES_MS;
	}
	to_services(bridge, middles, sizeof(*middles));
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
	struct forward_bridge *bridge = poll->data;
	struct control_forward forward = {0};
	(void)events;
	for (unsigned i = 0; i < BATCH && bridge->socket; i++) {
		const ssize_t size = status < 0 ? 0
						: recv(bridge->socket->fd, &forward,
							  sizeof(forward), MSG_DONTWAIT);
		if (size < 0 && errno == EAGAIN)
			return;
		// relay-services must not send other control messages under the relay's key.
		struct trunk_forward piece;
		if (size > CONTROL_FORWARD_HEAD && forward.type == CONTROL_FORWARD &&
			trunk_forward_parse(
				forward.message, (size_t)size - CONTROL_FORWARD_HEAD, &piece) == 0)
			from_services(bridge, &forward, (size_t)size - CONTROL_FORWARD_HEAD);
		else if (size == sizeof(forward.type) && forward.type == CONTROL_MIDDLES)
			tell_middles(bridge);
		else
			forward_bridge_close(bridge);
	}
}

void forward_bridge_begin(struct forward_bridge *bridge, struct service_context *context)
{
	*bridge = (struct forward_bridge){.context = context};
	context->forwarding.services = bridge;
	context->forwarding.take = from_trunk;
}

int forward_bridge_open(struct forward_bridge *bridge)
{
	const int buffer = BUFFER;
	int pair[2];
	forward_bridge_close(bridge);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0)
		return -1;
	struct forward_socket *own = calloc(1, sizeof(*own));
	if (!own || uv_poll_init(bridge->context->loop, &own->poll, pair[0]) != 0) {
		free(own);
		close(pair[0]);
		close(pair[1]);
		return -1;
	}
	for (unsigned i = 0; i < 2; i++)
		(void)setsockopt(pair[i], SOL_SOCKET, SO_SNDBUF, &buffer, sizeof(buffer));
	own->fd = pair[0];
	own->poll.data = bridge;
	uv_poll_start(&own->poll, UV_READABLE, on_readable);
	bridge->socket = own;
	return pair[1];
}

static void on_closed(uv_handle_t *handle)
{
	free(handle);
}

void forward_bridge_close(struct forward_bridge *bridge)
{
	if (!bridge->socket)
		return;
	uv_close((uv_handle_t *)&bridge->socket->poll, on_closed);
	close(bridge->socket->fd);
	bridge->socket = NULL;
}
