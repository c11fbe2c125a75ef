// SPDX-License-Identifier: BSD-3-Clause
// Answers as aligned tables.

#include "controlplane/relayctl/print.h"

#include "controlplane/relayctl/relayctl.h"
#include "controlplane/relayctl/table.h"
#include "dataplane/api/counters.h"
#include "lib/config/config.h"
#include "lib/net/address_text.h"

#include <syslog.h>

// A buffer of its own for each use, alive until the end of the block.
#define COUNT(n)    relayctl_text_count((n), (char[RELAYCTL_TEXT_SIZE]){0})
#define BYTES(n)    relayctl_text_bytes((n), (char[RELAYCTL_TEXT_SIZE]){0})
#define DURATION(n) relayctl_text_duration((n), (char[RELAYCTL_TEXT_SIZE]){0})

static void add_state(struct relayctl_table *table, const struct admin_status *s, bool has_errors)
{
	const char *state = relayctl_text_state(s->state);

	relayctl_table_cell(table, "state");
	if (s->state == ADMIN_STATE_DRAINING && s->drain_left_ms != ADMIN_NO_DEADLINE)
		relayctl_table_cell(table, "%s, %s left", state, DURATION(s->drain_left_ms));
	else if (s->state == ADMIN_STATE_UNREACHABLE)
		relayctl_table_cell(table, "%s: %s", state, RELAYCTL_START_DATAPLANE);
	else
		relayctl_table_cell(table, "%s%s", state,
			has_errors ? ", but some clients are not served: see the errors below"
				   : "");
}

static void add_listen(struct relayctl_table *table, const struct admin_status *s)
{
	for (unsigned i = 0; i < s->listen_count && i < ADMIN_LISTEN_MAX; i++) {
		struct net_endpoint endpoint = {.address = s->listen[i], .port = s->port};
		char text[NET_ENDPOINT_TEXT_SIZE];
		relayctl_table_cell(table, "%s", i == 0 ? "listen" : "");
		relayctl_table_cell(table, "%s", net_endpoint_format(&endpoint, text));
	}
	if (s->stun_first) {
		relayctl_table_cell(table, "stun ports");
		relayctl_table_cell(table, "%u-%u", s->stun_first, s->stun_last);
	}
}

static void add_registration(struct relayctl_table *table, const struct admin_registration *r)
{
	char key[RELAYCTL_KEY_TEXT_SIZE];

	relayctl_table_cell(table, "registration");
	if (!r->served) {
		relayctl_table_cell(table, r->enabled ? "not served" : "off");
		return;
	}
	relayctl_table_cell(table, "admission %s, epoch %u of %s",
		relayctl_text_admission(r->admission), r->epoch,
		DURATION((uint64_t)r->epoch_seconds * 1000));
	if (r->admission == CONFIG_ADMISSION_POW) {
		relayctl_table_cell(table, "puzzle");
		relayctl_table_cell(table, "%u bits at %s registrations a second", r->difficulty,
			COUNT(r->load));
	}
	relayctl_table_cell(table, "relay key");
	relayctl_table_cell(table, "%s", relayctl_text_key(r->relay_key, key));
	if (r->relays) {
		relayctl_table_cell(table, "other relays");
		relayctl_table_cell(table, "%u, announced to clients on request", r->relays);
	}
}

static bool has_errors(const struct admin_warning *warnings, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (warnings[i].priority <= LOG_ERR)
			return true;
	return false;
}

// The two families run out apart from each other.
static void add_relay_ports(struct relayctl_table *table, const struct admin_status *s)
{
	char families[64] = "";
	uint64_t ipv4 = s->relay_ports_ipv4 ? s->relay_ports_ipv4 - 1 : 0;
	bool has[2] = {false, false};
	for (unsigned i = 0; i < s->listen_count && i < ADMIN_LISTEN_MAX; i++)
		has[s->listen[i].family == NET_IPV6] = true;
	if (s->relay_ports_ipv4 && has[0] && has[1])
		snprintf(families, sizeof(families), " (IPv4 %s, IPv6 %s)", COUNT(ipv4),
			COUNT(s->relay_ports_free - ipv4));
	relayctl_table_cell(table, "relay ports");
	if (s->state != ADMIN_STATE_UNREACHABLE)
		relayctl_table_cell(table, "%u-%u, %s of %s free%s", s->relay_first, s->relay_last,
			COUNT(s->relay_ports_free), COUNT(s->relay_ports_total), families);
	else
		relayctl_table_cell(table, "%u-%u", s->relay_first, s->relay_last);
}

static void add_lines(struct relayctl_table *table, const struct admin_line *lines, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		relayctl_table_cell(table, "%s %s", lines[i].service, lines[i].name);
		relayctl_table_cell(table, "%s", lines[i].text);
	}
}

void relayctl_print_status(const struct admin_status *s, const struct admin_line *lines,
	size_t line_count, const struct admin_warning *warnings, size_t count, FILE *out)
{
	struct relayctl_table *table = relayctl_table_create("ll", NULL);
	bool reachable = s->state != ADMIN_STATE_UNREACHABLE;
	char auth[RELAYCTL_TEXT_SIZE];

	relayctl_table_cell(table, "relay");
	relayctl_table_cell(table, "%s%s%s, version %s", s->name, s->region[0] ? " in " : "",
		s->region, s->controlplane_version);
	add_state(table, s, has_errors(warnings, count));
	relayctl_table_cell(table, "up");
	if (reachable)
		relayctl_table_cell(table, "dataplane %s, control plane %s",
			DURATION(s->dataplane_uptime_ms), DURATION(s->controlplane_uptime_ms));
	else
		relayctl_table_cell(table, "control plane %s", DURATION(s->controlplane_uptime_ms));
	add_listen(table, s);
	relayctl_table_cell(table, "authentication");
	if (s->auth == 0)
		relayctl_table_cell(table, "TURN is off; STUN is served");
	else
		relayctl_table_cell(
			table, "%s (realm %s)", relayctl_text_auth(s->auth, auth), s->realm);
	add_registration(table, &s->registration);
	add_relay_ports(table, s);
	if (reachable) {
		relayctl_table_cell(table, "allocations");
		relayctl_table_cell(
			table, "%s of %s", COUNT(s->allocations), COUNT(s->allocations_max));
		relayctl_table_cell(table, "leases");
		relayctl_table_cell(table, "%s of at most %s clients",
			COUNT(s->registration.leases), COUNT(s->registration.leases_max));
		relayctl_table_cell(table, "handles");
		relayctl_table_cell(table, "%s of %s", COUNT(s->registration.handles),
			COUNT(s->registration.handles_max));
		relayctl_table_cell(table, "dataplane");
		relayctl_table_cell(table, "%u worker%s, %u port%s, %s hugepages", s->workers,
			s->workers == 1 ? "" : "s", s->ports, s->ports == 1 ? "" : "s",
			s->hugepages ? "with" : "without");
		relayctl_table_cell(table, "buffers");
		relayctl_table_cell(
			table, "%s of %s free", COUNT(s->mbufs_free), COUNT(s->mbufs_total));
		relayctl_table_cell(table, "to peers");
		relayctl_table_cell(table, "%s packets, %s", COUNT(s->to_peer_packets),
			BYTES(s->to_peer_bytes));
		relayctl_table_cell(table, "to clients");
		relayctl_table_cell(table, "%s packets, %s", COUNT(s->to_client_packets),
			BYTES(s->to_client_bytes));
		relayctl_table_cell(table, "dropped");
		relayctl_table_cell(table, "%s packets", COUNT(s->drops));
	}
	add_lines(table, lines, line_count);
	for (size_t i = 0; i < count; i++) {
		relayctl_table_cell(
			table, "%s", warnings[i].priority <= LOG_ERR ? "error" : "warning");
		relayctl_table_cell(table, "%s", warnings[i].text);
	}
	relayctl_table_print(table, out);
}

void relayctl_print_ports(const struct api_port *ports, size_t count, FILE *out)
{
	struct relayctl_table *table = relayctl_table_create("rllllrrrrrrrrl",
		"PORT|NAME|DRIVER|KERNEL|LINK|QUEUES|RX|RX BYTES|RX MISSED|RX ERRORS|TX|TX "
		"BYTES|TX ERRORS|STEERING");

	for (size_t i = 0; i < count; i++) {
		const struct api_port *p = &ports[i];
		relayctl_table_cell(table, "%u", p->port);
		relayctl_table_cell(table, "%s", p->name);
		relayctl_table_cell(table, "%s", p->driver);
		relayctl_table_cell(table, "%s%s", p->kernel_interface,
			p->has_exception & API_TAP ? " (TAP)" : "");
		if (p->up && p->speed_mbps != 0)
			relayctl_table_cell(table, "%u Mbit/s", p->speed_mbps);
		else
			relayctl_table_cell(table, "%s", p->up ? "up" : "down");
		relayctl_table_cell(table, "%u", p->queues);
		relayctl_table_cell(table, "%s", COUNT(p->rx_packets));
		relayctl_table_cell(table, "%s", BYTES(p->rx_bytes));
		relayctl_table_cell(table, "%s", COUNT(p->rx_missed));
		relayctl_table_cell(table, "%s", COUNT(p->rx_errors));
		relayctl_table_cell(table, "%s", COUNT(p->tx_packets));
		relayctl_table_cell(table, "%s", BYTES(p->tx_bytes));
		relayctl_table_cell(table, "%s", COUNT(p->tx_errors));
		if (p->steering[0] != 0 && p->steering[1] != 0 && p->steering[0] != p->steering[1])
			relayctl_table_cell(table, "%s, IPv6 %s", api_steering_name(p->steering[0]),
				api_steering_name(p->steering[1]));
		else
			relayctl_table_cell(
				table, "%s", api_steering_name(p->steering[p->steering[0] == 0]));
	}
	relayctl_table_print(table, out);
}

static void print_steering(const struct api_port *ports, size_t count, FILE *out)
{
	struct relayctl_table *table =
		relayctl_table_create("rlrll", "PORT|NAME|QUEUES|IPV4 STEERED BY|IPV6 STEERED BY");

	for (size_t i = 0; i < count; i++) {
		const struct api_port *p = &ports[i];
		relayctl_table_cell(table, "%u", p->port);
		relayctl_table_cell(table, "%s", p->name);
		relayctl_table_cell(table, "%u", p->queues);
		relayctl_table_cell(table, "%s", api_steering_name(p->steering[0]));
		relayctl_table_cell(table, "%s", api_steering_name(p->steering[1]));
	}
	relayctl_table_print(table, out);
}

void relayctl_print_workers(const struct api_worker *workers, size_t count,
	const struct api_port *ports, size_t port_count, FILE *out)
{
	struct relayctl_table *table =
		relayctl_table_create("rrrrrrrrrrr", "WORKER|CORE|QUEUES|BUSY|ALLOCATIONS|LIMIT|"
						     "PERMISSIONS|CHANNELS|RX|TX|HAND-OFFS IN/OUT");

	for (size_t i = 0; i < count; i++) {
		const struct api_worker *w = &workers[i];
		double cycles = (double)w->busy_cycles + (double)w->idle_cycles;
		relayctl_table_cell(table, "%u", w->worker);
		relayctl_table_cell(table, "%u", w->core);
		relayctl_table_cell(table, "%u", w->queues);
		relayctl_table_cell(
			table, "%.1f %%", cycles > 0 ? 100 * (double)w->busy_cycles / cycles : 0);
		relayctl_table_cell(table, "%s", COUNT(w->allocations));
		relayctl_table_cell(table, "%s", COUNT(w->allocations_max));
		relayctl_table_cell(table, "%s", COUNT(w->permissions));
		relayctl_table_cell(table, "%s", COUNT(w->channels));
		relayctl_table_cell(table, "%s", COUNT(w->rx_packets));
		relayctl_table_cell(table, "%s", COUNT(w->tx_packets));
		relayctl_table_cell(
			table, "%s / %s", COUNT(w->handoffs_in), COUNT(w->handoffs_out));
	}
	relayctl_table_print(table, out);
	fputc('\n', out);
	print_steering(ports, port_count, out);
}

// One section of stats: the counters of a kind, in the order they came. Says when there is none.
static void print_kind(const struct api_counter *counters, size_t count, unsigned kind, int all,
	const char *title, const char *headings, FILE *out)
{
	bool stage = kind == API_COUNTER_STAGE;
	struct relayctl_table *table = relayctl_table_create(stage ? "rlrr" : "rlr", headings);
	bool some = false;

	for (size_t i = 0; i < count; i++) {
		const struct api_counter *c = &counters[i];
		char worker[RELAYCTL_TEXT_SIZE];
		if (c->kind != kind || (c->value == 0 && !all))
			continue;
		some = true;
		relayctl_table_cell(table, "%s", relayctl_text_worker(c->worker, worker));
		relayctl_table_cell(table, "%s", c->name);
		relayctl_table_cell(table, "%s", COUNT(c->value));
		if (stage)
			relayctl_table_cell(table, "%.0f",
				c->value > 0 ? (double)c->cycles / (double)c->value : 0);
	}
	fprintf(out, "%s%s\n", title, some ? "" : ": none");
	relayctl_table_print(table, some ? out : NULL);
}

// A section of the control plane's own counters, when it has told some.
static void print_kind_if_any(const struct api_counter *counters, size_t count, unsigned kind,
	int all, const char *title, FILE *out)
{
	for (size_t i = 0; i < count; i++)
		if (counters[i].kind == kind) {
			fputc('\n', out);
			print_kind(counters, count, kind, all, title, "WORKER|COUNTER|COUNT", out);
			return;
		}
}

// Gives the cause and the remedy for each reason that has dropped a packet.
static void explain_drops(const struct api_counter *counters, size_t count, FILE *out)
{
#define ROW(name, cause, remedy) {#name, cause, remedy},
	static const struct {
		const char *name, *cause, *remedy;
	} drops[] = {ALL_DROPS(ROW)};
#undef ROW
	const char *last = nullptr; // each worker has a counter of the same name

	for (size_t d = 0; d < sizeof(drops) / sizeof(*drops); d++)
		for (size_t i = 0; i < count; i++) {
			const struct api_counter *c = &counters[i];
			if (c->value == 0 || (last && strcmp(last, c->name) == 0))
				continue;
			const char *reason =
				c->kind == API_COUNTER_DROP ? c->name : counter_early_drop(c);
			if (reason == nullptr || strcmp(reason, drops[d].name) != 0)
				continue;
			fprintf(out, "%s%s: %s\n    remedy: %s\n",
				last ? "" : "\nWhy packets were dropped\n", c->name, drops[d].cause,
				drops[d].remedy);
			last = c->name;
		}
}

void relayctl_print_stats(const struct api_counter *counters, size_t count, int all, FILE *out)
{
	print_kind(counters, count, API_COUNTER_STAGE, all, "Stages",
		"WORKER|STAGE|PACKETS|CYCLES/PACKET", out);
	fputc('\n', out);
	print_kind(counters, count, API_COUNTER_DROP, all, "Drops", "WORKER|REASON|PACKETS", out);
	fputc('\n', out);
	print_kind(counters, count, API_COUNTER_EVENT, all, "Events", "WORKER|EVENT|COUNT", out);
	fputc('\n', out);
	print_kind(counters, count, ADMIN_COUNTER_TURN, all, "TURN", "WORKER|COUNTER|COUNT", out);
	print_kind_if_any(counters, count, ADMIN_COUNTER_REGISTRATION, all, "Registration", out);
	// There only where tokens are used.
	print_kind_if_any(counters, count, ADMIN_COUNTER_TOKENS, all, "Tokens", out);
	print_kind_if_any(counters, count, ADMIN_COUNTER_SERVICE, all, "Services", out);
	explain_drops(counters, count, out);
}

void relayctl_print_lines(const struct admin_line *lines, size_t count, FILE *out)
{
	struct relayctl_table *table = relayctl_table_create("ll", NULL);

	add_lines(table, lines, count);
	relayctl_table_print(table, count > 0 ? out : NULL);
}

void relayctl_print_changes(const struct admin_change *changes, size_t count, int check, FILE *out)
{
	struct relayctl_table *table = relayctl_table_create("ll", NULL);
	bool later = false;
	size_t keys = 0;

	for (size_t i = 0; i < count; i++) {
		const struct admin_change *c = &changes[i];
		if (c->outcome == ADMIN_DATAPLANE_LATER) {
			later = true;
			continue;
		}
		if (c->outcome == ADMIN_REMARK)
			continue;
		keys++;
		relayctl_table_cell(table, "[%s] %s", c->section, c->key);
		relayctl_table_cell(table, "%s",
			check && c->outcome == ADMIN_APPLIED ? "would be applied"
							     : relayctl_text_outcome(c->outcome));
	}
	if (keys == 0)
		fputs(check ? "nothing to change\n" : "nothing changed\n", out);
	relayctl_table_print(table, keys > 0 ? out : NULL);
	if (later)
		fputs("relay-dataplane is not connected: it receives the changes when it "
		      "connects\n",
			out);
	for (size_t i = 0; i < count; i++)
		if (changes[i].outcome == ADMIN_REMARK)
			fprintf(out, "warning: %s\n", changes[i].text);
}
