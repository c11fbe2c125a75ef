// SPDX-License-Identifier: BSD-3-Clause
#include "perf/load/results.h"

#include "lib/net/address_text.h"

#include <inttypes.h>
#include <jansson.h>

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

// What has ended the search.
struct limit {
	const char *name, *message;
};

static struct limit limit_of(const struct results *results, char text[static VERDICT_TEXT_SIZE])
{
	const struct capacity_step *step = results->search.limit;
	if (results->search.next && results->interrupted)
		return (struct limit){"interrupted", "The search was interrupted."};
	if (results->search.next)
		return (struct limit){
			"time", "The search ran out of time. Raise --time-limit to finish it."};
	if (!step)
		return (struct limit){
			"calls", "The server carried all calls. Raise --calls to find its limit."};
	if (step->failure.kind)
		verdict_explain(&step->failure, text);
	else if (step->verdict == VERDICT_LOSS)
		snprintf(text, VERDICT_TEXT_SIZE,
			"The server or the network lost %.3g %% of the packets in the trial of %u.",
			step->loss, step->calls);
	else
		snprintf(text, VERDICT_TEXT_SIZE,
			"relayload itself was the limit: this machine %s. The server may carry "
			"more. Use a faster machine or link, or several machines at once.",
			step->dropped_here ? "dropped packets" : "could not send in time");
	return (struct limit){verdicts[step->verdict].name, text};
}

// ---- text ----

void results_print_head(FILE *out, const struct arguments *arguments)
{
	const struct engine_plan *plan = &arguments->plan;
	char text[NET_ENDPOINT_TEXT_SIZE];
	for (unsigned i = 0; i < 2; i++)
		if (plan->server[i].port)
			fprintf(out, "Server: %s\n", net_endpoint_format(&plan->server[i], text));
	fprintf(out,
		"Calls: up to %u; %u %% video, %u %% paired, %u %% indications, %u %% IPv6\n\n",
		arguments->calls, plan->mix.video, plan->mix.paired, plan->mix.indications,
		plan->mix.ipv6);
	fputs("  calls  packets/s   Mbit/s      lost   p99 ms\n", out);
}

void results_print_step(FILE *out, const struct capacity_step *step)
{
	fprintf(out, "%7u %10.0f %8.1f %9" PRIu64 " %8.2f  %s\n", step->calls, step->rate,
		step->mbits, step->lost, step->p99_ms, results_verdict(step->verdict));
}

void results_print_summary(FILE *out, const struct results *results)
{
	const struct capacity_step *best = results->search.best;
	char text[VERDICT_TEXT_SIZE];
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

static json_t *pack_step(const struct capacity_step *step)
{
	return json_pack("{si si si sI sI sI sI sf sf sf sf ss}", "calls", step->calls,
		"allocations", step->allocations, "replaced_calls", step->replaced, "due",
		(json_int_t)step->due, "sent", (json_int_t)step->sent, "lost",
		(json_int_t)step->lost, "dropped_here", (json_int_t)step->dropped_here,
		"packets_per_second", step->rate, "mbit_per_second", step->mbits, "p50_ms",
		step->p50_ms, "p99_ms", step->p99_ms, "verdict", verdicts[step->verdict].name);
}

static json_t *pack_settings(const struct arguments *arguments)
{
	const struct engine_plan *plan = &arguments->plan;
	return json_pack("{si sf sf si si si si si si}", "calls", arguments->calls, "seconds",
		arguments->seconds, "loss", arguments->loss, "video", plan->mix.video, "paired",
		plan->mix.paired, "indications", plan->mix.indications, "ipv6", plan->mix.ipv6,
		"call_seconds", plan->call_seconds, "threads", plan->engines);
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
		json_array_append_new(trials, pack_step(&search->steps[i]));
	const struct limit limit = limit_of(results, text);
	json_t *all = json_pack("{ss so so si ss ss si so}", "version", results->version, "server",
		addresses, "settings", pack_settings(results->arguments), "calls",
		search->best ? search->best->calls : 0, "limit", limit.name, "message",
		limit.message, "allocations_left", results->left, "trials", trials);
	json_dumpf(all, out, JSON_INDENT(1) | JSON_REAL_PRECISION(9));
	fputc('\n', out);
	json_decref(all);
}
