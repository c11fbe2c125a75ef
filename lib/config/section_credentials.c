// SPDX-License-Identifier: BSD-3-Clause
// [credentials]: time-limited TURN credentials by HTTP.

#include "lib/config/parser.h"
#include "lib/config/printer.h"
#include "lib/config/turn_values.h"
#include "lib/net/address_text.h"

static void parse_api_key(struct config_parser *parser, const char *value)
{
	const char *wrong = config_api_key_add(parser->config, nullptr, value);

	if (wrong)
		config_fail(parser, "%s", wrong);
}

static void parse_listen(struct config_parser *parser, const char *value)
{
	static const char *const off[] = {"no", "false", "off", nullptr};
	struct net_endpoint at = {};

	if (config_choice(value, off) < 0 && net_endpoint_parse(value, &at) < 0) {
		config_fail(parser,
			"\"%.64s\" is not an address with a port; expected one like "
			"127.0.0.1:9480, or no",
			value);
		return;
	}
	config_unmap(&at.address);
	parser->config->credentials.listen = at;
}

static void print_listen(const struct config *config, unsigned, struct config_printer *out)
{
	const struct net_endpoint *at = &config->credentials.listen;
	char text[NET_ENDPOINT_TEXT_SIZE];

	out->text(out, at->port != 0 ? out->endpoint(at, text) : "no");
}

static const struct config_key keys[] = {
	{
		.name = "api-key",
		CONFIG_LIST(credentials.api_keys, credentials.api_key_count),
		.repeatable = true,
		.free_text = true,
		.secret = true,
		.parse = parse_api_key,
		.values = "at least 16 and at most 127 letters, digits, or any of `-._~`",
		.example = "KEY",
		.help = "A key with which a server gets credentials of the first `[turn] secret`. "
			"Generate one with `openssl rand -hex 32`.\n\n"
			"A tenant's keys stand in its own line, as `api-key=KEY`. Without any key, "
			"the relay serves no credentials.",
	},
	{
		.name = "listen",
		CONFIG_OWN(credentials.listen),
		.usual = "127.0.0.1:9480",
		.parse = parse_listen,
		.print = print_listen,
		.values = "address with a port, or `no` for nowhere",
		.help = "Where `relay-front` serves credentials without TLS, even with `[front] "
			"enabled = no`.\n\n"
			"Requests to this address are not encrypted. Other machines should use the "
			"TLS ports of `[front]`.",
	},
	{
		.name = "lifetime",
		CONFIG_NUMBER(credentials.lifetime, 60, 30 * 86400),
		.unit = &config_seconds,
		.usual = "86400",
		.help = "How long a credential can begin new allocations.",
	},
	{
		.name = "rate",
		CONFIG_NUMBER(credentials.rate, 1, 10000),
		.usual = "100",
		.help = "Credentials a second for each API key. A burst may have ten times as "
			"many.",
	},
};

const struct config_section config_section_credentials = CONFIG_SECTION("credentials", keys);
