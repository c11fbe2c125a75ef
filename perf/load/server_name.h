// SPDX-License-Identifier: BSD-3-Clause
// Parses the name of a TURN server, as people copy it from the configuration of a client.
#pragma once

#include <stdint.h>

struct server_name {
	char host[256];
	uint16_t port;
};

// Takes HOST, HOST:PORT, IPV6 and [IPV6]:PORT, also as a turn: URI (RFC 7065).
// Returns 0; -EPROTONOSUPPORT for TCP and TLS; -EINVAL.
int server_name_parse(const char *text, struct server_name *out);
