// SPDX-License-Identifier: BSD-3-Clause
// Parses the name of a TURN server, as people copy it from the configuration of a client.
#pragma once

#include <stdint.h>

enum server_transport { SERVER_UDP, SERVER_TCP, SERVER_TLS };

struct server_name {
	char host[256];
	uint16_t port;
	enum server_transport transport;
	bool names_transport; // by a scheme or by "?transport="; if not, it is UDP
};

// Takes HOST, HOST:PORT, IPV6 and [IPV6]:PORT, also as a turn: or turns: URI (RFC 7065).
// Returns 0 or -EINVAL. Any thread.
[[nodiscard]] int server_name_parse(const char *text, struct server_name *out);
