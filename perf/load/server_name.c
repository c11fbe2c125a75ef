// SPDX-License-Identifier: BSD-3-Clause
#include "perf/load/server_name.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

int server_name_parse(const char *text, struct server_name *out)
{
	text += strspn(text, " \t");
	if (strncasecmp(text, "turns:", 6) == 0 || strcasestr(text, "?transport=tcp"))
		return -EPROTONOSUPPORT;
	// In "turn:3478", turn is the host.
	if (strncasecmp(text, "turn:", 5) == 0 && text[5 + strspn(text + 5, "0123456789")])
		text += 5 + strspn(text + 5, "/");

	const int bracket = text[0] == '[';
	const char *host = text + bracket;
	const size_t length = strcspn(
		host, strchr(host, ':') == strrchr(host, ':') ? ":[]? \t\r\n" : "[]? \t\r\n");
	if (length == 0 || length >= sizeof(out->host) || (bracket && host[length] != ']'))
		return -EINVAL;
	const char *rest = host + length + bracket;
	unsigned long port = 3478;
	if (rest[0] == ':' && isdigit((unsigned char)rest[1])) {
		char *end;
		port = strtoul(rest + 1, &end, 10);
		rest = end;
	}
	if (strncasecmp(rest, "?transport=udp", 14) == 0)
		rest += 14;
	if (rest[strspn(rest, " \t\r\n")] || port == 0 || port > UINT16_MAX)
		return -EINVAL;
	*out = (struct server_name){.port = (uint16_t)port};
	memcpy(out->host, host, length);
	return 0;
}
