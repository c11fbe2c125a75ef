// SPDX-License-Identifier: BSD-3-Clause
// Where coturn relays to. There allowed-peer-ip wins over denied-peer-ip, and here deny wins. So
// the allowed addresses are cut out of the denied ranges. See coturn_import.h.
#include "controlplane/relayctl/coturn/coturn_import.h"

#include "lib/net/address_text.h"
#include "lib/net/ranges.h"

#include <stdlib.h>

enum { CLOSED_MAX = 9, RANGES_MAX = (CLOSED_MAX + 1) * COTURN_LINES_MAX + 2 * COTURN_OWN_MAX };

#define NO_RANGE "the value is neither an address nor a range FIRST-LAST within one address family"

struct lists {
	struct net_range denied[RANGES_MAX], allowed[RANGES_MAX], left[2 * RANGES_MAX];
	struct net_range merged[RANGES_MAX]; // of allowed
	unsigned merged_count, denied_count, allowed_count;
};

static struct net_range range_of(const char *text)
{
	struct net_range range = {0};
	net_range_parse(text, &range);
	return range;
}

// Reads a range as our parser takes it.
static bool read_range(const char *text, struct net_range *out)
{
	if (net_range_parse(text, out) < 0)
		return false;
	if (net_address_equal(&out->first, &out->last) && config_unmap(&out->first))
		out->last = out->first;
	return true;
}

// Reads the denied ranges. coturn sorts IPv4 before IPv6, and takes 0.0.0.0 and :: for an open end.
static void read_denied(
	const struct coturn_file *file, struct lists *lists, struct warnings *warnings)
{
	const struct net_range ipv4 = range_of("0.0.0.0/0"), ipv6 = range_of("::/0");
	struct net_range range;

	for (struct coturn_line *line = NULL;
		(line = coturn_file_next(file, "denied-peer-ip", line));) {
		if (!read_range(line->value, &range)) {
			coturn_line_refuse(line, NO_RANGE);
			continue;
		}
		const bool all = net_address_equal(&range.last, &ipv4.first) ||
				 net_address_equal(&range.last, &ipv6.first);
		// coturn knows no prefixes, so these mean what they say.
		const bool is_open = strchr(line->value, '/') == NULL &&
				     (all || net_address_equal(&range.first, &ipv6.first));
		lists->denied[lists->denied_count++] = is_open && all ? ipv6 : range;
		if (!is_open)
			continue;
		lists->denied[lists->denied_count++] = ipv4;
		status_warn(warnings,
			"line %u denies all %speers in coturn, because coturn treats an all-zero "
			"address as an open end of the range: change [peers] deny if you did not "
			"intend this",
			line->number, all ? "" : "IPv4 ");
	}
	lists->denied_count = net_ranges_merge(lists->denied, lists->denied_count);
}

// Writes the ranges that an allowed-peer-ip does not open, merged. Returns how many there are.
static unsigned find_closed(const struct coturn_file *file, const struct net_range *allowed,
	struct net_range out[static CLOSED_MAX])
{
	static const char *const always[] = {"0.0.0.0/8", "::", "224.0.0.0/3", "ff00::/8"};
	// Only some releases of coturn refuse these. A line that lies within one shows that this
	// one does not.
	static const char *const internal[] = {"169.254.0.0/16", "fc00::/7", "fe80::/9"};
	unsigned count = 0;

	for (size_t i = 0; i < sizeof(always) / sizeof(*always); i++)
		out[count++] = range_of(always[i]);
	for (size_t i = 0; i < sizeof(internal) / sizeof(*internal); i++) {
		out[count] = range_of(internal[i]);
		count += !net_ranges_cover(&out[count], 1, allowed);
	}
	if (!coturn_file_is_on(file, "allow-loopback-peers")) {
		out[count++] = range_of("127.0.0.0/8");
		out[count++] = range_of("::1");
	}
	return net_ranges_merge(out, count);
}

static void read_allowed(const struct coturn_file *file, struct lists *lists)
{
	struct net_range range, closed[CLOSED_MAX];

	for (struct coturn_line *line = NULL;
		(line = coturn_file_next(file, "allowed-peer-ip", line));) {
		if (strchr(line->value, '/') != NULL || !read_range(line->value, &range)) {
			line->left_out = NO_RANGE;
			line->loses =
				strpbrk(line->value, "# ") == NULL; // newer releases may read it
			continue;
		}
		const unsigned count = net_ranges_cut(&range, 1, closed,
			find_closed(file, &range, closed), &lists->allowed[lists->allowed_count]);
		if (count == 0)
			line->left_out = "the range contains only loopback, multicast or reserved "
					 "addresses, which stay blocked";
		lists->allowed_count += count;
	}
}

static void add_rule(struct draft *out, const char *key, const struct net_range *range)
{
	char first[NET_ADDRESS_TEXT_SIZE], last[NET_ADDRESS_TEXT_SIZE];
	const bool one = net_address_equal(&range->first, &range->last);

	draft_add(out, 0, "peers", key, NULL, "%s%s%s", net_address_format(&range->first, first),
		one ? "" : "-", one ? "" : net_address_format(&range->last, last));
}

// Leaves the ranges as they were written: one that names an address of this machine alone opens
// the programs there.
static void add_allowed(const struct lists *lists, struct draft *out)
{
	for (unsigned i = 0; i < lists->allowed_count; i++) {
		const struct net_range *range = &lists->allowed[i];
		unsigned k = 0;
		while (k < i && !(net_address_equal(&lists->allowed[k].first, &range->first) &&
					net_address_equal(&lists->allowed[k].last, &range->last)))
			k++;
		if (k == i)
			add_rule(out, "allow", range);
	}
}

static void allow(struct lists *lists, const struct net_address *address)
{
	lists->allowed[lists->allowed_count++] = (struct net_range){*address, *address};
}

// Spares an external address, because coturn judges it by the private one alone.
static void spare_external(struct lists *lists, const char *external)
{
	struct net_address address;

	if (net_address_parse(external, &address) == 0)
		allow(lists, &address);
}

// Opens the programs at an address of this machine, if coturn relays to them.
static void allow_own(
	const struct coturn_file *file, struct lists *lists, const struct net_address *address)
{
	const struct net_range own = {*address, *address}, everything = range_of("::/0");
	struct net_range closed[CLOSED_MAX];

	if (net_ranges_cover(lists->merged, lists->merged_count, &own) ||
		(!file->incomplete && !net_ranges_cover(lists->denied, lists->denied_count, &own) &&
			!net_ranges_cover(closed, find_closed(file, &everything, closed), &own)))
		allow(lists, address);
}

// Allows the private networks and this machine, which coturn reaches unless they are denied. A
// database that was not read may deny them.
static void allow_defaults(const struct coturn_file *file, const struct coturn_addresses *addresses,
	struct lists *lists, struct warnings *warnings)
{
	const struct net_range networks[] = {range_of("10.0.0.0/8"), range_of("100.64.0.0/10"),
		range_of("172.16.0.0/12"), range_of("192.168.0.0/16")};
	const unsigned before = lists->allowed_count;

	memcpy(lists->merged, lists->allowed, before * sizeof(*lists->merged));
	lists->merged_count = net_ranges_merge(lists->merged, before);
	for (unsigned i = 0; i < addresses->own_count; i++)
		allow_own(file, lists, &addresses->own[i]);
	for (unsigned i = 0; i < addresses->count; i++)
		if (addresses->paired[i]) // coturn allows it against any denied-peer-ip
			allow(lists, &addresses->listen[i]);
		else
			allow_own(file, lists, &addresses->listen[i]);
	if (file->incomplete)
		status_warn(warnings,
			COTURN_UNSERVED "peers in private networks and on this machine, because "
					"coturn's database was not fully imported and may deny "
					"them: add your media server to [peers] allow");
	else
		lists->allowed_count += net_ranges_cut(networks,
			sizeof(networks) / sizeof(*networks), lists->denied, lists->denied_count,
			&lists->allowed[lists->allowed_count]);
	if (lists->allowed_count > before)
		status_warn(warnings,
			"[peers] allow lets clients reach this machine or private networks, as "
			"coturn did. Some relayed packets bypass this machine's firewall, so "
			"delete each allow line that no media server needs");
}

// Names the special ranges that coturn may reach, and that stay closed.
static void tell_closed(
	const struct coturn_file *file, const struct lists *lists, struct warnings *warnings)
{
	static const char *const special[] = {"169.254.0.0/16", "192.0.0.0/24", "192.0.2.0/24",
		"198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "2001:db8::/32", "fc00::/7"};
	char list[256] = "";
	size_t length = 0;

	for (size_t i = 0; i < sizeof(special) / sizeof(*special); i++) {
		const struct net_range range = range_of(special[i]);
		if (!net_ranges_cover(lists->denied, lists->denied_count, &range) &&
			!net_ranges_cover(lists->merged, lists->merged_count, &range))
			length += (size_t)snprintf(
				list + length, sizeof(list) - length, " %s", special[i]);
	}
	if (length > 0)
		status_warn(warnings,
			COTURN_UNSERVED "peers in special-purpose ranges such as%s: if a media "
					"server is in such a range, add it to [peers] allow",
			list);
	if (coturn_file_is_on(file, "allow-loopback-peers"))
		status_warn(warnings,
			COTURN_UNSERVED "peers on loopback: configure the media server "
					"to use an address from [address] listen");
}

void coturn_import_peers(const struct coturn_file *file, const struct coturn_addresses *addresses,
	struct draft *out, struct warnings *warnings)
{
	struct lists *lists = calloc(1, sizeof(*lists));

	if (lists == NULL) {
		out->failed = true;
		return;
	}
	read_denied(file, lists, warnings);
	read_allowed(file, lists);
	if (coturn_import_relays(file)) {
		allow_defaults(file, addresses, lists, warnings);
		tell_closed(file, lists, warnings);
	}
	add_allowed(lists, out);
	for (unsigned i = 0; i < addresses->count; i++)
		spare_external(lists, addresses->external[i]);
	for (unsigned f = 0; f < 2; f++)
		spare_external(lists, addresses->outside[f]);
	const unsigned count = net_ranges_cut(lists->denied, lists->denied_count, lists->allowed,
		net_ranges_merge(lists->allowed, lists->allowed_count), lists->left);
	for (unsigned i = 0; i < count; i++)
		add_rule(out, "deny", &lists->left[i]);
	free(lists);
}
