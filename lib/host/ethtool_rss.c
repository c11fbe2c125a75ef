// SPDX-License-Identifier: BSD-3-Clause
// See ethtool_rss.h.

#include "lib/host/ethtool_rss.h"

#include "lib/host/ethtool.h"

#include <linux/ethtool.h>

#include <assert.h>
#include <errno.h>
#include <stddef.h>
#include <string.h>

// struct ethtool_rxfh of Linux 6.8, which has given a reserved byte to `transform`.
struct command {
	uint32_t cmd, context, entries, key_size;
	uint8_t function, transform, reserved[6];
	uint32_t data[ETHTOOL_RSS_TABLE_MAX + ETHTOOL_RSS_KEY_MAX / 4]; // the table, then the key
};
static_assert(offsetof(struct command, data) == sizeof(struct ethtool_rxfh) &&
		      offsetof(struct command, function) == offsetof(struct ethtool_rxfh, hfunc),
	"the kernel's layout");

static const uint32_t udp_flows[2] = {UDP_V4_FLOW, UDP_V6_FLOW};

static int read_sizes(const char *name, struct command *command)
{
	*command = (struct command){.cmd = ETHTOOL_GRSSH};
	const int result = ethtool_ask(name, command);
	if (result)
		return result;
	if (command->key_size > ETHTOOL_RSS_KEY_MAX)
		command->key_size = 0;
	return command->entries == 0 || command->entries > ETHTOOL_RSS_TABLE_MAX ? -EOPNOTSUPP : 0;
}

unsigned ethtool_rss_entries(const char *name)
{
	struct command command;
	return read_sizes(name, &command) == 0 ? command.entries : 0;
}

int ethtool_rss_read(const char *name, struct ethtool_rss *out)
{
	struct command command;
	memset(out, 0, sizeof(*out));
	int result = read_sizes(name, &command);
	if (result)
		return result;
	const uint32_t entries = command.entries, key_size = command.key_size;
	command = (struct command){.cmd = ETHTOOL_GRSSH, .entries = entries, .key_size = key_size};
	result = ethtool_ask(name, &command);
	if (result)
		return result;
	out->entries = entries;
	out->key_size = key_size;
	out->function = command.function;
	out->transform = command.transform;
	memcpy(out->table, command.data, entries * sizeof(*out->table));
	memcpy(out->key, command.data + entries, key_size);
	for (unsigned i = 0; i < 2; i++) {
		struct ethtool_rxnfc fields = {.cmd = ETHTOOL_GRXFH, .flow_type = udp_flows[i]};
		out->udp_fields[i] = ethtool_ask(name, &fields) == 0 ? fields.data : 0;
	}
	return 0;
}

static bool same_hash(const struct ethtool_rss *a, const struct ethtool_rss *b)
{
	return a->function == b->function && a->transform == b->transform &&
	       memcmp(a->key, b->key, a->key_size) == 0;
}

static bool same_table(const struct ethtool_rss *a, const struct ethtool_rss *b)
{
	return memcmp(a->table, b->table, a->entries * sizeof(*a->table)) == 0;
}

static int write_hash(const char *name, const struct ethtool_rss *rss, uint8_t function_now)
{
	// ixgbe refuses any function, even its own. 0 leaves it as it is.
	struct command command = {.cmd = ETHTOOL_SRSSH,
		.entries = ETH_RXFH_INDIR_NO_CHANGE,
		.key_size = rss->key_size,
		.function = rss->function == function_now ? 0 : rss->function,
		.transform = rss->transform};
	memcpy(command.data, rss->key, rss->key_size);
	return ethtool_ask(name, &command);
}

// No entries stand for the default table.
static int write_table(const char *name, const uint32_t *table, uint32_t entries, uint8_t transform)
{
	struct command command = {.cmd = ETHTOOL_SRSSH, .entries = entries, .transform = transform};
	memcpy(command.data, table, entries * sizeof(*table));
	return ethtool_ask(name, &command);
}

int ethtool_rss_write(const char *name, const struct ethtool_rss *rss)
{
	struct ethtool_rss now;
	int result = ethtool_rss_read(name, &now);
	if (result)
		return result;
	if (now.entries != rss->entries || now.key_size != rss->key_size)
		return -EINVAL;
	for (unsigned i = 0; i < 2; i++) {
		struct ethtool_rxnfc fields = {.cmd = ETHTOOL_SRXFH,
			.flow_type = udp_flows[i],
			.data = rss->udp_fields[i]};
		if (now.udp_fields[i] != rss->udp_fields[i])
			ethtool_ask(name, &fields);
	}
	const bool has_hash = same_hash(&now, rss) || write_hash(name, rss, now.function) == 0;
	// ice refills its table when it gets a key alone.
	if (ethtool_rss_read(name, &now) != 0 || !same_table(&now, rss))
		write_table(
			name, rss->table, rss->entries, has_hash ? rss->transform : now.transform);
	result = ethtool_rss_read(name, &now);
	if (result)
		return result;
	return same_hash(&now, rss) && same_table(&now, rss) &&
			       memcmp(now.udp_fields, rss->udp_fields, sizeof(now.udp_fields)) == 0
		       ? 0
		       : -EIO;
}

int ethtool_rss_reset_table(const char *name)
{
	struct ethtool_rss now;
	const int result = ethtool_rss_read(name, &now);
	return result ? result : write_table(name, now.table, 0, now.transform);
}

void ethtool_rss_fill(struct ethtool_rss *rss, unsigned queues)
{
	for (uint32_t i = 0; i < rss->entries; i++)
		rss->table[i] = i % queues;
}

void ethtool_rss_hash_ports(struct ethtool_rss *rss)
{
	for (unsigned i = 0; i < 2; i++)
		if (rss->udp_fields[i])
			rss->udp_fields[i] = RXH_IP_SRC | RXH_IP_DST | RXH_L4_B_0_1 | RXH_L4_B_2_3;
}
