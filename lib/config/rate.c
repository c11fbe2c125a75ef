// SPDX-License-Identifier: BSD-3-Clause
// Rates in bit/s; see turn_values.h. A rate needs its unit, because other servers count bytes.
#include "lib/config/turn_values.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

#define RATE_LEAST UINT64_C(1000)
#define RATE_MOST  UINT64_C(10000000000000)

// Returns the bits of a unit, or 0 if the text is none.
static double unit_bits(const char *text)
{
	static const char *const names[] = {"bit", "bits", "bit/s", "bits/s"};
	const int prefix = tolower((unsigned char)*text);
	const double factor = prefix == 'k' ? 1e3 : prefix == 'm' ? 1e6 : prefix == 'g' ? 1e9 : 1;

	text += factor > 1;
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (strcasecmp(text, names[i]) == 0)
			return factor;
	// With a capital B, these would be bytes.
	return strcmp(text, "bps") == 0 || strcmp(text, "b/s") == 0 ? factor : 0;
}

// Tells if the point may be meant to group thousands, as in 1.000 or 12.500.
static bool may_group_thousands(const char *text)
{
	const size_t before = strspn(text, "0123456789");

	return text[0] != '0' && before <= 3 && text[before] == '.' &&
	       strspn(text + before + 1, "0123456789") == 3;
}

bool config_rate_parse(struct config_parser *parser, const char *text, uint64_t *out)
{
	const char *c = text;
	double number = 0, scale = 1;

	for (; isdigit((unsigned char)*c); c++)
		number = number * 10 + (*c - '0');
	const bool has_digits = c > text;
	if (*c == '.')
		for (c++; isdigit((unsigned char)*c); c++) {
			scale /= 10;
			number += (*c - '0') * scale;
		}
	const double unit = unit_bits(c + strspn(c, " \t")), rate = number * unit;
	const bool is_zero = number == 0 && (unit > 0 || *c == 0);
	if (has_digits && (is_zero || (rate >= RATE_LEAST && rate <= RATE_MOST))) {
		*out = ((uint64_t)(2 * rate) + 1) / 2;
		if (may_group_thousands(text))
			config_doubt(parser->config,
				"line %u: %s: \"%.40s\" is read as %g%.16s, because the point is a "
				"decimal point; write %.0f%.16s if it separates thousands, or else "
				"%" PRIu64 "bit",
				parser->line, parser->key, text, number, c, number * 1000, c, *out);
		return true;
	}
	config_fail(parser,
		"\"%.40s\" is not a valid rate; expected 1kbit to 10000Gbit with its unit, like "
		"2.5Mbit, or 0 for no limit",
		text);
	return false;
}

void config_rate_append(char text[static CONFIG_PRINTED_SIZE], uint64_t rate)
{
	static const char *const units[] = {"bit", "kbit", "Mbit", "Gbit"};
	unsigned unit = 0;

	for (; unit < 3 && rate % 1000 == 0; unit++)
		rate /= 1000;
	config_append(text, "%" PRIu64 "%s", rate, rate ? units[unit] : "");
}
