// SPDX-License-Identifier: BSD-3-Clause
// See fronts.h.
#include "controlplane/front_control/fronts.h"

#include "lib/host/descriptors.h"
#include "controlplane/machine/certificates.h"
#include "controlplane/service.h"

#include <sodium.h>

#include <stdlib.h>

static_assert(2 * CERTIFICATE_FILE_MAX <= FRONT_PEM_MAX, "both files fit into a message");

void fronts_open(struct fronts *fronts, struct service_context *context,
	const struct certificates *certificates)
{
	*fronts = (struct fronts){.context = context, .certificates = certificates};
	fronts->missed_ms = uv_now(fronts->context->loop);
	for (unsigned i = 0; i < FRONTS_MAX; i++)
		fronts->list[i].all = fronts;
}

// ---- going ----

static void closed(uv_handle_t *handle)
{
	struct front_process *front = handle->data;
	close(front->fd);
	front->polls = false;
}

static bool is_here(const struct front_process *front)
{
	return front->polls && !uv_is_closing((const uv_handle_t *)&front->poll);
}

// What a front has counted stays counted, and what had begun there has ended.
static void keep_counters(struct fronts *all, const struct front_report *report)
{
	static const enum front_counter pairs[][2] = {
		{FRONT_COUNT_tls_begun, FRONT_COUNT_tls_ended},
		{FRONT_COUNT_tcp_allocations, FRONT_COUNT_tcp_allocations_ended},
		{FRONT_COUNT_tls_allocations, FRONT_COUNT_tls_allocations_ended},
	};
	for (unsigned i = 0; i < FRONT_COUNTER_COUNT; i++)
		all->past[i] += report->counters[i];
	for (unsigned i = 0; i < sizeof(pairs) / sizeof(*pairs); i++)
		all->past[pairs[i][1]] = all->past[pairs[i][0]];
}

enum { BRIEF_MS = 2000, BRIEF_SESSIONS = 4 };

static void note_brief_session(const struct front_process *front)
{
	struct fronts *all = front->all;
	const uint64_t now = uv_now(all->context->loop);
	const bool goes_on = now - front->came_ms < BRIEF_MS && now - all->brief_ms < BRIEF_MS;

	all->brief_sessions = goes_on ? all->brief_sessions + 1 : 0;
	all->brief_ms = now;
}

bool fronts_are_refused(const struct fronts *fronts)
{
	return fronts->brief_sessions >= BRIEF_SESSIONS &&
	       uv_now(fronts->context->loop) - fronts->brief_ms < BRIEF_MS;
}

static void end(struct front_process *front)
{
	struct fronts *all = front->all;
	if (!is_here(front))
		return;
	note_brief_session(front);
	keep_counters(all, &front->report);
	front->report = (struct front_report){0};
	front->pace = (struct pace_bridge){0};
	uv_close((uv_handle_t *)&front->poll, closed);
	if (all->serving != front)
		return;
	all->serving = NULL;
	all->missed_ms = uv_now(all->context->loop);
	for (unsigned i = 0; i < FRONTS_MAX; i++)
		if (is_here(&all->list[i]))
			all->serving = &all->list[i];
}

void fronts_end(struct fronts *fronts)
{
	for (unsigned i = 0; i < FRONTS_MAX; i++)
		end(&fronts->list[i]);
}

// ---- settings ----

static bool send_certificate(int fd, const struct certificate *certificate)
{
	const struct front_certificate head = {
		(uint32_t)certificate->chain_length, (uint32_t)certificate->key_length};
	const size_t length = sizeof(head) + head.chain + head.key;
	uint8_t *message = malloc(length);
	if (!message)
		return false;
	memcpy(message, &head, sizeof(head));
	memcpy(message + sizeof(head), certificate->chain, head.chain);
	memcpy(message + sizeof(head) + head.chain, certificate->key, head.key);
	bool sent = descriptors_send(fd, message, length, NULL, 0) == 0;
	sodium_memzero(message, length);
	free(message);
	return sent;
}

static void tell(struct front_process *front)
{
	const struct config *config = front->all->context->config;
	const struct certificates *certificates = front->all->certificates;
	struct front_settings settings = {
		.version = FRONT_SETTINGS_VERSION,
		.certificates = certificates->count,
		.connections = config->front.connections,
		.prefix_connections = config->front.prefix_connections,
		.listen_count = config->address.listen_count,
		.linger = (uint16_t)config->front.linger,
		.more_threads = (uint16_t)(config->front.threads - 1),
		.tls13_only = config->front.tls13_only,
		.extra_count = (uint16_t)config->front.listen_count,
		.proxy_count = (uint16_t)config->front.proxy_count,
	};
	static_assert((int)CONFIG_LISTEN_MAX == (int)FRONT_LISTEN_MAX &&
			      (int)CONFIG_FRONT_PORTS_MAX == (int)FRONT_PORTS_MAX &&
			      (int)CONFIG_FRONT_LISTEN_MAX == (int)FRONT_EXTRA_MAX &&
			      (int)CONFIG_FRONT_PROXIES_MAX == (int)FRONT_PROXIES_MAX &&
			      (int)CONFIG_CERTIFICATES_MAX == (int)FRONT_CERTIFICATES_MAX,
		"each has room");
	memcpy(settings.listen, config->address.listen, sizeof(settings.listen));
	for (unsigned i = 0; i < settings.listen_count; i++)
		if (config_role_of(config, i) == CONFIG_ROLE_UNLISTED)
			settings.listen[i] = (struct net_address){0};
	memcpy(settings.extra, config->front.listen, sizeof(settings.extra));
	memcpy(settings.proxies, config->front.proxies, sizeof(settings.proxies));
	while (settings.port_count < FRONT_PORTS_MAX && config->front.ports[settings.port_count]) {
		settings.ports[settings.port_count] =
			(uint16_t)config->front.ports[settings.port_count];
		settings.port_count++;
	}
	bool sent = descriptors_send(front->fd, &settings, sizeof(settings), NULL, 0) == 0;
	for (unsigned i = 0; i < certificates->count && sent; i++)
		sent = send_certificate(front->fd, &certificates->list[i]);
	if (!sent || !pace_bridge_announce(&front->pace))
		end(front);
}

void fronts_tell(struct fronts *fronts)
{
	for (unsigned i = 0; i < FRONTS_MAX; i++)
		if (is_here(&fronts->list[i]))
			tell(&fronts->list[i]);
}

// ---- what they say ----

// Introduces it to the other front, by the descriptor of a socket pair's end. If there is none, it
// gets that back. After our restart either front may connect first, so `serving` does not tell.
static void replace(struct front_process *front, const struct front_replace *message, int fd)
{
	static_assert(FRONTS_MAX == 2, "there is only one other front");
	const struct front_process *other = &front->all->list[front == front->all->list];
	if (!is_here(other) || descriptors_send(other->fd, message, sizeof(*message), &fd, 1) != 0)
		descriptors_send(front->fd, message, sizeof(*message), &fd, 1);
	front->all->serving = front;
}

static void take_report(struct front_process *front, const struct front_report *report)
{
	front->report = *report;
	rules_bridge_send(&front->all->context->rules, front->fd, &front->rules);
}

static void on_message(uv_poll_t *poll, int status, int events)
{
	struct front_process *front = poll->data;
	union {
		struct front_report report;
		struct front_replace replace;
		struct control_sent sent;
	} message = {0};
	int fds[DESCRIPTORS_MAX];
	unsigned count = 0;
	(void)events;
	ssize_t length =
		status < 0 ? 0
			   : descriptors_receive(front->fd, &message, sizeof(message), fds, &count);
	if (length == -EAGAIN)
		return;
	if ((length == sizeof(message.report) || length == FRONT_REPORT_FIRST) &&
		message.report.version == FRONT_SETTINGS_VERSION)
		take_report(front, &message.report);
	else if (length == sizeof(message.sent) && message.sent.type == CONTROL_SENT)
		pace_bridge_forward_report(&front->pace, &message.sent);
	else if (length == sizeof(message.replace) && count == 1)
		replace(front, &message.replace, fds[0]);
	else
		end(front);
	descriptors_close(fds, count);
}

void fronts_add(struct fronts *fronts, int fd)
{
	const int room = 1 << 20;
	struct front_process *front = fronts->list;
	while (front < fronts->list + FRONTS_MAX && front->polls)
		front++;
	// It tries again until one of them has gone.
	if (front == fronts->list + FRONTS_MAX ||
		uv_poll_init(fronts->context->loop, &front->poll, fd) != 0) {
		close(fd);
		return;
	}
	setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &room, sizeof(room));
	front->fd = fd;
	front->polls = true;
	front->rules = 0;
	front->pace = (struct pace_bridge){.context = fronts->context, .fd = fd};
	front->came_ms = uv_now(fronts->context->loop);
	front->poll.data = front;
	if (!fronts->serving)
		fronts->serving = front;
	uv_poll_start(&front->poll, UV_READABLE, on_message);
	tell(front);
}

// ---- telling ----

uint64_t fronts_count(const struct fronts *fronts, enum front_counter counter)
{
	uint64_t sum = fronts->past[counter];
	for (unsigned i = 0; i < FRONTS_MAX; i++)
		sum += fronts->list[i].report.counters[counter];
	return sum;
}

uint32_t fronts_connections(const struct fronts *fronts)
{
	uint32_t sum = 0;
	for (unsigned i = 0; i < FRONTS_MAX; i++)
		sum += fronts->list[i].report.connections;
	return sum;
}
