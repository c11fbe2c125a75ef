// SPDX-License-Identifier: BSD-3-Clause
// See metrics.h. The page is made every ten seconds, and not for each question: what changes more
// often would tell more of single calls.
#include "front/metrics.h"

#include "edge/page.h"
#include "front/probes.h"
#include "front/site_probes.h"
#include "lib/host/clock_ms.h"
#include "lib/host/listener.h"
#include "lib/log/log.h"
#include "lib/metrics/metric.h"
#include "lib/net/address_text.h"
#include "lib/host/descriptors.h"
#include "lib/host/program_version.h"

#include <microhttpd.h>
#include <sodium.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

enum {
	AGAIN_MS = 1000,
	FINDINGS_MS = 500,
	GONE_MS = 3 * METRICS_EVERY_MS, // without a message
	RESTART_MS = 3000, // without a connection; clients repeat their requests for longer
	CONNECTIONS = 16,
	CONNECTIONS_MOST = 2 * CONNECTIONS, // with those that are being ended
	CONNECTION_S = 10,
	PATIENCE = 3, // attempts, for the front before this one to give the port back
};

#define PLAIN      "text/plain; charset=utf-8"
#define PROMETHEUS "text/plain; version=0.0.4; charset=utf-8"

struct metrics {
	const char *run;
	int epoll;
	int control; // -1: none
	uint64_t control_again_ms, informed_until_ms, page_ms, http_again_ms;
	struct net_endpoint serve;     // as the control plane says
	struct MHD_Daemon *http;       // NULL: it does not listen
	unsigned failures;             // to listen there
	int sockets[CONNECTIONS_MOST]; // of its connections, the oldest first
	unsigned socket_count;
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
	// It is copied, and not changed.
	struct MHD_Response *response = MHD_create_response_from_buffer(
		length, (void *)(uintptr_t)text, MHD_RESPMEM_MUST_COPY);
	if (!response)
		return MHD_NO;
	MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, type);
	MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
	enum MHD_Result result = MHD_queue_response(connection, status, response);
	MHD_destroy_response(response);
	return result;
}

static enum MHD_Result say(struct MHD_Connection *connection, unsigned status, const char *text)
{
	char line[METRICS_TROUBLE_SIZE + 2];
	int length = snprintf(line, sizeof(line), "%s\n", text);
	return reply(connection, status, PLAIN, line, (size_t)length);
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

// If there are too many connections, a new one ends the oldest. So silent ones keep nobody out.
static void note_connection(void *context, struct MHD_Connection *connection, void **state,
	enum MHD_ConnectionNotificationCode what)
{
	struct metrics *metrics = context;
	const int fd =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
	int *sockets = metrics->sockets;
	(void)state;
	if (what == MHD_CONNECTION_NOTIFY_STARTED) {
		if (metrics->socket_count >= CONNECTIONS)
			shutdown(sockets[metrics->socket_count - CONNECTIONS], SHUT_RDWR);
		sockets[metrics->socket_count++] = fd;
		return;
	}
	unsigned i = 0;
	while (sockets[i] != fd)
		i++;
	metrics->socket_count--;
	memmove(sockets + i, sockets + i + 1, (metrics->socket_count - i) * sizeof(*sockets));
}

static void stop_http(struct metrics *metrics)
{
	if (metrics->http)
		MHD_stop_daemon(metrics->http);
	metrics->http = NULL;
}

static void note_failure(struct metrics *metrics)
{
	char text[NET_ENDPOINT_TEXT_SIZE];
	if (++metrics->failures == PATIENCE)
		log_say("relay-front", LOG_WARNING,
			"metrics are not served at %s: another program has this port, or the "
			"address is not this machine's; see [front] metrics",
			net_endpoint_format(&metrics->serve, text));
}

// Another program may have the port, such as the front before this one. Then it is tried again.
static void start_http(struct metrics *metrics)
{
	struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(metrics->serve.port)};
	struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(metrics->serve.port)};
	const bool is_v6 = metrics->serve.address.family == NET_IPV6;
	struct epoll_event event = {.events = EPOLLIN};
	memcpy(&v4.sin_addr, metrics->serve.address.bytes, 4);
	memcpy(&v6.sin6_addr, metrics->serve.address.bytes, 16);
	metrics->http_again_ms = clock_ms(CLOCK_MONOTONIC) + AGAIN_MS;
	metrics->http = MHD_start_daemon(MHD_USE_EPOLL | (is_v6 ? MHD_USE_IPv6 : 0),
		metrics->serve.port, NULL, NULL, answer, metrics, MHD_OPTION_SOCK_ADDR,
		is_v6 ? (struct sockaddr *)&v6 : (struct sockaddr *)&v4,
		MHD_OPTION_CONNECTION_LIMIT, (unsigned)CONNECTIONS_MOST,
		MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)CONNECTION_S, MHD_OPTION_NOTIFY_CONNECTION,
		note_connection, metrics, MHD_OPTION_END);
	if (!metrics->http) {
		note_failure(metrics);
		return;
	}
	metrics->failures = 0;
	const union MHD_DaemonInfo *info =
		MHD_get_daemon_info(metrics->http, MHD_DAEMON_INFO_EPOLL_FD);
	if (info)
		epoll_ctl(metrics->epoll, EPOLL_CTL_ADD, info->epoll_fd, &event);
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
	if (!net_endpoint_equal(&metrics->serve, &message->serve)) {
		stop_http(metrics);
		metrics->failures = 0;
	}
	metrics->serve = message->serve;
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
	if (metrics->epoll < 0) {
		free(metrics);
		return NULL;
	}
	probes_open(&metrics->probes, metrics->epoll);
	return metrics;
}

void metrics_close(struct metrics *metrics)
{
	if (!metrics)
		return;
	stop_http(metrics);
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
	if (!metrics->http && metrics->serve.port)
		start_http(metrics);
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
	if (metrics->http)
		MHD_run(metrics->http);
}

void metrics_tick(struct metrics *metrics, const char *refusal)
{
	const uint64_t now = clock_ms(CLOCK_MONOTONIC);
	metrics->refusal = refusal;
	if (metrics->control < 0 && now >= metrics->control_again_ms)
		connect_control(metrics);
	if (now >= metrics->http_again_ms)
		metrics_take_port(metrics);
	probes_tick(&metrics->probes);
	// The control plane's messages come as often.
	if (now - metrics->page_ms >= METRICS_EVERY_MS + AGAIN_MS)
		make_page(metrics);
	metrics_ready(metrics, refusal); // connections that have been silent for too long end
	tick_site(metrics, now);
}
