// SPDX-License-Identifier: BSD-3-Clause
// The clients of coturn that the relay does not serve, as far as no single line shows them. See
// coturn_import.h.
#include "controlplane/relayctl/coturn/coturn_import.h"

#include "lib/net/address_text.h"

void coturn_unserved_features(const struct coturn_file *file, struct warnings *warnings)
{
	const bool relays = coturn_import_relays(file);
	const struct {
		bool used;
		const char *who;
	} rows[] = {
		{coturn_import_has_dtls(file),
			"clients by DTLS; browsers do not use DTLS for TURN"},
		{coturn_import_has_tls(file) && !coturn_file_is_on(file, "no-tlsv1_1") &&
				!coturn_file_is_on(file, "no-tlsv1_2"),
			"clients with TLS 1.0 or 1.1"},
		{!coturn_file_is_on(file, "stun-only") && !coturn_file_is_on(file, "no-tcp-relay"),
			"clients that relay to TCP peers (RFC 6062); browsers do not use this "
			"feature"},
		{relays && !coturn_file_is_on(file, "no-multicast-peers"), "multicast peers"},
		{relays && coturn_file_is_on(file, "oauth"),
			"clients with OAuth tokens (RFC 7635): give them credentials derived from "
			"[turn] secret"},
		{relays && coturn_file_is_on(file, "mobility"),
			"clients that move an allocation (RFC 8016): they have to allocate again"},
		{relays && coturn_file_is_on(file, "server-relay"),
			"clients that create no permission for their peers"},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		if (rows[i].used)
			status_warn(warnings, COTURN_UNSERVED "%s", rows[i].who);
}

static bool listens_on(const struct config *config, const struct net_address *address)
{
	for (unsigned i = 0; i < config->address.listen_count; i++)
		if (net_address_equal(&config->address.listen[i], address))
			return true;
	return false;
}

// Tells if RFC 5780 opens the default alternate port at each listen address.
static bool serves_default_alternate(const struct config *config)
{
	unsigned count[2] = {0};

	for (unsigned i = 0; i < config->address.listen_count; i++)
		count[config->address.listen[i].family == NET_IPV6] +=
			config_role_of(config, i) != CONFIG_ROLE_UNLISTED;
	return config->address.alternate_port == CONFIG_ALTERNATE_PORT && count[0] != 1 &&
	       count[1] != 1;
}

void coturn_unserved_places(const struct coturn_addresses *addresses, const struct config *config,
	struct warnings *warnings)
{
	char text[NET_ADDRESS_TEXT_SIZE];

	for (unsigned i = 0; i < addresses->own_count; i++) {
		const struct net_address *own = &addresses->own[i];
		if (addresses->all[own->family == NET_IPV6] && !listens_on(config, own))
			// told: an address of this machine
			status_warn(warnings,
				COTURN_UNSERVED
				"clients at %s: add this address to [address] listen",
				net_address_format(own, text));
	}
	if (addresses->loopback.family != NET_UNSPECIFIED && config->turn.udp &&
		!listens_on(config, &addresses->loopback))
		status_warn(warnings,
			COTURN_UNSERVED "clients on loopback, except over TCP at [front] listen: "
					"configure them to use an address from [address] listen");
	if (addresses->has_default_alternate && !serves_default_alternate(config))
		status_warn(warnings,
			COTURN_UNSERVED "clients by UDP on port %u: the relay opens this port only "
					"if it is [address] alternate-port and there are two "
					"listen addresses of the same family",
			CONFIG_ALTERNATE_PORT);
}
