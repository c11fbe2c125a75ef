// SPDX-License-Identifier: BSD-3-Clause
// config check: reads a configuration as the daemons would, and looks whether it fits this machine.
// config show: prints what they understand. Neither needs a running relay.

#include "controlplane/machine/certificates.h"
#include "controlplane/machine/checks.h"
#include "controlplane/relayctl/config_show.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/print.h"
#include "controlplane/relayctl/relayctl.h"
#include "lib/config/config.h"
#include "lib/log/log.h"

#include <errno.h>
#include <linux/capability.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// What is told of a configuration that the daemons take.
struct findings {
	struct warnings warnings;
	char certificate[CERTIFICATES_TEXT_SIZE + 32]; // a warning may be too short; empty: none
};

// relay-controlplane is root without the privilege to read what others own, so this process goes
// without it, too.
static int read_as_relay(const struct config *config, struct certificates *out,
	char trouble[static CERTIFICATES_TEXT_SIZE])
{
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct before[_LINUX_CAPABILITY_U32S_3], less[2];
	const bool known = syscall(SYS_capget, &header, before) == 0;

	if (known) {
		memcpy(less, before, sizeof(less));
		less[0].effective = less[1].effective = 0;
		syscall(SYS_capset, &header, less);
	}
	int result = certificates_read(config, out, trouble);
	if (known)
		syscall(SYS_capset, &header, before);
	return result;
}

// What `relayctl reload` would say of them. These are no mistakes, because the relay starts
// without.
static void check_certificates(const struct config *config, struct findings *findings)
{
	struct certificates certificates;
	char trouble[CERTIFICATES_TEXT_SIZE];

	if (!config->front.enabled)
		return;
	int result = read_as_relay(config, &certificates, trouble);
	if (result == -EACCES && geteuid() != 0)
		snprintf(trouble, sizeof(trouble),
			"this user may not read all files; check them as root, as the relay does");
	if (result < 0)
		snprintf(findings->certificate, sizeof(findings->certificate),
			"[front] certificate: %s", trouble);
	certificates_warn(&certificates, (uint64_t)time(NULL), &findings->warnings);
	certificates_clear(&certificates);
}

// What may not be meant, and what does not fit the machine that this runs on. False without memory.
static bool gather(const struct config *config, struct findings *findings)
{
	struct warnings *warnings = &findings->warnings;
	struct machine machine;
	char text[CONFIG_WARNING_SIZE], socket[CONFIG_PATH_SIZE + sizeof("/dataplane.sock")];

	for (unsigned i = 0; config_warning(config, i, text); i++)
		status_warn(warnings, "%s", text);
	int rc = machine_read_whole(&machine);
	if (rc == 0) {
		// A dataplane that runs has its memory already.
		snprintf(socket, sizeof(socket), "%s/dataplane.sock", config->node.run);
		if (access(socket, F_OK) == 0)
			machine.memory_mib = 0;
		machine_check(&machine, config, warnings);
		machine_check_start(&machine, config, warnings);
	}
	machine_forget(&machine);
	check_certificates(config, findings);
	relayctl_clean_warnings(warnings->list, warnings->count);
	relayctl_clean_text(findings->certificate, sizeof(findings->certificate));
	return rc != -ENOMEM && !warnings->cut;
}

static int report_json(const char *file, const struct findings *findings, const char *error)
{
	const struct warnings *warnings = &findings->warnings;
	json_t *object = json_object();
	json_t *texts = json_array();

	json_object_set_new(object, "file", json_string(file));
	json_object_set_new(object, "ok", json_boolean(error == NULL));
	if (error != NULL)
		json_object_set_new(object, "error", json_string(error));
	for (unsigned i = 0; i < warnings->count; i++)
		json_array_append_new(texts, json_string(warnings->list[i].text));
	if (findings->certificate[0] != 0)
		json_array_append_new(texts, json_string(findings->certificate));
	json_object_set_new(object, "warnings", texts);
	return relayctl_json_print(object, 1, stdout) < 0 || error != NULL ? RELAYCTL_FAILED
									   : RELAYCTL_OK;
}

static void report(const char *file, const struct config *config, const struct findings *findings)
{
	const struct warnings *warnings = &findings->warnings;
	char auth[RELAYCTL_TEXT_SIZE];

	printf("%s: ok: %s, %u port%s, %u worker%s, %u address%s, %s %s\n", file, config->node.name,
		config->dataplane.port_count, config->dataplane.port_count == 1 ? "" : "s",
		config->dataplane.workers, config->dataplane.workers == 1 ? "" : "s",
		config->address.listen_count, config->address.listen_count == 1 ? "" : "es",
		config->turn.enabled ? "auth" : "TURN",
		config->turn.enabled ? relayctl_text_auth(config->turn.auth, auth) : "off");
	for (unsigned i = 0; i < warnings->count; i++)
		printf("warning: %s\n", warnings->list[i].text);
	if (findings->certificate[0] != 0)
		printf("warning: %s\n", findings->certificate);
}

int relayctl_config_check(const struct relayctl_options *options)
{
	char error[CONFIG_ERROR_SIZE];
	struct config *config = NULL;
	struct findings findings = {0};
	int rc = config_load(options->operand, &config, error);

	if (rc == 0)
		(void)config_read_secrets(config); // a failure is among the warnings
	if (rc == 0 && !gather(config, &findings)) {
		rc = -ENOMEM;
		snprintf(error, sizeof(error), "%s: out of memory while checking it",
			options->operand);
	}
	int code = rc < 0 ? RELAYCTL_FAILED : RELAYCTL_OK;
	if (options->json) {
		code = report_json(options->operand, &findings, rc < 0 ? error : NULL);
	} else if (rc < 0) {
		relayctl_clean_text(error, sizeof(error));
		fprintf(stderr, "%s%s\n", log_prefix(LOG_ERR), error);
	} else {
		report(options->operand, config, &findings);
	}
	warnings_clear(&findings.warnings);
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
