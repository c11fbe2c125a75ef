// SPDX-License-Identifier: BSD-3-Clause
// The addresses that [address] relay and loopback add to those of the listen lines. They are the
// relay's own for routes, steering and peers, so they join the same list.

#include "lib/config/parser.h"
#include "lib/config/schema.h"

#include <string.h>

// Returns the index of a listen address, or listen_count.
static unsigned find(const struct config *config, const struct net_address *address)
{
	unsigned i = 0;

	while (i < config->address.listen_count &&
		!net_address_equal(&config->address.listen[i], address))
		i++;
	return i;
}

// Puts an address behind the machine's own, unless the list has it.
static void add(struct config_parser *parser, unsigned key, const struct net_address *address)
{
	struct config *config = parser->config;
	struct net_address *place = &config->address.listen[config_own_count(config)];
	const unsigned shared = config->address.listen_count - config_own_count(config);

	if (find(config, address) < config->address.listen_count)
		return;
	if (config->address.listen_count == CONFIG_LISTEN_MAX) {
		config_fail_key(parser, key,
			"too many addresses; expected at most %d of listen, relay and loopback "
			"together",
			CONFIG_LISTEN_MAX);
		return;
	}
	memmove(place + 1, place, shared * sizeof(*place));
	*place = *address;
	config->address.listen_count++;
	config->address.unlisted_count++;
}

void config_add_unlisted(struct config_parser *parser)
{
	struct config *config = parser->config;
	const unsigned listed = config_own_count(config);
	const struct net_address loopback[] = {net_address_v4((const uint8_t[4]){127, 0, 0, 1}),
		net_address_v6((const uint8_t[16]){[15] = 1})};

	for (unsigned i = 0; i < config->address.relay_count; i++) {
		add(parser, CONFIG_KEY(address.relay), &config->address.relay[i]);
		if (find(config, &config->address.relay[i]) >= config_own_count(config))
			config_fail_key(parser, CONFIG_KEY(address.relay),
				"a shared address cannot hold relayed addresses; expected an "
				"address of this machine alone");
	}
	for (unsigned i = 0; config->address.loopback && i < listed; i++)
		add(parser, CONFIG_KEY(address.loopback),
			&loopback[config->address.listen[i].family == NET_IPV6]);
}

bool config_relays_from(const struct config *config, unsigned listen)
{
	for (unsigned i = 0; i < config->address.relay_count; i++)
		if (net_address_equal(&config->address.relay[i], &config->address.listen[listen]))
			return true;
	return config->address.relay_count == 0 &&
	       config_role_of(config, listen) == CONFIG_ROLE_OWN;
}

const char *config_key_of_address(const struct config *config, unsigned listen)
{
	if (config_role_of(config, listen) != CONFIG_ROLE_UNLISTED)
		return "listen";
	return config_relays_from(config, listen) ? "relay" : "loopback";
}

bool config_is_for_programs(const struct config *config, unsigned listen)
{
	return config_role_of(config, listen) == CONFIG_ROLE_UNLISTED &&
	       !config_relays_from(config, listen);
}
