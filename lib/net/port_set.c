// SPDX-License-Identifier: BSD-3-Clause
// See port_set.h.
#include "lib/net/port_set.h"

#include <stdio.h>
#include <stdlib.h>

enum { WORDS = PORT_SET_PORTS / 64 };

void port_set_add(struct port_set *set, unsigned first, unsigned last)
{
	for (unsigned port = first; port <= last; port++)
		set->words[port / 64] |= 1ull << port % 64;
}

void port_set_remove(struct port_set *set, const struct port_set *other)
{
	for (unsigned i = 0; i < WORDS; i++)
		set->words[i] &= ~other->words[i];
}

unsigned port_set_lacking(const struct port_set *set, unsigned first, unsigned last)
{
	unsigned count = 0;
	for (unsigned port = first; port <= last && port < PORT_SET_PORTS; port++)
		count += !port_set_has(set, port);
	return count;
}

// Takes "a-b" or "a" at *text, and moves behind it and a following comma.
static bool take_span(const char **text, unsigned long *from, unsigned long *to)
{
	char *end;
	*from = strtoul(*text, &end, 10);
	if (end == *text)
		return false;
	*to = *from;
	if (*end == '-') {
		const char *second = end + 1;
		*to = strtoul(second, &end, 10);
		if (end == second)
			return false;
	}
	*text = *end == ',' ? end + 1 : end;
	return *from <= *to && *to < PORT_SET_PORTS;
}

void port_set_parse(struct port_set *set, const char *text)
{
	unsigned long from, to;
	while (take_span(&text, &from, &to))
		port_set_add(set, (unsigned)from, (unsigned)to);
}

bool port_set_format(const struct port_set *set, char *text, size_t size)
{
	size_t length = 0;
	text[0] = 0;
	for (unsigned port = 0; port < PORT_SET_PORTS && length < size; port++) {
		const unsigned first = port;
		if (!port_set_has(set, port))
			continue;
		while (port + 1 < PORT_SET_PORTS && port_set_has(set, port + 1))
			port++;
		length += (size_t)snprintf(text + length, size - length,
			first == port ? "%s%u" : "%s%u-%u", length > 0 ? "," : "", first, port);
	}
	return length < size;
}
