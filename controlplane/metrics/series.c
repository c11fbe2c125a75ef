// SPDX-License-Identifier: BSD-3-Clause
// See series.h.
#include "controlplane/metrics/series.h"

#include "controlplane/turn/turn.h"
#include "front/api/messages.h"
#include "lib/metrics/metric.h"
#include "lib/wire/push_errors.h"
#include "services/api/messages.h"
#include "services/api/push_messages.h"

#include <string.h>

// ---- gathering ----

static void add(struct series_totals *totals, const struct api_counter *counter)
{
	// Each worker tells the same ones in the same order.
	for (size_t i = 0; i < totals->count; i++) {
		struct api_counter *at = &totals->list[(totals->next + i) % totals->count];
		if (at->kind != counter->kind ||
			strncmp(at->name, counter->name, sizeof(at->name)) != 0)
			continue;
		at->value += counter->value;
		totals->next = (size_t)(at - totals->list) + 1;
		return;
	}
	if (totals->count == SERIES_TOTALS_MAX)
		return;
	totals->list[totals->count++] = *counter;
	totals->list[totals->count - 1].name[sizeof(counter->name) - 1] = 0;
	totals->next = totals->count;
}

void series_add(struct series_totals *totals, const struct api_counter *counter)
{
	struct api_counter drop = {.kind = API_COUNTER_DROP, .value = counter->value};
	const char *reason = counter_early_drop(counter);
	if (reason)
		strcpy(drop.name, reason);
	add(totals, reason ? &drop : counter);
}

void series_add_worker(
	struct series_facts *facts, const struct api_worker *worker, double elapsed_s)
{
	if (worker->worker >= SERIES_WORKERS_MAX)
		return;
	struct series_worker *at = &facts->workers[worker->worker];
	const uint64_t busy = worker->busy_cycles - at->busy_cycles;
	const uint64_t idle = worker->idle_cycles - at->idle_cycles;
	const bool restarted =
		worker->busy_cycles < at->busy_cycles || worker->idle_cycles < at->idle_cycles;
	at->turns = elapsed_s == 0 || restarted || busy + idle > 0;
	if (elapsed_s > 0 && !restarted && busy + idle > 0) {
		const double share = (double)busy / (double)(busy + idle);
		at->busy_s += elapsed_s * share;
		at->idle_s += elapsed_s * (1 - share);
	}
	at->busy_cycles = worker->busy_cycles;
	at->idle_cycles = worker->idle_cycles;
	if (worker->worker >= facts->worker_count)
		facts->worker_count = worker->worker + 1u;
}

const char *series_trouble(const struct series_facts *facts)
{
	if (facts->status.state == ADMIN_STATE_UNREACHABLE)
		return "relay-dataplane does not answer";
	if (facts->status.state == ADMIN_STATE_DRAINING)
		return "the relay is draining";
	if (!facts->port_up)
		return "no network port is up";
	for (unsigned i = 0; i < facts->worker_count; i++)
		if (!facts->workers[i].turns)
			return "a worker of relay-dataplane hangs";
	return NULL;
}

const struct api_counter *series_find(const struct series_totals *totals, struct counter_name name)
{
	for (size_t i = 0; i < totals->count; i++)
		if (counter_is(&totals->list[i], name))
			return &totals->list[i];
	return nullptr;
}

uint64_t series_value(const struct series_totals *totals, struct counter_name name)
{
	const struct api_counter *counter = series_find(totals, name);
	return counter ? counter->value : 0;
}

// ---- writing ----

// The value of a counter in the totals `t`.
#define FRONT(name)        series_value(t, COUNTER_FRONT(name))
#define STORE(name)        series_value(t, COUNTER_SERVICES(name))
#define TURN(name)         series_value(t, COUNTER_TURN(name))
#define EVENT(name)        series_value(t, COUNTER_EVENT(name))
#define NATIVE(name)       series_value(t, COUNTER_NATIVE(name))
#define UNLISTED(kind, as) series_value(t, (struct counter_name){kind, as})

static uint64_t less(uint64_t all, uint64_t part)
{
	return all > part ? all - part : 0;
}

static void write_clients(const struct series_facts *facts, FILE *out)
{
	const struct admin_status *status = &facts->status;
	const struct series_totals *t = &facts->totals;
	const uint64_t tcp = less(FRONT(tcp_allocations), FRONT(tcp_allocations_ended));
	const uint64_t tls = less(FRONT(tls_allocations), FRONT(tls_allocations_ended));
	const uint64_t open = UNLISTED(ADMIN_COUNTER_SERVICE, "front_" COUNTER_CONNECTIONS);
	const uint64_t secret = less(FRONT(tls_begun), FRONT(tls_ended));
	const uint64_t ipv4 = status->relay_ports_ipv4 ? status->relay_ports_ipv4 - 1 : 0;
	struct metric m = metric_begin(out, METRIC_allocations);
	metric_value(m, less(status->allocations, tcp + tls), "udp");
	metric_value(m, tcp, "tcp");
	metric_value(m, tls, "tls");
	metric_single(out, METRIC_allocations_max, status->allocations_max);
	m = metric_begin(out, METRIC_relayed_ports_free);
	metric_value(m, ipv4, "ipv4");
	metric_value(m, less(status->relay_ports_free, ipv4), "ipv6");
	metric_single(out, METRIC_leases, status->registration.leases);
	metric_single(out, METRIC_handles, status->registration.handles);
	metric_single(out, METRIC_rooms, less(NATIVE(rooms_begun), NATIVE(rooms_ended)));
	metric_single(out, METRIC_room_seats, less(NATIVE(seats_taken), NATIVE(seats_freed)));
	m = metric_begin(out, METRIC_connections);
	metric_value(m, less(open, secret), "tcp");
	metric_value(m, secret, "tls");
	if (STORE(disk_bytes))
		metric_value(m, STORE(connections), "https");
	m = metric_begin(out, METRIC_handshakes_total);
	metric_value(m, FRONT(handshakes), "done");
	metric_value(m, FRONT(handshakes_failed), "failed");
	metric_single(out, METRIC_slow_reader_drops_total, FRONT(slow_reader_drops));
}

static void write_directions(FILE *out, enum metric_name name, uint64_t away, uint64_t back)
{
	const struct metric m = metric_begin(out, name);
	metric_value(m, away, "to_peer");
	metric_value(m, back, "to_client");
}

static void write_traffic(const struct series_facts *facts, FILE *out)
{
	const struct admin_status *s = &facts->status;
	write_directions(
		out, METRIC_relayed_packets_total, s->to_peer_packets, s->to_client_packets);
	write_directions(out, METRIC_relayed_bytes_total, s->to_peer_bytes, s->to_client_bytes);
	const struct metric m = metric_begin(out, METRIC_dropped_packets_total);
	for (size_t i = 0; i < facts->totals.count; i++) {
		const struct api_counter *counter = &facts->totals.list[i];
		if (counter->kind == API_COUNTER_DROP)
			metric_value(m, counter->value, counter->name);
	}
}

static void write_requests(const struct series_totals *t, FILE *out)
{
	// A method's other counters have a code in place of "ok".
	static const struct counter_name methods[] = {COUNTER_TURN(allocate_ok),
		COUNTER_TURN(refresh_ok), COUNTER_TURN(create_permission_ok),
		COUNTER_TURN(channel_bind_ok)};
	char method[32];
	struct metric m = metric_begin(out, METRIC_requests_total);
	metric_value(m, EVENT(binding_replies), "binding", "ok");
	metric_value(m, EVENT(binding_errors), "binding", "error");
	for (size_t i = 0; i < t->count; i++)
		for (size_t k = 0; k < sizeof(methods) / sizeof(*methods); k++) {
			const size_t length = strlen(methods[k].text) - strlen("ok");
			const char *name = t->list[i].name;
			if (t->list[i].kind != methods[k].kind ||
				strncmp(name, methods[k].text, length) != 0)
				continue;
			snprintf(method, sizeof(method), "%.*s", (int)length - 1, name);
			metric_value(m, t->list[i].value, method, name + length);
		}
	m = metric_begin(out, METRIC_credentials_refused_total);
	metric_value(m, TURN(wrong_passwords), "password");
	metric_value(m, TURN(expired_credentials), "expired");
	metric_value(m, TURN(unknown_names), "name");
}

static void write_workers(const struct series_facts *facts, FILE *out)
{
	const struct metric m = metric_begin(out, METRIC_worker_seconds_total);
	for (unsigned i = 0; i < facts->worker_count; i++) {
		char worker[12];
		snprintf(worker, sizeof(worker), "%u", i);
		metric_seconds(m, facts->workers[i].busy_s, METRIC_LABELS(worker, "busy"));
		metric_seconds(m, facts->workers[i].idle_s, METRIC_LABELS(worker, "idle"));
	}
}

static void write_versions(const struct admin_status *status, FILE *out)
{
	const struct metric m = metric_begin(out, METRIC_build_info);
	metric_value(m, 1, "relay-controlplane", status->controlplane_version);
	if (status->dataplane_version[0])
		metric_value(m, 1, "relay-dataplane", status->dataplane_version);
}

static void write_refusals(const struct series_totals *t, FILE *out)
{
	const struct metric m = metric_begin(out, METRIC_services_refused_total);
	metric_value(m, STORE(refused_malformed), "malformed");
	metric_value(m, STORE(refused_proof), "proof");
	metric_value(m, STORE(refused_credit), "credit");
	// told: a count
	metric_value(m, STORE(refused_source), "source");
	metric_value(m, STORE(refused_disk), "disk");
}

static void write_names(const struct series_totals *t, FILE *out)
{
	metric_single(out, METRIC_names, STORE(names));
	struct metric m = metric_begin(out, METRIC_name_changes_total);
	metric_value(m, STORE(names_claimed), "claimed");
	metric_value(m, STORE(names_renewed), "renewed");
	metric_value(m, STORE(names_transferred), "transferred");
	metric_value(m, STORE(names_released), "released");
	m = metric_begin(out, METRIC_name_lookups_total);
	metric_value(m, STORE(names_asked), "answered");
	metric_value(m, STORE(names_limited), "limited");
}

static void write_push_errors(const struct series_totals *t, FILE *out)
{
	static const char *const providers[PUSH_PLATFORMS] = COUNTER_PUSH_PROVIDERS;
	char status[36], name[36];
	const struct metric m = metric_begin(out, METRIC_push_error_status);
	for (size_t i = 0; i < PUSH_PLATFORMS; i++) {
		snprintf(status, sizeof(status), "services_" COUNTER_PUSH_ERROR_STATUS,
			providers[i]);
		snprintf(name, sizeof(name), "services_" COUNTER_PUSH_ERROR_NAME, providers[i]);
		metric_value(m, UNLISTED(ADMIN_COUNTER_SERVICE, status), providers[i],
			push_error_name(UNLISTED(ADMIN_COUNTER_SERVICE, name)));
	}
}

static void write_pushes(const struct series_totals *t, FILE *out)
{
	static const char prefix[] = "services_" COUNTER_PUSH_PREFIX;
	char provider[16];
	const struct metric m = metric_begin(out, METRIC_pushes_total);
	for (size_t i = 0; i < t->count; i++) {
		if (strncmp(t->list[i].name, prefix, sizeof(prefix) - 1) != 0)
			continue;
		const char *rest = t->list[i].name + sizeof(prefix) - 1;
		const int length = (int)strcspn(rest, "_");
		snprintf(provider, sizeof(provider), "%.*s", length, rest);
		metric_value(m, t->list[i].value, provider, rest + length + 1);
	}
	metric_single(out, METRIC_wakes, series_value(t, COUNTER_WAKES(waiting)));
}

static void write_letters(const struct series_totals *t, FILE *out)
{
	if (!STORE(disk_bytes)) // relay-services does not run
		return;
	metric_single(out, METRIC_letters, STORE(letters));
	metric_single(out, METRIC_letters_bytes, STORE(letter_bytes));
	metric_single(out, METRIC_blobs_bytes, STORE(chunk_bytes));
	metric_single(out, METRIC_store_free_bytes, STORE(disk_free));
	struct metric m = metric_begin(out, METRIC_puts_total);
	metric_value(m, STORE(stored), "stored");
	metric_value(m, STORE(repeated), "repeated");
	metric_value(m, STORE(queue_full), "queue_full");
	m = metric_begin(out, METRIC_pulls_total);
	metric_value(m, STORE(pulls_found), "found");
	metric_value(m, STORE(pulls_empty), "empty");
	write_refusals(t, out);
	write_pushes(t, out);
	write_push_errors(t, out);
	m = metric_begin(out, METRIC_commit_seconds);
	metric_sum(m, (double)STORE(sync_us) / 1000000, 6, STORE(groups), METRIC_LABELS());
	m = metric_begin(out, METRIC_group_letters);
	metric_sum(m, (double)STORE(stored), 0, STORE(groups), METRIC_LABELS());
	metric_single(out, METRIC_store_partly_down, STORE(silent_parts) > 0);
	metric_single(out, METRIC_store_failed, STORE(failed));
	m = metric_begin(out, METRIC_takes_total);
	metric_value(m, STORE(prekeys_taken), "yes");
	metric_value(m, STORE(prekeys_missed), "no");
	write_names(t, out);
	m = metric_begin(out, METRIC_forwards_total);
	metric_value(m, STORE(forwarded), "answered");
	metric_value(m, STORE(forwards_failed), "failed");
}

static void write_certificates(
	const struct service_certificate *certificates, unsigned count, FILE *out)
{
	if (count == 0)
		return;
	struct metric m = metric_begin(out, METRIC_certificate_expiry_timestamp_seconds);
	for (unsigned i = 0; i < count; i++)
		metric_value(m, certificates[i].expires_s, certificates[i].name);
	m = metric_begin(out, METRIC_certificate_start_timestamp_seconds);
	for (unsigned i = 0; i < count; i++)
		metric_value(m, certificates[i].begins_s, certificates[i].name);
}

static void write_restarts(const struct series_totals *t, FILE *out)
{
	metric_single(out, METRIC_dataplane_restarts_total,
		UNLISTED(API_COUNTER_EVENT, COUNTER_KEEPER_RESTARTS));
	const struct metric m = metric_begin(out, METRIC_restart_mappings);
	metric_value(m, UNLISTED(API_COUNTER_EVENT, COUNTER_KEEPER_RESTORED), "restored");
	metric_value(m, UNLISTED(API_COUNTER_EVENT, COUNTER_KEEPER_SKIPPED), "skipped");
}

void series_write(const struct series_facts *facts, const struct service_certificate *certificates,
	unsigned certificate_count, FILE *out)
{
	write_versions(&facts->status, out);
	write_certificates(certificates, certificate_count, out);
	write_letters(&facts->totals, out);
	metric_single(out, METRIC_config_reload_failed, facts->reload_failed);
	// Without a dataplane nothing is known of what it counts.
	if (facts->status.state == ADMIN_STATE_UNREACHABLE)
		return;
	metric_single(out, METRIC_draining, facts->status.state == ADMIN_STATE_DRAINING);
	metric_single(out, METRIC_start_time_seconds, facts->dataplane_start_s);
	write_restarts(&facts->totals, out);
	write_clients(facts, out);
	write_traffic(facts, out);
	write_requests(&facts->totals, out);
	write_workers(facts, out);
}
