// SPDX-License-Identifier: BSD-3-Clause
// How relayctl tells that a verb has failed.

#include "controlplane/relayctl/relayctl.h"

#include <stdarg.h>
#include <stdio.h>

int relayctl_complain(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	fputs("relayctl: ", stderr);
	vfprintf(stderr, format, arguments);
	fputc('\n', stderr);
	va_end(arguments);
	return RELAYCTL_FAILED;
}

int relayctl_wrong_usage(const char *what, const char *detail)
{
	fprintf(stderr, "relayctl: %s%s%s\nTry: relayctl --help\n", what,
		detail != NULL ? ": " : "", detail != NULL ? detail : "");
	return RELAYCTL_USAGE;
}
