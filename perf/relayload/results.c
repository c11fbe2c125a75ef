// SPDX-License-Identifier: BSD-3-Clause
#include "perf/relayload/results.h"

#include "lib/net/address_text.h"

#include <inttypes.h>
#include <jansson.h>
#include <sys/param.h>

enum { LINK_FULL_PERCENT = 99 };

static const struct {
	const char *name, *words;
} verdicts[] = {
	[VERDICT_HELD] = {"held", "held"},
	[VERDICT_LOSS] = {"loss", "lost packets"},
	[VERDICT_GENERATOR] = {"generator", "relayload is the limit"},
	[VERDICT_REFUSED] = {"refused", "calls refused"},
	[VERDICT_FAILED] = {"failed", "calls failed"},
};

const char *results_verdict(enum verdict verdict)
{
	return verdicts[verdict].words;
}

// Returns a trial's rate as a part of the link's speed, in percent; 0 if that is not known.
static double link_percent(const struct results *results, const struct capacity_step *step)
{
	const unsigned mbits = results->arguments->uplink.mbits;
	return mbits ? 100 * step->wire_mbits / mbits : 0;
}

// Tells if a trial has filled the link, and needed more. A virtual NIC can exceed its stated speed,
// so the best trial must lie within it.
static bool is_link_full(const struct results *results, const struct capacity_step *step)
{
	const struct capacity_step *best = results->search.best;
	const double needed =
		link_percent(results, step) * (double)step->due / (double)MAX(step->sent, 1);
	return best && link_percent(results, best) <= 101 && link_percent(results, best) >= 90 &&
	       needed >= LINK_FULL_PERCENT;
}

static const struct results_counters *counters_of(
	const struct results *results, const struct capacity_step *step)
{
	return &results->counters[step - results->search.steps];
}

// What has ended the search.
struct limit {
	const char *name, *message;
};

// Says how this machine has spoiled a trial, and begins the advice.
static const char *own_trouble(const struct results *results, const struct capacity_step *step)
{
	if (!step->dropped_here)
		return "this machine could not send in time. Use";
	if (counters_of(results, step)->nic_drops >= step->dropped_here)
		return "this machine's NIC dropped frames. Check its MTU. If that is 1500 or more, "
		       "use";
	return "this machine dropped packets. Check its qdisc and firewall. If they drop none, use";
}

static void explain_step(const struct results *results, const struct capacity_step *step,
	char text[static VERDICT_TEXT_SIZE])
{
	if (step->failure.kind)
		verdict_explain(&step->failure, text);
	else if (is_link_full(results, step))
		snprintf(text, VERDICT_TEXT_SIZE,
			"This is line rate: %u calls fill this machine's link. The server may "
			"carry "
			"more on a faster link.",
			step->calls);
	else if (step->verdict == VERDICT_LOSS)
		snprintf(text, VERDICT_TEXT_SIZE,
			"The server or the network lost %.3g %% of the packets in the trial of "
			"%u.%s",
			step->loss, step->calls,
			step->strained ? " relayload was at its own limit too, so the server may "
					 "carry more."
				       : "");
	else
		snprintf(text, VERDICT_TEXT_SIZE,
			"relayload itself was the limit: %s %s, or several machines at once. The "
			"server may carry more.",
			own_trouble(results, step),
			results->xdp_mode ? "more queues and CPUs" : "--af-xdp, a faster machine");
}

static struct limit limit_of(const struct results *results, char text[static VERDICT_TEXT_SIZE])
{
	const struct capacity *search = &results->search;
	const struct capacity_step *step = search->limit;
	if (search->next && results->interrupted)
		return (struct limit){"interrupted", "The search was interrupted."};
	// The time may have run out before a failed trial was repeated.
	if (!step && search->count && search->steps[search->count - 1].verdict != VERDICT_HELD)
		step = &search->steps[search->count - 1];
	if (!step && search->next)
		return (struct limit){
			"time", "The search ran out of time. Raise --time-limit to finish it."};
	if (!step)
		return (struct limit){
			"calls", "The server carried all calls. Raise --calls to find its limit."};
	explain_step(results, step, text);
	if (!search->next)
		return (struct limit){verdicts[step->verdict].name, text};
	const size_t length = strlen(text);
	snprintf(text + length, VERDICT_TEXT_SIZE - length,
		" The search also ran out of time (--time-limit).");
	return (struct limit){"time", text};
}

// ---- text ----

static void print_mix(FILE *out, const struct engine_plan *plan)
{
	const struct mix *mix = &plan->mix;
	fprintf(out, "%u %% video, %u %% paired, %u %% indications, %u %% IPv6", mix->video,
		mix->paired, mix->indications, mix->ipv6);
	if (mix->tcp)
		fprintf(out, ", %u %% TCP", mix->tcp);
	if (mix->tls)
		fprintf(out, ", %u %% TLS", mix->tls);
	if (plan->handshakes)
		fprintf(out, "; further handshakes for a call: %u", plan->handshakes);
	fputc('\n', out);
}

void results_print_head(FILE *out, const struct arguments *arguments)
{
	const struct engine_plan *plan = &arguments->plan;
	char text[NET_ENDPOINT_TEXT_SIZE];
	for (unsigned i = 0; i < 2; i++)
		if (plan->server[i].port)
			fprintf(out, "Server: %s\n", net_endpoint_format(&plan->server[i], text));
	fprintf(out, "Calls: up to %u; ", arguments->calls);
	print_mix(out, plan);
	fputs("\n  calls  packets/s   Mbit/s      lost   p99 ms\n", out);
}

void results_print_step(FILE *out, const struct capacity_step *step)
{
	fprintf(out, "%7u %10.0f %8.1f %9" PRIu64 " %8.2f  %s", step->calls, step->rate,
		step->mbits, step->lost, step->p99_ms, results_verdict(step->verdict));
	if (step->duplicates)
		fprintf(out, "; duplicates: %" PRIu64, step->duplicates);
	fputc('\n', out);
}

static void print_setup(FILE *out, const struct results *results)
{
	const struct arguments *arguments = results->arguments;
	const struct engine_plan *plan = &arguments->plan;
	fprintf(out, "\nrelayload %s, %u thread%s, ", results->version, plan->engines,
		plan->engines == 1 ? "" : "s");
	if (results->xdp_mode)
		fprintf(out, "AF_XDP (%s)", results->xdp_mode);
	else
		fputs("kernel sockets", out);
	if (arguments->uplink.driver[0])
		fprintf(out, ", driver %s", arguments->uplink.driver);
	fprintf(out, "\nTrials of %g s; ", arguments->seconds);
	print_mix(out, plan);
}

static void print_trial(FILE *out, const struct results *results, const char *title,
	const struct capacity_step *step)
{
	const struct results_counters *counters = counters_of(results, step);
	const struct uplink *uplink = &results->arguments->uplink;
	fprintf(out, "\n%s: %u call%s\n", title, step->calls, step->calls == 1 ? "" : "s");
	fprintf(out, "  rate          %.0f packets/s, %.1f Mbit/s on the wire", step->rate,
		step->wire_mbits);
	if (uplink->mbits)
		fprintf(out, ", %.1f %% of %u Mbit/s", link_percent(results, step), uplink->mbits);
	fprintf(out, "\n  lost          %" PRIu64 " of %" PRIu64 " packets\n", step->lost,
		step->sent);
	if (step->duplicates)
		fprintf(out, "  duplicates    %" PRIu64 "\n", step->duplicates);
	fprintf(out, "  delay         median %.2f ms, 99th percentile %.2f ms\n", step->p50_ms,
		step->p99_ms);
	fprintf(out, "  this machine  sent %.1f %% in time, dropped %" PRIu64,
		100 * (double)step->sent / (double)MAX(step->due, 1), step->dropped_here);
	if (uplink->index)
		fprintf(out, "; its NIC dropped %" PRIu64, counters->nic_drops);
	fputc('\n', out);
	if (!counters->relay.workers)
		return;
	fprintf(out, "  relay's NICs  dropped %" PRIu64 "\n  its workers  ",
		counters->relay.nic_drops);
	for (unsigned i = 0; i < counters->relay.workers; i++)
		fprintf(out, " %.1f", relay_counters_share(&counters->relay, i));
	fputs(" % of the received packets\n", out);
}

void results_print_summary(FILE *out, const struct results *results)
{
	const struct capacity_step *best = results->search.best, *limit = results->search.limit;
	char text[VERDICT_TEXT_SIZE];
	print_setup(out, results);
	if (best)
		print_trial(out, results, "Highest trial that held", best);
	if (limit && limit->sent)
		print_trial(out, results, "Lowest trial that failed", limit);
	if (best)
		fprintf(out, "\n%u call%s %s: %.0f packets/s, %.1f Mbit/s.\n", best->calls,
			best->calls == 1 ? "" : "s",
			best->lost ? "within the tolerated loss" : "without loss", best->rate,
			best->mbits);
	else
		fputs("\nNo trial held.\n", out);
	fprintf(out, "%s\n", limit_of(results, text).message);
	if (results->left)
		fprintf(out,
			"The server did not confirm the end of %u allocations. They expire by "
			"themselves.\n",
			results->left);
}

// ---- JSON ----

static json_t *pack_relay(const struct relay_counters *relay)
{
	if (!relay->workers)
		return json_null();
	json_t *shares = json_array();
	for (unsigned i = 0; i < relay->workers; i++)
		json_array_append_new(shares, json_real(relay_counters_share(relay, i)));
	return json_pack(
		"{so sI}", "worker_shares", shares, "nic_drops", (json_int_t)relay->nic_drops);
}

static json_t *pack_step(const struct results *results, const struct capacity_step *step)
{
	const struct results_counters *counters = counters_of(results, step);
	const struct uplink *uplink = &results->arguments->uplink;
	return json_pack("{si si si sI sI sI sI sf sf sf sf ss sf so so so sI}", "calls",
		step->calls, "allocations", step->allocations, "replaced_calls", step->replaced,
		"due", (json_int_t)step->due, "sent", (json_int_t)step->sent, "lost",
		(json_int_t)step->lost, "dropped_here", (json_int_t)step->dropped_here,
		"packets_per_second", step->rate, "mbit_per_second", step->mbits, "p50_ms",
		step->p50_ms, "p99_ms", step->p99_ms, "verdict", verdicts[step->verdict].name,
		"wire_mbit_per_second", step->wire_mbits, "link_percent",
		uplink->mbits ? json_real(link_percent(results, step)) : json_null(),
		"nic_drops_here",
		uplink->index ? json_integer((json_int_t)counters->nic_drops) : json_null(),
		"relay", pack_relay(&counters->relay), "duplicates", (json_int_t)step->duplicates);
}

static json_t *pack_generator(const struct results *results)
{
	const struct uplink *uplink = &results->arguments->uplink;
	return json_pack("{ss? ss? so}", "af_xdp", results->xdp_mode, "driver",
		uplink->driver[0] ? uplink->driver : NULL, "link_mbit_per_second",
		uplink->mbits ? json_integer(uplink->mbits) : json_null());
}

static json_t *pack_settings(const struct arguments *arguments)
{
	const struct engine_plan *plan = &arguments->plan;
	return json_pack("{si sf sf si si si si si si si si si}", "calls", arguments->calls,
		"seconds", arguments->seconds, "loss", arguments->loss, "video", plan->mix.video,
		"paired", plan->mix.paired, "indications", plan->mix.indications, "ipv6",
		plan->mix.ipv6, "call_seconds", plan->call_seconds, "threads", plan->engines, "tcp",
		plan->mix.tcp, "tls", plan->mix.tls, "handshakes", plan->handshakes);
}

void results_write_json(FILE *out, const struct results *results)
{
	const struct capacity *search = &results->search;
	const struct net_endpoint *server = results->arguments->plan.server;
	char text[VERDICT_TEXT_SIZE];
	json_t *addresses = json_array(), *trials = json_array();
	for (unsigned i = 0; i < 2; i++)
		if (server[i].port)
			json_array_append_new(
				addresses, json_string(net_endpoint_format(&server[i], text)));
	for (unsigned i = 0; i < search->count; i++)
		json_array_append_new(trials, pack_step(results, &search->steps[i]));
	const struct limit limit = limit_of(results, text);
	json_t *all = json_pack("{ss so so so si ss ss si so}", "version", results->version,
		"server", addresses, "settings", pack_settings(results->arguments), "generator",
		pack_generator(results), "calls", search->best ? search->best->calls : 0, "limit",
		limit.name, "message", limit.message, "allocations_left", results->left, "trials",
		trials);
	json_dumpf(all, out, JSON_INDENT(1) | JSON_REAL_PRECISION(9));
	fputc('\n', out);
	json_decref(all);
}
