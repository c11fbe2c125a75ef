// SPDX-License-Identifier: BSD-3-Clause
// setup: looks at this machine, prints a configuration for it, and with --write saves it.
// config import: the same, with what a file of coturn says. Neither needs a running relay.

#include "controlplane/machine/checks.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/place.h"
#include "controlplane/relayctl/print.h"
#include "controlplane/relayctl/setup/setup.h"
#include "lib/log/shell_word.h"
#include "lib/net/address_text.h"
#include "lib/log/advice.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
	FILE_MODE = 0640,
	FOLDER_MODE = 0750,
	LINE_SIZE = 256,
};

// ---- what the proposal needs beside the machine ----

// Takes an address or a host name. Without a family, a name stands for IPv4.
static bool take_external(struct setup *setup, const char *text, enum net_family family)
{
	struct net_address address = {.family = (uint8_t)family};

	if (!config_is_host_name(text) && net_address_parse(text, &address) < 0)
		return false;
	if (family != NET_UNSPECIFIED && address.family != family)
		return false;
	snprintf(setup->wish.external[address.family == NET_IPV6], CONFIG_HOST_SIZE, "%s", text);
	return true;
}

static const enum net_family families[] = {NET_IPV4, NET_IPV6};

static const char *name_of(enum net_family family)
{
	return family == NET_IPV4 ? "IPv4" : "IPv6";
}

static int ask_external(struct setup *setup, enum net_family family)
{
	char line[LINE_SIZE];

	fprintf(stderr,
		"All %s addresses of this machine are private. Which address do clients on the "
		"Internet see?\n"
		"Address (or just Enter if there are no such clients): ",
		name_of(family));
	while (fgets(line, sizeof(line), stdin) != NULL) {
		char *word = line + strspn(line, " \t");
		word[strcspn(word, " \t\r\n")] = 0;
		if (word[0] == 0) {
			setup->declined[family == NET_IPV6] = true;
			return RELAYCTL_OK;
		}
		if (take_external(setup, word, family))
			return RELAYCTL_OK;
		fprintf(stderr,
			"That is not an %s address; enter an address like %s: ", name_of(family),
			family == NET_IPV4 ? "203.0.113.9" : "2001:db8::9");
	}
	return relayctl_complain("setup: no answer was entered; nothing was changed");
}

// Asks at a terminal for each family that has only private addresses. Without a terminal, nothing
// is saved that no client on the Internet could reach.
static int ask_externals(struct setup *setup)
{
	const bool terminal = isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
	int code = RELAYCTL_OK;

	for (unsigned f = 0; f < 2 && code == RELAYCTL_OK; f++) {
		enum proposal_lack lack =
			proposal_lacks_external(&setup->machine, &setup->wish, families[f]);
		if (setup->declined[f])
			continue;
		if (terminal && lack != PROPOSAL_LACKS_NOTHING)
			code = ask_external(setup, families[f]);
		else if (lack == PROPOSAL_LACKS_ALL && setup->options->write)
			code = relayctl_complain(
				"setup: all addresses of this machine are private: give the "
				"address that clients on the Internet see with --external ADDRESS, "
				"or use --external none if there are no such clients");
	}
	return code;
}

// ---- saving ----

static int save(const struct setup *setup)
{
	char folder[PATH_MAX], written[PATH_MAX];
	struct stat old;

	snprintf(folder, sizeof(folder), "%s", setup->file);
	char *parent = dirname(folder);
	if (mkdir(parent, FOLDER_MODE) < 0 && errno != EEXIST)
		return -errno;
	if (snprintf(written, sizeof(written), "%s/.setup.XXXXXX", parent) >= (int)sizeof(written))
		return -ENAMETOOLONG;
	int fd = mkostemp(written, O_CLOEXEC);
	if (fd < 0)
		return -errno;
	int rc = relayctl_write_whole(fd, setup->text, setup->length);
	if (rc == 0 && fsync(fd) < 0)
		rc = -errno;
	// The new file keeps the old one's readers.
	if (rc == 0 && setup->options->replace && stat(setup->file, &old) == 0 &&
		fchown(fd, old.st_uid, old.st_gid) < 0)
		rc = -errno;
	if (rc == 0 && fchmod(fd, FILE_MODE) < 0)
		rc = -errno;
	close(fd);
	if (rc == 0)
		rc = relayctl_put_in_place(written, setup->file, setup->options->replace);
	unlink(written);
	return rc;
}

static bool is_unserved(const struct admin_warning *warning)
{
	return strncmp(warning->text, COTURN_UNSERVED, strlen(COTURN_UNSERVED)) == 0;
}

// Returns how many lines it has printed.
static unsigned print_unserved(const struct warnings *warnings, FILE *out)
{
	unsigned count = 0;

	for (unsigned i = 0; i < warnings->count; i++)
		if (is_unserved(&warnings->list[i])) {
			fprintf(out, "%s\n", warnings->list[i].text);
			count++;
		}
	return count;
}

// Prints the command for an ordinary user. A checkout's script is not on the PATH.
static void print_personal_start(const char *file)
{
	char path[PATH_MAX], script[2 * PATH_MAX] = "";

	if (realpath("/proc/self/exe", path) != NULL)
		snprintf(script, sizeof(script), "%s/../../scripts/blindrelay-node", dirname(path));
	if (realpath(script, path) != NULL)
		printf("  %s run %s\n", SHELL_PATH(path), SHELL_PATH(file));
	else
		printf("  blindrelay-node run %s\n", SHELL_PATH(file));
}

static void print_next_steps(const struct setup *setup, const struct config *config)
{
	const unsigned unserved = print_unserved(&setup->warnings, stdout);
	bool named = false;

	for (unsigned i = 0; i < config->address.listen_count; i++)
		named |= config->address.external_name[i][0] != 0;
	printf("%s is written. Next:\n", setup->file);
	if (unserved > 0)
		puts("  # Keep coturn running if you have clients that a \"not served\" line above "
		     "describes.");
	if (config->dataplane.ports[0].type == CONFIG_PORT_SOCKET)
		printf("  # If this machine has a firewall, open UDP %u and %u-%u for TURN.\n",
			config->address.port, config->address.relay_first,
			config->address.relay_last);
	if (named)
		puts("  # Install the package blindrelay-services, which resolves the external "
		     "host name.");
	if (setup->left_out != NULL)
		puts(ADVICE("  systemctl disable --now coturn", "  # Stop coturn."));
	if (advice_in_container()) {
		puts("  # Restart the container.");
		return;
	}
	if (setup->personal) {
		print_personal_start(setup->file);
		return;
	}
	printf("  systemctl enable --now relay-dataplane relay-controlplane%s\n  relayctl status\n",
		config->front.enabled ? " relay-front" : "");
}

static int write_file(const struct setup *setup, const struct config *config)
{
	int rc = save(setup);

	if (rc == -EEXIST)
		return relayctl_complain(
			"setup: %s already exists and was left alone: add --replace to write the "
			"new configuration and keep the old file as %s.old",
			setup->file, setup->file);
	if (rc < 0)
		return relayctl_complain("setup: cannot write %s: %s%s", setup->file, strerror(-rc),
			rc == -EACCES
				? ": run setup as root, or name a file of your own with --file"
				: "");
	if (setup->options->json)
		return RELAYCTL_OK;
	json_t *changes = relayctl_setup_changes(setup);
	for (size_t i = 0; i < json_array_size(changes); i++)
		puts(json_string_value(json_array_get(changes, i)));
	json_decref(changes);
	print_next_steps(setup, config);
	return RELAYCTL_OK;
}

static json_t *unserved_of(const struct warnings *warnings)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < warnings->count; i++)
		if (is_unserved(&warnings->list[i]))
			json_array_append_new(list,
				json_string(warnings->list[i].text + strlen(COTURN_UNSERVED)));
	return list;
}

// As people see it: the text with its secret only if it is not saved.
static int answer_json(const struct setup *setup)
{
	json_t *answer = json_object(), *warnings = json_array();

	for (unsigned i = 0; i < setup->warnings.count; i++)
		json_array_append_new(warnings, json_string(setup->warnings.list[i].text));
	json_object_set_new(answer, "file", json_string(setup->file));
	json_object_set_new(answer, "written", json_boolean(setup->options->write));
	if (!setup->options->write)
		json_object_set_new(answer, "configuration", json_string(setup->text));
	if (setup->replaces)
		json_object_set_new(answer, "changes", relayctl_setup_changes(setup));
	json_object_set_new(answer, "warnings", warnings);
	if (setup->left_out != NULL) {
		json_object_set(answer, "left_out", setup->left_out);
		json_object_set_new(answer, "not_served", unserved_of(&setup->warnings));
	}
	return relayctl_json_answer(answer);
}

// ---- the verb ----

// Warns of a family that lacks an --external, and of one that the proposal has no use for.
static void warn_external(
	const struct setup *setup, const struct config *config, struct warnings *warnings)
{
	for (unsigned f = 0; f < 2; f++) {
		if (!setup->declined[f] && proposal_lacks_external(&setup->machine, &setup->wish,
						   families[f]) == PROPOSAL_LACKS_FAMILY)
			status_warn(warnings,
				"%s is not served, because this machine has only private addresses "
				"of that family: give the address that clients on the Internet see "
				"with --external ADDRESS",
				name_of(families[f]));
		const char *wanted = setup->wish.external[f];
		bool used = wanted[0] == 0;
		for (unsigned i = 0; i < config->address.listen_count; i++)
			used |= config->address.external[i].family == families[f] ||
				strcasecmp(wanted, config->address.external_name[i]) == 0;
		if (!used)
			status_warn(warnings,
				"--external %s is left out: the option applies to a private %s "
				"address, and the relay listens on no such address",
				wanted, name_of(families[f]));
	}
}

// Repeats the proposal's comment on the firewall, which a person who saves the file would miss.
static void warn_of_firewall(struct setup *setup)
{
	const char *reason = strstr(setup->text, PROPOSAL_FIREWALL);

	if (reason != nullptr)
		status_warn(&setup->warnings, "t%.*s", (int)strcspn(reason, "\n") - 2, reason + 1);
}

static void print_remarks(const struct setup *setup)
{
	const struct warnings *warnings = &setup->warnings;

	for (size_t i = 0; i < json_array_size(setup->left_out); i++) {
		const json_t *item = json_array_get(setup->left_out, i);
		const char *key = json_string_value(json_object_get(item, "key"));
		fprintf(stderr, "left out: line %lld: %s%s%s\n",
			(long long)json_integer_value(json_object_get(item, "line")), key,
			key[0] != 0 ? ": " : "",
			json_string_value(json_object_get(item, "reason")));
	}
	for (unsigned i = 0; i < warnings->count; i++)
		if (!is_unserved(&warnings->list[i]))
			fprintf(stderr, "%s: %s\n",
				warnings->list[i].priority <= LOG_ERR ? "error" : "warning",
				warnings->list[i].text);
	if (!setup->options->write)
		print_unserved(warnings, stderr);
}

// Judges the text as the daemons will, tells what the machine has to change, and saves or prints
// it.
static int finish(struct setup *setup)
{
	char error[CONFIG_ERROR_SIZE];
	struct config *config = NULL;
	const int rc = config_parse(setup->text, "proposal", &config, error);

	if (rc == 0) {
		const char *rights = proposal_lacks_rights(&setup->machine, &setup->wish);
		if (rights != NULL)
			status_warn(&setup->warnings, "%s", rights);
		if (config->dataplane.ports[0].type == CONFIG_PORT_SOCKET)
			warn_of_firewall(setup);
		warn_external(setup, config, &setup->warnings);
		relayctl_check_machine(&setup->machine, config, &setup->warnings);
	}
	if (rc == 0 && setup->left_out != NULL)
		relayctl_setup_compare(setup, config);
	relayctl_clean_warnings(setup->warnings.list, setup->warnings.count);
	if (!setup->options->json || rc < 0)
		print_remarks(setup);
	if (rc < 0) {
		relayctl_clean_text(error, sizeof(error));
		return relayctl_complain(
			"setup: nothing was written, because a line of the old file conflicts with "
			"the new configuration: %s; change that line in the old file",
			strchr(error, ' ') + 1);
	}
	int code = setup->options->write ? write_file(setup, config) : RELAYCTL_OK;
	config_free(config);
	if (code == RELAYCTL_OK && setup->options->json)
		code = answer_json(setup);
	else if (!setup->options->write)
		fputs(setup->text, stdout);
	return code;
}

static int take_externals(struct setup *setup)
{
	for (unsigned i = 0; i < setup->options->external_count; i++) {
		const char *external = setup->options->external[i];
		if (strcmp(external, "none") == 0)
			setup->declined[0] = setup->declined[1] = true;
		else if (!take_external(setup, external, NET_UNSPECIFIED))
			return relayctl_complain(
				"setup: --external %s is not an address; expected an address like "
				"203.0.113.9, a host name, or \"none\"",
				external);
	}
	return RELAYCTL_OK;
}

// coturn: the path of its file, or NULL.
static int propose(struct setup *setup, const char *coturn)
{
	int code = take_externals(setup);

	if (code == RELAYCTL_OK)
		code = relayctl_setup_keep(setup);
	if (code == RELAYCTL_OK && coturn != NULL)
		code = relayctl_setup_import(setup, coturn);
	else if (code == RELAYCTL_OK)
		relayctl_setup_offer_import(setup);
	if (code == RELAYCTL_OK)
		relayctl_setup_fit(setup);
	if (code == RELAYCTL_OK && setup->options->external_count == 0)
		code = ask_externals(setup);
	if (code == RELAYCTL_OK)
		code = relayctl_setup_compose(setup);
	return code == RELAYCTL_OK ? finish(setup) : code;
}

static int run(const struct relayctl_options *options, const char *coturn)
{
	const char *file = options->file != NULL ? options->file : RELAYCTL_CONFIG_FILE;
	char path[PATH_MAX];
	struct setup setup = {
		.options = options,
		.file = options->write ? relayctl_place_of(file, path) : file,
		.personal = options->write && options->file != NULL && geteuid() != 0 &&
			    !advice_in_container(),
		.wish = {.interfaces = options->words,
			.interface_count = options->word_count,
			.cards = options->cards},
		.named.any = {true, true},
	};
	if (setup.file == NULL)
		return relayctl_complain(
			"setup: %s is not a regular file: name another file with --file", file);
	int rc = machine_read_whole(&setup.machine);
	int code = rc < 0 ? relayctl_complain("setup: cannot read this machine's interfaces: %s",
				    strerror(-rc))
			  : propose(&setup, coturn);

	json_decref(setup.left_out);
	warnings_clear(&setup.warnings);
	config_free(setup.old);
	draft_free(&setup.before);
	draft_free(&setup.kept);
	draft_free(&setup.refused);
	draft_free(&setup.record);
	relayctl_setup_wipe(setup.text);
	machine_forget(&setup.machine);
	return code;
}

int relayctl_setup(const struct relayctl_options *options)
{
	return run(options, NULL);
}

int relayctl_config_import(const struct relayctl_options *options)
{
	return run(options, options->operand);
}
