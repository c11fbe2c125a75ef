// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a driver's messages. The log gets a bounded number of printable lines, and none has
// an IPv4 address.
//
// topic: log
#include "lib/log/driver_log.h"
#include "tests/fuzz/demand.h"

#include <regex.h>
#include <syslog.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static regex_t forbidden;
	static bool compiled;
	struct driver_log log = {};
	struct driver_log_line line;
	unsigned lines = 0;

	if (!compiled)
		DEMAND(regcomp(&forbidden, "([0-9]+\\.){3}[0-9]|[^ -~]",
			       REG_EXTENDED | REG_NOSUB) == 0);
	compiled = true;
	driver_log_add(&log, (const char *)data, size, LOG_ERR, size % 2, 0);
	for (; driver_log_next(&log, UINT64_MAX, &line); lines++)
		DEMAND(line.text[0] &&
			regexec(&forbidden, line.text, 0, nullptr, 0) == REG_NOMATCH);
	DEMAND(lines <= 2 * DRIVER_LOG_SLOTS + 1);
	return 0;
}
