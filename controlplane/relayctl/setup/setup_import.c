// SPDX-License-Identifier: BSD-3-Clause
// coturn's file as a source of `setup`; see setup.h.
#include "controlplane/relayctl/setup/setup.h"

#include "controlplane/relayctl/coturn/coturn_database.h"
#include "controlplane/relayctl/coturn/coturn_pem.h"
#include "controlplane/relayctl/print.h"
#include "lib/net/address_text.h"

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
	else if (key[0] != 0)
		relayctl_complain("config import: coturn's database: %s: %s", key, reason);
	else if (!import->admits_more)
		relayctl_complain("config import: %s", reason);
	import->admits_more = true;
}

static void tell_unserved(struct setup *setup, unsigned number, const char *key, const char *why)
{
	if (number != 0)
		status_warn(&setup->warnings, COTURN_UNSERVED "clients that need line %u, %s: %s",
			number, key, why);
	else
		status_warn(&setup->warnings, COTURN_UNSERVED "clients that need a value of %s: %s",
			key, why);
}

static void tell_lines(struct import *import)
{
	for (size_t i = 0; i < import->file.count; i++) {
		const struct coturn_line *line = &import->file.lines[i];
		if (line->loses)
			tell_unserved(import->setup, line->number, line->key.name, line->left_out);
		if (line->restricts)
			tell_lost(import, line->number, line->key.name, line->left_out);
		else if (line->left_out != NULL && line->number != 0)
			tell_left_out(import->setup, line->number, line->key.name, line->left_out);
		else if (line->is_option)
			status_warn(&import->setup->warnings,
				"line %u is imported as %s, although coturn takes a key with -- "
				"only "
				"on its command line: delete the line if it was not there",
				line->number, line->key.name);
	}
}

static void tell_refused(void *context, const struct draft_line *line, const char *why)
{
	struct import *import = context;
	const char *key = "";

	for (size_t i = 0; i < import->file.count; i++) {
		const struct coturn_line *from = &import->file.lines[i];
		if (from->source != line->source)
			continue;
		if (from->row != NULL) {
			status_warn(
				&import->setup->warnings, COTURN_UNSERVED "%s: %s", from->row, why);
			return;
		}
		key = from->key.name;
	}
	if (strcmp(line->key, "realm") != 0 && strcmp(line->key, "max-lifetime") != 0)
		tell_unserved(import->setup, line->source, key[0] != 0 ? key : line->key, why);
	if (strcmp(line->key, "deny") == 0 || strstr(line->key, "quota") != NULL ||
		strstr(line->key, "bandwidth") != NULL)
		tell_lost(import, line->source, key, why);
	else if (line->source != 0)
		tell_left_out(import->setup, line->source, key, why);
}

// Lets the proposal choose its ports by the addresses that the file names, if the machine has them.
static void follow_addresses(struct setup *setup)
{
	struct coturn_addresses *named = &setup->named;
	struct machine *machine = &setup->machine;
	struct net_address outside;
	bool here = false;

	for (unsigned i = 0; i < named->count; i++) {
		char *wished = setup->wish.external[named->listen[i].family == NET_IPV6];
		here |= machine_find_address(machine, &named->listen[i]) != NULL;
		if (wished[0] != 0) // by --external
			memcpy(named->external[i], wished, CONFIG_HOST_SIZE);
		wished[0] = 0;
	}
	for (unsigned f = 0; f < 2; f++) {
		setup->declined[f] |= !named->any[f];
		if (net_address_parse(named->outside[f], &outside) == 0 &&
			machine_find_address(machine, &outside) != NULL)
			named->outside[f][0] = 0;
		if (setup->wish.external[f][0] == 0)
			memcpy(setup->wish.external[f], named->outside[f], CONFIG_HOST_SIZE);
	}
	for (size_t a = 0; here && a < machine->address_count; a++) {
		struct machine_address *address = &machine->addresses[a];
		bool wanted = named->any[address->address.family == NET_IPV6];
		for (unsigned i = 0; i < named->count; i++)
			wanted |= net_address_equal(&named->listen[i], &address->address);
		address->lasting &= wanted;
	}
}

static int translate(struct import *import, const char *path)
{
	struct setup *setup = import->setup;
	const struct coturn_file *file = &import->file;
	struct draft lines = {0};
	struct config *config = NULL;
	char error[CONFIG_ERROR_SIZE];

	coturn_pem_find(&import->file, path, &setup->warnings);
	if (!coturn_database_read(&import->file, setup->old, &setup->warnings, error)) {
		relayctl_clean_text(error, sizeof(error));
		return relayctl_complain("config import: nothing was written, because %s", error);
	}
	setup->by_users = coturn_import_auth(file) == COTURN_AUTH_USERS;
	coturn_import_addresses(file, &setup->machine, &setup->named, &lines);
	follow_addresses(setup);
	coturn_import_ports(file, &setup->named, &lines, &setup->warnings);
	coturn_import_turn(file, &lines, &setup->warnings);
	coturn_import_alternates(file, &lines);
	coturn_import_peers(file, &setup->named, &lines, &setup->warnings);
	coturn_import_restrictions(file);
	draft_add(&lines, 0, "registration", "enabled", SETUP_NATIVE_COMMENT, "no");
	tell_lines(import);
	const int rc = draft_vacate_invalid(&lines, tell_refused, import, &config, error);
	config_free(config);
	coturn_unserved_features(file, &setup->warnings);
	relayctl_setup_merge(setup, file, &lines);
	if (import->admits_more)
		return relayctl_complain(
			"config import: nothing was written, because the relay would admit more "
			"traffic than coturn did: in a copy of coturn's file, change the lines "
			"listed above, or delete them to accept the difference");
	if (rc != -E2BIG)
		return rc < 0 ? relayctl_complain("config import: %s", strerror(-rc)) : RELAYCTL_OK;
	relayctl_clean_text(error, sizeof(error));
	return relayctl_complain("config import: more than %d lines cannot be imported: %s",
		DRAFT_MISTAKES_MAX, error);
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
		relayctl_complain("config import: %s contains [section] headers or has no coturn "
				  "keys; expected a turnserver.conf",
			file);
	else if (rc == -E2BIG)
		relayctl_complain("config import: %s is too large; expected at most %d keys", file,
			COTURN_LINES_MAX);
	else if (rc < 0 || setup->left_out == NULL)
		relayctl_complain("config import: out of memory");
	else
		code = translate(&import, file);
	explicit_bzero(text, length);
	free(text);
	coturn_file_free(&import.file);
	return code;
}

void relayctl_setup_compare(struct setup *setup, const struct config *config)
{
	coturn_unserved_places(&setup->named, config, &setup->warnings);
	if (!relayctl_check_certificates(config, &setup->warnings))
		status_warn(&setup->warnings,
			COTURN_UNSERVED "clients by TLS: the relay cannot use the certificate or "
					"its key; see the separate warning for the reason");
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
	coturn_file_free(&file);
	return found;
}

void relayctl_setup_offer_import(struct setup *setup)
{
	static const char *const places[] = {"/etc/turnserver.conf", "/etc/coturn/turnserver.conf",
		"/usr/local/etc/turnserver.conf"};

	for (size_t i = 0; !setup->served && i < sizeof(places) / sizeof(*places); i++)
		if (has_credentials(places[i])) {
			status_warn(&setup->warnings,
				"coturn is configured on this machine: to serve its clients with "
				"their credentials, run \"relayctl config import %s --replace\"",
				places[i]);
			return;
		}
}
