// SPDX-License-Identifier: BSD-3-Clause
// image: the versions of the appliance, changing between them, and encrypting its state.

#include "controlplane/relayctl/audit.h"
#include "controlplane/relayctl/control_socket.h"
#include "controlplane/relayctl/image/image_update.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/relayctl.h"
#include "controlplane/relayctl/table.h"

#include <errno.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

// ---- what is there ----

static const char *describe(
	const struct image_entries *entries, const struct image_entry *entry, const char *running)
{
	const bool trial = entry->tries != IMAGE_KEPT;

	if (strcmp(entry->root, running) == 0)
		return trial ? "runs, on trial" : "runs";
	if (entry->tries == 0)
		return "failed";
	return entry == &entries->list[0] ? "starts next" : "previous";
}

static int show(const struct relayctl_options *options, const struct image_place *place)
{
	struct image_entries entries;
	char oldest[IMAGE_VERSION_SIZE];
	int rc = image_entries_read(place->folder, &entries);

	if (rc < 0)
		return relayctl_complain("image: %s", strerror(-rc));
	image_oldest(place, oldest);
	if (options->json) {
		json_t *answer = json_object(), *versions = json_array();
		for (unsigned i = 0; i < entries.count; i++) {
			const struct image_entry *entry = &entries.list[i];
			json_t *one = json_object();
			json_object_set_new(one, "version", json_string(entry->version));
			json_object_set_new(one, "running",
				json_boolean(strcmp(entry->root, place->running) == 0));
			json_object_set_new(one, "tries_left",
				entry->tries == IMAGE_KEPT ? json_null()
							   : json_integer(entry->tries));
			json_array_append_new(versions, one);
		}
		json_object_set_new(answer, "versions", versions);
		json_object_set_new(answer, "oldest_allowed", json_string(oldest));
		return relayctl_json_answer(answer);
	}
	struct relayctl_table *table = relayctl_table_create("ll", "version|");
	for (unsigned i = 0; i < entries.count; i++) {
		relayctl_table_cell(table, "%s", entries.list[i].version);
		relayctl_table_cell(
			table, "%s", describe(&entries, &entries.list[i], place->running));
	}
	relayctl_table_print(table, stdout);
	return RELAYCTL_OK;
}

// ---- what the relay does ----

static enum image_service ask_service(const char *socket)
{
	struct relayctl_client *client;
	struct relayctl_list warnings = {0};
	struct admin_status status;
	enum image_service service = IMAGE_SERVICE_NONE;

	if (relayctl_client_open(socket, &client) < 0)
		return service;
	if (relayctl_client_ask(client, ADMIN_STATUS, NULL, 0, &status, sizeof(status)) == 0 &&
		status.state != ADMIN_STATE_UNREACHABLE &&
		relayctl_client_list(
			client, ADMIN_WARNINGS, sizeof(struct admin_warning), &warnings) == 0) {
		const struct admin_warning *list = warnings.items;
		service = IMAGE_SERVICE_GOOD;
		for (size_t i = 0; i < warnings.count; i++)
			if (list[i].priority <= LOG_ERR)
				service = IMAGE_SERVICE_ERRORS;
		free(warnings.items);
	}
	relayctl_client_close(client);
	return service;
}

static int restart(void)
{
	fflush(stdout);
	execlp("systemctl", "systemctl", "reboot", (char *)NULL);
	return relayctl_complain("image: cannot run systemctl reboot; restart the machine by hand");
}

// The unit relay-image-keep runs this after each start of the machine.
static int keep(const struct relayctl_options *options, const struct image_place *place)
{
	enum image_service wanted;
	struct timespec begun, now;
	int rc = image_on_trial(place, &wanted);

	clock_gettime(CLOCK_MONOTONIC, &begun);
	bool stays = rc == 0;
	while (rc > 0 && !(stays = ask_service(options->socket) >= wanted)) {
		clock_gettime(CLOCK_MONOTONIC, &now);
		if (now.tv_sec - begun.tv_sec >= (time_t)place->patience_s)
			break;
		sleep(1);
	}
	const bool trial = rc > 0;
	if (rc >= 0)
		rc = image_judge(place, stays);
	if (rc == -ENOENT)
		return relayctl_complain(
			"image: the relay is not serving clients correctly, and there is no other "
			"version to roll back to; \"relayctl status\" shows what is wrong");
	if (rc < 0)
		return relayctl_complain("image: %s", strerror(-rc));
	if (stays && options->json)
		return relayctl_json_answer(json_pack("{s:b}", "stays", true));
	if (stays) {
		if (trial)
			puts("this version has passed its trial and stays in use");
		return RELAYCTL_OK;
	}
	relayctl_complain("image: the relay does not serve clients as well as before the update; "
			  "rolling back to the previous version");
	audit_end(RELAYCTL_FAILED);
	return restart();
}

// ---- the state's encryption ----

// Runs a step of the image's script, which prints its own errors. Returns an exit code.
static int run_encryption(char *step, char *option)
{
	char script[] = "/usr/lib/blindrelay-image/encryption";
	char *const words[] = {script, step, option, NULL};
	pid_t child;
	int status, rc = posix_spawn(&child, script, NULL, NULL, words, environ);

	if (rc != 0)
		return relayctl_complain("image: cannot run %s: %s", script, strerror(rc));
	return waitpid(child, &status, 0) == child && status == 0 ? RELAYCTL_OK : RELAYCTL_FAILED;
}

static int encrypt_state(const struct relayctl_options *options, const struct image_place *place)
{
	char check[] = "check", begin[] = "begin", json[] = "--json", error[IMAGE_ERROR_SIZE];

	if (run_encryption(check, NULL) != RELAYCTL_OK)
		return RELAYCTL_FAILED;
	if (image_forbid_older(place, error) < 0)
		return relayctl_complain("image: %s", error);
	return run_encryption(begin, options->json ? json : NULL);
}

// ---- the verbs ----

// Finds the appliance's disk, and runs the verb on it.
static int on_disk(const struct relayctl_options *options,
	int (*run)(const struct relayctl_options *options, const struct image_place *place))
{
	struct image_place place;
	char error[IMAGE_ERROR_SIZE];
	const int rc = image_place_find(&place);

	if (rc == -ENOTTY)
		return relayctl_complain("image: this machine does not run from the appliance's "
					 "disk image; update its packages with \"apt upgrade\"");
	if (rc < 0) {
		snprintf(error, sizeof(error), "cannot access the EFI partition (esp): %s%s",
			strerror(-rc),
			rc == -EPERM || rc == -EACCES ? "; run this command as root" : "");
		return relayctl_complain("image: %s", error);
	}
	return run(options, &place);
}

// Installs the update that the operand names. Without one, returns to the previous version.
static int change(const struct relayctl_options *options, const struct image_place *place)
{
	char error[IMAGE_ERROR_SIZE], version[IMAGE_VERSION_SIZE];
	const enum image_service service = ask_service(options->socket);
	const int rc = options->operand != NULL
			       ? image_install(place, options->operand, service, version, error)
			       : image_return(place, service, version, error);

	if (rc < 0)
		return relayctl_complain("image: %s", error);
	if (options->json)
		relayctl_json_answer(json_pack("{s:s}", "starts_next", version));
	else
		printf("version %s starts next; if it fails to serve clients, the machine rolls "
		       "back to the current version automatically\n",
			version);
	audit_end(RELAYCTL_OK);
	return options->no_restart ? RELAYCTL_OK : restart();
}

int relayctl_image(const struct relayctl_options *options)
{
	return on_disk(options, show);
}

int relayctl_image_change(const struct relayctl_options *options)
{
	return on_disk(options, change);
}

int relayctl_image_encrypt(const struct relayctl_options *options)
{
	return on_disk(options, encrypt_state);
}

int relayctl_image_keep(const struct relayctl_options *options)
{
	return on_disk(options, keep);
}
