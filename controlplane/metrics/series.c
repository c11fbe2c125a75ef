// SPDX-License-Identifier: BSD-3-Clause
// See series.h.
#include "controlplane/metrics/series.h"

#include "lib/wire/push_errors.h"

#include <inttypes.h>
#include <string.h>

// ---- gathering ----

// What an XDP program or the main thread drops before a worker sees it, and a worker's name for the
// reason.
static const struct {
	const char *event, *drop;
} early_drops[] = {
	{"steer_drop_length", "bad_length"},
	{"steer_drop_blocked", "blocked"},
	{"steer_drop_source", "bad_relayed_source"},
	{"steer_drop_unallocated", "no_allocation"},
	{"steer_drop_short", "truncated"},
	{"steer_drop_first_byte", "first_byte_unknown"},
	{"steer_drop_stun", "stun_malformed"},
	{"steer_drop_channel", "channel_malformed"},
	{"steer_drop_budget", "punt_budget"},
	{"host_too_big", "too_big"},
	{"host_no_buffer", "no_mbuf"},
	{"host_ring_full", "handoff_ring_full"},
	{"host_socket_receive", "socket_receive"},
};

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
	for (size_t i = 0; i < sizeof(early_drops) / sizeof(*early_drops); i++)
		if (strncmp(counter->name, early_drops[i].event, sizeof(counter->name)) == 0) {
			strcpy(drop.name, early_drops[i].drop);
			counter = &drop;
			break;
		}
	add(totals, counter);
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

static uint64_t value(const struct series_totals *totals, const char *name)
{
	for (size_t i = 0; i < totals->count; i++)
		if (strcmp(totals->list[i].name, name) == 0)
			return totals->list[i].value;
	return 0;
}

// Of two counters, one for what begins and one for what ends.
static uint64_t live(const struct series_totals *totals, const char *begun, const char *ended)
{
	const uint64_t a = value(totals, begun), b = value(totals, ended);
	return a > b ? a - b : 0;
}

// ---- writing ----

static void family(FILE *out, const char *name, const char *type, const char *help)
{
	fprintf(out, "# HELP blindrelay_%s %s\n# TYPE blindrelay_%s %s\n", name, help, name, type);
}

static void gauge(FILE *out, const char *name, const char *help, uint64_t number)
{
	family(out, name, "gauge", help);
	fprintf(out, "blindrelay_%s %" PRIu64 "\n", name, number);
}

// label: `key="value"`.
static void sample(FILE *out, const char *name, const char *label, uint64_t number)
{
	fprintf(out, "blindrelay_%s{%s} %" PRIu64 "\n", name, label, number);
}

static uint64_t less(uint64_t all, uint64_t part)
{
	return all > part ? all - part : 0;
}

static void write_clients(const struct series_facts *facts, FILE *out)
{
	const struct admin_status *status = &facts->status;
	const struct series_totals *t = &facts->totals;
	const uint64_t tcp = live(t, "front_tcp_allocations", "front_tcp_allocations_ended");
	const uint64_t tls = live(t, "front_tls_allocations", "front_tls_allocations_ended");
	const uint64_t secret = live(t, "front_tls_begun", "front_tls_ended");
	const uint64_t ipv4 = status->relay_ports_ipv4 ? status->relay_ports_ipv4 - 1 : 0;
	family(out, "allocations", "gauge",
		"Live allocations by the transport of their clients; two allocations are the "
		"relay's own.");
	sample(out, "allocations", "transport=\"udp\"", less(status->allocations, tcp + tls));
	sample(out, "allocations", "transport=\"tcp\"", tcp);
	sample(out, "allocations", "transport=\"tls\"", tls);
	gauge(out, "allocations_max", "Allocations that the relay can hold.",
		status->allocations_max);
	family(out, "relayed_ports_free", "gauge",
		"Relayed ports that no allocation or other program uses.");
	sample(out, "relayed_ports_free", "family=\"ipv4\"", ipv4);
	sample(out, "relayed_ports_free", "family=\"ipv6\"", less(status->relay_ports_free, ipv4));
	gauge(out, "leases", "Devices that are registered for addresses.",
		status->registration.leases);
	gauge(out, "handles",
		"Endpoints of native calls at this relay; each endpoint has one handle.",
		status->registration.handles);
	gauge(out, "rooms", "Rooms of group calls.", live(t, "rooms_begun", "rooms_ended"));
	gauge(out, "room_seats", "Seats that are taken, in all rooms.",
		live(t, "seats_taken", "seats_freed"));
	family(out, "connections", "gauge", "Connections to relay-front and relay-services.");
	sample(out, "connections", "protocol=\"tcp\"", less(value(t, "front_connections"), secret));
	sample(out, "connections", "protocol=\"tls\"", secret);
	if (value(t, "services_disk_bytes"))
		sample(out, "connections", "protocol=\"https\"", value(t, "services_connections"));
	family(out, "handshakes_total", "counter", "TLS handshakes by result.");
	sample(out, "handshakes_total", "result=\"done\"", value(t, "front_handshakes"));
	sample(out, "handshakes_total", "result=\"failed\"", value(t, "front_handshakes_failed"));
	family(out, "slow_reader_drops_total", "counter",
		"Datagrams that were dropped because a client by TCP or TLS read too slowly.");
	fprintf(out, "blindrelay_slow_reader_drops_total %" PRIu64 "\n",
		value(t, "front_slow_reader_drops"));
}

static void write_traffic(const struct series_facts *facts, FILE *out)
{
	const struct admin_status *status = &facts->status;
	char label[64];
	family(out, "relayed_packets_total", "counter", "Packets between clients and peers.");
	sample(out, "relayed_packets_total", "direction=\"to_peer\"", status->to_peer_packets);
	sample(out, "relayed_packets_total", "direction=\"to_client\"", status->to_client_packets);
	family(out, "relayed_bytes_total", "counter", "Their payload.");
	sample(out, "relayed_bytes_total", "direction=\"to_peer\"", status->to_peer_bytes);
	sample(out, "relayed_bytes_total", "direction=\"to_client\"", status->to_client_bytes);
	family(out, "dropped_packets_total", "counter", "Packets that were dropped, by reason.");
	for (size_t i = 0; i < facts->totals.count; i++) {
		const struct api_counter *counter = &facts->totals.list[i];
		if (counter->kind != API_COUNTER_DROP)
			continue;
		snprintf(label, sizeof(label), "reason=\"%s\"", counter->name);
		sample(out, "dropped_packets_total", label, counter->value);
	}
}

static void write_requests(const struct series_facts *facts, FILE *out)
{
	static const char *const methods[] = {
		"allocate", "refresh", "create_permission", "channel_bind"};
	const struct series_totals *t = &facts->totals;
	char label[96];
	family(out, "requests_total", "counter", "Answers to clients' requests, by error code.");
	sample(out, "requests_total", "method=\"binding\",code=\"ok\"",
		value(t, "binding_replies"));
	sample(out, "requests_total", "method=\"binding\",code=\"error\"",
		value(t, "binding_errors"));
	for (size_t i = 0; i < t->count; i++)
		for (size_t m = 0; m < sizeof(methods) / sizeof(*methods); m++) {
			const size_t length = strlen(methods[m]);
			const char *name = t->list[i].name;
			if (t->list[i].kind != ADMIN_COUNTER_TURN ||
				strncmp(name, methods[m], length) != 0 || name[length] != '_')
				continue;
			snprintf(label, sizeof(label), "method=\"%s\",code=\"%s\"", methods[m],
				name + length + 1);
			sample(out, "requests_total", label, t->list[i].value);
		}
	family(out, "credentials_refused_total", "counter",
		"Requests whose credential was refused, by reason.");
	sample(out, "credentials_refused_total", "reason=\"password\"",
		value(t, "wrong_passwords"));
	sample(out, "credentials_refused_total", "reason=\"expired\"",
		value(t, "expired_credentials"));
	sample(out, "credentials_refused_total", "reason=\"name\"", value(t, "unknown_names"));
}

static void write_workers(const struct series_facts *facts, FILE *out)
{
	family(out, "worker_seconds_total", "counter",
		"Time of each worker, since relay-controlplane started.");
	for (unsigned i = 0; i < facts->worker_count; i++)
		fprintf(out,
			"blindrelay_worker_seconds_total{worker=\"%u\",state=\"busy\"} %.3f\n"
			"blindrelay_worker_seconds_total{worker=\"%u\",state=\"idle\"} %.3f\n",
			i, facts->workers[i].busy_s, i, facts->workers[i].idle_s);
}

static void write_versions(const struct series_facts *facts, FILE *out)
{
	family(out, "build_info", "gauge", "Versions of the running programs.");
	fprintf(out, "blindrelay_build_info{program=\"relay-controlplane\",version=\"%s\"} 1\n",
		facts->status.controlplane_version);
	if (facts->status.dataplane_version[0])
		fprintf(out,
			"blindrelay_build_info{program=\"relay-dataplane\",version=\"%s\"} 1\n",
			facts->status.dataplane_version);
}

static void write_refusals(const struct series_totals *t, FILE *out)
{
	static const char *const reasons[] = {"malformed", "proof", "credit", "source", "disk"};
	char name[64], label[64];
	family(out, "services_refused_total", "counter",
		"Requests that relay-services has refused, by reason.");
	for (size_t i = 0; i < sizeof(reasons) / sizeof(*reasons); i++) {
		snprintf(name, sizeof(name), "services_refused_%s", reasons[i]);
		snprintf(label, sizeof(label), "reason=\"%s\"", reasons[i]);
		sample(out, "services_refused_total", label, value(t, name));
	}
}

static void write_names(const struct series_totals *t, FILE *out)
{
	gauge(out, "names", "Names in the store, including names reserved for their last owner.",
		value(t, "services_names"));
	family(out, "name_changes_total", "counter", "Records of names that were stored, by kind.");
	sample(out, "name_changes_total", "kind=\"claimed\"", value(t, "services_names_claimed"));
	sample(out, "name_changes_total", "kind=\"renewed\"", value(t, "services_names_renewed"));
	sample(out, "name_changes_total", "kind=\"transferred\"",
		value(t, "services_names_transferred"));
	sample(out, "name_changes_total", "kind=\"released\"", value(t, "services_names_released"));
	family(out, "name_lookups_total", "counter", "Requests for the id of a name, by result.");
	sample(out, "name_lookups_total", "result=\"answered\"", value(t, "services_names_asked"));
	sample(out, "name_lookups_total", "result=\"limited\"", value(t, "services_names_limited"));
}

static void write_push_errors(const struct series_totals *t, FILE *out)
{
	static const char *const providers[] = {"apns", "fcm", "web"};
	char name[36], label[128];
	family(out, "push_error_status", "gauge",
		"HTTP status of the last failed push, or 0 without an answer.");
	for (size_t i = 0; i < sizeof(providers) / sizeof(*providers); i++) {
		snprintf(name, sizeof(name), "services_%s_error_name", providers[i]);
		snprintf(label, sizeof(label), "provider=\"%s\",reason=\"%s\"", providers[i],
			push_error_name(value(t, name)));
		snprintf(name, sizeof(name), "services_%s_error_status", providers[i]);
		sample(out, "push_error_status", label, value(t, name));
	}
}

static void write_pushes(const struct series_totals *t, FILE *out)
{
	static const char prefix[] = "services_push_";
	char label[128];
	family(out, "pushes_total", "counter", "Pushes that wake devices, by provider and result.");
	for (size_t i = 0; i < t->count; i++) {
		if (strncmp(t->list[i].name, prefix, sizeof(prefix) - 1) != 0)
			continue;
		const char *provider = t->list[i].name + sizeof(prefix) - 1;
		const int length = (int)strcspn(provider, "_");
		snprintf(label, sizeof(label), "provider=\"%.*s\",result=\"%s\"", length, provider,
			provider + length + 1);
		sample(out, "pushes_total", label, t->list[i].value);
	}
	gauge(out, "wakes", "Addresses whose letters wait for a push.",
		value(t, "services_wakes_waiting"));
}

static void write_letters(const struct series_totals *t, FILE *out)
{
	if (!value(t, "services_disk_bytes")) // relay-services does not run
		return;
	gauge(out, "letters", "Letters (offline messages) that wait to be fetched.",
		value(t, "services_letters"));
	gauge(out, "letters_bytes", "Size of the letters that wait to be fetched.",
		value(t, "services_letter_bytes"));
	gauge(out, "blobs_bytes", "Size of the files stored for offline users.",
		value(t, "services_chunk_bytes"));
	gauge(out, "store_free_bytes", "Free space on the disk that stores letters and files.",
		value(t, "services_disk_free"));
	family(out, "puts_total", "counter", "Letters received, by result.");
	sample(out, "puts_total", "result=\"stored\"", value(t, "services_stored"));
	sample(out, "puts_total", "result=\"repeated\"", value(t, "services_repeated"));
	sample(out, "puts_total", "result=\"queue_full\"", value(t, "services_queue_full"));
	family(out, "pulls_total", "counter", "Times that owners asked for letters, by result.");
	sample(out, "pulls_total", "result=\"found\"", value(t, "services_pulls_found"));
	sample(out, "pulls_total", "result=\"empty\"", value(t, "services_pulls_empty"));
	write_refusals(t, out);
	write_pushes(t, out);
	write_push_errors(t, out);
	const uint64_t groups = value(t, "services_groups");
	family(out, "commit_seconds", "summary",
		"Time spent writing and syncing each group of letters.");
	fprintf(out, "blindrelay_commit_seconds_sum %.6f\n",
		(double)value(t, "services_sync_us") / 1000000);
	fprintf(out, "blindrelay_commit_seconds_count %" PRIu64 "\n", groups);
	family(out, "group_letters", "summary",
		"Number of letters in each group that was written and synced together.");
	fprintf(out, "blindrelay_group_letters_sum %" PRIu64 "\n", value(t, "services_stored"));
	fprintf(out, "blindrelay_group_letters_count %" PRIu64 "\n", groups);
	gauge(out, "store_partly_down", "1 while a part of the Ceph pool does not answer.",
		value(t, "services_silent_parts") > 0);
	gauge(out, "store_failed",
		"Whether the disk that stores letters has failed, so that no letter is accepted.",
		value(t, "services_failed"));
	family(out, "takes_total", "counter",
		"Prekey bundles that senders fetched, with or without a one-time prekey.");
	sample(out, "takes_total", "item=\"yes\"", value(t, "services_prekeys_taken"));
	sample(out, "takes_total", "item=\"no\"", value(t, "services_prekeys_missed"));
	write_names(t, out);
	family(out, "forwards_total", "counter",
		"Requests that were forwarded to other relays, by result.");
	sample(out, "forwards_total", "result=\"answered\"", value(t, "services_forwarded"));
	sample(out, "forwards_total", "result=\"failed\"", value(t, "services_forwards_failed"));
}

static void write_certificate_time(FILE *out, const char *which, const char *name, uint64_t time_s)
{
	fprintf(out, "blindrelay_certificate_%s_timestamp_seconds{name=\"", which);
	for (const char *c = name; *c; c++)
		fputc(*c == '"' || *c == '\\' || (unsigned char)*c < ' ' ? '?' : *c, out);
	fprintf(out, "\"} %" PRIu64 "\n", time_s);
}

static void write_certificates(
	const struct service_certificate *certificates, unsigned count, FILE *out)
{
	if (count == 0)
		return;
	family(out, "certificate_expiry_timestamp_seconds", "gauge",
		"When the certificate for clients by TLS expires.");
	for (unsigned i = 0; i < count; i++)
		write_certificate_time(
			out, "expiry", certificates[i].name, certificates[i].expires_s);
	family(out, "certificate_start_timestamp_seconds", "gauge",
		"When the certificate for clients by TLS became valid.");
	for (unsigned i = 0; i < count; i++)
		write_certificate_time(
			out, "start", certificates[i].name, certificates[i].begins_s);
}

static void write_restarts(const struct series_totals *totals, FILE *out)
{
	family(out, "dataplane_restarts_total", "counter", "Restarts of relay-dataplane.");
	fprintf(out, "blindrelay_dataplane_restarts_total %" PRIu64 "\n",
		value(totals, "keeper_restarts"));
	family(out, "restart_mappings", "gauge",
		"Allocations, permissions and channels that relay-dataplane found at its start.");
	sample(out, "restart_mappings", "result=\"restored\"", value(totals, "keeper_restored"));
	sample(out, "restart_mappings", "result=\"skipped\"", value(totals, "keeper_skipped"));
}

void series_write(const struct series_facts *facts, const struct service_certificate *certificates,
	unsigned certificate_count, FILE *out)
{
	write_versions(facts, out);
	write_certificates(certificates, certificate_count, out);
	write_letters(&facts->totals, out);
	gauge(out, "config_reload_failed",
		"Whether the configuration was refused at the last reload.", facts->reload_failed);
	// Without a dataplane nothing is known of what it counts.
	if (facts->status.state == ADMIN_STATE_UNREACHABLE)
		return;
	gauge(out, "draining", "Whether the relay refuses new allocations.",
		facts->status.state == ADMIN_STATE_DRAINING);
	gauge(out, "start_time_seconds", "When relay-dataplane started.", facts->dataplane_start_s);
	write_restarts(&facts->totals, out);
	write_clients(facts, out);
	write_traffic(facts, out);
	write_requests(facts, out);
	write_workers(facts, out);
}
