// SPDX-License-Identifier: BSD-3-Clause
// relay-front as a service of the control plane: it gets its settings and certificates here, and
// tells how it does. The dataplane learns that it may connect. Without [front] there is no socket.
#include "controlplane/admin/admin.h"
#include "controlplane/admin/counters.h"
#include "controlplane/admin/warnings.h"
#include "front/api/messages.h"
#include "controlplane/front_control/own_certificate.h"
#include "controlplane/front_control/renewal.h"
#include "controlplane/front_control/fronts.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/service.h"
#include "lib/config/difference.h"
#include "lib/host/daemon_user.h"
#include "lib/host/listener.h"
#include "lib/log/advice.h"
#include "lib/metrics/metric.h"

#include <sodium.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define FRONT_USER "relay-front"

enum {
	PATIENCE_MS = 5000, // before a front that is not there is missed
	MODE = 0666,        // any user may connect, and is then asked who it is
};

static const char *const counter_names[] = {
#define COUNTER_NAME(name) #name,
	FRONT_COUNTERS(COUNTER_NAME)
#undef COUNTER_NAME
};

struct front_control {
	struct service_context *context;
	uv_poll_t listener;
	int listen;       // -1: none
	int listen_error; // errno of the last attempt to listen
	bool enabled;     // [front] enabled, as of the last commit
	bool stopped;     // the program ends
	uid_t uid;        // of relay-front
	struct fronts fronts;
	struct own_certificate own;
	struct certificates certificates, next; // next: between prepare and commit
	struct renewal renewal;
};

// ---- certificates ----

static int read_certificates(struct front_control *control, struct certificates *out,
	char trouble[CERTIFICATES_TEXT_SIZE])
{
	const struct config *config = control->context->config;
	trouble[0] = '\0';
	int result = certificates_read(config, out, trouble);
	if (out->count == 0 && certificate_own(config, &control->own, &out->list[0]) == 0) {
		out->count = 1;
		out->list[0].line = CERTIFICATE_OWN;
		certificates_review(out->list, 1);
	}
	return result;
}

// For metrics. Of two for the same name the one that ends first.
static void publish_certificates(const struct front_control *control)
{
	struct service_context *context = control->context;
	context->certificate_count = 0;
	for (unsigned i = 0; i < control->certificates.count; i++) {
		unsigned k = 0;
		const struct service_certificate next = control->certificates.list[i].facts;
		while (k < context->certificate_count &&
			strcmp(context->certificates[k].name, next.name) != 0)
			k++;
		if (k == context->certificate_count)
			context->certificates[context->certificate_count++] = next;
		else if (next.expires_s < context->certificates[k].expires_s)
			context->certificates[k] = next;
	}
}

// ---- the socket ----

static void on_connection(uv_poll_t *poll, int status, int events)
{
	struct front_control *control = poll->data;
	struct ucred peer;
	socklen_t size = sizeof(peer);
	(void)status, (void)events;
	int fd = accept4(control->listen, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (fd < 0)
		return;
	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
		(peer.uid == control->uid || peer.uid == 0 || peer.uid == geteuid()))
		fronts_add(&control->fronts, fd);
	else
		close(fd);
}

// 0 or -errno.
static int start_listening(struct front_control *control)
{
	// The dataplane is told it, also if listening fails.
	control->uid = daemon_user_id(FRONT_USER);
	// control.sock shows that no other control plane runs here.
	const int fd = listener_replace(control->context->config->node.run, "front.sock", MODE);
	if (fd < 0)
		return fd;
	const int result = uv_poll_init(control->context->loop, &control->listener, fd);
	if (result < 0) {
		close(fd);
		return result;
	}
	control->listen = fd;
	control->listener.data = control;
	control->fronts.missed_ms = uv_now(control->context->loop);
	return uv_poll_start(&control->listener, UV_READABLE, on_connection);
}

// Opens the socket if it is wanted and missing. After a failure, the next tick tries again.
static void resume_listening(struct front_control *control)
{
	if (control->context->config->front.enabled && !control->stopped && control->listen < 0 &&
		!uv_is_closing((uv_handle_t *)&control->listener))
		control->listen_error = -start_listening(control);
}

static void listener_closed(uv_handle_t *handle)
{
	struct front_control *control = handle->data;
	memset(handle, 0, sizeof(control->listener));
	resume_listening(control);
}

static void stop_listening(struct front_control *control)
{
	fronts_end(&control->fronts);
	if (control->listen < 0)
		return;
	listener_remove(control->context->config->node.run, "front.sock");
	uv_poll_stop(&control->listener);
	close(control->listen);
	control->listen = -1;
	uv_close((uv_handle_t *)&control->listener, listener_closed);
}

// ---- the dataplane ----

static void tell_dataplane(struct front_control *control)
{
	const struct api_front_serve serve = {
		.on = control->context->config->front.enabled, .uid = control->uid};
	dataplane_link_request(
		control->context->link, API_FRONT_SERVE, &serve, sizeof(serve), NULL, NULL);
}

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	(void)hello, (void)restarted;
	tell_dataplane(self);
}

// ---- life ----

static void free_control(void *self)
{
	struct front_control *control = self;
	certificates_clear(&control->certificates);
	certificates_clear(&control->next);
	sodium_memzero(&control->own, sizeof(control->own));
	free(control);
}

static int open_control(
	struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	struct front_control *control = calloc(1, sizeof(*control));
	if (!control)
		return -ENOMEM;
	control->context = context;
	control->listen = -1;
	fronts_open(&control->fronts, context, &control->certificates);
	*self = control;
	control->enabled = context->config->front.enabled;
	if (!control->enabled)
		return 0;
	// What is wrong with a certificate keeps no client by UDP from being served.
	char trouble[CERTIFICATES_TEXT_SIZE];
	read_certificates(control, &control->certificates, trouble);
	publish_certificates(control);
	int result = start_listening(control);
	if (result < 0) {
		snprintf(error, SERVICE_ERROR_SIZE, "cannot make %s/front.sock: %s",
			context->config->node.run, strerror(-result));
		free_control(control);
	}
	return result;
}

static void stop_control(void *self)
{
	((struct front_control *)self)->stopped = true;
	stop_listening(self);
}

static int prepare(void *self, char error[SERVICE_ERROR_SIZE])
{
	struct front_control *control = self;
	char trouble[CERTIFICATES_TEXT_SIZE];
	const struct config *next = control->context->config;
	if (!next->front.enabled)
		return 0;
	if (read_certificates(control, &control->next, trouble) == 0) {
		if (renewal_reload(&control->certificates, &control->next,
			    control->context->remarks) < 0) {
			certificates_clear(&control->next);
			snprintf(error, SERVICE_ERROR_SIZE, "[front] certificate: out of memory");
			return -ENOMEM;
		}
		// Switched off, the front had none.
		if (control->enabled && !certificates_equal(&control->next, &control->certificates))
			control->context->renewed_key = config_key_find("front", "certificate");
		certificates_warn(&control->next, (uint64_t)time(NULL), control->context->remarks);
		return 0;
	}
	certificates_clear(&control->next);
	snprintf(error, SERVICE_ERROR_SIZE, "[front] certificate: %s", trouble);
	return -EINVAL;
}

static void commit(void *self)
{
	struct front_control *control = self;
	const bool on = control->context->config->front.enabled;
	certificates_clear(&control->certificates);
	control->certificates = control->next;
	control->next = (struct certificates){0};
	publish_certificates(control);
	control->renewal = (struct renewal){0};
	if (!on)
		stop_listening(control);
	resume_listening(control);
	fronts_tell(&control->fronts);
	if (on != control->enabled)
		tell_dataplane(control);
	control->enabled = on;
}

static void abandon(void *self)
{
	struct front_control *control = self;
	certificates_clear(&control->next);
}

// ---- telling ----

static void counters(const void *self, struct admin_reply *reply)
{
	const struct front_control *control = self;
	if (control->listen < 0)
		return;
	admin_reply_counter(reply, ADMIN_COUNTER_SERVICE, fronts_connections(&control->fronts),
		COUNTER_CONNECTIONS);
	for (unsigned i = 0; i < FRONT_COUNTER_COUNT; i++)
		admin_reply_counter(reply, ADMIN_COUNTER_SERVICE, fronts_count(&control->fronts, i),
			"%s", counter_names[i]);
}

static void lines(const void *self, struct admin_reply *reply)
{
	const struct front_control *control = self;
	if (control->fronts.serving)
		admin_reply_line(reply, "connections", "%u by TCP and TLS",
			fronts_connections(&control->fronts));
	// No warning, because a relay for native clients needs no other certificate.
	if (control->certificates.count > 0 &&
		control->certificates.list[0].line == CERTIFICATE_OWN)
		admin_reply_line(
			reply, "certificate", "self-signed; browsers need [front] certificate");
}

static void write_series(const void *self, FILE *out)
{
	const struct front_control *control = self;
	if (control->enabled)
		metric_single(out, METRIC_certificates_missing,
			certificates_missing(&control->certificates));
}

static void warn_port(const struct config *config, const char *key, unsigned number, int error,
	struct warnings *warnings)
{
	const bool is_metrics = number == config->front.metrics.port;
	const bool is_services = config->services.enabled && number == config->services.listen.port;
	if (error == EADDRINUSE && (is_metrics || is_services))
		status_warn_priority(warnings, LOG_ERR,
			"relay-front cannot listen on TCP port %u of [front] %s, because %s also "
			"uses it: change one of the two ports",
			number, key, is_metrics ? "[front] metrics" : "[services] listen");
	else if (error == EADDRINUSE)
		status_warn_priority(warnings, LOG_ERR,
			"relay-front cannot listen on TCP port %u, because another program does: "
			"\"ss -Hltnp sport = :%u\" names it; stop it, or take the port out of "
			"[front] %s",
			number, number, key);
	else if (error)
		status_warn_priority(warnings, LOG_ERR,
			"relay-front cannot listen on TCP port %u: %s%s", number, strerror(error),
			error == EACCES ? ADVICE("; start it with its systemd unit, which grants "
						 "the privilege",
						  "; choose a port above 1023, or run the "
						  "container as root")
					: "");
}

// Counts the connections that have an allocation. The others give way to a new client.
static uint64_t allocations(const struct fronts *fronts)
{
	if (!fronts->serving)
		return 0;
	const uint64_t *counted = fronts->serving->report.counters;
	const uint64_t begun =
		counted[FRONT_COUNT_tcp_allocations] + counted[FRONT_COUNT_tls_allocations];
	const uint64_t ended = counted[FRONT_COUNT_tcp_allocations_ended] +
			       counted[FRONT_COUNT_tls_allocations_ended];
	return begun > ended ? begun - ended : 0;
}

// Returns the first port that relay-front has opened, or else the first configured one.
static uint16_t first_open_port(const struct front_control *control)
{
	const struct config *config = control->context->config;
	for (unsigned i = 0; control->fronts.serving && i < FRONT_PORTS_MAX; i++)
		if (config->front.ports[i] && !control->fronts.serving->report.port_errors[i])
			return (uint16_t)config->front.ports[i];
	return (uint16_t)config->front.ports[0];
}

static void health(const void *self, struct service_health *out)
{
	const struct front_control *control = self;
	const struct service_context *context = control->context;
	const uint64_t now = (uint64_t)time(NULL);
	bool any_valid = false;
	if (!context->config->front.enabled)
		return;
	for (unsigned i = 0; i < control->certificates.count; i++) {
		const struct certificate *one = &control->certificates.list[i];
		any_valid |= one->line != CERTIFICATE_OWN && one->facts.begins_s <= now &&
			     now < one->facts.expires_s;
	}
	out->lacks_front = !control->fronts.serving;
	const bool lacks_certificate = context->config->front.certificate_count > 0 && !any_valid;
	const unsigned files =
		control->fronts.serving ? control->fronts.serving->report.connections_max : 0;
	const bool by_files = files != 0 && files < context->config->front.connections;
	const unsigned most = by_files ? files : context->config->front.connections;
	out->connections.used = allocations(&control->fronts);
	out->connections.most = most;
	out->connections.full = by_files ? "the relay is full: the open files of relay-front"
					 : "the relay is full: [front] connections";
	// The last connections stay free for probes, and for clients that are redirected.
	out->is_crowded = allocations(&control->fronts) >= most - most / 16;
	out->front_port = first_open_port(control);
	if (fronts_are_refused(&control->fronts) || lacks_certificate)
		out->broken |= 1u << SITE_TLS;
	if (fronts_are_refused(&control->fronts))
		out->others = "relay-front refuses its settings";
	else if (lacks_certificate)
		out->others = "no certificate of [front] is valid";
	else if (allocations(&control->fronts) >= most)
		out->others = out->connections.full;
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct front_control *control = self;
	if (!control->context->config->front.enabled)
		return;
	certificates_warn(&control->certificates, (uint64_t)time(NULL), warnings);
	if (fronts_are_refused(&control->fronts))
		status_warn_priority(warnings, LOG_ERR,
			"relay-front does not accept the settings and certificates from "
			"relay-controlplane, as a relay-front before 0.5.0 may: run %s",
			ADVICE_RESTART("relay-front"));
	if (!control->fronts.serving) {
		if (control->listen_error)
			status_warn_priority(warnings, LOG_ERR,
				"clients by TCP and TLS are not served, because front.sock cannot "
				"be made in %s: %s; check that folder",
				control->context->config->node.run,
				strerror(control->listen_error));
		else if (uv_now(control->context->loop) - control->fronts.missed_ms >= PATIENCE_MS)
			status_warn_priority(warnings, LOG_ERR,
				"clients by TCP and TLS are not served, because relay-front does "
				"not run: %s",
				ADVICE_OR_LOG("run systemctl start relay-front"));
		return;
	}
	const struct front_report *report = &control->fronts.serving->report;
	if (report->rings_error && dataplane_link_up(control->context->link))
		status_warn_priority(warnings, LOG_ERR,
			"clients by TCP and TLS are not served, because relay-front cannot reach "
			"the dataplane (%s): if that lasts for over 5 s, restart relay-front; it "
			"must run as %s",
			strerror(report->rings_error), FRONT_USER);
	const unsigned threads = control->context->config->front.threads;
	if (report->threads && report->threads != threads)
		status_warn(warnings,
			"the number of threads in relay-front (%u) differs from [front] threads "
			"(%u): %s",
			report->threads, threads,
			ADVICE("run \"systemctl reload relay-front\", which ends no connection",
				"restart the container"));
	for (unsigned i = 0; i < FRONT_PORTS_MAX; i++)
		warn_port(control->context->config, "port",
			control->context->config->front.ports[i], report->port_errors[i], warnings);
	for (unsigned i = 0; i < FRONT_EXTRA_MAX; i++)
		warn_port(control->context->config, "listen",
			control->context->config->front.listen[i].port, report->extra_errors[i],
			warnings);
}

static uint64_t tick(void *self)
{
	struct front_control *control = self;
	const struct front_process *serving = control->fronts.serving;
	control->context->front_threads = serving ? serving->report.threads : 0;
	resume_listening(control);
	if (control->listen >= 0 && listener_renew(control->listen, MODE) > 0)
		uv_poll_start(&control->listener, UV_READABLE, on_connection);
	if (control->enabled && renewal_look(&control->renewal, control->context->config,
					uv_now(control->context->loop), &control->certificates)) {
		publish_certificates(control);
		fronts_tell(&control->fronts);
	}
	return LISTENER_LOOK_MS;
}

const struct service front_service = {
	.name = "front",
	.what = "the socket of relay-front",
	.open = open_control,
	.stop = stop_control,
	.free = free_control,
	.tick = tick,
	.connected = connected,
	.prepare = prepare,
	.commit = commit,
	.abandon = abandon,
	.counters = counters,
	.lines = lines,
	.series = write_series,
	.warn = warn,
	.health = health,
};
