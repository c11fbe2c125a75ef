// SPDX-License-Identifier: BSD-3-Clause
// [tokens]: the store of what admission = token and auth = token spend.

#include "lib/config/schema.h"

enum { SPENT_MAX = 100000000 }; // 12 GiB of disk

static const struct config_key keys[] = {
	{
		.name = "issue",
		CONFIG_CHOICE(tokens.issue, config_yes_no),
		.usual = "no",
		.restart = CONFIG_RESTART_CONTROLPLANE,
		.help = "Whether the relay keeps token keys and issues tokens even before "
			"`admission = token` or `auth = token` is set.",
	},
	{
		.name = "spent",
		CONFIG_NUMBER(tokens.spent, 1, SPENT_MAX),
		.usual = "4194304",
		.restart = CONFIG_RESTART_CONTROLPLANE,
		.help = "How many spent tokens the relay remembers, for all keys together.\n\n"
			"When the token store is full, the relay accepts no token until you retire "
			"a key with `relayctl token rotate`.",
		.details = "A spent token takes about 64 bytes of disk, and at most 128. The token "
			   "store may take another 192 MiB.",
	},
};

const struct config_section config_section_tokens = CONFIG_SECTION("tokens", keys);

bool config_uses_tokens(const struct config *config)
{
	return config->tokens.issue || (config->turn.auth & CONFIG_AUTH_TOKEN) != 0 ||
	       (config->registration.enabled &&
		       config->registration.admission == CONFIG_ADMISSION_TOKEN);
}
