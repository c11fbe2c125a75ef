// SPDX-License-Identifier: BSD-3-Clause
// See names_settings.h.
#include "controlplane/services_control/names_settings.h"

#include <sodium.h>

#include <strings.h>

static_assert((int)CONFIG_NAMES_APPS_MAX == (int)CONTROL_GROUPS, "one group for each");

void names_settings_fill(struct control_names *out, const struct config *config,
	const uint8_t relay_secret[static 32], const struct record_signer *signer)
{
	struct names_keys keys;
	*out = (struct control_names){.type = CONTROL_NAMES,
		.enabled = config->names.enabled,
		.asks = config->names.asks,
		.puzzle = config->names.puzzle,
		.group_count = config->names.last_writer_count};
	for (unsigned i = 0; i < out->group_count; i++) {
		uint64_t tag = 0;
		if (strcasecmp(config->names.last_writer[i], "default") != 0)
			(void)app_tag_parse(config->names.last_writer[i], &tag);
		names_group(out->groups[i], tag);
	}
	names_secret(out->secret, relay_secret);
	names_keys_derive(&keys, out->secret);
	names_certify(&out->certificate, &keys, signer);
	sodium_memzero(&keys, sizeof(keys));
}
