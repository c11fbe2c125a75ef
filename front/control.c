// SPDX-License-Identifier: BSD-3-Clause
// The control plane: settings and certificates come from there, and it is told how we do. If it
// goes, connections go on, and the last settings count.
#include "front/private.h"
#include "lib/host/descriptor_limit.h"

#include "lib/host/descriptors.h"
#include "edge/blocklist.h"
#include "front/tls.h"
#include "lib/host/listener.h"

#include <sodium.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>

enum { AGAIN_MS = 500, REPORT_MS = 1000 };

static void lose(struct front *front)
{
	if (front->control.fd >= 0)
		close(front->control.fd);
	front->control.fd = -1;
	front->control.is_paced = false;
	front->control.again_ms = front->now_ms + AGAIN_MS;
	tls_store_release(front->control.store);
	front->control.store = NULL;
	front->control.missing = 0;
}

static int connect_to(struct front *front)
{
	front->control.fd = listener_connect(front->run, "front.sock");
	if (front->control.fd < 0)
		return front->control.fd;
	return front_watch(front, front->control.fd, TAG_CONTROL, EPOLLIN, true);
}

// Returns how many connections the limit on open files allows. It is exact when none is left.
static uint32_t connections_max(struct front *front)
{
	const uint32_t live = front->limits->live;
	const int limit = getdtablesize(), next = descriptor_lowest_free();
	if (live == 0)
		front->control.fixed_descriptors = next;
	if (next >= limit)
		return live;
	return MAX(live + 1, (uint32_t)MAX(limit - front->control.fixed_descriptors, 0));
}

static void report(struct front *front)
{
	struct front_report out = {
		.version = FRONT_SETTINGS_VERSION,
		.connections = front->limits->live,
		.takes = FRONT_TAKES,
		.connections_max = connections_max(front),
		.threads = front->threads,
		.rings_error = front->dataplane.error,
		.certificate_error = front->control.certificate_error,
	};
	for (unsigned i = 0; i < FRONT_PORTS_MAX; i++)
		out.port_errors[i] = front->port_errors[i];
	for (unsigned i = 0; i < FRONT_COUNTER_COUNT; i++)
		out.counters[i] = threads_count(front, i);
	memcpy(out.extra_errors, front->extra_errors, sizeof(out.extra_errors));
	front->control.told_ms = front->now_ms;
	if (send(front->control.fd, &out, sizeof(out), MSG_DONTWAIT | MSG_NOSIGNAL) < 0 &&
		errno != EAGAIN)
		lose(front);
}

static void report_sent(struct front *front)
{
	struct control_sent sent;
	for (unsigned i = 0; i < CONTROL_PACE_TICKS * TICK_MS / 1000; i++)
		sent = pacer_tick(&front->limits->pacer);
	if (front->control.is_paced)
		(void)send(front->control.fd, &sent, sizeof(sent), MSG_DONTWAIT | MSG_NOSIGNAL);
}

void front_control_tick(struct front *front)
{
	report_sent(front);
	if (front->control.fd >= 0) {
		if (front->control.whole && front->now_ms - front->control.told_ms >= REPORT_MS)
			report(front);
	} else if (front->now_ms >= front->control.again_ms &&
		   front->handover.state != HANDOVER_LEAVES && connect_to(front) < 0) {
		lose(front);
	}
}

// ---- settings ----

static bool sensible(const struct front_settings *settings)
{
	return settings->version == FRONT_SETTINGS_VERSION &&
	       settings->certificates <= FRONT_CERTIFICATES_MAX &&
	       settings->listen_count <= FRONT_LISTEN_MAX &&
	       settings->port_count <= FRONT_PORTS_MAX &&
	       settings->extra_count <= FRONT_EXTRA_MAX &&
	       settings->proxy_count <= FRONT_PROXIES_MAX &&
	       settings->more_threads < FRONT_THREADS_MAX &&
	       settings->connections <= FRONT_CONNECTIONS_MAX;
}

// All has come: what is new counts from now on.
static void adopt(struct front *front)
{
	const struct front_settings *now = &front->control.settings, *next = &front->control.coming;
	if (now->listen_count != next->listen_count || now->port_count != next->port_count ||
		memcmp(now->ports, next->ports, sizeof(now->ports)) != 0 ||
		memcmp(now->extra, next->extra, sizeof(now->extra)) != 0 ||
		memcmp(now->listen, next->listen, sizeof(now->listen)) != 0)
		accept_close(front);
	front->control.settings = front->control.coming;
	front->control.whole = true;
	tls_store_release(front->tls);
	front->tls = front->control.store;
	front->control.store = NULL;
	if (front->threads == 0)
		threads_start(front, front->control.settings.more_threads + 1u);
	threads_tell(front);
	links_tick(front);
	accept_tick(front); // at once: clients that come meanwhile would be refused
}

static bool begin(struct front *front, const uint8_t *bytes, size_t length)
{
	if (length != sizeof(front->control.coming) && length != FRONT_SETTINGS_FIRST)
		return false;
	front->control.coming = (struct front_settings){0};
	memcpy(&front->control.coming, bytes, length);
	if (!sensible(&front->control.coming))
		return false;
	tls_store_release(front->control.store);
	front->control.store = tls_store_new(front->control.coming.tls13_only);
	front->control.missing = front->control.coming.certificates;
	front->control.certificate_error = 0;
	return front->control.store != NULL;
}

static bool certificate(struct front *front, const char *bytes, size_t length)
{
	struct front_certificate head;
	if (length < sizeof(head))
		return false;
	memcpy(&head, bytes, sizeof(head));
	if (length - sizeof(head) != (size_t)head.chain + head.key)
		return false;
	bytes += sizeof(head);
	int result = tls_store_add(
		front->control.store, bytes, head.chain, bytes + head.chain, head.key);
	if (result < 0)
		front->control.certificate_error = -result;
	front->control.missing--;
	return true;
}

void front_control_ready(struct front *front)
{
	static uint8_t bytes[sizeof(struct front_certificate) + FRONT_PEM_MAX];
	int fds[DESCRIPTORS_MAX];
	unsigned count;
	ssize_t length = descriptors_receive(front->control.fd, bytes, sizeof(bytes), fds, &count);
	if (length == -EAGAIN)
		return;
	if (length == sizeof(struct front_replace) && count == 1) {
		handover_asked(front, fds[0]);
		return;
	}
	if (length == sizeof(uint32_t) && bytes[0] == CONTROL_RULES && count == 1) {
		if (!blocklist_load(fds[0]))
			lose(front);
		return;
	}
	descriptors_close(fds, count);
	struct control_pace pace;
	memcpy(&pace, bytes, sizeof(pace));
	if (length == sizeof(pace) && pace.type == CONTROL_PACE) {
		front->control.is_paced = pace.rate != 0;
		pacer_set(&front->limits->pacer, &pace);
		return;
	}
	bool good = length > 0 &&
		    (front->control.missing > 0 ? certificate(front, (char *)bytes, (size_t)length)
						: begin(front, bytes, (size_t)length));
	sodium_memzero(bytes, sizeof(bytes));
	if (!good)
		lose(front);
	else if (front->control.missing == 0)
		adopt(front);
}
