// SPDX-License-Identifier: BSD-3-Clause
// See credentials.h. A whole request waits in a queue, with its connection suspended, until the
// control plane answers. The queue outlives the link, so a short restart of the control plane fails
// no request.
#include "front/credentials.h"

#include "front/credential_form.h"
#include "front/http_port.h"
#include "lib/host/clock_ms.h"
#include "lib/host/descriptors.h"
#include "lib/host/listener.h"
#include "lib/net/socket_endpoint.h"

#include <sodium.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char path[] = "/credentials";
constexpr uint64_t AGAIN_MS = 1000;  // between attempts to connect, while no request waits
constexpr uint64_t ANSWER_MS = 5000; // Janus waits 10 s
constexpr unsigned WINDOW = 8;       // requests at the control plane; their answers fit its socket
constexpr unsigned TUNNELS_BATCH = 16;

struct request {
	struct request *next; // in the queue
	struct MHD_Connection *connection;
	struct credential_form form;
	uint64_t deadline_ms;
	bool is_sent;
	unsigned status;               // 0: not answered yet
	struct MHD_Response *response; // until it is queued
};

struct credentials {
	const char *run;
	int epoll;
	int control; // -1: none
	uint64_t control_again_ms;
	bool told_lacking;
	// Strangers reach only the second one, so they cannot push out local connections.
	struct http_port plain, tunnels;
	struct request *first, *last;
	uint32_t last_id;
};

static atomic_bool is_on; // main thread: writes; all threads: read
// The threads send tunnels to [1], and the main thread takes them from [0]. It is made before any
// other thread, and stays open.
static int inbox[2] = {-1, -1};

// ---- the queue ----

static struct MHD_Response *make_response(unsigned status, const char *text, size_t length)
{
	struct MHD_Response *response = http_port_response(
		status == MHD_HTTP_OK ? "application/json" : HTTP_PORT_PLAIN, text, length);
	if (!response || status == MHD_HTTP_OK)
		return response;
	// So each wrong key costs a stranger a TLS handshake, and the front limits their rate.
	MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
	if (status == MHD_HTTP_TOO_MANY_REQUESTS || status == MHD_HTTP_SERVICE_UNAVAILABLE)
		MHD_add_response_header(response, MHD_HTTP_HEADER_RETRY_AFTER, "1");
	if (status == MHD_HTTP_METHOD_NOT_ALLOWED)
		MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, POST");
	return response;
}

static void finish_first(
	struct credentials *credentials, unsigned status, const char *text, size_t length)
{
	struct request *request = credentials->first;

	credentials->first = request->next;
	request->status = status;
	request->response = make_response(status, text, length);
	MHD_resume_connection(request->connection);
}

// Refuses the requests whose deadline is not after that time.
static void give_up(struct credentials *credentials, uint64_t until_ms)
{
	static const char text[] = "relay-controlplane does not answer; try again later\n";

	while (credentials->first && credentials->first->deadline_ms <= until_ms)
		finish_first(credentials, MHD_HTTP_SERVICE_UNAVAILABLE, text, strlen(text));
}

static void send_requests(struct credentials *credentials)
{
	struct request *request = credentials->control >= 0 ? credentials->first : nullptr;

	for (unsigned i = 0; request && i < WINDOW; i++, request = request->next) {
		const struct credential_request *message = &request->form.request;
		if (!request->is_sent &&
			send(credentials->control, message, sizeof(*message), MSG_NOSIGNAL) < 0)
			return;
		request->is_sent = true;
	}
}

static void enqueue(struct credentials *credentials, struct request *request)
{
	request->form.request.type = CREDENTIAL_REQUEST;
	request->form.request.id = ++credentials->last_id;
	request->deadline_ms = clock_ms(CLOCK_MONOTONIC) + ANSWER_MS;
	if (credentials->first)
		credentials->last->next = request;
	else
		credentials->first = request;
	credentials->last = request;
	MHD_suspend_connection(request->connection);
}

// ---- HTTP ----

static enum MHD_Result refuse(struct MHD_Connection *connection, unsigned status, const char *text)
{
	return http_port_send(connection, status, make_response(status, text, strlen(text)));
}

static enum MHD_Result begin_request(
	struct MHD_Connection *connection, const char *url, const char *method, void **state)
{
	const char *length = MHD_lookup_connection_value(
		connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_CONTENT_LENGTH);

	if (strcmp(url, path) != 0)
		return refuse(connection, MHD_HTTP_NOT_FOUND, "the only path is /credentials\n");
	if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_POST) != 0)
		return refuse(connection, MHD_HTTP_METHOD_NOT_ALLOWED, "expected GET or POST\n");
	if (length && strtoull(length, nullptr, 10) > CREDENTIAL_FORM_MAX)
		return refuse(connection, MHD_HTTP_CONTENT_TOO_LARGE,
			"the body is too long; expected at most 2048 bytes\n");
	struct request *request = calloc(1, sizeof(*request));
	if (!request)
		return MHD_NO;
	request->connection = connection;
	*state = request;
	return MHD_YES;
}

// The library calls with the head, with each piece of the body, when the request is whole, and when
// its connection has been resumed.
static enum MHD_Result answer(void *context, struct MHD_Connection *connection, const char *url,
	const char *method, const char *, const char *upload, size_t *upload_size, void **state)
{
	struct request *request = *state;

	if (!request)
		return begin_request(connection, url, method, state);
	if (*upload_size > 0) {
		const bool fits = credential_form_add(&request->form, upload, *upload_size);
		*upload_size = 0;
		return fits ? MHD_YES : MHD_NO;
	}
	if (request->status != 0) {
		struct MHD_Response *response = request->response;
		request->response = nullptr;
		return http_port_send(connection, request->status, response);
	}
	const char *wrong = credential_form_read(&request->form, connection);
	if (wrong)
		return refuse(connection, MHD_HTTP_BAD_REQUEST, wrong);
	enqueue(context, request);
	return MHD_YES;
}

// The library ends no suspended connection, so the request is not in the queue.
static void end_request(
	void *, struct MHD_Connection *, void **state, enum MHD_RequestTerminationCode)
{
	struct request *request = *state;

	if (!request)
		return;
	if (request->response)
		MHD_destroy_response(request->response);
	sodium_memzero(request, sizeof(*request));
	free(request);
	*state = nullptr;
}

static void take_tunnels(struct credentials *credentials)
{
	int fds[DESCRIPTORS_MAX];
	unsigned count = 0;
	uint8_t byte;

	for (unsigned i = 0; i < TUNNELS_BATCH; i++) {
		if (descriptors_receive(inbox[0], &byte, sizeof(byte), fds, &count) <= 0)
			return;
		if (count > 0)
			http_port_add(&credentials->tunnels, fds[0]);
	}
}

// ---- the control plane ----

static void lose_control(struct credentials *credentials)
{
	descriptors_close(&credentials->control, 1);
	credentials->control_again_ms = clock_ms(CLOCK_MONOTONIC) + AGAIN_MS;
	credentials->told_lacking = false;
	for (struct request *request = credentials->first; request; request = request->next)
		request->is_sent = false;
}

static void connect_control(struct credentials *credentials)
{
	struct epoll_event event = {.events = EPOLLIN};

	credentials->control = listener_connect(credentials->run, "credentials.sock");
	if (credentials->control < 0 ||
		epoll_ctl(credentials->epoll, EPOLL_CTL_ADD, credentials->control, &event) != 0)
		lose_control(credentials);
}

static void adopt(struct credentials *credentials, const struct credential_settings *settings)
{
	is_on = settings->is_on != 0;
	if (credentials->plain.daemon &&
		!net_endpoint_equal(&credentials->plain.at, &settings->listen))
		give_up(credentials, UINT64_MAX);
	http_port_move(&credentials->plain, &settings->listen);
	http_port_take(&credentials->plain);
}

static void receive_control(struct credentials *credentials)
{
	constexpr size_t head = offsetof(struct credential_answer, body);
	union {
		struct credential_settings settings;
		struct credential_answer answer;
	} in;

	for (unsigned i = 0; credentials->control >= 0 && i < WINDOW; i++) {
		const ssize_t result = recv(credentials->control, &in, sizeof(in), 0);
		if (result <= 0) {
			if (result == 0 || errno != EAGAIN)
				lose_control(credentials);
			return;
		}
		const size_t size = (size_t)result;
		if (size == sizeof(in.settings) && in.settings.type == CREDENTIAL_SETTINGS)
			adopt(credentials, &in.settings);
		else if (size > head && in.answer.type == CREDENTIAL_ANSWER && credentials->first &&
			 in.answer.id == credentials->first->form.request.id)
			finish_first(credentials, in.answer.status, in.answer.body, size - head);
		sodium_memzero(&in, size);
	}
}

static void report_port(struct credentials *credentials)
{
	const bool is_lacking = http_port_is_lacking(&credentials->plain);
	const struct credential_report report = {CREDENTIAL_REPORT, is_lacking};

	if (credentials->control >= 0 && is_lacking != credentials->told_lacking &&
		send(credentials->control, &report, sizeof(report), MSG_NOSIGNAL) > 0)
		credentials->told_lacking = is_lacking;
}

// ---- life ----

struct credentials *credentials_open(const char *run, int epoll)
{
	struct epoll_event event = {.events = EPOLLIN};

	if (inbox[0] < 0 &&
		socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, inbox) != 0)
		return nullptr;
	struct credentials *credentials = calloc(1, sizeof(*credentials));
	if (!credentials || epoll_ctl(epoll, EPOLL_CTL_ADD, inbox[0], &event) != 0) {
		free(credentials);
		return nullptr;
	}
	credentials->run = run;
	credentials->epoll = epoll;
	credentials->control = -1;
	credentials->plain = credentials->tunnels = (struct http_port){.what = "credentials",
		.key = "[credentials] listen",
		.epoll = epoll,
		.connections = HTTP_PORT_CONNECTIONS_MAX,
		.answer = answer,
		.completed = end_request,
		.context = credentials};
	return credentials;
}

void credentials_close(struct credentials *credentials)
{
	is_on = false;
	give_up(credentials, UINT64_MAX);
	http_port_stop(&credentials->plain);
	http_port_stop(&credentials->tunnels);
	lose_control(credentials);
	free(credentials);
}

void credentials_take_port(struct credentials *credentials)
{
	http_port_take(&credentials->plain);
}

void credentials_ready(struct credentials *credentials)
{
	receive_control(credentials);
	take_tunnels(credentials);
	http_port_run(&credentials->plain);
	http_port_run(&credentials->tunnels);
	send_requests(credentials);
}

void credentials_tick(struct credentials *credentials)
{
	const uint64_t now_ms = clock_ms(CLOCK_MONOTONIC);

	if (credentials->control < 0 &&
		(credentials->first || now_ms >= credentials->control_again_ms))
		connect_control(credentials);
	http_port_tick(&credentials->plain);
	report_port(credentials);
	receive_control(credentials); // this process may have been paused while the answers came
	give_up(credentials, now_ms);
}

// ---- any thread ----

bool credentials_own_port(int fd, const struct net_address *address)
{
	const struct net_endpoint wanted = {.address = *address, .port = 5349};
	struct sockaddr_storage name;
	socklen_t size = sizeof(name);
	struct net_endpoint at;

	if (!is_on || getsockname(fd, (struct sockaddr *)&name, &size) != 0)
		return false;
	socket_endpoint_read(&name, &at);
	return net_endpoint_equal(&at, &wanted);
}

bool credentials_are_asked(const uint8_t *request, size_t length)
{
	const uint8_t *space = memchr(request, ' ', length);
	const size_t size = strlen(path);

	if (!is_on || !space || length - (size_t)(space - request) < size + 2)
		return false;
	return memcmp(space + 1, path, size) == 0 &&
	       (space[size + 1] == ' ' || space[size + 1] == '?');
}

int credentials_give(int fd)
{
	const uint8_t byte = 0;
	return descriptors_send(inbox[1], &byte, sizeof(byte), &fd, 1);
}
