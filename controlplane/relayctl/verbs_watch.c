// SPDX-License-Identifier: BSD-3-Clause
// watch: prints the events of one TURN user as they happen, until a signal ends the program. The
// control plane keeps the watch for as long as this connection fetches them.

#include "controlplane/relayctl/ask_table.h"
#include "controlplane/relayctl/audit.h"
#include "controlplane/relayctl/json.h"

#include <errno.h>
#include <string.h>
#include <time.h>

constexpr long PAUSE_NS = 200'000'000;

// Returns a member's text, or "".
static const char *text_of(const json_t *event, const char *key)
{
	const char *text = json_string_value(json_object_get(event, key));
	return text != nullptr ? text : "";
}

// Prints a remedy only the first time. `told` has those that were printed as its keys.
static void print_line(const json_t *event, json_t *told)
{
	const json_int_t ms = json_integer_value(json_object_get(event, "time_ms"));
	const json_int_t number = json_integer_value(json_object_get(event, "allocation"));
	const char *tenant = text_of(event, "tenant"), *rule = text_of(event, "rule");
	const char *remedy = text_of(event, "remedy");
	const time_t seconds = (time_t)(ms / 1000);
	struct tm local = {};
	char allocation[24] = "";

	localtime_r(&seconds, &local);
	if (number != 0)
		snprintf(allocation, sizeof(allocation), "#%lld", (long long)number);
	const int indent = printf("%02d:%02d:%02d.%03d  %-3s %-3s  ", local.tm_hour, local.tm_min,
		local.tm_sec, (int)(ms % 1000), allocation, text_of(event, "transport"));
	if (tenant[0] != 0)
		printf("tenant %s: ", tenant);
	printf("%s%s%s\n", text_of(event, "text"), rule[0] != 0 ? "; rule: " : "", rule);
	if (remedy[0] != 0 && json_object_get(told, remedy) == nullptr) {
		printf("%*s%s\n", indent + 2, "", remedy);
		json_object_set_new(told, remedy, json_true());
	}
}

// Each table of the answer is one event.
static void print_events(const struct relayctl_answer *answer, bool as_json, json_t *told)
{
	for (size_t first = 0, end; first < answer->count; first = end) {
		end = relayctl_answer_table_end(answer, first);
		json_t *table = relayctl_answer_json(&(struct relayctl_answer){
			.fields = answer->fields + first, .count = end - first});
		json_t *event = json_object_get(table, "event");
		if (as_json)
			relayctl_json_print(json_incref(event), 0, stdout);
		else
			print_line(event, told);
		json_decref(table);
	}
}

static int explain(const struct relayctl_options *options, int error)
{
	switch (-error) {
	case EACCES:
		return relayctl_complain(
			"watch: this relay has it switched off: see [turn] watch in its "
			"configuration");
	case EUSERS:
		return relayctl_complain("watch: too many watches are running: end one of them");
	case ESTALE:
		return relayctl_complain("watch: the relay has ended the watch, because its lines "
					 "were not read in time: start it again");
	case ENXIO:
		return relayctl_complain(
			"watch: there is no such tenant: \"relayctl tenants\" lists them");
	case EINVAL:
		return relayctl_complain("watch: the name is invalid; expected 1 to 159 bytes, "
					 "without control characters");
	case EOPNOTSUPP:
		return relayctl_complain("watch: with [turn] auth = open, clients have no names: "
					 "use \"relayctl stats\"");
	default:
		return relayctl_client_explain(options->socket, "watch", error);
	}
}

// Returns a negative errno, or 0 if the output cannot be written.
static int follow(struct relayctl_client *client, struct admin_words *words, bool as_json)
{
	json_t *told = json_object();
	struct relayctl_answer answer;
	int rc;

	relayctl_answer_begin(&answer);
	while ((rc = relayctl_ask_table(client, words, &answer)) == 0) {
		// The line is written at the beginning, so that SIGKILL cannot prevent it.
		audit_end(RELAYCTL_OK);
		memset(words->argument, 0, sizeof(words->argument));
		print_events(&answer, as_json, told);
		relayctl_answer_free(&answer);
		if (fflush(stdout) != 0)
			break;
		nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS}, nullptr);
	}
	relayctl_answer_free(&answer);
	json_decref(told);
	return rc;
}

int relayctl_watch(const struct relayctl_options *options)
{
	const char *tenant = options->tenant != nullptr ? options->tenant : "";
	struct admin_words words = {.service = "turn", .verb = "watch"};
	struct relayctl_client *client;

	if (strchr(tenant, ':') != nullptr || (options->tenant != nullptr && tenant[0] == 0))
		return explain(options, -ENXIO);
	if (snprintf(words.argument, sizeof(words.argument), "%s:%s", tenant, options->operand) >=
		(int)sizeof(words.argument))
		return explain(options, -EINVAL);
	int rc = relayctl_client_open(options->socket, &client);
	if (rc < 0)
		return relayctl_client_explain(options->socket, nullptr, rc);
	rc = follow(client, &words, options->json);
	relayctl_client_close(client);
	return rc < 0 ? explain(options, rc) : RELAYCTL_FAILED;
}
