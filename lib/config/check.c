// SPDX-License-Identifier: BSD-3-Clause
// What only the whole file can tell: keys that must be there, keys that contradict each other.

#include "lib/config/parser.h"

#include "lib/log/advice.h"
#include "lib/wire/stun_ports.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

static void check_dataplane(struct config_parser *parser)
{
	struct config *config = parser->config;

	if (config->dataplane.port_count == 0) {
		config_fail_key(parser, CONFIG_KEY(dataplane.ports),
			"not given; expected at least one, such as port = af_xdp:eth0");
		return;
	}
	if (config->dataplane.core_count != 0 &&
		config->dataplane.core_count != config->dataplane.workers + 1)
		config_fail_key(parser, CONFIG_KEY(dataplane.cores),
			"%u cores do not fit workers = %u; expected %u cores: one for the main "
			"thread, then one per worker",
			config->dataplane.core_count, config->dataplane.workers,
			config->dataplane.workers + 1);
}

// The error belongs to the port if that was written, else to the range.
static void check_outside_relay_ports(
	struct config_parser *parser, unsigned key, const char *name, unsigned port)
{
	const struct config *config = parser->config;

	if (port < config->address.relay_first || port > config->address.relay_last)
		return;
	if (parser->key_line[key] != 0)
		config_fail_key(parser, key,
			"%u lies inside relay-ports %u-%u; expected a port outside that range",
			port, config->address.relay_first, config->address.relay_last);
	else
		config_fail_key(parser, CONFIG_KEY(address.relay_first),
			"%u-%u holds %s (%u); expected a range without that port",
			config->address.relay_first, config->address.relay_last, name, port);
}

// They follow from port, so what is wrong may be that, their number, or what they run into.
static void check_stun_ports(struct config_parser *parser)
{
	const struct config *config = parser->config;
	uint16_t port = config->address.port, alternate = config->address.alternate_port;
	unsigned count = config->address.stun_ports;
	unsigned first = stun_ports_first(port), last = stun_ports_last(port, count);
	bool given = parser->key_line[CONFIG_KEY(address.stun_ports)] != 0;

	if (count > 0 && last > UINT16_MAX)
		config_fail_key(parser,
			given ? CONFIG_KEY(address.stun_ports) : CONFIG_KEY(address.port),
			"%u stun-ports from port %u on would end at %u; expected fewer stun-ports "
			"(0: none), or a lower \"port\"",
			count, port, last);
	else if (stun_ports_contain(port, count, alternate))
		config_fail_key(parser,
			given ? CONFIG_KEY(address.stun_ports) : CONFIG_KEY(address.alternate_port),
			"alternate-port %u is one of the %u stun-ports, %u-%u; expected another "
			"port, or fewer stun-ports (0: none)",
			alternate, count, first, last);
	else if (stun_ports_meet(
			 port, count, config->address.relay_first, config->address.relay_last))
		config_fail_key(parser,
			given ? CONFIG_KEY(address.stun_ports) : CONFIG_KEY(address.relay_first),
			"relay-ports %u-%u and the %u stun-ports, %u-%u, overlap; expected another "
			"range, or fewer stun-ports (0: none)",
			config->address.relay_first, config->address.relay_last, count, first,
			last);
}

static void check_address(struct config_parser *parser)
{
	struct config *config = parser->config;

	if (config->address.listen_count == 0)
		config_fail_key(parser, CONFIG_KEY(address.listen),
			"not given; expected at least one, such as listen = 192.0.2.1");
	if (config->address.port == config->address.alternate_port)
		config_fail_key(parser,
			parser->key_line[CONFIG_KEY(address.alternate_port)] != 0
				? CONFIG_KEY(address.alternate_port)
				: CONFIG_KEY(address.port),
			"port and alternate-port are both %u; expected two different ports",
			config->address.port);
	check_outside_relay_ports(parser, CONFIG_KEY(address.port), "port", config->address.port);
	check_outside_relay_ports(parser, CONFIG_KEY(address.alternate_port), "alternate-port",
		config->address.alternate_port);
	check_stun_ports(parser);
	config_check_roles(parser);
	config_add_unlisted(parser);
	config_check_external(parser);
}

static void check_turn(struct config_parser *parser)
{
	struct config *config = parser->config;
	unsigned auth = config->turn.auth;

	// No default: who may use the relay is the operator's decision.
	if (auth == 0 && config->turn.enabled)
		config_fail_key(parser, CONFIG_KEY(turn.auth),
			"not given; expected open, or one or more of static, rest and token");
	if ((auth & CONFIG_AUTH_REST) && !config_names_secret(config))
		config_fail_key(parser, CONFIG_KEY(turn.auth),
			"\"rest\" is set, but no secret is; expected at least one \"secret\", "
			"\"secret-file\" or \"tenant\" entry");
	if ((auth & CONFIG_AUTH_STATIC) && !config_names_user(config))
		config_fail_key(parser, CONFIG_KEY(turn.auth),
			"\"static\" is set, but no user is; expected at least one line \"user = "
			"name:password\", or a \"user-file\"");
	if (!(auth & CONFIG_AUTH_REST) && config_names_secret(config))
		config_fail_key(parser,
			config->turn.secret_count > 0   ? CONFIG_KEY(turn.secrets)
			: config->turn.tenant_count > 0 ? CONFIG_KEY(turn.tenants)
							: CONFIG_KEY(turn.secret_file),
			"given, but auth does not include \"rest\"; expected auth = rest, or no "
			"secret");
	if (!(auth & CONFIG_AUTH_STATIC) && config_names_user(config))
		config_fail_key(parser,
			config->turn.user_count > 0 ? CONFIG_KEY(turn.users)
						    : CONFIG_KEY(turn.user_file),
			"given, but auth does not include \"static\"; expected auth = static, or "
			"no user");
	if (config->turn.default_family != NET_UNSPECIFIED &&
		config->turn.default_family != CONFIG_FAMILY_OF_CLIENT &&
		config_default_family(config) != config->turn.default_family)
		config_fail_key(parser, CONFIG_KEY(turn.default_family),
			"ipv%d, but no listen address is of that family, or no relay address; "
			"expected auto, or such an address of that family",
			config->turn.default_family);
	if (config->turn.realm[0] == 0)
		memcpy(config->turn.realm, config->node.name, sizeof(config->node.name));
	// A challenge, which holds the realm, may have 2.5 times the IP bytes of the smallest
	// Allocate (56): with a longer realm such a client would get no answer at all.
	size_t realm = strlen(config->turn.realm);
	if (config->turn.enabled && auth != CONFIG_AUTH_OPEN && realm > CONFIG_REALM_CHALLENGED_MAX)
		config_fail_key(parser, CONFIG_KEY(turn.realm),
			"%zu bytes long; expected at most %d, or challenges would be too large to "
			"be sent",
			realm, CONFIG_REALM_CHALLENGED_MAX);
}

// A header alone does not count, because the sample file has the header of every section.
static bool sets_key_of_registration(const struct config_parser *parser)
{
	const unsigned section = config_key_section_number(CONFIG_KEY(registration.enabled));
	const unsigned first = config_section_first_key(section);

	for (unsigned k = 0; k < config_section_at(section)->key_count; k++)
		if (parser->key_line[first + k] != 0)
			return true;
	return false;
}

// blindrelay-node marks a volume that may have native clients, because it must not change the
// operator's file. The daemons' sandbox allows open(), but not access().
static bool volume_keeps_native_clients(const struct config *config)
{
	char path[CONFIG_PATH_SIZE + sizeof("/native-kept")];

	snprintf(path, sizeof(path), "%s/native-kept", config->node.state);
	const int fd = advice_in_container() ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	if (fd >= 0)
		close(fd);
	return fd >= 0;
}

// The native protocol relays without TURN's credentials, so the file has to ask for it. A STUN
// server relays only with `enabled = yes`.
static void derive_registration(struct config_parser *parser)
{
	struct config *config = parser->config;

	if (!config->turn.enabled || parser->key_line[CONFIG_KEY(registration.enabled)] != 0)
		return;
	config->registration.enabled =
		config->turn.auth == CONFIG_AUTH_OPEN || sets_key_of_registration(parser) ||
		config->federation.mode != CONFIG_FEDERATION_OFF || config->services.enabled ||
		volume_keeps_native_clients(config);
	config->notes.native_unasked = !config->registration.enabled;
}

// Tells if `a` is 0.0.0.0 or ::, and so takes the port of another listener `b`.
static bool covers(const struct net_endpoint *a, const struct net_endpoint *b)
{
	const struct net_endpoint all = {.address.family = b->address.family, .port = b->port};

	return net_endpoint_equal(a, &all) && !net_endpoint_equal(a, b);
}

static bool overlap(const struct net_endpoint *a, const struct net_endpoint *b)
{
	return net_endpoint_equal(a, b) || covers(a, b) || covers(b, a);
}

// Returns the key whose TCP listener cannot be open beside this one of [front] listen, or NULL.
// relay-front opens a repeated endpoint of [front] port only once.
static const char *find_clash(const struct config *config, const struct net_endpoint *at)
{
	for (unsigned a = 0; a < config->address.listen_count; a++)
		for (unsigned p = 0; p < CONFIG_FRONT_PORTS_MAX; p++) {
			const struct net_endpoint other = {.address = config->address.listen[a],
				.port = (uint16_t)config->front.ports[p]};
			if (covers(at, &other))
				return "[front] port";
		}
	for (unsigned i = 0; i < config->front.listen_count; i++)
		if (covers(at, &config->front.listen[i]))
			return "another line of [front] listen";
	if (config->services.enabled && overlap(at, &config->services.listen))
		return "[services] listen";
	return overlap(at, &config->front.metrics) ? "[front] metrics" : NULL;
}

static void check_front(struct config_parser *parser)
{
	const struct config *config = parser->config;

	for (unsigned i = 0; i < config->front.listen_count; i++) {
		const char *other = find_clash(config, &config->front.listen[i]);
		if (other != NULL)
			config_fail_key(parser, CONFIG_KEY(front.listen),
				"%s has TCP port %u, too; expected another port, or addresses that "
				"do not overlap",
				other, config->front.listen[i].port);
	}
}

static void check_credentials(struct config_parser *parser)
{
	const struct config *config = parser->config;
	const char *other = find_clash(config, &config->credentials.listen);

	if (config->credentials.api_key_count > 0 && config->turn.secret_count == 0 &&
		config->turn.secret_file[0] == 0)
		config_fail_key(parser, CONFIG_KEY(credentials.api_keys),
			"given, but [turn] has no secret of its own; expected auth = rest and a "
			"secret, or api-key= in the line of a tenant");
	if (other != NULL && config->credentials.listen.port != 0 && config_has_api_key(config))
		config_fail_key(parser, CONFIG_KEY(credentials.listen),
			"%s has TCP port %u, too; expected another port", other,
			config->credentials.listen.port);
}

static void check_store(struct config_parser *parser)
{
	const struct config *config = parser->config;

	if (config->store.rados.pool[0] && config_uses_tokens(config) && !config->services.enabled)
		config_fail_key(parser, CONFIG_KEY(store.rados),
			"tokens in Ceph are spent through relay-services; expected [services] "
			"enabled "
			"= yes");
}

void config_check(struct config_parser *parser)
{
	check_dataplane(parser);
	check_address(parser);
	check_turn(parser);
	derive_registration(parser);
	check_front(parser);
	check_credentials(parser);
	check_store(parser);
}
