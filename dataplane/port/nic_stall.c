// SPDX-License-Identifier: BSD-3-Clause
// See nic_stall.h.

#include "dataplane/port/nic_stall.h"

#include <rte_ethdev.h>

#include <string.h>

_Alignas(RTE_CACHE_LINE_SIZE)
	atomic_uchar nic_stall_marks[RTE_MAX_ETHPORTS][INTERFACE_XDP_QUEUES_MAX];

// Returns how far the counter has moved. A counter that a reset has cleared moves by 1.
static uint64_t read_counter(struct nic_stall *stall, uint16_t id)
{
	struct rte_eth_stats stats;
	if (rte_eth_stats_get(id, &stats) != 0) {
		stall->rests = NIC_STALL_RESTS;
		return 0;
	}
	const uint64_t before = stall->sent;
	stall->sent = stats.opackets;
	return stall->sent >= before ? stall->sent - before : 1;
}

void nic_stall_begin(struct nic_stall *stall, uint16_t id, uint16_t queues)
{
	*stall = (struct nic_stall){.queue_count = queues, .history = stall->history};
	for (uint16_t q = 0; q < queues; q++)
		nic_stall_marks[id][q] = 0;
	read_counter(stall, id);
}

// ---- the firmware ----

// i40e_dev_link_update reads a register, unless it may wait. Then it asks the firmware, and leaves
// the link down if that fails. Call it only while the register reports a link, because the driver
// waits a second for a link that is down.
//
// A NIC that sends is alive, whatever its firmware does. A firmware that has not agreed with the
// register yet proves nothing either, and is asked seldom.
static bool i40e_lacks_firmware(struct nic_stall *stall, uint16_t id, bool sends)
{
	struct rte_eth_link link;
	if (stall->firmware_answered ? sends : stall->doubts++ % NIC_STALL_RESTS != 0)
		return false;
	if (rte_eth_link_get(id, &link) != 0)
		return false;
	stall->firmware_answered |= link.link_status == RTE_ETH_LINK_UP;
	return stall->firmware_answered && link.link_status == RTE_ETH_LINK_DOWN;
}

// ice always asks its firmware for the link, through a queue that a reset disables. ice_link_update
// then reports a link that is down with full duplex. A link that is really down has half duplex.
static bool ice_lacks_firmware(const struct rte_eth_link *link)
{
	return link->link_status == RTE_ETH_LINK_DOWN &&
	       link->link_duplex == RTE_ETH_LINK_FULL_DUPLEX;
}

// ---- the queues ----

// Takes the workers' marks, and returns true if a queue hangs. `sent` is how far the NIC's counter
// has moved. A look counts against a queue only after the NIC has sent enough to make room in it.
static bool follow_queues(struct nic_stall *stall, uint16_t id, uint64_t sent, bool is_up)
{
	const uint64_t enough = (uint64_t)NIC_STALL_QUEUE_PACKETS * stall->queue_count;
	bool offered = false, hangs = false;
	for (uint16_t q = 0; q < stall->queue_count; q++) {
		struct nic_stall_queue *queue = &stall->queues[q];
		const unsigned marks = atomic_exchange(&nic_stall_marks[id][q], 0);
		offered |= marks != 0;
		if (!is_up || (marks & NIC_STALL_TOOK)) {
			*queue = (struct nic_stall_queue){0};
			continue;
		}
		queue->looks += marks != 0 && queue->others >= enough;
		queue->others += queue->is_full ? sent : 0;
		queue->is_full |= marks != 0;
		hangs |= queue->looks >= (unsigned)NIC_STALL_QUEUE_LOOKS << stall->history.hangs;
	}
	stall->offers += offered;
	return hangs;
}

// ---- the verdict ----

static enum nic_stall_verdict suspect(struct nic_stall *stall, uint16_t id, const char *driver)
{
	struct rte_eth_link link;
	if (stall->rests > 0 && --stall->rests > 0)
		return NIC_STALL_NONE;
	const uint64_t sent = read_counter(stall, id);
	if (sent > 0) {
		stall->history.counts = true;
		stall->history.strikes = 0;
	}
	if (stall->rests > 0 || rte_eth_link_get_nowait(id, &link) != 0)
		return NIC_STALL_NONE;
	const bool is_up = link.link_status == RTE_ETH_LINK_UP;
	if (follow_queues(stall, id, sent, is_up))
		return NIC_STALL_QUEUE_HANGS;
	if (strcmp(driver, "net_ice") == 0 && ice_lacks_firmware(&link))
		return NIC_STALL_NO_FIRMWARE;
	if (!is_up)
		return NIC_STALL_NONE;
	if (strcmp(driver, "net_i40e") == 0 && i40e_lacks_firmware(stall, id, sent > 0))
		return NIC_STALL_NO_FIRMWARE;
	return sent == 0 && stall->history.counts && stall->offers > 0 ? NIC_STALL_SENDS_NOTHING
								       : NIC_STALL_NONE;
}

static enum nic_stall_verdict strike(uint8_t *strikes, enum nic_stall_verdict verdict)
{
	if (*strikes < NIC_STALL_STRIKES_MAX)
		++*strikes;
	return verdict;
}

enum nic_stall_verdict nic_stall_look(struct nic_stall *stall, uint16_t id, const char *driver)
{
	if (++stall->age == NIC_STALL_PARDON_LOOKS)
		stall->history.hangs = 0;
	const enum nic_stall_verdict verdict = suspect(stall, id, driver);
	if (verdict == NIC_STALL_NONE) {
		stall->looks = stall->offers = 0;
		return verdict;
	}
	if (verdict == NIC_STALL_QUEUE_HANGS)
		return strike(&stall->history.hangs, verdict);
	// The time runs from the second offer, because the first may be long ago.
	if (verdict == NIC_STALL_SENDS_NOTHING && stall->offers < NIC_STALL_OFFERS)
		return NIC_STALL_NONE;
	if (++stall->looks < (unsigned)NIC_STALL_LOOKS << stall->history.strikes)
		return NIC_STALL_NONE;
	return strike(&stall->history.strikes, verdict);
}
