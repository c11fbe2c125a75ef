// SPDX-License-Identifier: BSD-3-Clause
// config check: reads a configuration as the daemons would, and looks whether it fits this machine.
// config show: prints what they understand. Neither needs a running relay.

#include "controlplane/machine/certificates.h"
#include "controlplane/machine/checks.h"
#include "controlplane/machine/confinement.h"
#include "controlplane/machine/push_keys.h"
#include "controlplane/relayctl/config_show.h"
#include "controlplane/relayctl/control_socket.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/print.h"
#include "controlplane/relayctl/relayctl.h"
#include "lib/config/config.h"
#include "lib/config/user_file.h"
#include "lib/log/log.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

// Warns of a file that this process can read, but the control plane's unit cannot.
static bool check_visible(const char *file, struct warnings *warnings)
{
	const bool hidden = certificate_file_is_hidden(file);

	if (hidden)
		status_warn(warnings,
			"%s is below /home or /root, which systemd hides from relay-controlplane: "
			"move the file to another folder",
			file);
	return !hidden;
}

// What `relayctl reload` would say of them. These are no mistakes, because the relay starts
// without.
bool relayctl_check_certificates(const struct config *config, struct warnings *warnings)
{
	struct certificates certificates;
	char trouble[CERTIFICATES_TEXT_SIZE];

	if (!config->front.enabled)
		return true;
	if (certificates_read(config, &certificates, trouble) == -EACCES && geteuid() != 0) {
		memset(certificates.troubles, 0, sizeof(certificates.troubles));
		status_warn(warnings, "[front] certificate: the current user cannot read all "
				      "certificate and key files; run this check as root");
	}
	certificates_warn(&certificates, (uint64_t)time(NULL), warnings);
	bool usable = certificates.count == config->front.certificate_count;
	for (unsigned i = 0; i < certificates.count; i++) {
		const struct config_certificate *files =
			&config->front.certificates[certificates.list[i].line];
		usable &= check_visible(files->chain, warnings);
		usable &= check_visible(files->key, warnings);
	}
	certificates_clear(&certificates);
	return usable;
}

static void check_push_keys(const struct config *config, struct warnings *warnings)
{
	struct push_keys keys = {0};

	push_keys_read(&keys, &config->push);
	push_keys_warn(&keys, false, warnings);
	for (size_t i = 0; i < sizeof(keys.list) / sizeof(*keys.list); i++)
		if (keys.list[i].state == PUSH_KEY_GOOD)
			check_visible(keys.list[i].path, warnings);
	explicit_bzero(&keys, sizeof(keys));
}

static void check_user_file(const char *path, struct warnings *warnings)
{
	struct user_table table;
	char trouble[USER_FILE_TROUBLE_SIZE];

	if (path[0] == 0)
		return;
	if (user_file_read(path, &table, trouble) == 0)
		check_visible(path, warnings);
	if (trouble[0] != 0)
		status_warn(warnings, "[turn] user-file %s: %s", path, trouble);
	user_table_clear(&table);
}

// Returns false only if the running relay says that it does not use port = socket.
static bool may_use_sockets(const char *run)
{
	char path[CONFIG_PATH_SIZE + sizeof("/control.sock")];
	struct relayctl_client *client;
	struct relayctl_list ports = {0};

	snprintf(path, sizeof(path), "%s/control.sock", run);
	if (relayctl_client_open(path, &client) < 0)
		return true;
	relayctl_client_list(client, ADMIN_PORTS, sizeof(struct api_port), &ports);
	relayctl_client_close(client);
	const struct api_port *first = ports.items;
	const bool may =
		ports.count == 0 || strncmp(first->driver, "socket", sizeof(first->driver)) == 0;
	free(ports.items);
	return may;
}

void relayctl_check_machine(
	struct machine *machine, const struct config *config, struct warnings *warnings)
{
	machine_read_dataplane(machine, config->node.run);
	// The kernel's list does not tell the relay's own sockets from those of other programs.
	if (machine->dataplane_runs && may_use_sockets(config->node.run))
		machine->socket_count = 0;
	machine_check(machine, config, warnings);
	machine_check_start(machine, config, warnings);
}

// What may not be meant, and what does not fit the machine that this runs on. False without memory.
static bool gather(const struct config *config, struct warnings *warnings)
{
	struct machine machine;
	char text[CONFIG_WARNING_SIZE];

	for (unsigned i = 0; config_warning(config, i, text); i++)
		status_warn(warnings, "%s", text);
	int rc = machine_read_whole(&machine);
	if (rc == 0)
		relayctl_check_machine(&machine, config, warnings);
	machine_forget(&machine);
	confinement_warn(config, warnings);
	relayctl_check_certificates(config, warnings);
	check_push_keys(config, warnings);
	check_user_file(config->turn.user_file, warnings);
	relayctl_clean_warnings(warnings->list, warnings->count);
	return rc != -ENOMEM && !warnings->cut;
}

static int report_json(const char *file, const struct warnings *warnings, const char *error)
{
	json_t *object = json_object();
	json_t *texts = json_array();

	json_object_set_new(object, "file", json_string(file));
	json_object_set_new(object, "ok", json_boolean(error == NULL));
	if (error != NULL)
		json_object_set_new(object, "error", json_string(error));
	for (unsigned i = 0; i < warnings->count; i++)
		json_array_append_new(texts, json_string(warnings->list[i].text));
	json_object_set_new(object, "warnings", texts);
	return relayctl_json_print(object, 1, stdout) < 0 || error != NULL ? RELAYCTL_FAILED
									   : RELAYCTL_OK;
}

static void report(const char *file, const struct config *config, const struct warnings *warnings)
{
	char auth[RELAYCTL_TEXT_SIZE];

	printf("%s: ok: %s, %u port%s, %u worker%s, %u address%s, %s %s\n", file, config->node.name,
		config->dataplane.port_count, config->dataplane.port_count == 1 ? "" : "s",
		config->dataplane.workers, config->dataplane.workers == 1 ? "" : "s",
		config->address.listen_count, config->address.listen_count == 1 ? "" : "es",
		config->turn.enabled ? "auth" : "TURN",
		config->turn.enabled ? relayctl_text_auth(config->turn.auth, auth) : "off");
	for (unsigned i = 0; i < warnings->count; i++)
		printf("warning: %s\n", warnings->list[i].text);
}

int relayctl_config_check(const struct relayctl_options *options)
{
	char error[CONFIG_ERROR_SIZE];
	struct config *config = NULL;
	struct warnings warnings = {0};
	int rc = config_load(options->operand, &config, error);

	if (rc == 0)
		(void)config_read_secrets(config); // a failure is among the warnings
	if (rc == 0 && !gather(config, &warnings)) {
		rc = -ENOMEM;
		snprintf(error, sizeof(error), "%s: out of memory while checking it",
			options->operand);
	}
	int code = rc < 0 ? RELAYCTL_FAILED : RELAYCTL_OK;
	if (options->json) {
		code = report_json(options->operand, &warnings, rc < 0 ? error : NULL);
	} else if (rc < 0) {
		relayctl_clean_text(error, sizeof(error));
		fprintf(stderr, "%s%s\n", log_prefix(LOG_ERR), error);
	} else {
		report(options->operand, config, &warnings);
	}
	warnings_clear(&warnings);
	config_free(config);
	return code;
}

int relayctl_config_show(const struct relayctl_options *options)
{
	char error[CONFIG_ERROR_SIZE];
	struct config *config = NULL;

	if (config_load(options->operand, &config, error) < 0) {
		relayctl_clean_text(error, sizeof(error));
		fprintf(stderr, "%s\n", error);
		return RELAYCTL_FAILED;
	}
	json_t *shown = config_show_json(config);
	config_free(config);
	if (shown == NULL)
		return relayctl_complain("out of memory");
	if (options->json)
		return relayctl_json_answer(shown);
	config_show_print(shown, stdout);
	json_decref(shown);
	return RELAYCTL_OK;
}
