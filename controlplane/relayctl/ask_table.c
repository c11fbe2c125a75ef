// SPDX-License-Identifier: BSD-3-Clause
// See ask_table.h.
#include "controlplane/relayctl/ask_table.h"

#include <stdlib.h>

int relayctl_ask_table(struct relayctl_client *client, const struct admin_words *words,
	struct relayctl_answer *out)
{
	const uint32_t size = sizeof(struct admin_table_part);
	struct relayctl_list parts = {0};
	int rc = relayctl_client_list_of(
		client, ADMIN_SERVICE_TABLE, words, sizeof(*words), size, &parts);

	if (rc == 0)
		rc = relayctl_answer_parse(parts.items, parts.count * size, &out->table);
	free(parts.items);
	return rc < 0 ? rc : relayctl_answer_end(out);
}
