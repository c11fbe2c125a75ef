// SPDX-License-Identifier: BSD-3-Clause
// Where coturn listens and relays from: addresses, ports and TLS. See coturn_import.h.
#include "controlplane/relayctl/coturn_import.h"

#include "lib/net/address_text.h"

#include <stdlib.h>

enum { TURN_PORT = 3478, TLS_PORT = 5349, RELAY_FIRST = 49152, RELAY_LEAST = 1024 };

#define NO_ADDRESS "it is no IP address; the relay looks up no names"

// ---- addresses ----

static bool is_any(const struct net_address *address)
{
	return net_address_equal(address, &(struct net_address){.family = address->family});
}

static bool is_loopback(const struct net_address *address)
{
	static const struct net_address v6 = {.family = NET_IPV6, .bytes[15] = 1};
	return address->family == NET_IPV4 ? address->bytes[0] == 127
					   : net_address_equal(address, &v6);
}

// Returns the place of an address in the list, or -1.
static int place_of(const struct coturn_addresses *out, const struct net_address *address)
{
	for (unsigned i = 0; i < out->count; i++)
		if (net_address_equal(&out->listen[i], address))
			return (int)i;
	return -1;
}

static int add(struct coturn_addresses *out, struct coturn_line *line, const struct net_address *at)
{
	if (place_of(out, at) < 0 && out->count < CONFIG_LISTEN_MAX)
		out->listen[out->count++] = *at;
	if (place_of(out, at) < 0)
		line->left_out = "the relay listens on 16 addresses at most";
	return place_of(out, at);
}

static void take_listening(const struct coturn_file *file, struct coturn_addresses *out)
{
	struct net_address address;
	for (struct coturn_line *line = NULL;
		(line = coturn_file_next(file, "listening-ip", line));)
		if (net_address_parse(line->value, &address) < 0)
			line->left_out = NO_ADDRESS;
		else if (is_loopback(&address))
			line->left_out = "programs on this machine reach the relay at its other "
					 "addresses";
		else if (is_any(&address))
			out->any[address.family == NET_IPV6] = true;
		else
			add(out, line, &address);
	if (out->count > 0 || out->any[0] || out->any[1])
		return;
	out->any[0] = out->any[1] = true;
	coturn_line_refuse(coturn_file_last(file, "listening-ip"),
		"the relay listens on no name and no loopback address, and would take all "
		"addresses instead");
}

// Adds an address that coturn relays from. The relay listens on each of those, too.
static int add_relaying(
	struct coturn_addresses *out, struct coturn_line *line, const struct net_address *at)
{
	if (place_of(out, at) >= 0 || out->any[at->family == NET_IPV6])
		return add(out, line, at);
	coturn_line_refuse(line,
		"the relay would serve clients at this address too, and no listening-ip names it");
	return -1;
}

static void take_relaying(const struct coturn_file *file, struct coturn_addresses *out)
{
	struct net_address address;
	for (struct coturn_line *line = NULL; (line = coturn_file_next(file, "relay-ip", line));)
		if (net_address_parse(line->value, &address) < 0)
			line->left_out = NO_ADDRESS;
		else if (is_loopback(&address))
			coturn_line_refuse(line, "the relay cannot relay from a loopback address");
		else if (is_any(&address))
			line->left_out = "the relay relays from the addresses that it listens on";
		else
			add_relaying(out, line, &address);
}

// Takes "PUBLIC" or "PUBLIC/PRIVATE".
static void take_external(struct coturn_line *line, struct coturn_addresses *out)
{
	struct net_address outside, inside;
	char text[NET_ADDRESS_TEXT_SIZE + 1];
	const size_t length = strcspn(line->value, "/");
	const bool paired = line->value[length] != 0;
	int place = -1;

	snprintf(text, sizeof(text), "%.*s", (int)length, line->value);
	if (net_address_parse(text, &outside) < 0 ||
		(paired && (net_address_parse(line->value + length + 1, &inside) < 0 ||
				   inside.family != outside.family))) {
		line->left_out = NO_ADDRESS ": give it with --external ADDRESS";
		return;
	}
	if (paired)
		place = add_relaying(out, line, &inside);
	else if (place_of(out, &outside) >= 0)
		return;
	for (unsigned i = 0; !paired && place < 0 && i < out->count; i++)
		if (out->listen[i].family == outside.family)
			place = (int)i;
	if (place >= 0) {
		out->external[place] = outside;
		out->paired[place] |= paired;
	} else if (!paired) {
		out->outside[outside.family == NET_IPV6] = outside;
	}
}

void coturn_import_addresses(const struct coturn_file *file, struct coturn_addresses *out)
{
	*out = (struct coturn_addresses){0};
	take_listening(file, out);
	if (coturn_import_relays(file))
		take_relaying(file, out);
	for (struct coturn_line *line = NULL; (line = coturn_file_next(file, "external-ip", line));)
		take_external(line, out);
	for (unsigned i = 0; i < out->count; i++)
		out->any[out->listen[i].family == NET_IPV6] = false;
}

// ---- ports ----

// Returns the port that a key names. If there is none, or 0, it returns `usual`.
static unsigned port_of(const struct coturn_file *file, const char *name, unsigned usual)
{
	struct coturn_line *line = coturn_file_last(file, name);
	char *end;

	if (line == NULL)
		return usual;
	const unsigned long port = strtoul(line->value, &end, 10);
	if (end == line->value || *end != 0 || port > UINT16_MAX)
		line->left_out = "it is no port number";
	return line->left_out != NULL || port == 0 ? usual : (unsigned)port;
}

static unsigned second_port(const struct coturn_file *file, unsigned port)
{
	unsigned second = port_of(file, "alt-listening-port", 0);
	struct net_endpoint at;

	for (struct coturn_line *line = NULL; (line = coturn_file_next(file, "aux-server", line));)
		if (net_endpoint_parse(line->value, &at) < 0)
			line->left_out = "it is no ADDRESS:PORT";
		else if (second == 0 || second == port)
			second = at.port;
		else if (at.port != second && at.port != port)
			line->left_out = "the relay has two UDP ports for TURN at most";
	if (second != 0 && second != port)
		return second;
	return port == CONFIG_ALTERNATE_PORT ? port + 1 : CONFIG_ALTERNATE_PORT;
}

// Keeps the larger part of a range that holds one of the relay's own ports.
static void keep_off(unsigned port, unsigned *first, unsigned *last)
{
	if (port < *first || port > *last)
		return;
	if (port - *first > *last - port)
		*last = port - 1;
	else
		*first = port + 1;
}

static void take_range(const struct coturn_file *file, unsigned port, unsigned second,
	struct draft *out, struct warnings *warnings)
{
	const unsigned least = port_of(file, "min-port", RELAY_FIRST);
	const unsigned most = port_of(file, "max-port", UINT16_MAX);
	unsigned first = least < RELAY_LEAST ? RELAY_LEAST : least, last = most;

	if (first > last) {
		status_warn(warnings,
			"min-port and max-port leave no port above %u, so [address] "
			"relay-ports has its default",
			RELAY_LEAST - 1);
		return;
	}
	keep_off(port, &first, &last);
	keep_off(second, &first, &last);
	if (first != least || last != most)
		status_warn(warnings,
			"[address] relay-ports is %u-%u, not %u-%u: it begins at %u or above, and "
			"holds no port that the relay listens on",
			first, last, least, most, RELAY_LEAST);
	draft_add(out, 0, "address", "relay-ports", NULL, "%u-%u", first, last);
}

static void take_front(
	const struct coturn_file *file, unsigned port, struct draft *out, struct warnings *warnings)
{
	const struct coturn_line *chain = coturn_file_last(file, "cert");
	const struct coturn_line *key = coturn_file_last(file, "pkey");
	const bool tls = coturn_import_has_tls(file);
	const bool tcp = !coturn_file_is_on(file, "no-tcp") &&
			 coturn_file_last(file, "tcp-proxy-port") == NULL;
	const unsigned wanted[] = {tcp ? port : 0,
		tls ? port_of(file, "tls-listening-port", TLS_PORT) : 0,
		tls ? port_of(file, "alt-tls-listening-port", 0) : 0};
	static const char *const of_tls[] = {
		"cert", "pkey", "tls-listening-port", "alt-tls-listening-port"};
	char ports[3 * sizeof(" 65535")] = "";
	size_t length = 0;

	for (unsigned i = 0; !tls && i < sizeof(of_tls) / sizeof(*of_tls); i++)
		for (struct coturn_line *line = NULL;
			(line = coturn_file_next(file, of_tls[i], line));)
			line->left_out = "coturn serves no TLS with no-tls or tcp-proxy-port, or "
					 "without cert and pkey";
	for (unsigned i = 0; i < 3; i++)
		if ((i < 1 || wanted[i] != wanted[0]) && (i < 2 || wanted[i] != wanted[1]) &&
			wanted[i] != 0)
			length += (size_t)snprintf(
				ports + length, sizeof(ports) - length, " %u", wanted[i]);
	if (length == 0)
		return;
	if (!tcp)
		status_warn(warnings, "no-tcp: the TLS port also takes plain TCP, with the same "
				      "credentials as UDP");
	draft_add(out, 0, "front", "enabled", "relay-front serves clients by TCP and TLS.", "yes");
	draft_add(out, 0, "front", "port", NULL, "%s", ports + 1);
	if (tls)
		draft_add(out, chain->number, "front", "certificate", NULL, "%s %s", chain->value,
			key->value);
}

void coturn_import_ports(
	const struct coturn_file *file, struct draft *out, struct warnings *warnings)
{
	const unsigned port = port_of(file, "listening-port", TURN_PORT);
	const unsigned second = second_port(file, port);

	draft_add(out, 0, "address", "port", NULL, "%u", port);
	if (second != CONFIG_ALTERNATE_PORT)
		draft_add(out, 0, "address", "alternate-port", NULL, "%u", second);
	draft_add(out, 0, "address", "stun-ports", "coturn took no further ports for STUN.", "0");
	take_range(file, port, second, out, warnings);
	take_front(file, port, out, warnings);
}
