// SPDX-License-Identifier: BSD-3-Clause
// Metrics as a service of the control plane: every ten seconds it asks the others what relayctl
// could ask, makes series of the answers, and sends them to relay-front, which serves them. At
// debug it also writes to the log what was decided.
#include "controlplane/admin/admin.h"
#include "controlplane/admin/warnings.h"
#include "front/api/metrics_messages.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/metrics/health.h"
#include "controlplane/metrics/limits.h"
#include "controlplane/metrics/series.h"
#include "lib/host/clock_ms.h"
#include "lib/log/log.h"
#include "lib/host/daemon_user.h"
#include "lib/host/listener.h"
#include "controlplane/metrics/tenant_series.h"
#include "lib/host/descriptors.h"

#include <sodium.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
	FRONTS = 4,  // one, and during its restart another
	MODE = 0666, // any user may connect, and is then asked who it is
	ROOM = 1 << 20,
	FINDINGS_MAX = 256, // that one tick reads
	AGAIN_MS = 1000,
	REPORTS_MS = 3000, // until relay-front and relay-services have reported their counters
	HUNG_MS = 3000,    // without an answer of the dataplane
	SOON_MS = 100,     // until what has changed is told
};

// In this order, as the status says whether there is a dataplane.
static const uint32_t questions[] = {ADMIN_STATUS, ADMIN_STATS, ADMIN_WORKERS, ADMIN_PORTS};
enum { QUESTIONS = sizeof(questions) / sizeof(*questions) };

struct metrics {
	struct service_context *context;
	uv_poll_t listener;
	int listen; // -1: not yet
	int error;  // errno: why not
	uint64_t listen_again_ms;
	int fronts[FRONTS]; // -1: none
	uint32_t commits[FRONTS];
	uid_t uid; // of relay-front
	bool stopped, asking, again;
	unsigned asked; // which question is being answered
	uint64_t due_ms, looked_ms;
	double elapsed_s;
	uint8_t told[sizeof(struct metrics_message)]; // the last message, with length 0
	struct series_facts facts;
	struct series_totals before; // of the last look
	struct limits limits;
	struct series_totals reading; // for the limits
	bool is_reading;
	uint64_t read_due_ms;
	uint64_t skip_until_ms; // the counters hold refusals from before our start; 0: they do not
};

// ---- to relay-front ----

static void send_to_fronts(struct metrics *metrics, const struct metrics_message *message)
{
	const size_t length = sizeof(*message) + message->length;
	int tenants = tenant_series_open(metrics->context->tenants);
	for (unsigned i = 0; i < FRONTS; i++) {
		int *fd = &metrics->fronts[i];
		const int result =
			*fd < 0 ? 0
				: descriptors_send(*fd, message, length, &tenants, tenants >= 0);
		if (result != 0 && result != -EAGAIN)
			descriptors_close(fd, 1);
	}
	descriptors_close(&tenants, 1);
}

static void tell_fronts(struct metrics *metrics)
{
	const struct service_context *context = metrics->context;
	char *text = NULL;
	size_t length = 0;
	FILE *out = open_memstream(&text, &length);
	if (!out)
		return;
	series_write(&metrics->facts, context->certificates, context->certificate_count, out);
	limits_write(&metrics->limits, out);
	context->write_series(context->node, out);
	if (fclose(out) == 0 && length <= METRICS_TEXT_MAX) {
		struct metrics_message *message = malloc(sizeof(*message) + length);
		if (message) {
			health_describe(context, &metrics->facts, message);
			memcpy(metrics->told, message, sizeof(metrics->told));
			message->length = (uint32_t)length;
			memcpy(message->text, text, length);
			send_to_fronts(metrics, message);
			sodium_memzero(message, sizeof(*message));
			free(message);
		}
	}
	free(text);
}

// Tells a change of health at once. The series stay those of the last look.
static void follow_health(struct metrics *metrics)
{
	struct metrics_message now;
	health_describe(metrics->context, &metrics->facts, &now);
	if (memcmp(&now, metrics->told, sizeof(metrics->told)) != 0)
		tell_fronts(metrics);
	sodium_memzero(&now, sizeof(now));
}

// Reads what a front has sent, and answers its newest findings.
static void receive_from_front(struct metrics *metrics, unsigned place)
{
	const struct service_context *context = metrics->context;
	int *fd = &metrics->fronts[place];
	union {
		struct metrics_hello hello;
		struct site_findings findings;
	} in;
	struct site_findings findings = {0};
	struct site_plan plan;
	ssize_t size = 1;
	for (unsigned count = 0; count < FINDINGS_MAX && size > 0; count++) {
		size = recv(*fd, &in, sizeof(in), MSG_DONTWAIT);
		if (size == sizeof(in.hello) && in.hello.version == METRICS_VERSION)
			metrics->commits[place] = in.hello.commit;
		if (size == sizeof(findings))
			findings = in.findings;
	}
	if (size == 0) {
		descriptors_close(fd, 1);
	} else if (findings.version == SITE_PROBE_VERSION &&
		   findings.machine_count <= SITE_MACHINES_MAX) {
		context->take_findings(context->site, &findings, &plan);
		send(*fd, &plan, sizeof(plan), MSG_DONTWAIT | MSG_NOSIGNAL);
		sodium_memzero(&plan, sizeof(plan));
	}
}

// A front that was replaced has left this socket, so only one that takes new clients counts.
static void receive_from_fronts(struct metrics *metrics)
{
	struct service_context *context = metrics->context;
	for (unsigned i = 0; i < FRONTS; i++) {
		if (metrics->fronts[i] >= 0)
			receive_from_front(metrics, i);
		if (metrics->fronts[i] >= 0)
			context->programs[SERVICE_PROGRAM_FRONT] = (struct service_program){
				metrics->commits[i], uv_now(context->loop)};
	}
}

// ---- limits ----

static void take_counter(void *self, const void *item, uint32_t size, int result)
{
	struct metrics *metrics = self;
	(void)size;
	if (item) {
		series_add(&metrics->reading, item);
		return;
	}
	metrics->is_reading = false;
	if (result == 0 && metrics->skip_until_ms) {
		limits_skip(&metrics->limits, &metrics->reading);
		if (clock_ms(CLOCK_MONOTONIC) >= metrics->skip_until_ms)
			metrics->skip_until_ms = 0;
	}
	limits_count(&metrics->limits, metrics->context->config,
		result == 0 ? &metrics->reading : NULL, clock_ms(CLOCK_MONOTONIC));
}

static void read_limits(void *self)
{
	struct metrics *metrics = self;
	const struct service_context *context = metrics->context;
	if (metrics->is_reading || metrics->stopped)
		return;
	metrics->read_due_ms =
		clock_ms(CLOCK_MONOTONIC) + (metrics->skip_until_ms ? AGAIN_MS : METRICS_EVERY_MS);
	metrics->reading.count = metrics->reading.next = 0;
	metrics->is_reading = true;
	if (context->ask(context->node, ADMIN_STATS, take_counter, metrics) != 0)
		metrics->is_reading = false;
}

// ---- looking ----

static void tell_decision(void *context, uint64_t times, const char *what)
{
	(void)context;
	log_say("relay-controlplane", LOG_DEBUG, "in the last 10 s: %s (%" PRIu64 ")", what, times);
}

static void finish(struct metrics *metrics)
{
	metrics->asking = false;
	if (metrics->stopped)
		return;
	if (metrics->context->config->node.log == LOG_DEBUG && metrics->before.count)
		series_decisions(&metrics->before, &metrics->facts.totals, tell_decision, NULL);
	tell_fronts(metrics);
	metrics->before = metrics->facts.totals;
	if (metrics->again)
		metrics->due_ms = 0;
	metrics->again = false;
}

static void ask_next(struct metrics *metrics);

static void take(void *self, const void *item, uint32_t size, int result)
{
	struct metrics *metrics = self;
	struct series_facts *facts = &metrics->facts;
	(void)size, (void)result;
	if (!item) {
		metrics->asked++;
		ask_next(metrics);
		return;
	}
	switch (questions[metrics->asked]) {
	case ADMIN_STATUS:
		facts->status = *(const struct admin_status *)item;
		break;
	case ADMIN_STATS:
		series_add(&facts->totals, item);
		break;
	case ADMIN_WORKERS:
		series_add_worker(facts, item, metrics->elapsed_s);
		break;
	default:
		facts->port_up |= ((const struct api_port *)item)->up != 0;
	}
}

static void ask_next(struct metrics *metrics)
{
	const struct service_context *context = metrics->context;
	while (metrics->asked < QUESTIONS && !metrics->stopped) {
		if (context->ask(context->node, questions[metrics->asked], take, metrics) == 0)
			return;
		metrics->asked++;
	}
	finish(metrics);
}

static void gauges_answered(void *context, const struct dataplane_answer *answer)
{
	struct metrics *metrics = context;
	if (answer->result == 0 && answer->size == sizeof(metrics->facts.gauges))
		memcpy(&metrics->facts.gauges, answer->payload, answer->size);
}

static void look(struct metrics *metrics)
{
	const uint64_t now = clock_ms(CLOCK_MONOTONIC);
	metrics->elapsed_s = metrics->looked_ms ? (double)(now - metrics->looked_ms) / 1000 : 0;
	metrics->looked_ms = now;
	metrics->due_ms = now + METRICS_EVERY_MS;
	metrics->asking = true;
	metrics->asked = 0;
	metrics->facts.totals.count = metrics->facts.totals.next = 0;
	metrics->facts.port_up = false;
	metrics->facts.reload_failed = metrics->context->reload_failed;
	dataplane_link_request(
		metrics->context->link, API_GAUGES, NULL, 0, gauges_answered, metrics);
	ask_next(metrics);
}

// Something has changed that cannot wait for the next look.
static void hurry(struct metrics *metrics)
{
	metrics->again = metrics->asking;
	if (!metrics->asking)
		metrics->due_ms = 0;
}

static int start_listening(struct metrics *metrics);
static void on_connection(uv_poll_t *poll, int status, int events);

// The first tick comes when control.sock has shown that no other control plane runs here.
static uint64_t tick(void *self)
{
	struct metrics *metrics = self;
	const uint64_t now = clock_ms(CLOCK_MONOTONIC);
	if (metrics->listen < 0 && now >= metrics->listen_again_ms) {
		metrics->listen_again_ms = now + AGAIN_MS;
		metrics->error = -start_listening(metrics);
	}
	if (metrics->listen >= 0 && now >= metrics->listen_again_ms) {
		metrics->listen_again_ms = now + LISTENER_LOOK_MS;
		if (listener_renew(metrics->listen, MODE) > 0)
			uv_poll_start(&metrics->listener, UV_READABLE, on_connection);
	}
	const struct config *config = metrics->context->config;
	const bool is_in_site = config_own_count(config) < config->address.listen_count;
	bool wanted = is_in_site || config->node.log == LOG_DEBUG;
	for (unsigned i = 0; i < FRONTS; i++)
		wanted |= metrics->fronts[i] >= 0;
	if (metrics->facts.reload_failed != metrics->context->reload_failed)
		hurry(metrics);
	if (wanted && !metrics->asking && now >= metrics->due_ms)
		look(metrics);
	else if (wanted && !metrics->asking)
		follow_health(metrics);
	if (is_in_site && !metrics->asking) {
		metrics->context->unfit = health_unfit(metrics->context, &metrics->facts);
		metrics->context->drains = metrics->facts.status.state == ADMIN_STATE_DRAINING;
	} else if (is_in_site && now >= metrics->looked_ms + HUNG_MS) {
		metrics->context->unfit = "relay-dataplane does not answer";
	}
	receive_from_fronts(metrics);
	if (now >= metrics->read_due_ms)
		read_limits(metrics);
	return SOON_MS;
}

// ---- the socket ----

static void on_connection(uv_poll_t *poll, int status, int events)
{
	struct metrics *metrics = poll->data;
	struct ucred peer;
	socklen_t size = sizeof(peer);
	const int room = ROOM;
	unsigned place = 0;
	(void)status, (void)events;
	int fd = accept4(metrics->listen, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (fd < 0)
		return;
	while (place < FRONTS && metrics->fronts[place] >= 0)
		place++;
	if (place == FRONTS || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 ||
		(peer.uid != metrics->uid && peer.uid != 0 && peer.uid != geteuid())) {
		close(fd);
		return;
	}
	setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &room, sizeof(room));
	metrics->fronts[place] = fd;
	metrics->commits[place] = 0;
	hurry(metrics);
}

static int start_listening(struct metrics *metrics)
{
	metrics->uid = daemon_user_id("relay-front");
	const int fd = listener_replace(metrics->context->config->node.run, "metrics.sock", MODE);
	if (fd < 0)
		return fd;
	const int result = uv_poll_init(metrics->context->loop, &metrics->listener, fd);
	if (result < 0) {
		close(fd);
		return result;
	}
	metrics->listen = fd;
	metrics->listener.data = metrics;
	return uv_poll_start(&metrics->listener, UV_READABLE, on_connection);
}

// ---- life ----

static int open_metrics(
	struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	(void)error;
	struct metrics *metrics = calloc(1, sizeof(*metrics));
	if (!metrics)
		return -ENOMEM;
	metrics->context = context;
	metrics->listen = -1;
	for (unsigned i = 0; i < FRONTS; i++)
		metrics->fronts[i] = -1;
	*self = metrics;
	return 0;
}

static void stop_metrics(void *self)
{
	struct metrics *metrics = self;
	metrics->stopped = true;
	sodium_memzero(metrics->told, sizeof(metrics->told));
	if (metrics->listen >= 0) {
		listener_remove(metrics->context->config->node.run, "metrics.sock");
		uv_close((uv_handle_t *)&metrics->listener, NULL);
		close(metrics->listen);
	}
	for (unsigned i = 0; i < FRONTS; i++)
		if (metrics->fronts[i] >= 0)
			close(metrics->fronts[i]);
}

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	struct metrics *metrics = self;
	(void)restarted;
	const bool is_first = metrics->facts.dataplane_start_s == 0;
	if (is_first && hello->uptime_ms / LIMITS_MINUTE_MS >= LIMITS_MINUTES)
		metrics->read_due_ms = metrics->skip_until_ms =
			clock_ms(CLOCK_MONOTONIC) + REPORTS_MS;
	metrics->facts.dataplane_start_s = (uint64_t)time(NULL) - hello->uptime_ms / 1000;
	hurry(metrics);
}

static void disconnected(void *self)
{
	hurry(self);
}

static void drain(void *self, bool on)
{
	(void)on;
	hurry(self);
}

static void commit(void *self)
{
	hurry(self);
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct metrics *metrics = self;
	limits_warn(&metrics->limits, warnings);
	if (metrics->error)
		status_warn(warnings,
			"there are no metrics, because %s/metrics.sock cannot be made: %s",
			metrics->context->config->node.run, strerror(metrics->error));
}

const struct service metrics_service = {
	.name = "metrics",
	.what = "the socket for metrics",
	.open = open_metrics,
	.stop = stop_metrics,
	.free = free,
	.tick = tick,
	.connected = connected,
	.disconnected = disconnected,
	.drain = drain,
	.commit = commit,
	.before_status = read_limits,
	.warn = warn,
};
