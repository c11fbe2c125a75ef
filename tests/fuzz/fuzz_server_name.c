// SPDX-License-Identifier: BSD-3-Clause
// Any text as the name of a TURN server. An accepted host is a part of the text, and the name means
// the same when it is written out in full.
//
// topic: load
#include "lib/net/server_name.h"
#include "tests/fuzz/demand.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size), full[300];
	struct server_name name, again;
	if (server_name_parse(text, &name) == 0) {
		DEMAND(name.port && name.host[0] && strstr(text, name.host));
		snprintf(full, sizeof(full), "%s:[%s]:%u?transport=%s",
			name.transport == SERVER_TLS ? "turns" : "turn", name.host, name.port,
			name.transport == SERVER_UDP ? "udp" : "tcp");
		DEMAND(server_name_parse(full, &again) == 0);
		DEMAND(again.port == name.port && strcmp(again.host, name.host) == 0);
		DEMAND(again.transport == name.transport && again.names_transport);
	}
	free(text);
	return 0;
}
