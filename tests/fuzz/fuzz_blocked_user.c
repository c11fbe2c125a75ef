// SPDX-License-Identifier: BSD-3-Clause
// Any text as a line of guard.users. Held: an accepted entry is saved as the same single line,
// with its tenant in lower case.
//
// topic: turn
#include "controlplane/turn/blocked_users.h"
#include "tests/fuzz/demand.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct blocked_user entry;
	char *text = strndup((const char *)data, size), saved[sizeof(entry)];

	DEMAND(text != NULL);
	if (blocked_user_parse(text, &entry)) {
		snprintf(saved, sizeof(saved), "%s:%s", entry.tenant, entry.user);
		DEMAND(strcasecmp(saved, text) == 0 && !strpbrk(saved, "\r\n"));
		DEMAND(strcmp(entry.user, text + strlen(entry.tenant) + 1) == 0);
		DEMAND(entry.tenant[0] || entry.user[0]);
	}
	free(text);
	return 0;
}
