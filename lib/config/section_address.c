// SPDX-License-Identifier: BSD-3-Clause
// [address]: where clients reach the relay, what the world sees instead, and the ports it relays
// from.

#include "lib/config/feed.h"
#include "lib/config/parser.h"
#include "lib/config/printer.h"

#include "lib/wire/stun_ports.h"

#include <ctype.h>
#include <strings.h>

enum { WORD_SIZE = CONFIG_HOST_SIZE, HOST_MAX = 253, LABEL_MAX = 63 };

// The next word of *text, which moves behind it. Blanks, commas and = stand between words. A word
// that is too long is cut: it is no address then. False: there is no more.
static bool next_word(const char **text, char word[static WORD_SIZE])
{
	static const char between[] = " \t,=";
	const char *start = *text + strspn(*text, between);
	size_t length = strcspn(start, between);
	size_t taken = length < WORD_SIZE ? length : WORD_SIZE - 1;

	*text = start + length;
	memcpy(word, start, taken);
	word[taken] = 0;
	return length > 0;
}

static bool add_listen(struct config_parser *parser, const char *word)
{
	struct config *config = parser->config;
	struct net_address address;

	if (!config_address_parse(word, &address)) {
		config_fail(parser,
			"\"%.64s\" is not an IP address; expected one like 192.0.2.1 or "
			"2001:db8::1 (set the port with the key \"port\")",
			word);
		return false;
	}
	if (!config_address_is_host(&address)) {
		config_fail(parser,
			"\"%.64s\" cannot be a listen address; expected a unicast address of this "
			"machine, not a wildcard, multicast or link-local address",
			word);
		return false;
	}
	for (unsigned i = 0; i < config->address.listen_count; i++)
		if (net_address_equal(&config->address.listen[i], &address)) {
			config_fail(parser,
				"the same address as on line %u; expected each address once",
				parser->listen_line[i]);
			return false;
		}
	if (config->address.listen_count == CONFIG_LISTEN_MAX) {
		config_fail(parser, "too many; expected at most %d addresses", CONFIG_LISTEN_MAX);
		return false;
	}
	parser->listen_line[config->address.listen_count] = parser->line;
	config->address.listen[config->address.listen_count++] = address;
	return true;
}

bool config_is_host_name(const char *text)
{
	const char *label = text, *c = text;

	for (; *c != 0; c++) {
		if (*c != '.' &&
			((!isalnum((unsigned char)*c) && *c != '-') || c - label >= LABEL_MAX))
			return false;
		if (*c == '.' && c == label)
			return false;
		if (*c == '.' && c[1] != 0)
			label = c + 1;
	}
	return c - text <= HOST_MAX && label != text && isalpha((unsigned char)*label);
}

// Notes an external address or name; config_check_external puts it into its place. listen: NULL
// when it is not named.
static bool add_external(
	struct config_parser *parser, const char *word, const struct net_address *listen)
{
	if (parser->external_count == CONFIG_LISTEN_MAX) {
		config_fail(parser,
			"too many; expected at most one external address per listen address");
		return false;
	}
	struct config_external *entry = &parser->externals[parser->external_count++];
	if (config_is_host_name(word)) {
		for (size_t i = 0; word[i] != 0; i++)
			entry->name[i] = (char)tolower((unsigned char)word[i]);
	} else if (!config_address_parse(word, &entry->external) ||
		   !config_address_is_host(&entry->external)) {
		config_fail(parser,
			"\"%.64s\" is not a valid external address; expected the public address, "
			"such as 203.0.113.9, or a host name, such as relay.example.org",
			word);
		return false;
	}
	if (listen != NULL)
		entry->listen = *listen;
	entry->line = parser->line;
	return true;
}

static const char *const role_words[] = {"", "home", "entrance"}; // by enum config_role

static enum config_role role_named(const char *word)
{
	return strcasecmp(word, role_words[CONFIG_ROLE_HOME]) == 0       ? CONFIG_ROLE_HOME
	       : strcasecmp(word, role_words[CONFIG_ROLE_ENTRANCE]) == 0 ? CONFIG_ROLE_ENTRANCE
									 : CONFIG_ROLE_OWN;
}

// Gives a role to the last address of a line, whose first address has the index `first`.
static bool set_role(struct config_parser *parser, unsigned first, enum config_role role)
{
	const unsigned count = parser->config->address.listen_count;

	if (count == first)
		config_fail(parser,
			"%s without an address before it; expected something like 192.0.2.1 %s",
			role_words[role], role_words[role]);
	else if (parser->listen_role[count - 1] != CONFIG_ROLE_OWN)
		config_fail(parser, "two roles for one address; expected either entrance or home");
	else {
		parser->listen_role[count - 1] = (uint8_t)role;
		return true;
	}
	return false;
}

void config_check_roles(struct config_parser *parser)
{
	struct config *config = parser->config;
	struct net_address given[CONFIG_LISTEN_MAX];
	unsigned count = 0, of_role[CONFIG_ROLE_ENTRANCE + 1] = {0};
	bool has_own[2] = {false};

	memcpy(given, config->address.listen, sizeof(given));
	for (unsigned role = 0; role <= CONFIG_ROLE_ENTRANCE; role++)
		for (unsigned i = 0; i < config->address.listen_count; i++) {
			const bool is_ipv6 = given[i].family == NET_IPV6;
			if (parser->listen_role[i] != role)
				continue;
			has_own[is_ipv6] |= role == CONFIG_ROLE_OWN;
			if (!has_own[is_ipv6])
				config_fail_line(parser, parser->listen_line[i],
					CONFIG_KEY(address.listen),
					"this %s address is shared, so it cannot hold relayed "
					"addresses; expected another listen line with an IPv%d "
					"address of this machine alone",
					role_words[role], is_ipv6 ? 6 : 4);
			config->address.listen[count++] = given[i];
			of_role[role]++;
		}
	config->address.home_count = of_role[CONFIG_ROLE_HOME];
	config->address.entrance_count = of_role[CONFIG_ROLE_ENTRANCE];
}

// Parses one or more addresses. "external=PUBLIC", and "entrance" or "home", may follow each.
static void parse_listen(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;
	unsigned before = config->address.listen_count;
	char word[WORD_SIZE];

	while (next_word(&value, word)) {
		if (role_named(word) != CONFIG_ROLE_OWN) {
			if (!set_role(parser, before, role_named(word)))
				return;
			continue;
		}
		if (strcmp(word, "external") != 0) {
			if (!add_listen(parser, word))
				return;
			continue;
		}
		if (config->address.listen_count == before) {
			config_fail(parser, "external= without an address before it; expected "
					    "something like 10.0.0.5 external=203.0.113.9");
			return;
		}
		if (!next_word(&value, word))
			word[0] = 0;
		if (!add_external(parser, word,
			    &config->address.listen[config->address.listen_count - 1]))
			return;
	}
	if (config->address.listen_count == before)
		config_fail(parser, "no address; expected one like 192.0.2.1 or 2001:db8::1");
}

// "PUBLIC", or "PUBLIC/LISTEN" as coturn's external-ip has it.
static void parse_external(struct config_parser *parser, const char *value)
{
	struct net_address listen;
	char word[WORD_SIZE];
	const char *slash = strchr(value, '/');
	size_t length = slash != NULL ? (size_t)(slash - value) : strlen(value);

	if (length >= sizeof(word))
		length = sizeof(word) - 1;
	memcpy(word, value, length);
	word[length] = 0;
	if (slash != NULL && !config_address_parse(slash + 1, &listen)) {
		config_fail(parser,
			"\"%.64s\" is not an IP address; expected PUBLIC/LISTEN-ADDRESS",
			slash + 1);
		return;
	}
	add_external(parser, word, slash != NULL ? &listen : NULL);
}

// Returns the family of an entry. A name stands for IPv4, if the relay listens on that.
static enum net_family family_of(const struct config *config, const struct config_external *entry)
{
	if (entry->name[0] == 0)
		return entry->external.family;
	for (unsigned i = 0; i < config->address.listen_count; i++)
		if (config->address.listen[i].family == NET_IPV4)
			return NET_IPV4;
	return NET_IPV6;
}

// Tells if an entry for listen address i would stand for listen address k, too.
static bool collides(
	const struct config *config, const struct config_external *entry, unsigned i, unsigned k)
{
	if (entry->name[0] != 0)
		return config->address.listen[k].family == config->address.listen[i].family &&
		       strcmp(config->address.external_name[k], entry->name) == 0;
	return net_address_equal(&config->address.external[k], &entry->external) ||
	       (k != i && net_address_equal(&config->address.listen[k], &entry->external));
}

// Index of the listen address that the entry belongs to, or -1 with the error noted.
static int listen_of(struct config_parser *parser, const struct config_external *entry)
{
	const struct config *config = parser->config;
	int found = -1;

	for (unsigned i = 0; i < config->address.listen_count; i++) {
		const struct net_address *listen = &config->address.listen[i];
		if (entry->listen.family != NET_UNSPECIFIED
				? !net_address_equal(listen, &entry->listen)
				: listen->family != family_of(config, entry) ||
					  config_is_for_programs(config, i))
			continue;
		if (found >= 0) {
			config_fail_line(parser, entry->line, CONFIG_KEY(address.external),
				"several addresses in listen could be meant; expected \"listen = "
				"ADDRESS external=PUBLIC\" for each address behind NAT");
			return -1;
		}
		found = (int)i;
	}
	if (found < 0)
		config_fail_line(parser, entry->line, CONFIG_KEY(address.external),
			"belongs to no address in listen; expected a matching listen address of "
			"the same family");
	return found;
}

void config_check_external(struct config_parser *parser)
{
	struct config *config = parser->config;

	for (unsigned e = 0; e < parser->external_count; e++) {
		const struct config_external *entry = &parser->externals[e];
		int i = listen_of(parser, entry);
		if (i < 0)
			return;
		if (entry->name[0] == 0 &&
			config->address.listen[i].family != entry->external.family)
			config_fail_line(parser, entry->line, CONFIG_KEY(address.external),
				"its address family differs from that of its listen address; "
				"expected both IPv4 or both IPv6");
		if (config->address.external[i].family != NET_UNSPECIFIED ||
			config->address.external_name[i][0] != 0)
			config_fail_line(parser, entry->line, CONFIG_KEY(address.external),
				"a second external address for the same listen address; expected "
				"only one");
		for (unsigned k = 0; k < config->address.listen_count; k++)
			if (collides(config, entry, (unsigned)i, k))
				config_fail_line(parser, entry->line, CONFIG_KEY(address.external),
					"belongs to another address in listen, too; expected a "
					"separate public address for each listen address");
		config->address.external[i] = entry->external;
		memcpy(config->address.external_name[i], entry->name, sizeof(entry->name));
	}
	// An address that is public itself needs none.
	for (unsigned i = 0; i < config->address.listen_count; i++)
		if (net_address_equal(&config->address.external[i], &config->address.listen[i]))
			config->address.external[i] = (struct net_address){0};
}

// Digits at *text, moved behind them and the blanks that follow.
static bool read_port(const char **text, unsigned *port)
{
	const char *c = *text;

	*port = 0;
	for (; *c >= '0' && *c <= '9' && *port <= UINT16_MAX; c++)
		*port = *port * 10 + (unsigned)(*c - '0');
	if (c == *text)
		return false;
	*text = c + strspn(c, " \t");
	return true;
}

static void parse_relay_ports(struct config_parser *parser, const char *value)
{
	const char *c = value;
	unsigned first, last;
	bool ok = read_port(&c, &first) && *c++ == '-';

	if (ok) {
		c += strspn(c, " \t");
		ok = read_port(&c, &last) && *c == 0;
	}
	// Below 1024 lie the ports other services of the machine answer on.
	if (!ok || first < 1024 || last > UINT16_MAX || first > last) {
		config_fail(parser,
			"\"%.40s\" is not a valid port range; expected FIRST-LAST within "
			"1024-65535, such as 49152-65535",
			value);
		return;
	}
	parser->config->address.relay_first = (uint16_t)first;
	parser->config->address.relay_last = (uint16_t)last;
}

static void print_listen(const struct config *config, unsigned item, struct config_printer *out)
{
	char text[NET_ADDRESS_TEXT_SIZE];
	const enum config_role role = config_role_of(config, item);

	if (role != CONFIG_ROLE_UNLISTED)
		config_print(out, "%s%s%s", out->address(&config->address.listen[item], text),
			role != CONFIG_ROLE_OWN ? " " : "", role_words[role]);
}

// Without roles the digest is that of released dataplanes, which know none.
static void walk_listen(const struct config *config, struct config_feed *feed)
{
	const unsigned roles[] = {config->address.home_count, config->address.entrance_count};
	struct net_address listed[CONFIG_LISTEN_MAX];
	unsigned count = 0;

	for (unsigned i = 0; i < config->address.listen_count && i < CONFIG_LISTEN_MAX; i++)
		if (config_role_of(config, i) != CONFIG_ROLE_UNLISTED)
			listed[count++] = config->address.listen[i];
	config_feed_count(feed, count, CONFIG_LISTEN_MAX);
	config_feed_bytes(feed, listed, count * sizeof(struct net_address));
	if (roles[0] || roles[1])
		config_feed_bytes(feed, roles, sizeof(roles));
}

static void print_external(const struct config *config, unsigned item, struct config_printer *out)
{
	char external[NET_ADDRESS_TEXT_SIZE], listen[NET_ADDRESS_TEXT_SIZE];
	const char *name = config->address.external_name[item];

	if (name[0] != 0 || config->address.external[item].family != NET_UNSPECIFIED)
		config_print(out, "%s/%s",
			name[0] != 0 ? name
				     : out->address(&config->address.external[item], external),
			out->address(&config->address.listen[item], listen));
}

// Leaves out the address of a name, because the file does not say it.
static void walk_external(const struct config *config, struct config_feed *feed)
{
	for (unsigned i = 0; i < CONFIG_LISTEN_MAX; i++)
		if (config->address.external_name[i][0] != 0)
			config_feed_text(feed, config->address.external_name[i], CONFIG_HOST_SIZE);
		else
			config_feed_bytes(
				feed, &config->address.external[i], sizeof(struct net_address));
}

static void print_relay_ports(
	const struct config *config, unsigned item, struct config_printer *out)
{
	(void)item;
	config_print(out, "%u-%u", config->address.relay_first, config->address.relay_last);
}

static void parse_addresses(struct config_parser *parser, const char *value,
	struct net_address *list, unsigned *count, unsigned most)
{
	struct net_address address;
	char word[WORD_SIZE];

	while (next_word(&value, word)) {
		if (!config_address_parse(word, &address) || !config_address_is_host(&address)) {
			config_fail(parser,
				"\"%.64s\" is not a unicast address; expected one like 192.0.2.11",
				word);
			return;
		}
		if (*count == most) {
			config_fail(parser, "too many; expected at most %u", most);
			return;
		}
		list[(*count)++] = address;
	}
}

static void parse_relay(struct config_parser *parser, const char *value)
{
	parse_addresses(parser, value, parser->config->address.relay,
		&parser->config->address.relay_count, CONFIG_LISTEN_MAX);
}

static void print_relay(const struct config *config, unsigned item, struct config_printer *out)
{
	char text[NET_ADDRESS_TEXT_SIZE];

	config_print(out, "%s", out->address(&config->address.relay[item], text));
}

static void parse_machine(struct config_parser *parser, const char *value)
{
	struct config_machines *machines = &parser->config->address.machines;

	parse_addresses(parser, value, machines->list, &machines->count, CONFIG_MACHINES_MAX);
}

static void print_machine(const struct config *config, unsigned item, struct config_printer *out)
{
	char text[NET_ADDRESS_TEXT_SIZE];

	config_print(out, "%s", out->address(&config->address.machines.list[item], text));
}

static_assert(CONFIG_ALTERNATE_PORT == 3479 && STUN_PORTS_USUAL == 16, "the defaults below");

static const struct config_key keys[] = {
	{
		.name = "listen",
		.type = CONFIG_TYPE_OWN,
		.value = {offsetof(struct config, address.listen),
			CONFIG_SIZE_OF(address.listen) + 3 * sizeof(unsigned)}, // with the roles
		.count = CONFIG_PART(address.listen_count),
		.most = CONFIG_LISTEN_MAX,
		.walk = walk_listen,
		.repeatable = true,
		.required = true,
		.restart = CONFIG_RESTART_BOTH,
		.parse = parse_listen,
		.print = print_listen,
		.values = "unicast address",
		.example = "192.0.2.1\n"
			   "2001:db8::1\n"
			   "10.0.0.5 external=203.0.113.9",
		.help = "An address of this machine that clients use and peers see.\n\n"
			"With two addresses of one family, the relay supports NAT behaviour "
			"discovery (RFC 5780). Behind 1:1 NAT, as in most clouds, add the public "
			"address to the private one: `listen = 10.0.0.5 external=203.0.113.9`.",
		.details = "In [a site of several machines](sites.md), the word `entrance` or "
			   "`home` after an address marks it as shared. A marked address needs a "
			   "second `listen` address of its family without such a word. Marked "
			   "addresses do not count for RFC 5780.",
	},
	{
		.name = "relay",
		CONFIG_LIST(address.relay, address.relay_count),
		.repeatable = true,
		.restart = CONFIG_RESTART_BOTH,
		.parse = parse_relay,
		.print = print_relay,
		.without = "those of `listen`",
		.values = "unicast address",
		.example = "192.168.1.1",
		.help = "An address of this machine that peers see, such as the inner one of a "
			"relay in a DMZ.\n\n"
			"With `relay` lines, allocations get only these addresses, so a family "
			"without one is refused.",
		.details = "If `listen` lacks the address, it serves no client on the network. "
			   "Behind 1:1 NAT, add `external = PUBLIC/ADDRESS`. The native protocol "
			   "uses `listen` alone.",
	},
	{
		.name = "loopback",
		CONFIG_CHOICE(address.loopback, config_yes_no),
		.usual = "no",
		.restart = CONFIG_RESTART_BOTH,
		.help = "Whether programs on this machine also reach STUN and TURN by UDP at "
			"127.0.0.1 and ::1.",
		.details = "The relay serves the loopback address of each family in `listen`. "
			   "Relayed addresses are never on it. For TCP and TLS, use `[front] "
			   "listen`.",
	},
	{
		.name = "external",
		.type = CONFIG_TYPE_OWN,
		.value = {offsetof(struct config, address.external),
			CONFIG_SIZE_OF(address.external) + CONFIG_SIZE_OF(address.external_name)},
		.walk = walk_external,
		.most = CONFIG_LISTEN_MAX,
		.repeatable = true,
		.parse = parse_external,
		.print = print_external,
		.values = "`PUBLIC` or `PUBLIC/LISTEN`",
		.example = "203.0.113.9",
		.help = "The public address behind 1:1 NAT, for a `listen` without `external=`.\n\n"
			"The relay announces `PUBLIC` instead of the `listen` address of the same "
			"family. If that family has several `listen` addresses, add a slash and "
			"the matching `listen` address. `PUBLIC` may be a host name, such as a "
			"dynamic DNS name.",
		.details = "`relay-services` (package blindrelay-services) resolves the host name "
			   "every 10 seconds, even while `[services]` is off. A host name without "
			   "`LISTEN` stands for IPv4, if the relay listens on IPv4. With a host "
			   "name, the rules of `[peers]` recognise the relay only by its `listen` "
			   "address. When the external address changes, calls through the old "
			   "address need an ICE restart.",
	},
	{
		.name = "entrance-delay",
		CONFIG_NUMBER(address.entrance_delay, 0, 600),
		.unit = &config_seconds,
		.usual = "10",
		.help = "How long the relay has to be healthy before it announces its entrances "
			"(the shared addresses of a site).",
	},
	{
		.name = "machine",
		CONFIG_LIST(address.machines.list, address.machines.count),
		.repeatable = true,
		.parse = parse_machine,
		.print = print_machine,
		.values = "unicast address",
		.example = "192.0.2.11 2001:db8::11",
		.help = "The own addresses of a site's machines, as clients see them. All machines "
			"may have the same list.",
		.details = "The machines [forward packets](sites.md#entrances) to these addresses "
			   "when "
			   "the router moves a call. With `[front]`, they also ask each other [how "
			   "healthy they are](sites.md#health).",
	},
	{
		.name = "port",
		CONFIG_NUMBER(address.port, 1, UINT16_MAX),
		.usual = "3478",
		.restart = CONFIG_RESTART_BOTH,
		.help = "UDP port of STUN, TURN and the native protocol.",
	},
	{
		.name = "alternate-port",
		CONFIG_NUMBER(address.alternate_port, 1, UINT16_MAX),
		.usual = "3479",
		.restart = CONFIG_RESTART_BOTH,
		.help = "Second UDP port of STUN and TURN.\n\n"
			"The relay serves the alternate port if RFC 5780 is on, or if the value is "
			"not the default. For example, `alternate-port = 443` also offers TURN on "
			"UDP port 443.",
	},
	{
		.name = "stun-ports",
		CONFIG_NUMBER(address.stun_ports, 0, STUN_PORTS_MAX),
		.usual = "16",
		.restart = CONFIG_RESTART_BOTH,
		.help = "Number of extra ports, starting at `port` + 2, that answer only STUN "
			"Binding requests. 0: none.\n\n"
			"Clients query these ports (by default 3480-3495) to learn how their NAT "
			"behaves.",
		.details = "Other programs on this machine receive no UDP on the extra STUN ports "
			   "of a `listen` address.",
	},
	{
		.name = "relay-ports",
		.type = CONFIG_TYPE_OWN,
		.value = {offsetof(struct config, address.relay_first), 2 * sizeof(uint16_t)},
		.usual = "49152-65535",
		.parse = parse_relay_ports,
		.print = print_relay_ports,
		.values = "`FIRST-LAST` within 1024 to 65535",
		.help = "Ports of relayed addresses. The range must not include any other port of "
			"this section.",
	},
};

const struct config_section config_section_address = CONFIG_SECTION("address", keys);
