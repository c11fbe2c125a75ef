// SPDX-License-Identifier: BSD-3-Clause
// The text that `setup` and `config import` write; see setup.h.
#include "controlplane/relayctl/setup/setup.h"

#include "controlplane/relayctl/setup/import_record.h"
#include "controlplane/relayctl/print.h"
#include "lib/net/address_text.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

enum { SECRET_BYTES = 32 };
enum { FOLDER_LENGTH_MAX = 88 }; // leaves room in a socket's path for /run/dataplane.sock

char *relayctl_setup_read(const char *file, bool quiet)
{
	char error[CONFIG_ERROR_SIZE], *text = NULL;

	if (config_read_file(file, &text, error) < 0 && !quiet) {
		relayctl_clean_text(error, sizeof(error));
		relayctl_complain("%s", error);
	}
	return text;
}

void relayctl_setup_wipe(char *text)
{
	if (text != NULL)
		sodium_memzero(text, strlen(text));
	free(text);
}

// ---- the file that is replaced ----

static void tell_refused(void *context, const struct draft_line *line, const char *why)
{
	struct setup *setup = context;
	char *comment;

	status_warn(&setup->warnings, "line %u of the old file is left out: %s", line->source, why);
	if (asprintf(&comment, "# %s %s", line->header != NULL ? line->header : "", line->text) <
		0) {
		setup->refused.failed = true;
		return;
	}
	draft_read(&setup->refused, comment);
	relayctl_setup_wipe(comment);
}

int relayctl_setup_keep(struct setup *setup)
{
	char error[CONFIG_ERROR_SIZE];

	setup->replaces = setup->options->replace && access(setup->file, F_OK) == 0;
	if (!setup->replaces)
		return RELAYCTL_OK;
	char *text = relayctl_setup_read(setup->file, false);
	if (text == NULL)
		return RELAYCTL_FAILED;
	draft_read(&setup->kept, text);
	draft_read(&setup->before, text);
	relayctl_setup_wipe(text);
	setup->served = draft_has(&setup->kept, "address", "listen");
	const int rc = draft_vacate_invalid(&setup->kept, tell_refused, setup, &setup->old, error);
	// A refused line has its own warning, and may hold a secret under any key.
	for (size_t i = 0; i < setup->kept.count && i < setup->before.count; i++)
		if (setup->kept.lines[i].text == NULL) {
			setup->kept.lines[i].key = NULL;
			draft_vacate(&setup->before.lines[i]);
		}
	if (rc == -E2BIG)
		return relayctl_complain("setup: %s has more than %d mistakes and was left alone: "
					 "move the file away to start with a new configuration",
			setup->file, DRAFT_MISTAKES_MAX);
	return rc < 0 ? relayctl_complain("setup: %s", strerror(-rc)) : RELAYCTL_OK;
}

// ---- what the kept lines lack ----

// Writes the host's name as [node] name takes it. It may be empty.
static void name_of_host(char name[static CONFIG_NAME_SIZE])
{
	char host[HOST_NAME_MAX + 1] = "";
	size_t length = 0;

	gethostname(host, sizeof(host));
	for (const char *c = host; *c != 0 && *c != '.' && length < CONFIG_NAME_SIZE - 1; c++)
		if (isalnum((unsigned char)*c) || *c == '-')
			name[length++] = (char)tolower((unsigned char)*c);
	name[length] = 0;
}

// Puts an ordinary user's folders beside the file. A relay that has served keeps its folders,
// because its key is there.
static int complete_folders(struct setup *setup)
{
	static const char *const keys[] = {"state", "run"};
	char here[PATH_MAX] = "", folder[FOLDER_LENGTH_MAX + 1];

	if (!setup->personal || setup->served)
		return RELAYCTL_OK;
	if (setup->file[0] != '/' && getcwd(here, sizeof(here)) == NULL)
		return relayctl_complain(
			"setup: cannot find the current folder: give --file a full path");
	const int length = snprintf(
		folder, sizeof(folder), "%s%s%s.data", here, here[0] != 0 ? "/" : "", setup->file);
	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
		if (draft_has(&setup->kept, "node", keys[i]))
			continue;
		if (length > FOLDER_LENGTH_MAX || strpbrk(folder, "\"'\\\n") != NULL)
			return relayctl_complain(
				"setup: the relay's sockets cannot be beside %s: give --file a "
				"shorter path without quotes or backslashes",
				setup->file);
		draft_add(&setup->kept, 0, "node", keys[i], NULL, "\"%s/%s\"", folder, keys[i]);
	}
	return RELAYCTL_OK;
}

// A relay that has served keeps its name, also the default one: it is its realm, too.
static void complete_name(struct setup *setup, const struct config *kept)
{
	char name[CONFIG_NAME_SIZE];

	name_of_host(name);
	if (setup->served || name[0] == 0 || draft_has(&setup->kept, "node", "name"))
		memcpy(name, kept->node.name, sizeof(name));
	else
		draft_add(&setup->kept, 0, "node", "name", NULL, "%s", name);
	if (kept->turn.realm[0] == 0 && strlen(name) > CONFIG_REALM_CHALLENGED_MAX &&
		kept->turn.auth != CONFIG_AUTH_OPEN)
		draft_add(&setup->kept, 0, "turn", "realm",
			"The relay's name is too long for a realm.", "%.*s",
			CONFIG_REALM_CHALLENGED_MAX, name);
}

static void make_secret(struct setup *setup)
{
	uint8_t bytes[SECRET_BYTES];
	char secret[2 * SECRET_BYTES + 1];

	randombytes_buf(bytes, sizeof(bytes));
	draft_add(&setup->kept, 0, "turn", "secret", NULL, "%s",
		sodium_bin2hex(secret, sizeof(secret), bytes, sizeof(bytes)));
	sodium_memzero(bytes, sizeof(bytes));
	sodium_memzero(secret, sizeof(secret));
	if ((setup->replaces || setup->left_out != NULL) && !setup->by_users)
		status_warn(&setup->warnings,
			"the secret is new, because the old file has no usable "
			"secret: give the new secret to your application server, "
			"or put that server's secret into [turn] secret");
}

static void complete_auth(struct setup *setup, const struct config *kept)
{
	const bool users = config_names_user(kept), secrets = config_names_secret(kept);
	struct draft lines = {0};
	const unsigned others = kept->turn.auth & ~(unsigned)CONFIG_AUTH_STATIC;

	if (kept->turn.auth & CONFIG_AUTH_STATIC && !users && others != 0) {
		draft_remove(&setup->kept, "turn", "auth");
		draft_add(&lines, 0, "turn", "auth", NULL, "%s",
			others == CONFIG_AUTH_REST    ? "rest"
			: others == CONFIG_AUTH_TOKEN ? "token"
						      : "rest token");
		status_warn(&setup->warnings, "\"static\" was removed from [turn] auth, because no "
					      "\"user\" line is left");
	} else if (kept->turn.auth == 0 && users) {
		draft_add(&lines, 0, "turn", "auth", NULL, secrets ? "rest static" : "static");
	} else if (kept->turn.auth == 0) {
		draft_add(&lines, 0, "turn", "auth",
			"Time-limited credentials, which your application server derives from the "
			"secret. For a test: relayctl credential NAME.",
			"rest");
	}
	draft_fill(&setup->kept, &lines);
	draft_take(&setup->kept, &lines);
	if (!secrets && (kept->turn.auth == 0 ? !users : kept->turn.auth & CONFIG_AUTH_REST))
		make_secret(setup);
}

static void enable_native(struct setup *setup)
{
	struct draft line = {0};

	draft_remove(&setup->kept, "registration", "enabled");
	draft_add(&line, 0, "registration", "enabled", SETUP_NATIVE_COMMENT, "yes");
	draft_fill(&setup->kept, &line);
	draft_take(&setup->kept, &line);
}

// ---- together ----

static int propose(struct setup *setup, const struct config *kept, struct draft *out)
{
	char error[PROPOSAL_ERROR_SIZE], *text = NULL;
	size_t length;
	FILE *stream = open_memstream(&text, &length);

	if (stream == NULL)
		return relayctl_complain("setup: %s", strerror(errno));
	setup->wish.kept = kept;
	setup->wish.keeps_threads = draft_has(&setup->kept, "front", "threads");
	setup->wish.keeps_memory = draft_has(&setup->kept, "dataplane", "memory");
	const int rc = proposal_write(&setup->machine, &setup->wish, stream, error);
	setup->wish.kept = NULL;
	out->failed = fclose(stream) == EOF;
	if (!out->failed)
		draft_read(out, text);
	free(text);
	return rc < 0 ? relayctl_complain("setup: %s", error) : RELAYCTL_OK;
}

// Puts the addresses that coturn's file names in the place of the proposed ones.
static void name_addresses(const struct coturn_addresses *named, struct draft *proposal)
{
	char inside[NET_ADDRESS_TEXT_SIZE];

	for (size_t i = proposal->count; i-- > 0;) {
		const struct draft_line *line = &proposal->lines[i];
		if (line->key != NULL && strcmp(line->key, "listen") == 0 &&
			!named->any[strchr(line->text, ':') != NULL])
			draft_remove_at(proposal, i);
	}
	for (unsigned i = 0; i < named->count; i++) {
		const bool has = named->external[i][0] != 0;
		net_address_format(&named->listen[i], inside);
		if (!coturn_is_relay_only(named, &named->listen[i]))
			draft_add(proposal, 0, "address", "listen", NULL, "%s%s%s", inside,
				has ? " external=" : "", named->external[i]);
		else if (has)
			draft_add(proposal, 0, "address", "external", NULL, "%s/%s",
				named->external[i], inside);
	}
}

static void tell_unexpected(void *context, const struct draft_line *line, const char *why)
{
	struct setup *setup = context;
	(void)line;
	status_warn(&setup->warnings, "a line is left out: %s", why);
}

int relayctl_setup_compose(struct setup *setup)
{
	char error[CONFIG_ERROR_SIZE];
	struct config *kept = NULL;
	struct draft proposal = {0};
	int rc = draft_vacate_invalid(&setup->kept, tell_unexpected, setup, &kept, error);

	if (rc < 0)
		return relayctl_complain("setup: %s", rc == -E2BIG ? error : strerror(-rc));
	complete_name(setup, kept);
	if (kept->turn.enabled || kept->turn.auth != 0)
		complete_auth(setup, kept);
	if (setup->options->native)
		enable_native(setup);
	int code = complete_folders(setup);
	if (code == RELAYCTL_OK)
		code = propose(setup, kept, &proposal);
	config_free(kept);
	name_addresses(&setup->named, &proposal);
	if (draft_has(&setup->kept, "address", "relay-ports"))
		draft_remove(&proposal, "address", "relay-ports");
	draft_fill(&setup->kept, &proposal);
	FILE *out = code == RELAYCTL_OK ? open_memstream(&setup->text, &setup->length) : NULL;
	if (out != NULL) {
		draft_write(&proposal, &setup->kept, out);
		import_record_write(&setup->record, out);
	}
	if (out != NULL && setup->refused.count > 0) {
		fputs("\n# These lines of the old file have a mistake. Fix them and move them "
		      "into their section.\n",
			out);
		draft_write(&setup->refused, &(struct draft){0}, out);
	}
	if (code == RELAYCTL_OK &&
		(out == NULL || fclose(out) == EOF || proposal.failed || setup->kept.failed ||
			setup->record.failed || setup->refused.failed))
		code = relayctl_complain("setup: out of memory");
	draft_free(&proposal);
	return code;
}
