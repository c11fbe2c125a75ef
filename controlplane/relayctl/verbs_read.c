// SPDX-License-Identifier: BSD-3-Clause
// Verbs that ask once and print: status, stats, workers, version.

#include "controlplane/relayctl/ask_table.h"
#include "controlplane/relayctl/control_socket.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/print.h"
#include "controlplane/relayctl/relayctl.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>

// One list verb on a connection of its own; an exit code.
static int fetch_list(const struct relayctl_options *options, const char *verb, uint32_t type,
	uint32_t size, struct relayctl_list *out)
{
	struct relayctl_client *client;
	int rc = relayctl_client_open(options->socket, &client);

	if (rc < 0)
		return relayctl_client_explain(options->socket, NULL, rc);
	rc = relayctl_client_list(client, type, size, out);
	relayctl_client_close(client);
	return rc < 0 ? relayctl_client_explain(options->socket, verb, rc) : RELAYCTL_OK;
}

// The control plane knows of a mistake only after a reload, but the dataplane may have refused the
// file already, and the next boot will. Returns 0 or -ENOMEM.
static int add_mistake(const char *mistake, struct relayctl_list *warnings)
{
	struct admin_warning *list = warnings->items;
	char start[200]; // the control plane's warning may be cut short

	snprintf(start, sizeof(start), "%s", mistake);
	for (size_t i = 0; i < warnings->count; i++)
		if (memmem(list[i].text, sizeof(list[i].text), start, strlen(start)) != NULL)
			return 0;
	list = reallocarray(list, warnings->count + 1, sizeof(*list));
	if (list == NULL)
		return -ENOMEM;
	warnings->items = list;
	struct admin_warning *added = &list[warnings->count++];
	*added = (struct admin_warning){.priority = LOG_WARNING};
	snprintf(added->text, sizeof(added->text), RELAYCTL_MISTAKE, mistake);
	return 0;
}

// Sets *out to the figures of a service, if the control plane tells them. Returns 0 or -ENOMEM.
static int fetch_figures(struct relayctl_client *client, const char *service, json_t **out)
{
	struct admin_words words = {.verb = "figures"};
	struct relayctl_answer answer;

	snprintf(words.service, sizeof(words.service), "%s", service);
	relayctl_answer_begin(&answer);
	int rc = relayctl_ask_table(client, &words, &answer);
	if (rc == 0)
		*out = relayctl_answer_json(&answer);
	relayctl_answer_free(&answer);
	return rc == -ENOMEM ? rc : 0;
}

static bool can_serve(const struct admin_status *status, const struct relayctl_list *warnings)
{
	for (size_t i = 0; i < warnings->count; i++)
		if (((const struct admin_warning *)warnings->items)[i].priority <= LOG_CRIT)
			return false;
	return status->state != ADMIN_STATE_UNREACHABLE;
}

// Returns how many allocations all workers' tables hold, or the capacity if they do not answer.
static uint64_t fetch_table_size(struct relayctl_client *client, const struct admin_status *status)
{
	struct relayctl_list workers = {0};
	uint64_t sum = 0;

	if (status->state == ADMIN_STATE_UNREACHABLE ||
		relayctl_client_list(client, ADMIN_WORKERS, sizeof(struct api_worker), &workers) !=
			0)
		return status->allocations_max;
	for (size_t i = 0; i < workers.count; i++)
		sum += ((const struct api_worker *)workers.items)[i].allocations_max;
	free(workers.items);
	return sum;
}

int relayctl_status(const struct relayctl_options *options)
{
	struct relayctl_client *client;
	struct relayctl_list warnings = {0}, lines = {0};
	struct admin_status status;
	json_t *mesh = NULL, *rooms = NULL;
	int rc = relayctl_client_open(options->socket, &client);

	if (rc < 0)
		return relayctl_client_explain(options->socket, NULL, rc);
	rc = relayctl_client_ask(client, ADMIN_STATUS, NULL, 0, &status, sizeof(status));
	if (rc == 0)
		rc = relayctl_client_list(
			client, ADMIN_WARNINGS, sizeof(struct admin_warning), &warnings);
	if (rc == 0 && options->mistake != NULL)
		rc = add_mistake(options->mistake, &warnings);
	if (rc == 0)
		rc = relayctl_client_list(
			client, ADMIN_SERVICE_LINES, sizeof(struct admin_line), &lines);
	if (rc == 0 && options->json)
		rc = fetch_figures(client, "mesh", &mesh);
	if (rc == 0 && options->json)
		rc = fetch_figures(client, "registration", &rooms);
	const uint64_t table_size =
		rc == 0 && options->json ? fetch_table_size(client, &status) : 0;
	relayctl_client_close(client);
	if (rc < 0) {
		json_decref(mesh);
		free(warnings.items);
		free(lines.items);
		return relayctl_client_explain(options->socket, "status", rc);
	}
	relayctl_clean_status(&status);
	relayctl_clean_warnings(warnings.items, warnings.count);
	relayctl_clean_lines(lines.items, lines.count);
	const bool serves = can_serve(&status, &warnings);
	rc = RELAYCTL_OK;
	if (options->json) {
		json_t *object = relayctl_json_status(&status, warnings.items, warnings.count);
		json_object_set_new(object, "can_serve", json_boolean(serves));
		json_object_set_new(
			object, "allocations_max", json_integer((json_int_t)table_size));
		if (lines.count > 0)
			json_object_set_new(
				object, "services", relayctl_json_lines(lines.items, lines.count));
		if (mesh != NULL)
			json_object_set_new(object, "mesh", mesh);
		if (rooms != NULL)
			json_object_update_new(json_object_get(object, "registration"), rooms);
		rc = relayctl_json_answer(object);
	} else {
		relayctl_print_status(
			&status, lines.items, lines.count, warnings.items, warnings.count, stdout);
	}
	free(warnings.items);
	free(lines.items);
	// For scripts: a relay that serves nobody is a failure.
	return serves ? rc : RELAYCTL_FAILED;
}

int relayctl_stats(const struct relayctl_options *options)
{
	struct relayctl_list list = {0};
	int rc = fetch_list(options, "stats", ADMIN_STATS, sizeof(struct api_counter), &list);

	if (rc != RELAYCTL_OK)
		return rc;
	relayctl_clean_counters(list.items, list.count);
	if (options->json)
		rc = relayctl_json_answer(relayctl_json_stats(list.items, list.count));
	else
		relayctl_print_stats(list.items, list.count, options->all, stdout);
	free(list.items);
	return rc;
}

int relayctl_workers(const struct relayctl_options *options)
{
	struct relayctl_list list = {0}, ports = {0};
	int rc = fetch_list(options, "workers", ADMIN_WORKERS, sizeof(struct api_worker), &list);

	if (rc == RELAYCTL_OK)
		rc = fetch_list(options, "workers", ADMIN_PORTS, sizeof(struct api_port), &ports);
	if (rc == RELAYCTL_OK) {
		relayctl_clean_ports(ports.items, ports.count);
		if (options->json)
			rc = relayctl_json_answer(relayctl_json_workers(
				list.items, list.count, ports.items, ports.count));
		else
			relayctl_print_workers(
				list.items, list.count, ports.items, ports.count, stdout);
	}
	free(list.items);
	free(ports.items);
	return rc;
}

// Our own version is an answer even when nothing is running.
int relayctl_version(const struct relayctl_options *options)
{
	struct relayctl_client *client;
	struct admin_versions versions;
	bool known = false;

	int rc = relayctl_client_open(options->socket, &client);
	if (rc == -ENOMEM)
		return relayctl_client_explain(options->socket, NULL, rc);
	if (rc == 0) {
		known = relayctl_client_ask(
				client, ADMIN_VERSIONS, NULL, 0, &versions, sizeof(versions)) == 0;
		relayctl_client_close(client);
	}
	if (known) {
		relayctl_clean_text(versions.controlplane, sizeof(versions.controlplane));
		relayctl_clean_text(versions.dataplane, sizeof(versions.dataplane));
	}
	if (options->json)
		return relayctl_json_answer(
			relayctl_json_versions(VERSION, known ? &versions : NULL));
	printf("relayctl            %s\n", VERSION);
	printf("relay-controlplane  %s\n", known ? versions.controlplane : "not reachable");
	printf("relay-dataplane     %s\n",
		known && versions.dataplane[0] != 0 ? versions.dataplane : "not reachable");
	return RELAYCTL_OK;
}
