// SPDX-License-Identifier: BSD-3-Clause
// Where coturn relays to. There allowed-peer-ip wins over denied-peer-ip, and here deny wins. So
// the allowed addresses are cut out of the denied ranges. See coturn_import.h.
#include "controlplane/relayctl/coturn_import.h"

#include "lib/net/address_text.h"
#include "lib/net/ranges.h"

#include <stdlib.h>

enum { RANGES_MAX = COTURN_LINES_MAX + 4 * CONFIG_LISTEN_MAX };

struct lists {
	struct net_range denied[RANGES_MAX], allowed[RANGES_MAX], left[2 * RANGES_MAX];
	unsigned denied_count, allowed_count;
};

static unsigned read_ranges(const struct coturn_file *file, const char *name, struct net_range *out)
{
	unsigned count = 0;
	for (struct coturn_line *line = NULL; (line = coturn_file_next(file, name, line));) {
		struct net_range *range = &out[count];
		if (net_range_parse(line->value, range) < 0) {
			line->left_out = "it is no address, and no FIRST-LAST of one family";
			continue;
		}
		// As the parser takes it.
		if (net_address_equal(&range->first, &range->last) && config_unmap(&range->first))
			range->last = range->first;
		count++;
	}
	return count;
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

// Behind 1:1 NAT coturn never denies the server's own address, by either of its names.
static void spare_own(struct lists *lists, const struct coturn_addresses *addresses)
{
	for (unsigned i = 0; i < addresses->count; i++) {
		const struct net_address *inside = &addresses->listen[i];
		const struct net_address *outside = &addresses->external[i];
		if (outside->family == NET_UNSPECIFIED)
			continue;
		lists->allowed[lists->allowed_count++] = (struct net_range){*inside, *inside};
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
	lists->denied_count =
		net_ranges_merge(lists->denied, read_ranges(file, "denied-peer-ip", lists->denied));
	lists->allowed_count = read_ranges(file, "allowed-peer-ip", lists->allowed);
	add_allowed(lists, out);
	warn_of_private(lists, warnings);
	spare_own(lists, addresses);
	const unsigned count = net_ranges_cut(lists->denied, lists->denied_count, lists->allowed,
		net_ranges_merge(lists->allowed, lists->allowed_count), lists->left);
	for (unsigned i = 0; i < count; i++)
		add_rule(out, "deny", &lists->left[i]);
	free(lists);
}
