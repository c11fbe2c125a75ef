// SPDX-License-Identifier: BSD-3-Clause
// See metrics.h. The page is made every ten seconds, and not for each question: what changes more
// often would tell more of single calls.
#include "front/metrics.h"

#include "edge/page.h"
#include "front/credentials.h"
#include "front/http_port.h"
#include "front/probes.h"
#include "front/site_probes.h"
#include "lib/host/clock_ms.h"
#include "lib/host/listener.h"
#include "lib/log/log.h"
#include "lib/metrics/metric.h"
#include "lib/host/descriptors.h"
#include "lib/host/program_version.h"

#include <sodium.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum {
	AGAIN_MS = 1000,
	FINDINGS_MS = 500,
	GONE_MS = 3 * METRICS_EVERY_MS, // without a message
	RESTART_MS = 3000, // without a connection; clients repeat their requests for longer
	CONNECTIONS = 16,
};

#define PROMETHEUS "text/plain; version=0.0.4; charset=utf-8"

struct metrics {
	const char *run;
	int epoll;
	int control; // -1: none
	uint64_t control_again_ms, informed_until_ms, page_ms;
	struct http_port http;
	struct credentials *credentials;
	struct probes probes;
	struct site_probes *site; // NULL: this machine is in no site
	uint64_t findings_ms;
	char trouble[METRICS_TROUBLE_SIZE]; // of the control plane's last message
	char *series;                       // the same; NULL: none
	struct metrics_offer offer;         // the same
	const char *refusal;                // why no new client by TCP is served, or NULL
	bool page_is_healthy;
	char *page;
	size_t series_length, page_length;
};

static bool is_informed(const struct metrics *metrics)
{
	return clock_ms(CLOCK_MONOTONIC) < metrics->informed_until_ms;
}

// Returns why the relay is not ready, or NULL.
static const char *trouble(const struct metrics *metrics)
{
	if (!is_informed(metrics))
		return "relay-controlplane does not answer";
	if (metrics->trouble[0])
		return metrics->trouble;
	if (metrics->offer.front && metrics->refusal)
		return metrics->refusal;
	return probes_trouble(&metrics->probes);
}

struct metrics_offer metrics_current_offer(const struct metrics *metrics)
{
	struct metrics_offer offer = metrics->offer;
	if (!is_informed(metrics) ||
		(offer.calls == METRICS_SERVING && probes_trouble(&metrics->probes)))
		offer.calls = METRICS_FAILING;
	return offer;
}

static void make_page(struct metrics *metrics)
{
	char *page = NULL;
	size_t length = 0;
	FILE *out = open_memstream(&page, &length);
	metrics->page_ms = clock_ms(CLOCK_MONOTONIC);
	metrics->page_is_healthy = trouble(metrics) == NULL;
	if (!out)
		return;
	if (metrics->series && is_informed(metrics))
		fwrite(metrics->series, 1, metrics->series_length, out);
	metric_single(out, METRIC_healthy, metrics->page_is_healthy);
	probes_write(&metrics->probes, out);
	if (fclose(out) != 0) {
		free(page);
		return;
	}
	free(metrics->page);
	metrics->page = page;
	metrics->page_length = length;
}

// ---- HTTP ----

static enum MHD_Result reply(struct MHD_Connection *connection, unsigned status, const char *type,
	const char *text, size_t length)
{
	return http_port_send(connection, status, http_port_response(type, text, length));
}

static enum MHD_Result say(struct MHD_Connection *connection, unsigned status, const char *text)
{
	char line[METRICS_TROUBLE_SIZE + 2];
	int length = snprintf(line, sizeof(line), "%s\n", text);
	return reply(connection, status, HTTP_PORT_PLAIN, line, (size_t)length);
}

static enum MHD_Result answer(void *context, struct MHD_Connection *connection, const char *url,
	const char *method, const char *version, const char *upload, size_t *upload_size,
	void **state)
{
	struct metrics *metrics = context;
	(void)version, (void)upload;
	if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0)
		return say(connection, MHD_HTTP_METHOD_NOT_ALLOWED, "expected GET");
	// The library calls once with the head, and again when the request is whole.
	if (!*state) {
		*state = metrics;
		return MHD_YES;
	}
	*upload_size = 0;
	if (strcmp(url, "/live") == 0)
		return say(connection, MHD_HTTP_OK, "live");
	if (strcmp(url, "/ready") == 0) {
		const char *reason = trouble(metrics);
		return say(connection, reason ? MHD_HTTP_SERVICE_UNAVAILABLE : MHD_HTTP_OK,
			reason ? reason : "ready");
	}
	if (strcmp(url, "/metrics") != 0)
		return say(connection, MHD_HTTP_NOT_FOUND,
			"the available paths are /metrics, /live and /ready");
	if (!metrics->page)
		make_page(metrics);
	if (!metrics->page)
		return MHD_NO;
	return reply(connection, MHD_HTTP_OK, PROMETHEUS, metrics->page, metrics->page_length);
}

// ---- the control plane ----

static void lose_control(struct metrics *metrics)
{
	if (metrics->control >= 0)
		close(metrics->control);
	metrics->control = -1;
	metrics->control_again_ms = clock_ms(CLOCK_MONOTONIC) + AGAIN_MS;
	if (metrics->informed_until_ms > clock_ms(CLOCK_MONOTONIC) + RESTART_MS)
		metrics->informed_until_ms = clock_ms(CLOCK_MONOTONIC) + RESTART_MS;
}

static void connect_control(struct metrics *metrics)
{
	struct epoll_event event = {.events = EPOLLIN};
	const struct metrics_hello hello = {METRICS_VERSION, program_version_commit()};
	metrics->control = listener_connect(metrics->run, "metrics.sock");
	if (metrics->control < 0 ||
		send(metrics->control, &hello, sizeof(hello), MSG_NOSIGNAL) < 0 ||
		epoll_ctl(metrics->epoll, EPOLL_CTL_ADD, metrics->control, &event) != 0)
		lose_control(metrics);
}

static bool sensible(const struct metrics_message *message, size_t length)
{
	return length >= sizeof(*message) && message->version == METRICS_VERSION &&
	       message->length == length - sizeof(*message) &&
	       message->relay_count <= METRICS_RELAYS_MAX;
}

// Takes a message over. more: the memfd that came with it, or -1.
static void adopt(struct metrics *metrics, const struct metrics_message *message, int more)
{
	const off_t end = more < 0 ? 0 : lseek(more, 0, SEEK_END);
	const size_t size = end > 0 ? (size_t)end : 0;
	char *series = malloc(message->length + size + 1);
	if (!series)
		return;
	memcpy(series, message->text, message->length);
	free(metrics->series);
	metrics->series = series;
	metrics->series_length = message->length;
	if (size > 0 && pread(more, series + message->length, size, 0) == end)
		metrics->series_length += size;
	memcpy(metrics->trouble, message->trouble, sizeof(metrics->trouble));
	metrics->trouble[sizeof(metrics->trouble) - 1] = 0;
	// The probe may have failed for lack of the control plane, and that cause is gone.
	if (!is_informed(metrics))
		probes_restart(&metrics->probes);
	metrics->offer = message->offer;
	metrics->informed_until_ms = clock_ms(CLOCK_MONOTONIC) + GONE_MS;
	log_limit((int)message->log);
	probes_set(&metrics->probes, message);
	http_port_move(&metrics->http, &message->serve);
	make_page(metrics);
}

static void receive_control(struct metrics *metrics)
{
	static union {
		struct metrics_message message;
		struct site_plan plan;
		uint8_t bytes[sizeof(struct metrics_message) + METRICS_TEXT_MAX];
	} in;
	if (metrics->control < 0)
		return;
	int fds[DESCRIPTORS_MAX];
	unsigned count;
	const ssize_t length = descriptors_receive(metrics->control, &in, sizeof(in), fds, &count);
	if (length == -EAGAIN)
		return;
	if (length == sizeof(in.plan) && in.plan.version == SITE_PROBE_VERSION && metrics->site)
		site_probes_plan(metrics->site, &in.plan, clock_ms(CLOCK_MONOTONIC));
	else if (length > 0 && sensible(&in.message, (size_t)length))
		adopt(metrics, &in.message, count > 0 ? fds[0] : -1);
	else
		lose_control(metrics);
	descriptors_close(fds, count);
	sodium_memzero(&in, sizeof(in.message));
}

// Starts or stops the probes of a site, and tells their findings.
static void tick_site(struct metrics *metrics, uint64_t now)
{
	struct site_findings findings;
	if (!metrics->offer.site) {
		site_probes_close(metrics->site);
		metrics->site = NULL;
	} else if (!metrics->site) {
		metrics->site = site_probes_open(metrics->epoll, &metrics->probes.self);
	}
	page_publish_standing(metrics->site ? site_probes_standing(metrics->site, now)
					    : (struct site_standing){0});
	if (metrics->site)
		page_publish_digests(site_probes_digests(metrics->site));
	if (metrics->site && metrics->refusal)
		site_probes_doubt_tls(metrics->site);
	if (!metrics->site || metrics->control < 0 || now < metrics->findings_ms + FINDINGS_MS)
		return;
	metrics->findings_ms = now;
	site_probes_report(metrics->site, &findings);
	send(metrics->control, &findings, sizeof(findings), MSG_DONTWAIT | MSG_NOSIGNAL);
}

// ---- life ----

struct metrics *metrics_open(const char *run)
{
	struct metrics *metrics = calloc(1, sizeof(*metrics));
	if (!metrics)
		return NULL;
	metrics->run = run;
	metrics->control = -1;
	metrics->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (metrics->epoll >= 0)
		metrics->credentials = credentials_open(run, metrics->epoll);
	if (!metrics->credentials) {
		descriptors_close(&metrics->epoll, 1);
		free(metrics);
		return NULL;
	}
	metrics->http = (struct http_port){.what = "metrics",
		.key = "[front] metrics",
		.epoll = metrics->epoll,
		.connections = CONNECTIONS,
		.answer = answer,
		.context = metrics};
	probes_open(&metrics->probes, metrics->epoll);
	return metrics;
}

void metrics_close(struct metrics *metrics)
{
	if (!metrics)
		return;
	http_port_stop(&metrics->http);
	credentials_close(metrics->credentials);
	lose_control(metrics);
	site_probes_close(metrics->site);
	probes_close(&metrics->probes);
	close(metrics->epoll);
	free(metrics->series);
	free(metrics->page);
	free(metrics);
}

bool metrics_knows_health(const struct metrics *metrics)
{
	return is_informed(metrics) && !probes_pending(&metrics->probes);
}

void metrics_take_port(struct metrics *metrics)
{
	http_port_take(&metrics->http);
	credentials_take_port(metrics->credentials);
}

int metrics_descriptor(const struct metrics *metrics)
{
	return metrics->epoll;
}

void metrics_ready(struct metrics *metrics, const char *refusal)
{
	struct epoll_event edges[SITE_MACHINES_MAX];
	metrics->refusal = refusal;
	if (metrics->site) // takes the edges of its sockets, or the loop would not sleep
		epoll_wait(metrics->epoll, edges, SITE_MACHINES_MAX, 0);
	receive_control(metrics);
	probes_ready(&metrics->probes);
	if (metrics->site)
		site_probes_run(metrics->site, clock_ms(CLOCK_MONOTONIC));
	// The page must agree with /ready.
	if (metrics->page_is_healthy != (trouble(metrics) == NULL))
		make_page(metrics);
	http_port_run(&metrics->http);
	credentials_ready(metrics->credentials);
}

void metrics_tick(struct metrics *metrics, const char *refusal)
{
	const uint64_t now = clock_ms(CLOCK_MONOTONIC);
	metrics->refusal = refusal;
	if (metrics->control < 0 && now >= metrics->control_again_ms)
		connect_control(metrics);
	http_port_tick(&metrics->http);
	credentials_tick(metrics->credentials);
	probes_tick(&metrics->probes);
	// The control plane's messages come as often.
	if (now - metrics->page_ms >= METRICS_EVERY_MS + AGAIN_MS)
		make_page(metrics);
	metrics_ready(metrics, refusal); // connections that have been silent for too long end
	tick_site(metrics, now);
}
