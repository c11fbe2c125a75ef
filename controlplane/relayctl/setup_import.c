// SPDX-License-Identifier: BSD-3-Clause
// coturn's file as a source of `setup`; see setup.h.
#include "controlplane/relayctl/setup.h"

#include "controlplane/relayctl/print.h"

#include <errno.h>
#include <stdlib.h>

struct import {
	struct setup *setup;
	struct coturn_file file;
	bool admits_more; // than coturn did
};

// key: empty if coturn has no such one. The line itself is not told, because it may be a secret.
static void tell_left_out(struct setup *setup, unsigned number, const char *key, const char *why)
{
	char reason[CONFIG_ERROR_SIZE];

	snprintf(reason, sizeof(reason), "%s", why);
	relayctl_clean_text(reason, sizeof(reason));
	json_array_append_new(
		setup->left_out, json_pack("{s:I,s:s,s:s}", "line", (json_int_t)number, "key", key,
					 "reason", reason));
}

static void tell_lost(struct import *import, unsigned number, const char *key, const char *why)
{
	char reason[CONFIG_ERROR_SIZE];

	snprintf(reason, sizeof(reason), "%s", why);
	relayctl_clean_text(reason, sizeof(reason));
	if (number != 0)
		relayctl_complain("config import: line %u: %s: %s", number, key, reason);
	else if (!import->admits_more)
		relayctl_complain("config import: %s", reason);
	import->admits_more = true;
}

static void tell_lines(struct import *import)
{
	for (size_t i = 0; i < import->file.count; i++) {
		const struct coturn_line *line = &import->file.lines[i];
		if (line->restricts)
			tell_lost(import, line->number, line->key.name, line->left_out);
		else if (line->left_out != NULL)
			tell_left_out(import->setup, line->number, line->key.name, line->left_out);
		else if (line->misspelt)
			status_warn(&import->setup->warnings,
				"line %u is taken as %s, but coturn ignores it in this spelling: "
				"delete it if it is not meant",
				line->number, line->key.name);
	}
}

static void tell_refused(void *context, const struct draft_line *line, const char *why)
{
	struct import *import = context;
	const char *key = "";

	for (size_t i = 0; i < import->file.count; i++)
		if (import->file.lines[i].number == line->source)
			key = import->file.lines[i].key.name;
	if (strcmp(line->key, "deny") == 0 || strstr(line->key, "quota") != NULL)
		tell_lost(import, line->source, key, why);
	else if (line->source == 0)
		status_warn(&import->setup->warnings, "a line is left out: %s", why);
	else
		tell_left_out(import->setup, line->source, key, why);
}

// Lets the proposal choose its ports by the addresses that the file names, if the machine has them.
static void follow_addresses(struct setup *setup)
{
	struct coturn_addresses *named = &setup->named;
	struct machine *machine = &setup->machine;
	bool here = false;

	for (unsigned i = 0; i < named->count; i++) {
		struct net_address *wished =
			&setup->wish.external[named->listen[i].family == NET_IPV6];
		here |= machine_find_address(machine, &named->listen[i]) != NULL;
		if (wished->family != NET_UNSPECIFIED) // by --external
			named->external[i] = *wished;
		*wished = (struct net_address){0};
	}
	for (unsigned f = 0; f < 2; f++) {
		setup->declined[f] |= !named->any[f];
		if (setup->wish.external[f].family == NET_UNSPECIFIED &&
			machine_find_address(machine, &named->outside[f]) == NULL)
			setup->wish.external[f] = named->outside[f];
	}
	for (size_t a = 0; here && a < machine->address_count; a++) {
		struct machine_address *address = &machine->addresses[a];
		bool wanted = named->any[address->address.family == NET_IPV6];
		for (unsigned i = 0; i < named->count; i++)
			wanted |= net_address_equal(&named->listen[i], &address->address);
		address->lasting &= wanted;
	}
}

// Switches off what relays or stores without TURN's credentials. Beside TURN, a line of the
// replaced file stays, because the operator has chosen it.
static void close_other_services(struct setup *setup, bool relays, struct draft *lines)
{
	static const char *const switches[][2] = {
		{"registration", "enabled"}, {"federation", "mode"}, {"services", "enabled"}};

	for (size_t i = 0; !relays && i < sizeof(switches) / sizeof(*switches); i++)
		draft_remove(&setup->kept, switches[i][0], switches[i][1]);
	if (draft_has(&setup->kept, "registration", "enabled"))
		return;
	draft_add(lines, 0, "registration", "enabled",
		"With yes, everybody may call with relaycall, without credentials.", "no");
	if (setup->served)
		status_warn(&setup->warnings,
			"%s off, because coturn had no such service: change that in the new file "
			"if relaycall is to work here",
			relays ? "[registration] is"
			       : "[registration], [federation] and [services] are");
}

static int translate(struct import *import)
{
	static const char *const replaced[] = {"address", "turn", "peers", "front"};
	struct setup *setup = import->setup;
	const struct coturn_file *file = &import->file;
	struct draft lines = {0};
	struct config *config = NULL;
	char error[CONFIG_ERROR_SIZE];

	coturn_import_addresses(file, &setup->named);
	follow_addresses(setup);
	coturn_import_ports(file, &lines, &setup->warnings);
	coturn_import_turn(file, &lines, &setup->warnings);
	coturn_import_peers(file, &setup->named, &lines, &setup->warnings);
	coturn_import_restrictions(file);
	close_other_services(setup, coturn_import_relays(file), &lines);
	tell_lines(import);
	const int rc = draft_sift(&lines, tell_refused, import, &config, error);
	config_free(config);
	for (size_t i = 0; i < sizeof(replaced) / sizeof(*replaced); i++)
		draft_remove(&setup->kept, replaced[i], NULL);
	draft_take(&setup->kept, &lines);
	if (import->admits_more)
		return relayctl_complain("config import: nothing was written, because the relay "
					 "would admit more than coturn did: change these lines in "
					 "a copy of the file, or delete them there to accept that");
	if (rc != -E2BIG)
		return rc < 0 ? relayctl_complain("config import: %s", strerror(-rc)) : RELAYCTL_OK;
	relayctl_clean_text(error, sizeof(error));
	return relayctl_complain(
		"config import: more than %d lines cannot be taken: %s", DRAFT_MISTAKES_MAX, error);
}

int relayctl_setup_import(struct setup *setup, const char *file)
{
	struct import import = {.setup = setup};
	char *text = relayctl_setup_read(file, false);

	if (text == NULL)
		return RELAYCTL_FAILED;
	const size_t length = strlen(text);
	const int rc = coturn_file_read(text, &import.file);
	int code = RELAYCTL_FAILED;
	setup->left_out = json_array();
	if (rc == -EINVAL)
		relayctl_complain("config import: %s has sections, or no key of coturn; expected a "
				  "turnserver.conf",
			file);
	else if (rc == -E2BIG)
		relayctl_complain("config import: %s is too large; expected at most %d keys", file,
			COTURN_LINES_MAX);
	else if (rc < 0 || setup->left_out == NULL)
		relayctl_complain("config import: out of memory");
	else
		code = translate(&import);
	explicit_bzero(text, length);
	free(text);
	free(import.file.lines);
	return code;
}

// The file that a package installs lets everybody in, and nobody wants that one.
static bool has_credentials(const char *path)
{
	static const char *const keys[] = {"static-auth-secret", "use-auth-secret", "user",
		"lt-cred-mech", "no-auth", "stun-only"};
	struct coturn_file file = {0};
	char *text = relayctl_setup_read(path, true);
	bool found = false;

	if (text == NULL)
		return false;
	const size_t length = strlen(text);
	const bool is_coturn = coturn_file_read(text, &file) == 0;
	for (size_t i = 0; is_coturn && i < sizeof(keys) / sizeof(*keys); i++)
		found |= coturn_file_last(&file, keys[i]) != NULL;
	explicit_bzero(text, length);
	free(text);
	free(file.lines);
	return found;
}

void relayctl_setup_offer_import(struct setup *setup)
{
	static const char *const places[] = {"/etc/turnserver.conf", "/etc/coturn/turnserver.conf",
		"/usr/local/etc/turnserver.conf"};

	for (size_t i = 0; !setup->served && i < sizeof(places) / sizeof(*places); i++)
		if (has_credentials(places[i])) {
			status_warn(&setup->warnings,
				"coturn is configured here: to serve its clients with their "
				"credentials, run \"relayctl config import %s --replace\"",
				places[i]);
			return;
		}
}
