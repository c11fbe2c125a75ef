// SPDX-License-Identifier: BSD-3-Clause
#include "lib/net/server_name.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

// Returns true if the text begins with the scheme, and skips it. In "turn:3478", turn is the host.
static bool skip_scheme(const char **text, const char *scheme)
{
	const size_t length = strlen(scheme);
	if (strncasecmp(*text, scheme, length) != 0 ||
		(*text)[length + strspn(*text + length, "0123456789")] == 0)
		return false;
	*text += length + strspn(*text + length, "/");
	return true;
}

int server_name_parse(const char *text, struct server_name *out)
{
	text += strspn(text, " \t");
	const bool is_tls = skip_scheme(&text, "turns:");
	const bool has_scheme = is_tls || skip_scheme(&text, "turn:");

	const int bracket = text[0] == '[';
	const char *host = text + bracket;
	const size_t length = strcspn(
		host, strchr(host, ':') == strrchr(host, ':') ? ":[]? \t\r\n" : "[]? \t\r\n");
	if (length == 0 || length >= sizeof(out->host) || (bracket && host[length] != ']'))
		return -EINVAL;
	const char *rest = host + length + bracket;
	unsigned long port = is_tls ? 5349 : 3478;
	if (rest[0] == ':' && isdigit((unsigned char)rest[1])) {
		char *end;
		port = strtoul(rest + 1, &end, 10);
		rest = end;
	}
	const bool is_tcp = strncasecmp(rest, "?transport=tcp", 14) == 0;
	const bool is_udp = !is_tls && strncasecmp(rest, "?transport=udp", 14) == 0;
	if (is_tcp || is_udp)
		rest += 14;
	if (rest[strspn(rest, " \t\r\n")] || port == 0 || port > UINT16_MAX)
		return -EINVAL;
	*out = (struct server_name){.port = (uint16_t)port,
		.transport = is_tls   ? SERVER_TLS
			     : is_tcp ? SERVER_TCP
				      : SERVER_UDP,
		.names_transport = has_scheme || is_tcp || is_udp};
	memcpy(out->host, host, length);
	return 0;
}
