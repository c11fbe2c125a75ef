// SPDX-License-Identifier: BSD-3-Clause
// [relays]: other relays that clients are told of when they ask this one.

#include "lib/config/feed.h"
#include "lib/config/relay_words.h"

#include <string.h>

static void parse_relay(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;
	struct config_relay relay = {0};
	char name[CONFIG_RELAY_WORD_SIZE], region[CONFIG_RELAY_WORD_SIZE];
	char key[CONFIG_RELAY_WORD_SIZE];
	const char *text = value;

	if (!config_relay_word(&text, name) || !config_relay_word(&text, region) ||
		!config_relay_word(&text, key)) {
		config_fail(parser,
			"\"%.100s\" is not a valid relay entry; expected NAME REGION KEY "
			"ADDRESS...",
			value);
		return;
	}
	if (!config_word(parser, name, relay.name, sizeof(relay.name), "name") ||
		(strcmp(region, "-") != 0 &&
			!config_word(parser, region, relay.region, sizeof(relay.region), "region")))
		return;
	if (!config_relay_key(parser, key, relay.key))
		return;
	relay.address_count = config_relay_addresses(parser, text, relay.addresses);
	if (relay.address_count == 0)
		config_fail(parser, "no address; expected NAME REGION KEY ADDRESS...");
	for (unsigned i = 0; i < config->relays.count; i++) {
		const struct config_relay *other = &config->relays.list[i];
		if (strcmp(other->name, relay.name) == 0 ||
			memcmp(other->key, relay.key, sizeof(relay.key)) == 0)
			config_fail(parser,
				"%s has the name or the key of %s; expected each relay once",
				relay.name, other->name);
	}
	if (config->relays.count == CONFIG_RELAYS_MAX)
		config_fail(parser, "too many; expected at most %d relays", CONFIG_RELAYS_MAX);
	else
		config->relays.list[config->relays.count++] = relay;
}

static void print_relay(const struct config *config, unsigned item, struct config_printer *out)
{
	const struct config_relay *relay = &config->relays.list[item];
	char words[CONFIG_PRINTED_SIZE] = "";

	config_append(words, "%s %s ", relay->name, relay->region[0] != 0 ? relay->region : "-");
	config_relay_print(out, words, relay->key, relay->addresses, relay->address_count);
}

static void walk_relays(const struct config *config, struct config_feed *feed)
{
	const unsigned count = config_feed_count(feed, config->relays.count, CONFIG_RELAYS_MAX);

	for (unsigned i = 0; i < count; i++) {
		const struct config_relay *relay = &config->relays.list[i];
		config_feed_text(feed, relay->name, sizeof(relay->name));
		config_feed_text(feed, relay->region, sizeof(relay->region));
		config_feed_bytes(feed, relay->key, sizeof(relay->key));
		// All of them: those behind the count are zero.
		config_feed_bytes(feed, relay->addresses, sizeof(relay->addresses));
	}
}

static const struct config_key keys[] = {
	{
		.name = "relay",
		CONFIG_LIST(relays.list, relays.count),
		.repeatable = true,
		.parse = parse_relay,
		.print = print_relay,
		.walk = walk_relays,
		.values = "`NAME REGION KEY ADDRESS...`",
		.example = "ams-1 eu-west W8F+RIOgn+/Jf+Ork2JmlbZoGTZMOyWEg+P6PfTxdHE= 192.0.2.7 "
			   "[2001:db8::7]:3478",
		.help = "Another relay that this relay announces to clients.\n\n"
			"`NAME` and `REGION` are the other relay's values in `[node]`, with `-` "
			"for no region. `KEY` is the public key that `relayctl status` prints on "
			"the other relay. One to four addresses follow, with a port if it is not "
			"3478. Put an IPv6 address in brackets if it has a port.",
		.details = "    relay = ams-1 eu-west W8F+RIOgn+/Jf+Ork2JmlbZoGTZMOyWEg+P6PfTxdHE= "
			   "192.0.2.7 [2001:db8::7]:443",
	},
};

const struct config_section config_section_relays = CONFIG_SECTION("relays", keys);
