// SPDX-License-Identifier: BSD-3-Clause
// coturn's ports and TLS. Each of its listeners takes both plain and encrypted clients. The relay
// has fewer ports, so it takes those that clients most likely use. See coturn_import.h.
#include "controlplane/relayctl/coturn/coturn_import.h"

#include "lib/net/address_text.h"

#include <stdlib.h>

enum { TURN_PORT = 3478, TLS_PORT = 5349, RELAY_FIRST = 49152, RELAY_LEAST = 1024, PORTS_MAX = 64 };

struct ports {
	unsigned list[PORTS_MAX], count;
};

// Returns the port that a key names. If there is none, or 0, it returns `usual`.
static unsigned port_of(const struct coturn_file *file, const char *name, unsigned usual)
{
	struct coturn_line *line = coturn_file_last(file, name);
	char *end;

	if (line == NULL)
		return usual;
	const unsigned long port = strtoul(line->value, &end, 10);
	if (end == line->value || *end != 0 || port > UINT16_MAX)
		line->left_out = "the value is not a port number";
	return line->left_out != NULL || port == 0 ? usual : (unsigned)port;
}

static void add_port(struct ports *ports, bool open, unsigned port)
{
	for (unsigned i = 0; i < ports->count; i++)
		open &= ports->list[i] != port;
	if (open && port != 0 && port <= UINT16_MAX && ports->count < PORTS_MAX)
		ports->list[ports->count++] = port;
}

static void add_auxiliary(const struct coturn_file *file, const struct coturn_addresses *addresses,
	struct ports *ports)
{
	struct net_endpoint at;

	for (struct coturn_line *line = NULL;
		(line = coturn_file_next(file, "aux-server", line));) {
		if (net_endpoint_parse(line->value, &at) < 0) {
			coturn_line_lose(line, "the value does not have the form ADDRESS:PORT");
			continue;
		}
		bool listens = addresses->all[at.address.family == NET_IPV6];
		for (unsigned i = 0; i < addresses->count; i++)
			listens |= net_address_equal(&addresses->listen[i], &at.address);
		if (!listens || coturn_is_relay_only(addresses, &at.address))
			coturn_line_lose(line, "no listening-ip line lists this address: add the "
					       "address to [address] listen");
		add_port(ports, true, at.port);
	}
}

// Lists coturn's ports of UDP or TCP. The most likely ones come first.
static struct ports list_ports(
	const struct coturn_file *file, const struct coturn_addresses *addresses, bool udp)
{
	const bool plain = udp || !coturn_file_is_on(file, "no-tcp");
	const unsigned port = port_of(file, "listening-port", TURN_PORT);
	const unsigned tls = port_of(file, "tls-listening-port", TLS_PORT);
	const bool secure = (udp ? coturn_import_has_dtls(file) : coturn_import_has_tls(file)) &&
			    (!plain || tls != port);
	struct ports ports = {0};

	add_port(&ports, plain, port);
	if (udp && coturn_file_is_on(file, "no-udp")) // [address] port needs a value all the same
		return ports;
	add_port(&ports, secure && !udp, tls);
	if (plain || secure)
		add_auxiliary(file, addresses, &ports);
	add_port(&ports, plain && addresses->alternate_ports,
		port_of(file, "alt-listening-port", 0));
	add_port(&ports, secure, tls);
	add_port(&ports, secure && addresses->alternate_ports,
		port_of(file, "alt-tls-listening-port", 0));
	add_port(&ports, plain && addresses->alternate_ports,
		port_of(file, "alt-listening-port", port + 1));
	add_port(&ports, secure && addresses->alternate_ports,
		port_of(file, "alt-tls-listening-port", tls + 1));
	return ports;
}

// Returns the value for [address] alternate-port.
static unsigned take_udp(
	const struct ports *ports, struct coturn_addresses *addresses, struct warnings *warnings)
{
	unsigned second = 0;

	// The default port is served only with RFC 5780, so any other one has the better claim.
	for (unsigned i = 1; i < ports->count; i++)
		if (ports->list[i] == CONFIG_ALTERNATE_PORT)
			addresses->has_default_alternate = true;
		else if (second == 0)
			second = ports->list[i];
		else
			status_warn(warnings,
				COTURN_UNSERVED
				"clients by UDP on port %u: the relay has only two UDP ports for "
				"TURN, [address] port and alternate-port",
				ports->list[i]);
	if (second != 0)
		return second;
	return CONFIG_ALTERNATE_PORT + (ports->list[0] == CONFIG_ALTERNATE_PORT);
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
			"min-port and max-port leave no port above %u, so [address] relay-ports "
			"keeps its default value",
			RELAY_LEAST - 1);
		return;
	}
	keep_off(port, &first, &last);
	keep_off(second, &first, &last);
	if (first != least || last != most)
		status_warn(warnings,
			"[address] relay-ports is %u-%u, not %u-%u: the range must begin at %u or "
			"above, and must not contain a port that the relay listens on",
			first, last, least, most, RELAY_LEAST);
	draft_add(out, 0, "address", "relay-ports", NULL, "%u-%u", first, last);
}

static void take_tls(const struct coturn_file *file, struct draft *out)
{
	static const char *const of_tls[] = {"cert", "pkey", "pkey-pwd", "no-tlsv1_2"};
	static const char no_file[] =
		"the file of cert, pkey or CA-file does not exist, so coturn serves no TLS: to "
		"offer TLS, put the files in place and import again";
	static const char no_tls[] = "coturn does not serve TLS if no-tls or tcp-proxy-port is "
				     "set, or if cert or pkey is missing";
	const struct coturn_line *chain = coturn_file_last(file, "cert");
	const struct coturn_line *password = coturn_file_last(file, "pkey-pwd");

	if (coturn_import_has_tls(file)) {
		if (!chain->loses)
			draft_add(out, chain->number, "front", "certificate", NULL, "%s %s",
				chain->value, coturn_file_last(file, "pkey")->value);
		if (!chain->loses && password != NULL && password->value[0] != 0)
			draft_add(out, password->number, "front", "key-password", NULL, "%s%s%s",
				quote_for(password->value), password->value,
				quote_for(password->value));
		if (coturn_file_is_on(file, "no-tlsv1_2"))
			draft_add(out, 0, "front", "min-tls-version", NULL, "1.3");
		return;
	}
	for (unsigned i = 0; i < sizeof(of_tls) / sizeof(*of_tls); i++)
		for (struct coturn_line *line = NULL;
			(line = coturn_file_next(file, of_tls[i], line));)
			line->left_out = file->lacks_pem ? no_file : no_tls;
}

static void take_tcp(const struct ports *ports, const struct net_address *loopback,
	struct draft *out, struct warnings *warnings)
{
	char list[CONFIG_FRONT_PORTS_MAX * sizeof(" 65535")] = "", text[NET_ENDPOINT_TEXT_SIZE];
	size_t length = 0;

	if (ports->count == 0)
		return;
	draft_add(
		out, 0, "front", "enabled", "relay-front serves clients over TCP and TLS.", "yes");
	for (unsigned i = 0; i < ports->count; i++) {
		const struct net_endpoint local = {
			.address = *loopback, .port = (uint16_t)ports->list[i]};
		if (i >= CONFIG_FRONT_PORTS_MAX) {
			status_warn(warnings,
				COTURN_UNSERVED
				"clients by TCP or TLS on port %u: [front] port already has the "
				"maximum number of ports; add ADDRESS:%u to [front] listen",
				local.port, local.port);
			continue;
		}
		length += (size_t)snprintf(list + length, sizeof(list) - length, " %u", local.port);
		if (loopback->family != NET_UNSPECIFIED)
			draft_add(out, 0, "front", "listen",
				i == 0 ? "A proxy on this machine could reach coturn at this "
					 "address."
				       : NULL,
				"%s", net_endpoint_format(&local, text));
	}
	draft_add(out, 0, "front", "port", NULL, "%s", list + 1);
}

// With tcp-proxy-port, coturn has no other TCP port, and believes a PROXY header from any source.
static void take_proxy(const struct coturn_file *file, const struct net_address *loopback,
	struct draft *out, struct warnings *warnings)
{
	struct ports ports = {0};

	add_port(&ports, !coturn_file_is_on(file, "no-tcp"), port_of(file, "tcp-proxy-port", 0));
	if (ports.count == 0)
		return;
	take_tcp(&ports, loopback, out, warnings);
	draft_add(out, 0, "front", "proxy", NULL, "127.0.0.0/8 ::1");
	status_warn(warnings, COTURN_UNSERVED
		"clients of a proxy that does not connect to [front] listen over loopback: change "
		"[front] listen, or add the proxy's address to [front] proxy");
}

static void leave_out_alternates(const struct coturn_file *file)
{
	static const char *const names[] = {"alt-listening-port", "alt-tls-listening-port"};

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		for (struct coturn_line *line = NULL;
			(line = coturn_file_next(file, names[i], line));)
			line->left_out = "coturn opens this port only for RFC 5780, which is off "
					 "with this file";
}

void coturn_import_ports(const struct coturn_file *file, struct coturn_addresses *addresses,
	struct draft *out, struct warnings *warnings)
{
	const struct ports udp = list_ports(file, addresses, true),
			   tcp = list_ports(file, addresses, false);
	const unsigned second = take_udp(&udp, addresses, warnings);

	if (!addresses->alternate_ports)
		leave_out_alternates(file);
	draft_add(out, 0, "address", "port", NULL, "%u", udp.list[0]);
	if (second != CONFIG_ALTERNATE_PORT)
		draft_add(out, 0, "address", "alternate-port", NULL, "%u", second);
	draft_add(
		out, 0, "address", "stun-ports", "coturn used no additional ports for STUN.", "0");
	if (coturn_file_is_on(file, "no-udp"))
		draft_add(out, 0, "turn", "udp", NULL, "no");
	if (coturn_file_is_on(file, "no-stun"))
		draft_add(out, 0, "turn", "stun", NULL, "no");
	take_range(file, udp.list[0], second, out, warnings);
	if (coturn_file_last(file, "tcp-proxy-port") != NULL)
		take_proxy(file, &addresses->loopback, out, warnings);
	else
		take_tcp(&tcp, &addresses->loopback, out, warnings);
	take_tls(file, out);
	if (coturn_file_is_on(file, "no-tcp") && coturn_import_has_tls(file))
		status_warn(warnings, "no-tcp: the relay's TLS port also accepts plain TCP, with "
				      "the same credentials as UDP");
}
