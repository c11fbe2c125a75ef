// SPDX-License-Identifier: BSD-3-Clause
// See fronts.h.
#include "controlplane/front_control/fronts.h"

#include "lib/host/descriptors.h"
#include "controlplane/machine/certificates.h"
#include "controlplane/service.h"

#include <sodium.h>

#include <stdlib.h>

static_assert(2 * CERTIFICATE_FILE_MAX <= FRONT_PEM_MAX, "both files fit into a message");

static uint64_t now_ms(const struct visitors *visitors)
{
	return uv_now(visitors->context->loop);
}

void visitors_open(struct visitors *visitors, struct service_context *context,
	const struct certificates *certificates)
{
	*visitors = (struct visitors){.context = context, .certificates = certificates};
	visitors->missed_ms = now_ms(visitors);
	for (unsigned i = 0; i < VISITORS_MAX; i++)
		visitors->list[i].all = visitors;
}

// ---- going ----

static void closed(uv_handle_t *handle)
{
	struct visitor *visitor = handle->data;
	close(visitor->fd);
	visitor->polls = false;
}

static bool is_here(const struct visitor *visitor)
{
	return visitor->polls && !uv_is_closing((const uv_handle_t *)&visitor->poll);
}

// What a front has counted stays counted, and what had begun there has ended.
static void keep_counters(struct visitors *all, const struct front_report *report)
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

enum { BRIEF_MS = 2000, BRIEF_VISITS = 4 };

static void note_brief_visit(const struct visitor *visitor)
{
	struct visitors *all = visitor->all;
	const uint64_t now = now_ms(all);
	const bool goes_on = now - visitor->came_ms < BRIEF_MS && now - all->brief_ms < BRIEF_MS;

	all->brief_visits = goes_on ? all->brief_visits + 1 : 0;
	all->brief_ms = now;
}

bool visitors_are_refused(const struct visitors *visitors)
{
	return visitors->brief_visits >= BRIEF_VISITS &&
	       now_ms(visitors) - visitors->brief_ms < BRIEF_MS;
}

static void end(struct visitor *visitor)
{
	struct visitors *all = visitor->all;
	if (!is_here(visitor))
		return;
	note_brief_visit(visitor);
	keep_counters(all, &visitor->report);
	visitor->report = (struct front_report){0};
	visitor->pace = (struct pace_bridge){0};
	uv_close((uv_handle_t *)&visitor->poll, closed);
	if (all->serving != visitor)
		return;
	all->serving = NULL;
	all->missed_ms = now_ms(all);
	for (unsigned i = 0; i < VISITORS_MAX; i++)
		if (is_here(&all->list[i]))
			all->serving = &all->list[i];
}

void visitors_end(struct visitors *visitors)
{
	for (unsigned i = 0; i < VISITORS_MAX; i++)
		end(&visitors->list[i]);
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

static void tell(struct visitor *visitor)
{
	const struct config *config = visitor->all->context->config;
	const struct certificates *certificates = visitor->all->certificates;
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
	memcpy(settings.extra, config->front.listen, sizeof(settings.extra));
	memcpy(settings.proxies, config->front.proxies, sizeof(settings.proxies));
	while (settings.port_count < FRONT_PORTS_MAX && config->front.ports[settings.port_count]) {
		settings.ports[settings.port_count] =
			(uint16_t)config->front.ports[settings.port_count];
		settings.port_count++;
	}
	const size_t length =
		front_message_length(&settings, FRONT_SETTINGS_FIRST, sizeof(settings));
	bool sent = descriptors_send(visitor->fd, &settings, length, NULL, 0) == 0;
	for (unsigned i = 0; i < certificates->count && sent; i++)
		sent = send_certificate(visitor->fd, &certificates->list[i]);
	if (!sent || !pace_bridge_announce(&visitor->pace))
		end(visitor);
}

void visitors_tell(struct visitors *visitors)
{
	for (unsigned i = 0; i < VISITORS_MAX; i++)
		if (is_here(&visitors->list[i]))
			tell(&visitors->list[i]);
}

// ---- what they say ----

// Introduces it to the other front, by the descriptor of a socket pair's end. If there is none, it
// gets that back. After our restart either front may connect first, so `serving` does not tell.
static void replace(struct visitor *visitor, const struct front_replace *message, int fd)
{
	static_assert(VISITORS_MAX == 2, "there is only one other front");
	const struct visitor *other = &visitor->all->list[visitor == visitor->all->list];
	if (!is_here(other) || descriptors_send(other->fd, message, sizeof(*message), &fd, 1) != 0)
		descriptors_send(visitor->fd, message, sizeof(*message), &fd, 1);
	visitor->all->serving = visitor;
}

static void take_report(struct visitor *visitor, const struct front_report *report)
{
	visitor->report = *report;
	if (report->takes & DESK_HELLO_RULES)
		rules_bridge_send(&visitor->all->context->rules, visitor->fd, &visitor->rules);
	if (!report->takes || visitor->pace.context)
		return;
	visitor->pace = (struct pace_bridge){.context = visitor->all->context, .fd = visitor->fd};
	if (!pace_bridge_announce(&visitor->pace))
		end(visitor);
}

static void on_message(uv_poll_t *poll, int status, int events)
{
	struct visitor *visitor = poll->data;
	union {
		struct front_report report;
		struct front_replace replace;
		struct desk_sent sent;
	} message = {0};
	int fds[DESCRIPTORS_MAX];
	unsigned count = 0;
	(void)events;
	ssize_t length = status < 0 ? 0
				    : descriptors_receive(
					      visitor->fd, &message, sizeof(message), fds, &count);
	if (length == -EAGAIN)
		return;
	if ((length == sizeof(message.report) || length == FRONT_REPORT_FIRST) &&
		message.report.version == FRONT_SETTINGS_VERSION)
		take_report(visitor, &message.report);
	else if (length == sizeof(message.sent) && message.sent.type == DESK_SENT)
		pace_bridge_forward_report(&visitor->pace, &message.sent);
	else if (length == sizeof(message.replace) && count == 1)
		replace(visitor, &message.replace, fds[0]);
	else
		end(visitor);
	descriptors_close(fds, count);
}

void visitors_add(struct visitors *visitors, int fd)
{
	const int room = 1 << 20;
	struct visitor *visitor = visitors->list;
	while (visitor < visitors->list + VISITORS_MAX && visitor->polls)
		visitor++;
	// It tries again until one of them has gone.
	if (visitor == visitors->list + VISITORS_MAX ||
		uv_poll_init(visitors->context->loop, &visitor->poll, fd) != 0) {
		close(fd);
		return;
	}
	setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &room, sizeof(room));
	visitor->fd = fd;
	visitor->polls = true;
	visitor->rules = 0;
	visitor->came_ms = now_ms(visitors);
	visitor->poll.data = visitor;
	if (!visitors->serving)
		visitors->serving = visitor;
	uv_poll_start(&visitor->poll, UV_READABLE, on_message);
	tell(visitor);
}

// ---- telling ----

uint64_t visitors_count(const struct visitors *visitors, enum front_counter counter)
{
	uint64_t sum = visitors->past[counter];
	for (unsigned i = 0; i < VISITORS_MAX; i++)
		sum += visitors->list[i].report.counters[counter];
	return sum;
}

uint32_t visitors_connections(const struct visitors *visitors)
{
	uint32_t sum = 0;
	for (unsigned i = 0; i < VISITORS_MAX; i++)
		sum += visitors->list[i].report.connections;
	return sum;
}
