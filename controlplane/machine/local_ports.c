// SPDX-License-Identifier: BSD-3-Clause
// See local_ports.h.
#include "controlplane/machine/local_ports.h"

#include <stdio.h>

unsigned local_ports_overlap(const char *range, const char *reserved, uint16_t first, uint16_t last)
{
	struct port_set set = {0};
	unsigned from, to;
	if (sscanf(range, "%u %u", &from, &to) != 2)
		return 0;
	port_set_parse(&set, reserved);
	return port_set_lacking(&set, from > first ? from : first, to < last ? to : last);
}

unsigned local_ports_begin(const struct port_set *before, const struct port_set *reserved,
	unsigned first, unsigned last)
{
	const unsigned had = port_set_lacking(before, first, last);
	unsigned left = port_set_lacking(reserved, first, last);
	if (left >= had || left >= LOCAL_PORTS_LEAST)
		return first;
	while (first > LOCAL_PORTS_LOWEST && left < had && left < LOCAL_PORTS_WANTED)
		left += !port_set_has(reserved, --first);
	return left >= had || left >= LOCAL_PORTS_LEAST ? first : 0;
}
