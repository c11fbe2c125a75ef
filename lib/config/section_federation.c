// SPDX-License-Identifier: BSD-3-Clause
// [federation]: other relays that this one has trunks to.

#include "lib/config/feed.h"
#include "lib/config/relay_words.h"

#include <string.h>

enum {
	TRUNKS_MAX = 16000,      // the dataplane's table has room for these and all peers
	RESERVATIONS_MAX = 4000, // the dataplane knows ways to so many relays, and some more
	BYTES_MIN = 2048,
	BYTES_MAX = 1000000000, // a second's worth fits the dataplane's 31-bit token buckets
};

static bool is_refused(const struct config *config, const uint8_t *key)
{
	for (unsigned i = 0; i < config->federation.refuse_count; i++)
		if (memcmp(config->federation.refuse[i], key, CONFIG_KEY_SIZE) == 0)
			return true;
	return false;
}

static bool is_among(const struct config_peer *list, unsigned count, const uint8_t *key)
{
	for (unsigned i = 0; i < count; i++)
		if (memcmp(list[i].key, key, CONFIG_KEY_SIZE) == 0)
			return true;
	return false;
}

// "KEY ADDRESS...", into a list. what: the key's name, for errors.
static void parse_relay(struct config_parser *parser, const char *value, const char *what,
	struct config_peer *list, unsigned *count, unsigned most)
{
	struct config_peer relay = {0};
	char key[CONFIG_RELAY_WORD_SIZE];
	const char *text = value;

	config_relay_word(&text, key);
	if (!config_relay_key(parser, key, relay.key))
		return;
	relay.address_count = config_relay_addresses(parser, text, relay.addresses);
	if (is_among(list, *count, relay.key))
		config_fail(parser, "%.44s is given twice; expected each relay once", key);
	else if (is_refused(parser->config, relay.key))
		config_fail(parser,
			"%.44s is also listed under \"refuse\"; expected either %s or refuse", key,
			what);
	else if (*count == most)
		config_fail(parser, "too many; expected at most %u relays", most);
	else
		list[(*count)++] = relay;
}

static void parse_peer(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;

	parse_relay(parser, value, "peer", config->federation.peers, &config->federation.peer_count,
		CONFIG_FEDERATION_PEERS_MAX);
}

static void parse_seed(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;
	unsigned before = config->federation.seed_count;

	parse_relay(parser, value, "seed", config->federation.seeds, &config->federation.seed_count,
		CONFIG_FEDERATION_SEEDS_MAX);
	if (config->federation.seed_count > before &&
		config->federation.seeds[before].address_count == 0)
		config_fail(
			parser, "%.44s has no address; expected an address after the key", value);
}

static void parse_refuse(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;
	char word[CONFIG_RELAY_WORD_SIZE];
	uint8_t key[CONFIG_KEY_SIZE];
	const char *text = value;

	config_relay_word(&text, word);
	if (!config_relay_key(parser, word, key))
		return;
	if (config_relay_word(&text, word))
		config_fail(
			parser, "\"%.64s\" follows the key; expected a relay's key alone", word);
	else if (is_among(config->federation.peers, config->federation.peer_count, key))
		config_fail(parser, "%.44s is a peer, too; expected either peer or refuse", value);
	else if (is_among(config->federation.seeds, config->federation.seed_count, key))
		config_fail(parser, "%.44s is a seed, too; expected either seed or refuse", value);
	else if (is_refused(config, key))
		return;
	else if (config->federation.refuse_count == CONFIG_FEDERATION_REFUSED_MAX)
		config_fail(parser, "too many; expected at most %d relays",
			CONFIG_FEDERATION_REFUSED_MAX);
	else
		memcpy(config->federation.refuse[config->federation.refuse_count++], key,
			sizeof(key));
}

// Calls the value a word in errors, where a plain row would use the key's name.
static void parse_operator(struct config_parser *parser, const char *value)
{
	config_word(parser, value, parser->config->federation.operator_word, CONFIG_OPERATOR_SIZE,
		"word");
}

static void print_peer(const struct config *config, unsigned item, struct config_printer *out)
{
	const struct config_peer *peer = &config->federation.peers[item];

	config_relay_print(out, "", peer->key, peer->addresses, peer->address_count);
}

static void print_seed(const struct config *config, unsigned item, struct config_printer *out)
{
	const struct config_peer *seed = &config->federation.seeds[item];

	config_relay_print(out, "", seed->key, seed->addresses, seed->address_count);
}

static void print_refuse(const struct config *config, unsigned item, struct config_printer *out)
{
	config_relay_print(out, "", config->federation.refuse[item], NULL, 0);
}

static void walk_relays(
	struct config_feed *feed, const struct config_peer *list, unsigned count, unsigned most)
{
	count = config_feed_count(feed, count, most);
	for (unsigned i = 0; i < count; i++) {
		config_feed_bytes(feed, list[i].key, sizeof(list[i].key));
		// All of them: those behind the count are zero.
		config_feed_bytes(feed, list[i].addresses, sizeof(list[i].addresses));
	}
}

static void walk_peers(const struct config *config, struct config_feed *feed)
{
	walk_relays(feed, config->federation.peers, config->federation.peer_count,
		CONFIG_FEDERATION_PEERS_MAX);
}

static void walk_seeds(const struct config *config, struct config_feed *feed)
{
	walk_relays(feed, config->federation.seeds, config->federation.seed_count,
		CONFIG_FEDERATION_SEEDS_MAX);
}

static const struct config_choice modes[] = {
	{.name = "off", .value = CONFIG_FEDERATION_OFF},
	{.name = "closed", .value = CONFIG_FEDERATION_CLOSED},
	{.name = "open", .value = CONFIG_FEDERATION_OPEN},
	{0},
};

static const struct config_key keys[] = {
	{
		.name = "mode",
		CONFIG_CHOICE(federation.mode, modes),
		.usual = "off",
		.help = "Which relays get a trunk.\n\n"
			"With `closed`, only a `peer` gets a trunk. With `open`, any relay that "
			"connects gets one.",
	},
	{
		.name = "peer",
		CONFIG_LIST(federation.peers, federation.peer_count),
		.repeatable = true,
		.parse = parse_peer,
		.print = print_peer,
		.walk = walk_peers,
		.values = "`KEY ADDRESS...`",
		.example =
			"W8F+RIOgn+/Jf+Ork2JmlbZoGTZMOyWEg+P6PfTxdHE= 192.0.2.7 [2001:db8::7]:3478",
		.help = "A relay to which this relay keeps a trunk.\n\n"
			"The key and up to four addresses are written as in `[relays]`. A peer "
			"without an address has to connect to this relay.",
	},
	{
		.name = "seed",
		CONFIG_LIST(federation.seeds, federation.seed_count),
		.repeatable = true,
		.parse = parse_seed,
		.print = print_seed,
		.walk = walk_seeds,
		.values = "`KEY ADDRESS...`",
		.example = "W8F+RIOgn+/Jf+Ork2JmlbZoGTZMOyWEg+P6PfTxdHE= 192.0.2.7",
		.help = "With `mode = open`: a relay by which this one joins a mesh.\n\n"
			"A seed is written like a `peer`, but needs an address.",
	},
	{
		.name = "refuse",
		CONFIG_LIST(federation.refuse, federation.refuse_count),
		.repeatable = true,
		.parse = parse_refuse,
		.print = print_refuse,
		.values = "`KEY`",
		.example = "f3Zx9mB0qk7yQ1sLr5nT8uVw2aCdEjGhIoPKNMXzRlY=",
		.help = "With `mode = open`: a relay that gets no trunk.",
	},
	{
		.name = "trunks",
		CONFIG_NUMBER(federation.trunks, 1, TRUNKS_MAX),
		.usual = "1024",
		.help = "Maximum number of trunks to relays that are not listed as `peer`.",
	},
	{
		.name = "trunk-bytes",
		CONFIG_NUMBER(federation.trunk_bytes, BYTES_MIN, BYTES_MAX),
		.unit = &config_bytes,
		.usual = "12500000",
		.help = "Bytes of data per second that each worker accepts from one relay that is "
			"not listed as `peer`.",
	},
	{
		.name = "private",
		CONFIG_CHOICE(federation.private_addresses, config_yes_no),
		.usual = "no",
		.shown_behind = "transit-bytes",
		.help = "Whether this relay accepts relays at private addresses and announces its "
			"own private addresses, for a mesh inside one network.",
	},
	{
		.name = "operator",
		CONFIG_WORD(federation.operator_word),
		.parse = parse_operator,
		.shown_behind = "private",
		.example = "example",
		.help = "A word that all relays of one operator share.",
		.details = "Other relays see a hash of this word, so that a path does not lead "
			   "through two relays of one operator.",
	},
	{
		.name = "anchor",
		CONFIG_CHOICE(federation.anchor, config_yes_no),
		.usual = "yes",
		.help = "Whether this relay forwards traffic from other relays to relays behind "
			"NATs.",
	},
	{
		.name = "reservations",
		CONFIG_NUMBER(federation.reservations, 0, RESERVATIONS_MAX),
		.usual = "128",
		.help = "Maximum number of relays behind NATs that can be reached through this "
			"relay.",
	},
	{
		.name = "transit-bytes",
		CONFIG_NUMBER(federation.transit_bytes, BYTES_MIN, BYTES_MAX),
		.unit = &config_bytes,
		.usual = "1000000",
		.help = "Bytes per second that each worker forwards to one relay behind a NAT.",
	},
};

const struct config_section config_section_federation = CONFIG_SECTION("federation", keys);
