// SPDX-License-Identifier: BSD-3-Clause
// Credentials by HTTP as a service: carries the messages of front/api/credential_messages.h between
// relay-front and the issuer. The event loop's thread.
#include "controlplane/admin/admin.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/front_control/issuer.h"
#include "controlplane/service.h"
#include "lib/host/daemon_user.h"
#include "lib/host/listener.h"
#include "lib/net/address_text.h"

#include <sodium.h>
#include <sys/socket.h>

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static const char socket_name[] = "credentials.sock";
constexpr mode_t MODE = 0666;        // any user may connect, and is then asked who it is
constexpr unsigned FRONTS = 4;       // one, and during its restart another
constexpr unsigned BATCH = 16;       // messages of a front before TURN's requests get their turn
constexpr uint64_t ABSENT_MS = 5000; // without a front, until the status warns

struct front_link {
	struct credentials *credentials;
	uv_poll_t poll;
	enum : uint8_t { LINK_FREE, LINK_OPEN, LINK_CLOSING } state;
	int fd;
	bool has_settings, lacks_port;
};

struct credentials {
	struct service_context *context;
	struct issuer *issuer;
	uv_poll_t listener;
	int listen; // -1: not yet
	int error;  // errno: why not
	uid_t uid;  // of relay-front
	uint64_t front_seen_ms;
	struct front_link fronts[FRONTS];
};

// ---- a front ----

static void on_closed(uv_handle_t *handle)
{
	struct front_link *front = handle->data;
	front->state = LINK_FREE;
}

static void drop_front(struct front_link *front)
{
	front->state = LINK_CLOSING;
	uv_close((uv_handle_t *)&front->poll, on_closed);
	close(front->fd);
}

static void send_settings(struct front_link *front)
{
	const struct config *config = front->credentials->context->config;
	struct credential_settings settings = {.type = CREDENTIAL_SETTINGS};

	if (config_has_api_key(config)) {
		settings.is_on = 1;
		settings.listen = config->credentials.listen;
	}
	front->has_settings = send(front->fd, &settings, sizeof(settings), MSG_NOSIGNAL) > 0;
}

// If the front takes no answer, its client gets status 503 after a while.
static void answer_request(struct front_link *front, const struct credential_request *request)
{
	const struct credentials *credentials = front->credentials;
	struct credential_answer answer;
	const size_t size = issuer_answer(credentials->issuer, request,
		uv_now(credentials->context->loop), (uint64_t)time(nullptr), &answer);

	send(front->fd, &answer, size, MSG_NOSIGNAL);
	sodium_memzero(&answer, size);
}

static void on_message(uv_poll_t *poll, int status, int)
{
	struct front_link *front = poll->data;
	union {
		struct credential_request request;
		struct credential_report report;
	} in;
	ssize_t size = 1;

	for (unsigned i = 0; i < BATCH && size > 0; i++) {
		size = recv(front->fd, &in, sizeof(in), MSG_TRUNC);
		if (size == sizeof(in.request) && in.request.type == CREDENTIAL_REQUEST)
			answer_request(front, &in.request);
		else if (size == sizeof(in.report) && in.report.type == CREDENTIAL_REPORT)
			front->lacks_port = in.report.lacks_port != 0;
	}
	if (status < 0 || size == 0 || (size < 0 && errno != EAGAIN))
		drop_front(front);
	sodium_memzero(&in, sizeof(in));
}

// ---- the socket ----

static void on_connection(uv_poll_t *poll, int, int)
{
	struct credentials *credentials = poll->data;
	struct front_link *front = credentials->fronts;
	struct ucred peer;
	socklen_t size = sizeof(peer);
	const int fd = accept4(credentials->listen, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);

	if (fd < 0)
		return;
	while (front < credentials->fronts + FRONTS && front->state != LINK_FREE)
		front++;
	if (front == credentials->fronts + FRONTS ||
		getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 ||
		(peer.uid != credentials->uid && peer.uid != 0 && peer.uid != geteuid()) ||
		uv_poll_init(credentials->context->loop, &front->poll, fd) != 0) {
		close(fd);
		return;
	}
	front->credentials = credentials;
	front->poll.data = front;
	front->state = LINK_OPEN;
	front->fd = fd;
	front->lacks_port = false;
	uv_poll_start(&front->poll, UV_READABLE, on_message);
	send_settings(front);
}

static int start_listening(struct credentials *credentials)
{
	const int fd = listener_replace(credentials->context->config->node.run, socket_name, MODE);
	if (fd < 0)
		return fd;
	const int result = uv_poll_init(credentials->context->loop, &credentials->listener, fd);
	if (result < 0) {
		close(fd);
		return result;
	}
	credentials->uid = daemon_user_id("relay-front");
	credentials->listen = fd;
	credentials->listener.data = credentials;
	return uv_poll_start(&credentials->listener, UV_READABLE, on_connection);
}

// The first tick comes when control.sock has shown that no other control plane runs here.
static uint64_t tick(void *self)
{
	struct credentials *credentials = self;
	const uint64_t now_ms = uv_now(credentials->context->loop);

	if (credentials->listen < 0)
		credentials->error = -start_listening(credentials);
	else if (listener_renew(credentials->listen, MODE) > 0)
		uv_poll_start(&credentials->listener, UV_READABLE, on_connection);
	if (credentials->front_seen_ms == 0)
		credentials->front_seen_ms = now_ms;
	for (unsigned i = 0; i < FRONTS; i++) {
		struct front_link *front = &credentials->fronts[i];
		if (front->state != LINK_OPEN)
			continue;
		credentials->front_seen_ms = now_ms;
		if (!front->has_settings)
			send_settings(front);
	}
	return LISTENER_LOOK_MS;
}

// ---- life ----

static int open_credentials(struct service_context *context, void **self, char[SERVICE_ERROR_SIZE])
{
	struct credentials *credentials = calloc(1, sizeof(*credentials));
	if (!credentials)
		return -ENOMEM;
	credentials->context = context;
	credentials->listen = -1;
	credentials->issuer = issuer_create(context->config);
	if (!credentials->issuer) {
		free(credentials);
		return -ENOMEM;
	}
	*self = credentials;
	return 0;
}

static void stop_credentials(void *self)
{
	struct credentials *credentials = self;

	if (credentials->listen >= 0) {
		listener_remove(credentials->context->config->node.run, socket_name);
		uv_close((uv_handle_t *)&credentials->listener, nullptr);
		close(credentials->listen);
	}
	for (unsigned i = 0; i < FRONTS; i++)
		if (credentials->fronts[i].state == LINK_OPEN)
			drop_front(&credentials->fronts[i]);
}

static void free_credentials(void *self)
{
	struct credentials *credentials = self;
	issuer_free(credentials->issuer);
	free(credentials);
}

static void commit(void *self)
{
	struct credentials *credentials = self;

	issuer_reconfigure(credentials->issuer);
	for (unsigned i = 0; i < FRONTS; i++)
		if (credentials->fronts[i].state == LINK_OPEN)
			send_settings(&credentials->fronts[i]);
}

// ---- reports ----

static void counters(const void *self, struct admin_reply *reply)
{
	const struct credentials *credentials = self;
#define TELL(name)                                                                                 \
	admin_reply_counter(reply, ADMIN_COUNTER_SERVICE,                                          \
		issuer_counter(credentials->issuer, ISSUER_COUNTER_##name), #name);
	ISSUER_COUNTERS(TELL)
#undef TELL
}

static void lines(const void *self, struct admin_reply *reply)
{
	const struct credentials *credentials = self;
	const struct issuer *issuer = credentials->issuer;

	if (config_has_api_key(credentials->context->config))
		admin_reply_line(reply, "by HTTP",
			"%" PRIu64 " issued; refused: %" PRIu64 " for a wrong key, %" PRIu64
			" over the rate",
			issuer_counter(issuer, ISSUER_COUNTER_issued),
			issuer_counter(issuer, ISSUER_COUNTER_wrong_keys),
			issuer_counter(issuer, ISSUER_COUNTER_over_rate));
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct credentials *credentials = self;
	const struct config *config = credentials->context->config;
	char text[NET_ENDPOINT_TEXT_SIZE];
	bool has_front = false, lacks_port = false;

	if (!config_has_api_key(config))
		return;
	for (unsigned i = 0; i < FRONTS; i++) {
		const struct front_link *front = &credentials->fronts[i];
		has_front |= front->state == LINK_OPEN;
		lacks_port |= front->state == LINK_OPEN && front->lacks_port;
	}
	if (credentials->error)
		status_warn(warnings, "no credentials are served, because %s/%s cannot be made: %s",
			config->node.run, socket_name, strerror(credentials->error));
	else if (!has_front && credentials->front_seen_ms != 0 &&
		 uv_now(credentials->context->loop) > credentials->front_seen_ms + ABSENT_MS)
		status_warn(warnings, "no credentials are served, because relay-front is not "
				      "connected: run \"systemctl reload-or-restart relay-front\"");
	else if (lacks_port)
		status_warn(warnings,
			"credentials are not served at %s: another program has this port, or the "
			"address is not this machine's; see [credentials] listen",
			net_endpoint_format(&config->credentials.listen, text));
}

const struct service credentials_service = {
	.name = "credentials",
	.what = "the socket for credentials",
	.open = open_credentials,
	.stop = stop_credentials,
	.free = free_credentials,
	.tick = tick,
	.commit = commit,
	.counters = counters,
	.lines = lines,
	.warn = warn,
};
