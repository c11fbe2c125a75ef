// SPDX-License-Identifier: BSD-3-Clause
// The tables of iptables-legacy and ip6tables-legacy, which the kernel keeps in x_tables. One
// thread at a time may call these functions.
#pragma once

#include "controlplane/machine/netlink.h"

#include <net/if.h>
#include <netinet/in.h>

#include <linux/netfilter_ipv4/ip_tables.h>

struct xtables_table {
	uint8_t family;          // NFPROTO_IPV4 or NFPROTO_IPV6
	struct ipt_getinfo info; // IPv6 has the same layout
	const uint8_t *entries;  // info.size bytes
};

// The kernel gives the tables only to an IP socket. This opens one for each family, for the life of
// the process. They have no port and cannot send. A daemon calls it before it enters its sandbox.
void xtables_open(void);

// Calls xtables_translate for each table that the family has in this network namespace. It loads no
// module and creates no table. Returns 0 or a negative errno. Needs CAP_NET_ADMIN.
[[nodiscard]] int xtables_read(uint8_t family, mnl_cb_t each, void *context);

// Calls `each` with the messages that nf_tables would have for the same rules: NFT_MSG_NEWRULE for
// each rule, and NFT_MSG_NEWCHAIN for each base chain. Returns 0 or a negative errno. No I/O.
[[nodiscard]] int xtables_translate(
	const struct xtables_table *table, mnl_cb_t each, void *context);
