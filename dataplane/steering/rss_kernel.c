// SPDX-License-Identifier: BSD-3-Clause
// See rss_kernel.h.
#include "dataplane/steering/rss_kernel.h"

#include "lib/host/ethtool.h"
#include "lib/host/ethtool_rss.h"

#include <sys/random.h>

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

static_assert(
	(int)ETHTOOL_RSS_KEY_MAX == RSS_KEY_MAX && (int)ETHTOOL_RSS_TABLE_MAX == RSS_TABLE_MAX,
	"a plan fits");

enum { TABLE_MIN = 64 };

// mlx5 mixes source and destination before it hashes them (mlx5e_tir_builder_build_rss). A version
// that can switch that off reports it as a transform. ena reports Toeplitz, but starts the hash
// with all bits set (ena_set_rxfh), and the NIC reads the key in another order.
static bool has_own_hash(const char *interface, const struct ethtool_rss *rss)
{
	struct interface_facts facts = {0};
	snprintf(facts.name, sizeof(facts.name), "%s", interface);
	ethtool_read(&facts);
	return strcmp(facts.driver, "ena") == 0 ||
	       (strcmp(facts.driver, "mlx5_core") == 0 && rss->transform == 0);
}

unsigned rss_kernel_table_size(const char *interface)
{
	struct ethtool_rss rss;
	if (ethtool_rss_read(interface, &rss) != 0 || rss.key_size < RSS_KEY_MIN ||
		rss.entries < TABLE_MIN || (rss.entries & (rss.entries - 1)) ||
		has_own_hash(interface, &rss))
		return 0;
	return rss.entries;
}

int rss_kernel_program(const char *interface, const struct rss_plan *plan,
	uint16_t (*queue_of)(const void *context, unsigned worker, unsigned n), const void *context)
{
	struct ethtool_rss before;
	int result = ethtool_rss_read(interface, &before);
	if (result)
		return result;
	if (before.entries != 1u << (plan->class_bits + plan->spread_bits))
		return -EINVAL;
	struct ethtool_rss rss = before;
	rss.function = before.function ? ETHTOOL_RSS_TOEPLITZ : 0;
	rss.transform = 0;
	memcpy(rss.key, plan->key, rss.key_size);
	ethtool_rss_hash_ports(&rss);
	// The key goes first, because bnxt_en may refuse it, and restarts the NIC for each table.
	result = ethtool_rss_write(interface, &rss);
	for (unsigned i = 0; i < rss.entries; i++)
		rss.table[i] = queue_of(context, rss_plan_entry(plan, i), i);
	if (result == 0)
		result = ethtool_rss_write(interface, &rss);
	if (result)
		ethtool_rss_write(interface, &before);
	return result;
}

void rss_kernel_make_plain(const char *interface, unsigned queues)
{
	struct ethtool_rss rss;
	if (ethtool_rss_read(interface, &rss) != 0 ||
		getrandom(rss.key, rss.key_size, 0) != (ssize_t)rss.key_size)
		return;
	ethtool_rss_fill(&rss, queues);
	ethtool_rss_write(interface, &rss);
}
