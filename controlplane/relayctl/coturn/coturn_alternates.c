// SPDX-License-Identifier: BSD-3-Clause
// The servers to which coturn sends its clients. Each transport may have a list of its own. One
// without a list uses that of alternate-server. See coturn_import.h.
#include "controlplane/relayctl/coturn/coturn_import.h"

#include "lib/net/address_text.h"

enum { TURN_PORT = 3478, TLS_PORT = 5349 };

static bool parse_server(const char *text, uint16_t usual_port, struct net_endpoint *out)
{
	char bare[NET_ADDRESS_TEXT_SIZE];
	const size_t length = strlen(text);

	*out = (struct net_endpoint){.port = usual_port};
	if (length > 2 && length < sizeof(bare) && text[0] == '[' && text[length - 1] == ']') {
		memcpy(bare, text + 1, length - 2);
		bare[length - 2] = 0;
		text = bare;
	}
	return (net_address_parse(text, &out->address) == 0 ||
		       net_endpoint_parse(text, out) == 0) &&
	       config_address_is_host(&out->address);
}

// Appends the lines of one key for these transports. Returns true if the file has such a line.
static bool take_list(const struct coturn_file *file, const char *name, uint16_t usual_port,
	const char *transports, unsigned *count, struct draft *out)
{
	char text[NET_ENDPOINT_TEXT_SIZE];
	struct net_endpoint at;
	bool any = false;

	for (struct coturn_line *line = NULL; (line = coturn_file_next(file, name, line));) {
		any |= line->value[0] != 0;
		if (line->value[0] == 0 || transports[0] == 0)
			line->left_out = "coturn sends no client there";
		else if (!parse_server(line->value, usual_port, &at))
			coturn_line_refuse(
				line, "the relay needs an IP address here, with an optional port");
		else if (++*count > CONFIG_ALTERNATES_MAX)
			coturn_line_refuse(line, "the relay takes 32 alternate servers at most");
		else
			draft_add(out, line->number, "turn", "alternate-server", NULL, "%s%s",
				net_endpoint_format(&at, text), transports);
	}
	return any;
}

void coturn_import_alternates(const struct coturn_file *file, struct draft *out)
{
	const bool relays = coturn_import_relays(file), tls = relays && coturn_import_has_tls(file);
	char rest[sizeof(" udp tcp tls")];
	unsigned count = 0;

	const bool has_udp = take_list(
		file, "udp-alternate-server", TURN_PORT, relays ? " udp" : "", &count, out);
	const bool has_tcp = take_list(
		file, "tcp-alternate-server", TURN_PORT, relays ? " tcp" : "", &count, out);
	const bool has_tls =
		take_list(file, "tls-alternate-server", TLS_PORT, tls ? " tls" : "", &count, out);
	snprintf(rest, sizeof(rest), "%s%s%s", relays && !has_udp ? " udp" : "",
		relays && !has_tcp ? " tcp" : "", tls && !has_tls ? " tls" : "");
	take_list(file, "alternate-server", TURN_PORT, rest, &count, out);
}
