// SPDX-License-Identifier: BSD-3-Clause
// Where coturn relays to. There allowed-peer-ip wins over denied-peer-ip, and here deny wins. So
// the allowed addresses are cut out of the denied ranges. See coturn_import.h.
#include "controlplane/relayctl/coturn_import.h"

#include "lib/net/address_text.h"
#include "lib/net/ranges.h"

#include <stdlib.h>

enum { CLOSED_MAX = 9, RANGES_MAX = (CLOSED_MAX + 1) * COTURN_LINES_MAX + 2 * CONFIG_LISTEN_MAX };

#define NO_RANGE "it is no address, and no FIRST-LAST of one family"

struct lists {
	struct net_range denied[RANGES_MAX], allowed[RANGES_MAX], left[2 * RANGES_MAX];
	unsigned denied_count, allowed_count;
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
			"line %u denies all %speers in coturn, which takes an address of zeros for "
			"an open end: change [peers] deny if that is not meant",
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
			continue;
		}
		const unsigned count = net_ranges_cut(&range, 1, closed,
			find_closed(file, &range, closed), &lists->allowed[lists->allowed_count]);
		if (count == 0)
			line->left_out = "it opens no loopback, multicast or reserved address";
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

// Spares the server's own address behind 1:1 NAT. coturn judges it by its private name alone, and
// allows that if external-ip names it.
static void spare_own(struct lists *lists, const struct coturn_addresses *addresses)
{
	for (unsigned i = 0; i < addresses->count; i++) {
		const struct net_address *inside = &addresses->listen[i];
		const struct net_address *outside = &addresses->external[i];
		if (outside->family == NET_UNSPECIFIED)
			continue;
		if (addresses->paired[i])
			lists->allowed[lists->allowed_count++] =
				(struct net_range){*inside, *inside};
		lists->allowed[lists->allowed_count++] = (struct net_range){*outside, *outside};
	}
}

static void warn_of_private(const struct lists *lists, struct warnings *warnings)
{
	static const char *const networks[] = {"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"};
	struct net_range range;

	for (unsigned i = 0; i < sizeof(networks) / sizeof(*networks); i++)
		if (net_range_parse(networks[i], &range) == 0 &&
			!net_ranges_cover(lists->denied, lists->denied_count, &range)) {
			status_warn(warnings,
				"coturn relays to private addresses such as %s and to this "
				"machine, "
				"and the relay does not: if a media server is there, name its "
				"address in [peers] allow",
				networks[i]);
			return;
		}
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
	add_allowed(lists, out);
	if (coturn_import_relays(file))
		warn_of_private(lists, warnings);
	spare_own(lists, addresses);
	const unsigned count = net_ranges_cut(lists->denied, lists->denied_count, lists->allowed,
		net_ranges_merge(lists->allowed, lists->allowed_count), lists->left);
	for (unsigned i = 0; i < count; i++)
		add_rule(out, "deny", &lists->left[i]);
	free(lists);
}
