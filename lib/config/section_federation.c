// SPDX-License-Identifier: BSD-3-Clause
// [federation]: other relays that this one has trunks to.

#include "lib/config/relay_words.h"

#include <string.h>

enum {
	TRUNKS_MAX = 16000,      // the dataplane's table has room for these and all peers
	RESERVATIONS_MAX = 4000, // the dataplane knows ways to so many relays, and some more
	BYTES_MIN = 2048,
	BYTES_MAX = 1000000000, // a second's worth fits the dataplane's 31-bit purses
};

static void parse_mode(struct config_parser *parser, const char *value)
{
	static const char *const choices[] = {"off", "closed", "open", NULL};
	int choice = config_choose(parser, value, choices);

	if (choice >= 0)
		parser->config->federation.mode = (enum config_federation_mode)choice;
}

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
		config_fail(
			parser, "%.44s is refused, too; expected either %s or refuse", key, what);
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
		config_fail(parser, "%.44s has no address; expected one behind the key", value);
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
		config_fail(parser, "\"%.64s\" behind the key; expected a relay's key alone", word);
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

static void parse_trunks(struct config_parser *parser, const char *value)
{
	config_number(parser, value, 1, TRUNKS_MAX, &parser->config->federation.trunks);
}

static void parse_trunk_bytes(struct config_parser *parser, const char *value)
{
	config_bytes(parser, value, BYTES_MIN, BYTES_MAX, &parser->config->federation.trunk_bytes);
}

static void parse_private(struct config_parser *parser, const char *value)
{
	config_yes_no(parser, value, &parser->config->federation.private_addresses);
}

static void parse_operator(struct config_parser *parser, const char *value)
{
	config_word(parser, value, parser->config->federation.operator_word, CONFIG_OPERATOR_SIZE,
		"word");
}

static void parse_anchor(struct config_parser *parser, const char *value)
{
	bool anchor = parser->config->federation.anchor;
	config_yes_no(parser, value, &anchor);
	parser->config->federation.anchor = anchor;
}

static void parse_reservations(struct config_parser *parser, const char *value)
{
	config_number(parser, value, 0, RESERVATIONS_MAX, &parser->config->federation.reservations);
}

static void parse_transit_bytes(struct config_parser *parser, const char *value)
{
	config_bytes(
		parser, value, BYTES_MIN, BYTES_MAX, &parser->config->federation.transit_bytes);
}

static const struct config_key keys[] = {
	{"mode", CONFIG_KEY_FEDERATION_MODE, false, parse_mode},
	{"peer", CONFIG_KEY_FEDERATION_PEER, true, parse_peer},
	{"seed", CONFIG_KEY_FEDERATION_SEED, true, parse_seed},
	{"refuse", CONFIG_KEY_FEDERATION_REFUSE, true, parse_refuse},
	{"trunks", CONFIG_KEY_FEDERATION_TRUNKS, false, parse_trunks},
	{"trunk-bytes", CONFIG_KEY_FEDERATION_TRUNK_BYTES, false, parse_trunk_bytes},
	{"private", CONFIG_KEY_FEDERATION_PRIVATE, false, parse_private},
	{"operator", CONFIG_KEY_FEDERATION_OPERATOR, false, parse_operator},
	{"anchor", CONFIG_KEY_FEDERATION_ANCHOR, false, parse_anchor},
	{"reservations", CONFIG_KEY_FEDERATION_RESERVATIONS, false, parse_reservations},
	{"transit-bytes", CONFIG_KEY_FEDERATION_TRANSIT_BYTES, false, parse_transit_bytes},
};

const struct config_section config_section_federation = {
	"federation", keys, sizeof(keys) / sizeof(keys[0])};
