// SPDX-License-Identifier: BSD-3-Clause
// [peers]: operator's rules about where traffic may be relayed to.

#include "lib/config/parser.h"
#include "lib/config/printer.h"

#include "lib/net/address_text.h"

static bool range_equal(const struct net_range *a, const struct net_range *b)
{
	return net_address_equal(&a->first, &b->first) && net_address_equal(&a->last, &b->last);
}

static bool holds_range(
	const struct net_range *ranges, unsigned count, const struct net_range *range)
{
	for (unsigned i = 0; i < count; i++)
		if (range_equal(&ranges[i], range))
			return true;
	return false;
}

static void add_range(struct config_parser *parser, const char *value, struct net_range *ranges,
	unsigned *count, const struct net_range *others, unsigned other_count)
{
	struct net_range range;

	if (net_range_parse(value, &range) < 0) {
		config_fail(parser,
			"\"%.100s\" is not a valid range; expected an address, a prefix with no "
			"host bits set (10.0.0.0/8), or FIRST-LAST of one family",
			value);
		return;
	}
	// Not a range: that of all such addresses is none of IPv4.
	if (net_address_equal(&range.first, &range.last) && config_unmap(&range.first))
		range.last = range.first;
	if (holds_range(ranges, *count, &range)) {
		config_fail(parser, "\"%.100s\" is there twice; expected each range once", value);
		return;
	}
	if (holds_range(others, other_count, &range)) {
		config_fail(parser,
			"\"%.100s\" is both allowed and denied; expected one of the two", value);
		return;
	}
	if (*count == CONFIG_RULES_MAX) {
		config_fail(parser, "too many; expected at most %d ranges", CONFIG_RULES_MAX);
		return;
	}
	ranges[(*count)++] = range;
}

static void add_allow(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;

	add_range(parser, value, config->peers.allow, &config->peers.allow_count,
		config->peers.deny, config->peers.deny_count);
}

static void add_deny(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;

	add_range(parser, value, config->peers.deny, &config->peers.deny_count, config->peers.allow,
		config->peers.allow_count);
}

static void parse_allow(struct config_parser *parser, const char *value)
{
	config_each_range(parser, value, add_allow);
}

static void parse_deny(struct config_parser *parser, const char *value)
{
	config_each_range(parser, value, add_deny);
}

static void print_range(const struct net_range *range, struct config_printer *out)
{
	char first[NET_ADDRESS_TEXT_SIZE], last[NET_ADDRESS_TEXT_SIZE];

	out->address(&range->first, first);
	if (net_address_equal(&range->first, &range->last))
		out->text(out, first);
	else
		config_print(out, "%s-%s", first, out->address(&range->last, last));
}

static void print_allow(const struct config *config, unsigned item, struct config_printer *out)
{
	print_range(&config->peers.allow[item], out);
}

static void print_deny(const struct config *config, unsigned item, struct config_printer *out)
{
	print_range(&config->peers.deny[item], out);
}

static_assert(sizeof(struct net_range) == 2 * sizeof(struct net_address), "compared as bytes");

static const struct config_key keys[] = {
	{
		.name = "allow",
		CONFIG_LIST(peers.allow, peers.allow_count),
		.repeatable = true,
		.parse = parse_allow,
		.print = print_allow,
		.values = "address, prefix or `FIRST-LAST`",
		.example = "10.20.0.0/16",
		.help = "Special-purpose addresses that the relay may send to.",
		.details = "If a line names a single address of this machine, clients can reach "
			   "all its ports except the relay's own, as a local media server needs. A "
			   "line with a whole network does not open this machine's ports.",
	},
	{
		.name = "deny",
		CONFIG_LIST(peers.deny, peers.deny_count),
		.repeatable = true,
		.parse = parse_deny,
		.print = print_deny,
		.values = "address, prefix or `FIRST-LAST`",
		.example = "198.51.100.0/24",
		.help = "Addresses that the relay never sends to. `deny` takes precedence over "
			"`allow`.",
	},
};

const struct config_section config_section_peers = CONFIG_SECTION("peers", keys);
