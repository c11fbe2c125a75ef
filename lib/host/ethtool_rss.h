// SPDX-License-Identifier: BSD-3-Clause
// Reads and writes the receive side scaling of a kernel's NIC, as "ethtool -x", "-X" and
// "-N rx-flow-hash" do. Writing needs CAP_NET_ADMIN. The functions return 0 or a negative errno.
#pragma once

#include <stdint.h>

enum {
	ETHTOOL_RSS_KEY_MAX = 64,
	ETHTOOL_RSS_TABLE_MAX = 4096,
	ETHTOOL_RSS_TOEPLITZ = 1, // ETH_RSS_HASH_TOP, which the kernel's headers do not export
};

struct ethtool_rss {
	uint32_t entries, key_size; // 0: the driver has no table, or does not tell its key
	uint8_t function;           // ETHTOOL_RSS_TOEPLITZ or another bit; 0: unknown
	uint8_t transform; // RXH_XFRM_*, which makes the hash symmetric; 0 before Linux 6.8
	uint8_t key[ETHTOOL_RSS_KEY_MAX];
	uint32_t table[ETHTOOL_RSS_TABLE_MAX]; // queues
	uint64_t udp_fields[2];                // RXH_* that are hashed over IPv4, IPv6; 0: unknown
};

// Returns the entries of the NIC's indirection table, or 0 if it has none that fits the struct.
unsigned ethtool_rss_entries(const char *name);
// Fails with -EOPNOTSUPP if ethtool_rss_entries is 0.
int ethtool_rss_read(const char *name, struct ethtool_rss *out);
// Writes only what differs, because some drivers restart the NIC for it. If the NIC refuses one
// part, it still gets the others. Fails with -EIO if the driver reports other values afterwards.
int ethtool_rss_write(const char *name, const struct ethtool_rss *rss);
// Gives the NIC the default table, which the driver then adapts to each new number of channels.
int ethtool_rss_reset_table(const char *name);

// Makes the table in *rss go round the first `queues` queues.
void ethtool_rss_fill(struct ethtool_rss *rss, unsigned queues);
// Makes *rss hash UDP by both addresses and both ports, as far as the driver tells its fields.
void ethtool_rss_hash_ports(struct ethtool_rss *rss);
