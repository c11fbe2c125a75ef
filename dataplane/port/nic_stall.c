// SPDX-License-Identifier: BSD-3-Clause
// See nic_stall.h.

#include "dataplane/port/nic_stall.h"

#include <rte_ethdev.h>
#include <rte_malloc.h>

#include <stdatomic.h>
#include <string.h>

// True if a device was given a packet since the last look. Workers set it, and main clears it.
static _Alignas(RTE_CACHE_LINE_SIZE) atomic_bool offered[RTE_CACHE_LINE_ROUNDUP(RTE_MAX_ETHPORTS)];

// Runs before each burst. It writes once a look, so the cache line stays shared.
static uint16_t note_offer(
	uint16_t id, uint16_t queue, struct rte_mbuf **packets, uint16_t count, void *context)
{
	(void)queue;
	(void)packets;
	(void)context;
	if (!atomic_load_explicit(&offered[id], memory_order_relaxed))
		atomic_store_explicit(&offered[id], true, memory_order_relaxed);
	return count;
}

// Returns true if the counter has changed.
static bool read_counter(struct nic_stall *stall, uint16_t id)
{
	struct rte_eth_stats stats;
	if (rte_eth_stats_get(id, &stats) != 0)
		stall->rests = NIC_STALL_RESTS;
	if (stall->rests > 0 || stats.opackets == stall->sent)
		return false;
	stall->sent = stats.opackets;
	return true;
}

void nic_stall_begin(struct nic_stall *stall, uint16_t id, uint16_t queues)
{
	offered[id] = false;
	read_counter(stall, id);
	for (uint16_t q = 0; q < queues; q++)
		stall->callbacks[q] = rte_eth_add_tx_callback(id, q, note_offer, NULL);
}

// DPDK would leave the callbacks to the next device with this id.
void nic_stall_end(struct nic_stall *stall, uint16_t id)
{
	for (uint16_t q = 0; q < (uint16_t)RTE_DIM(stall->callbacks); q++) {
		const struct rte_eth_rxtx_callback *callback = stall->callbacks[q];
		if (callback && rte_eth_remove_tx_callback(id, q, callback) == 0)
			rte_free((void *)callback);
		stall->callbacks[q] = NULL;
	}
}

// ice asks its firmware for the link, through a queue that a reset disables. ice_link_update then
// reports a link that is down with full duplex. A link that is really down has half duplex.
static bool lacks_firmware(const char *driver, const struct rte_eth_link *link)
{
	return strcmp(driver, "net_ice") == 0 && link->link_status == RTE_ETH_LINK_DOWN &&
	       link->link_duplex == RTE_ETH_LINK_FULL_DUPLEX;
}

static enum nic_stall_verdict suspect(struct nic_stall *stall, uint16_t id, const char *driver)
{
	struct rte_eth_link link;
	if (stall->rests > 0 && --stall->rests > 0)
		return NIC_STALL_NONE;
	stall->offers += atomic_exchange(&offered[id], false);
	const bool moved = read_counter(stall, id);
	if (moved)
		stall->history = (struct nic_stall_history){.counts = true};
	if (stall->rests > 0 || rte_eth_link_get_nowait(id, &link) != 0)
		return NIC_STALL_NONE;
	if (lacks_firmware(driver, &link))
		return NIC_STALL_NO_FIRMWARE;
	return !moved && stall->history.counts && stall->offers > 0 &&
			       link.link_status == RTE_ETH_LINK_UP
		       ? NIC_STALL_SENDS_NOTHING
		       : NIC_STALL_NONE;
}

enum nic_stall_verdict nic_stall_look(struct nic_stall *stall, uint16_t id, const char *driver)
{
	const enum nic_stall_verdict verdict = suspect(stall, id, driver);
	if (verdict == NIC_STALL_NONE) {
		stall->looks = stall->offers = 0;
		return verdict;
	}
	// The time runs from the second offer, because the first may be long ago.
	if (verdict == NIC_STALL_SENDS_NOTHING && stall->offers < NIC_STALL_OFFERS)
		return NIC_STALL_NONE;
	if (++stall->looks < (unsigned)NIC_STALL_LOOKS << stall->history.strikes)
		return NIC_STALL_NONE;
	if (stall->history.strikes < NIC_STALL_STRIKES_MAX)
		stall->history.strikes++;
	return verdict;
}
