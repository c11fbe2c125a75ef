// SPDX-License-Identifier: BSD-3-Clause
// [services]: relay-services, which keeps letters for people who are away.

#include "lib/config/parser.h"
#include "lib/config/printer.h"
#include "lib/net/address_text.h"

enum { SOURCE_MIB_MAX = 1 << 20 };

static void parse_listen(struct config_parser *parser, const char *value)
{
	struct net_endpoint place = {0};
	if (net_endpoint_parse(value, &place) == 0 && place.port != 0)
		parser->config->services.listen = place;
	else
		config_fail(parser,
			"\"%.64s\" is not an address with a port; expected one like 127.0.0.1:8443 "
			"or [::1]:8443",
			value);
}

static void print_listen(const struct config *config, unsigned item, struct config_printer *out)
{
	const struct net_endpoint *place = &config->services.listen;
	char text[NET_ENDPOINT_TEXT_SIZE];

	(void)item;
	out->text(out, place->port != 0 ? out->endpoint(place, text) : "");
}

static const struct config_key keys[] = {
	{
		.name = "enabled",
		CONFIG_CHOICE(services.enabled, config_yes_no),
		.usual = "no",
		.help = "Whether `relay-services` serves clients.",
	},
	{
		.name = "listen",
		CONFIG_OWN(services.listen),
		.parse = parse_listen,
		.print = print_listen,
		.values = "`ADDRESS:PORT`",
		.example = "127.0.0.1:8443",
		.help = "A separate listener of `relay-services`, in addition to the connections "
			"that `relay-front` hands over. Its port must be above 1023.",
	},
	{
		.name = "source-mib",
		CONFIG_NUMBER(services.source_mib, 1, SOURCE_MIB_MAX),
		.unit = &config_mebibytes,
		.usual = "4096",
		.help = "Volume of letters and files that one source network may upload in an "
			"hour.\n\n"
			"A source network's unused upload allowance accumulates for up to a day.",
		.details =
			"The store's free space [limits a day's "
			"allowance](../protocol/services.md#credit), too. One network that floods "
			"an empty store for 30 days leaves about a tenth of the space to others. "
			"All networks of one IPv6 /48 together may store twice the allowance.",
	},
};

const struct config_section config_section_services = CONFIG_SECTION("services", keys);
