// SPDX-License-Identifier: BSD-3-Clause
// Any text as a turnserver.conf. Held: no line of it becomes another key's, a secret that is taken
// is the one that coturn reads, and no allowed range is denied.
//
// topic: relayctl
#include "controlplane/relayctl/coturn_import.h"
#include "lib/net/ranges.h"
#include "tests/fuzz/demand.h"

#include <errno.h>

static void refused(void *context, const struct draft_line *line, const char *why)
{
	(void)context;
	DEMAND(line->key != NULL && why[0] != 0);
}

static void judge(const struct coturn_file *file, struct config *config)
{
	DEMAND(config->dataplane.port_count == 0 && config->address.listen_count == 0);
	DEMAND(!config->turn.enabled || !coturn_file_is_on(file, "stun-only"));
	DEMAND(config->turn.auth != CONFIG_AUTH_OPEN || !coturn_file_is_on(file, "lt-cred-mech"));
	for (unsigned i = 0; i < config->turn.secret_count; i++) {
		const struct coturn_line *line = NULL;
		do
			line = coturn_file_next(file, "static-auth-secret", line);
		while (line != NULL && strcmp(line->value, config->turn.secrets[i]) != 0);
		DEMAND(line != NULL);
	}
	const unsigned count = net_ranges_merge(config->peers.deny, config->peers.deny_count);
	for (unsigned i = 0; i < config->peers.allow_count; i++)
		DEMAND(!net_ranges_cover(config->peers.deny, count, &config->peers.allow[i]));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size), error[CONFIG_ERROR_SIZE];
	struct coturn_file file;
	struct coturn_addresses addresses;
	struct draft draft = {0};
	struct warnings warnings = {0};
	struct config *config = NULL;

	DEMAND(text != NULL);
	if (coturn_file_read(text, &file) == 0) {
		coturn_import_addresses(&file, &(struct machine){0}, &addresses);
		coturn_import_ports(&file, &addresses, &draft, &warnings);
		coturn_import_turn(&file, &draft, &warnings);
		coturn_import_peers(&file, &addresses, &draft, &warnings);
		coturn_import_restrictions(&file);
		coturn_unserved_features(&file, &warnings);
		const int result = draft_sift(&draft, refused, NULL, &config, error);
		DEMAND(result == 0 || result == -E2BIG);
		if (result == 0)
			judge(&file, config);
	}
	config_free(config);
	warnings_clear(&warnings);
	draft_free(&draft);
	coturn_file_free(&file);
	free(text);
	return 0;
}
