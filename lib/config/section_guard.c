// SPDX-License-Identifier: BSD-3-Clause
// [guard]: whose packets are dropped unseen, and how much strangers may make the relay do.

#include "lib/config/parser.h"
#include "lib/config/printer.h"

enum {
	RATE_MAX = 1000000000, // a second's worth fits the dataplane's 31-bit purses
	REPLY_BYTES_MIN = 1024,
};

static bool holds_prefix(
	const struct net_prefix *prefixes, unsigned count, const struct net_prefix *prefix)
{
	for (unsigned i = 0; i < count; i++)
		if (prefixes[i].length == prefix->length &&
			net_address_equal(&prefixes[i].address, &prefix->address))
			return true;
	return false;
}

static void add_prefix(struct config_parser *parser, const char *value, struct net_prefix *prefixes,
	unsigned *count, const struct net_prefix *others, unsigned other_count)
{
	struct net_prefix prefix;

	if (!config_prefix(parser, value, &prefix))
		return;
	if (holds_prefix(prefixes, *count, &prefix)) {
		config_fail(parser, "\"%.100s\" is there twice; expected each prefix once", value);
		return;
	}
	if (holds_prefix(others, other_count, &prefix)) {
		config_fail(parser,
			"\"%.100s\" is both blocked and allowed; expected one of the two", value);
		return;
	}
	if (*count == CONFIG_PREFIXES_MAX) {
		config_fail(parser, "too many; expected at most %d prefixes", CONFIG_PREFIXES_MAX);
		return;
	}
	prefixes[(*count)++] = prefix;
}

static void add_block(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;

	add_prefix(parser, value, config->guard.block, &config->guard.block_count,
		config->guard.allow, config->guard.allow_count);
}

static void add_allow(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;

	add_prefix(parser, value, config->guard.allow, &config->guard.allow_count,
		config->guard.block, config->guard.block_count);
}

static void parse_block(struct config_parser *parser, const char *value)
{
	config_each_range(parser, value, add_block);
}

static void parse_allow(struct config_parser *parser, const char *value)
{
	config_each_range(parser, value, add_allow);
}

static void print_block(const struct config *config, unsigned item, struct config_printer *out)
{
	config_print_prefix(&config->guard.block[item], out);
}

static void print_allow(const struct config *config, unsigned item, struct config_printer *out)
{
	config_print_prefix(&config->guard.allow[item], out);
}

static const struct config_choice receivers[] = {
	{.name = "auto", .value = CONFIG_UNALLOCATED_AUTO},
	{.name = "kernel", .value = CONFIG_UNALLOCATED_KERNEL},
	{.name = "drop", .value = CONFIG_UNALLOCATED_DROP},
	{0},
};

static const struct config_key keys[] = {
	{
		.name = "block",
		CONFIG_LIST(guard.block, guard.block_count),
		.repeatable = true,
		.parse = parse_block,
		.print = print_block,
		.values = "address or prefix",
		.example = "198.51.100.0/24",
		.help = "Addresses that the relay [takes nothing from and sends nothing "
			"to](firewall.md#block-a-source).",
	},
	{
		.name = "allow",
		CONFIG_LIST(guard.allow, guard.allow_count),
		.repeatable = true,
		.parse = parse_allow,
		.print = print_allow,
		.values = "address or prefix",
		.example = "198.51.100.7",
		.help = "Exceptions from `block`. The longest matching prefix decides.",
	},
	{
		.name = "reply-bytes",
		CONFIG_NUMBER(guard.reply_bytes, REPLY_BYTES_MIN, RATE_MAX),
		.unit = &config_bytes,
		.usual = "262144",
		.help = "Bytes per second of unauthenticated replies to one source network.",
	},
	{
		.name = "punts",
		CONFIG_NUMBER(guard.punts, 1, RATE_MAX),
		.usual = "2000",
		.help = "Requests per second that one source network may send to the control plane "
			"from addresses without an allocation.",
	},
	{
		.name = "punts-with-allocation",
		CONFIG_NUMBER(guard.punts_with_allocation, 1, RATE_MAX),
		.usual = "20000",
		.help = "Like `punts`, but from addresses with an allocation.",
		.details = "Registered clients of the native protocol get an eighth of this rate, "
			   "because the signatures of their requests are costly to check.",
	},
	{
		.name = "punts-total",
		CONFIG_NUMBER(guard.punts_total, 1, RATE_MAX),
		.usual = "50000",
		.help = "Like `punts`, but for all networks together.\n\n"
			"A quarter of this rate is reserved for networks that have an allocation "
			"and for registered clients.",
		.details = "A signed request of the native protocol counts as three requests. "
			   "While packets pile up in its receive queue, a worker admits only about "
			   "300 TURN requests in a burst.",
	},
	{
		.name = "new-allocations",
		CONFIG_NUMBER(guard.new_allocations, 1, RATE_MAX),
		.usual = "20000",
		.help = "New allocations per second for each worker.",
	},
	{
		.name = "unallocated",
		CONFIG_CHOICE(guard.unallocated, receivers),
		.usual = "auto",
		.restart = CONFIG_RESTART_DATAPLANE,
		.help = "[Where datagrams go](interfaces.md#containers-and-other-programs) if no "
			"allocation uses their relayed port.\n\n"
			"With `auto`, such a datagram goes to another program that has a socket on "
			"the port. It also goes to the kernel's NAT if this machine forwards "
			"packets, as it does for containers. With `kernel`, the kernel gets all "
			"such datagrams.",
	},
};

const struct config_section config_section_guard = CONFIG_SECTION("guard", keys);
