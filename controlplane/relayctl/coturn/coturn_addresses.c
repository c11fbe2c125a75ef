// SPDX-License-Identifier: BSD-3-Clause
// The addresses that coturn listens on and relays from. See coturn_import.h.
#include "controlplane/relayctl/coturn/coturn_import.h"

#include "lib/net/address_text.h"
#include "lib/net/special_ranges.h"

#define NO_ADDRESS "the value is not an IP address: add the IP address to [address] listen"

static bool is_any(const struct net_address *address)
{
	return net_address_equal(address, &(struct net_address){.family = address->family});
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
		coturn_line_lose(line, "the relay listens on 16 addresses at most");
	return place_of(out, at);
}

static void take_listening(const struct coturn_file *file, struct coturn_addresses *out)
{
	struct net_address address;
	for (struct coturn_line *line = NULL;
		(line = coturn_file_next(file, "listening-ip", line));)
		if (net_address_parse(line->value, &address) < 0)
			coturn_line_lose(line, NO_ADDRESS);
		else if (special_range_loopback(&address))
			out->loopback = out->loopback.family == NET_IPV4 ? out->loopback : address;
		else if (is_any(&address)) // a socket on :: takes IPv4, too
			memset(out->any, true, address.family == NET_IPV6 ? 2 : 1);
		else
			add(out, line, &address);
	if (out->count > 0 || out->any[0] || out->any[1])
		return;
	out->any[0] = out->any[1] = true;
	coturn_line_refuse(coturn_file_last(file, "listening-ip"),
		"the relay cannot listen on a host name or a loopback address, and would listen on "
		"all addresses instead");
}

// Returns the place of an address among those of relay-ip, or -1.
static int relay_place_of(const struct coturn_addresses *out, const struct net_address *address)
{
	for (unsigned i = 0; i < out->relay_count; i++)
		if (net_address_equal(&out->relay[i], address))
			return (int)i;
	return -1;
}

bool coturn_is_relay_only(
	const struct coturn_addresses *addresses, const struct net_address *address)
{
	const int place = relay_place_of(addresses, address);
	return place >= 0 && addresses->relay_only[place];
}

static bool is_known(const struct coturn_addresses *out, const struct net_address *address)
{
	return place_of(out, address) >= 0 || out->any[address->family == NET_IPV6];
}

static void add_relaying(
	struct coturn_addresses *out, struct coturn_line *line, const struct net_address *at)
{
	const bool relay_only = !is_known(out, at);

	if (relay_place_of(out, at) >= 0 || add(out, line, at) < 0)
		return;
	out->relay_only[out->relay_count] = relay_only;
	out->relay[out->relay_count++] = *at;
}

// Adds the private address of external-ip=PUBLIC/PRIVATE.
static int add_paired(
	struct coturn_addresses *out, struct coturn_line *line, const struct net_address *at)
{
	if (is_known(out, at))
		return add(out, line, at);
	coturn_line_refuse(line, "the relay would serve clients at this address too, but no "
				 "listening-ip line lists the address");
	return -1;
}

static void take_relaying(const struct coturn_file *file, struct coturn_addresses *out)
{
	struct net_address address;
	for (struct coturn_line *line = NULL; (line = coturn_file_next(file, "relay-ip", line));)
		if (net_address_parse(line->value, &address) < 0)
			line->left_out = NO_ADDRESS;
		else if (special_range_loopback(&address))
			coturn_line_refuse(line, "the relay cannot relay from a loopback address");
		else if (is_any(&address))
			line->left_out = "the relay takes no wildcard for its relayed addresses";
		else
			add_relaying(out, line, &address);
	for (struct coturn_line *line = NULL;
		out->relay_count > 0 && (line = coturn_file_next(file, "relay-ip", line));)
		if (line->left_out != NULL && !line->restricts)
			coturn_line_lose(line, "add the IP address to [address] relay");
}

// Takes "PUBLIC" or "PUBLIC/PRIVATE". PUBLIC may be a host name. coturn follows the first PUBLIC
// alone.
static void take_external(struct coturn_line *line, struct coturn_addresses *out)
{
	struct net_address outside = {.family = NET_IPV4}, inside;
	char text[CONFIG_HOST_SIZE];
	const size_t length = strcspn(line->value, "/");
	const bool paired = line->value[length] != 0;
	int place = -1;

	snprintf(text, sizeof(text), "%.*s", (int)length, line->value);
	const bool named = config_is_host_name(text);
	if ((!named && net_address_parse(text, &outside) < 0) ||
		(paired && (net_address_parse(line->value + length + 1, &inside) < 0 ||
				   (!named && inside.family != outside.family)))) {
		coturn_line_lose(line, "the value is not an address or a host name: give the "
				       "public address with --external");
		return;
	}
	out->alternate_ports &= paired;
	if (paired)
		place = add_paired(out, line, &inside);
	else if (out->relay_count > 0 && place_of(out, &outside) >= 0 &&
		 relay_place_of(out, &outside) < 0)
		coturn_line_lose(line, "a listen address cannot stand for another relayed address");
	if (paired ? place < 0 : place_of(out, &outside) >= 0)
		return;
	for (unsigned i = 0; place < 0 && i < out->relay_count; i++)
		if (out->relay[i].family == outside.family)
			place = place_of(out, &out->relay[i]);
	for (unsigned i = 0; place < 0 && i < out->count; i++)
		if (out->listen[i].family == outside.family)
			place = (int)i;
	char *taken = place >= 0 ? out->external[place] : out->outside[outside.family == NET_IPV6];
	if (taken[0] == 0)
		memcpy(taken, text, sizeof(text));
	else
		line->left_out =
			"an earlier external-ip line already applies to the same local address";
	if (paired)
		out->paired[place] = true;
}

static void take_own(const struct machine *machine, struct coturn_addresses *out)
{
	for (size_t i = 0; i < machine->address_count && out->own_count < COTURN_OWN_MAX; i++)
		if (machine->addresses[i].lasting &&
			!special_range_loopback(&machine->addresses[i].address))
			out->own[out->own_count++] = machine->addresses[i].address;
}

// If coturn listens everywhere and relays only from an inner network, its clients come to the
// machine's public address.
static void add_public(struct coturn_addresses *out, enum net_family family)
{
	bool has_inner = false;

	for (unsigned i = 0; i < out->count; i++) {
		if (out->listen[i].family != family)
			continue;
		if (out->external[i][0] != 0 || !special_range_denied(&out->listen[i], nullptr))
			return;
		has_inner = true;
	}
	for (unsigned i = 0; has_inner && i < out->own_count && out->count < CONFIG_LISTEN_MAX; i++)
		if (out->own[i].family == family && !special_range_denied(&out->own[i], nullptr)) {
			out->listen[out->count++] = out->own[i];
			return;
		}
}

// Tells if the relay may listen on other addresses than it relays from.
static bool relays_apart(const struct coturn_addresses *addresses)
{
	bool apart = addresses->relay_count < addresses->count;

	for (unsigned i = 0; i < addresses->relay_count; i++)
		apart |= addresses->relay_only[i];
	for (unsigned i = 0; i < addresses->own_count; i++)
		apart |= addresses->any[addresses->own[i].family == NET_IPV6];
	return apart;
}

static void write_lines(
	const struct coturn_file *file, const struct coturn_addresses *addresses, struct draft *out)
{
	// The proposal may add two addresses of a family, and loopback takes one of each.
	const bool has_room = addresses->count + 4 <= CONFIG_LISTEN_MAX;
	char text[NET_ADDRESS_TEXT_SIZE];

	for (unsigned i = 0; i < addresses->relay_count && relays_apart(addresses); i++)
		draft_add(out, 0, "address", "relay",
			i == 0 ? "coturn relayed only from these addresses." : nullptr, "%s",
			net_address_format(&addresses->relay[i], text));
	if (addresses->loopback.family != NET_UNSPECIFIED && has_room &&
		!coturn_file_is_on(file, "no-udp"))
		draft_add(out, 0, "address", "loopback",
			"Programs on this machine could reach coturn on loopback.", "yes");
}

static void read_addresses(
	const struct coturn_file *file, const struct machine *machine, struct coturn_addresses *out)
{
	const struct coturn_line *first = coturn_file_next(file, "listening-ip", NULL);

	*out = (struct coturn_addresses){0};
	// coturn needs two listeners for RFC 5780, and loopback counts. Newer releases also need
	// the key rfc5780.
	out->alternate_ports =
		(coturn_file_last(file, "no-rfc5780") == NULL ||
			coturn_file_last(file, "rfc5780") != NULL) &&
		(first == NULL || coturn_file_next(file, "listening-ip", first) != NULL);
	take_own(machine, out);
	take_listening(file, out);
	memcpy(out->all, out->any, sizeof(out->all));
	if (out->all[0])
		out->loopback = net_address_v4((const uint8_t[]){127, 0, 0, 1});
	if (coturn_import_relays(file))
		take_relaying(file, out);
	for (struct coturn_line *line = NULL; (line = coturn_file_next(file, "external-ip", line));)
		take_external(line, out);
	for (unsigned f = 0; f < 2; f++)
		if (out->all[f])
			add_public(out, f ? NET_IPV6 : NET_IPV4);
	for (unsigned i = 0; i < out->count; i++)
		out->any[out->listen[i].family == NET_IPV6] = false;
}

void coturn_import_addresses(const struct coturn_file *file, const struct machine *machine,
	struct coturn_addresses *addresses, struct draft *out)
{
	read_addresses(file, machine, addresses);
	write_lines(file, addresses, out);
}
