// SPDX-License-Identifier: BSD-3-Clause
// See nic_stall.h.

#include "dataplane/port/nic_stall.h"

#include <rte_ethdev.h>

#include <string.h>

alignas(RTE_CACHE_LINE_SIZE)
	atomic_uchar nic_stall_marks[RTE_MAX_ETHPORTS][INTERFACE_XDP_QUEUES_MAX];

// What has happened since the last look.
struct look {
	uint64_t sent; // a counter that a reset has cleared moves by 1
	bool missed;   // the NIC has dropped packets instead of receiving them
	unsigned marks[INTERFACE_XDP_QUEUES_MAX];
	unsigned all_marks;
};

static void read_counters(struct nic_stall *stall, uint16_t id, struct look *look)
{
	struct rte_eth_stats stats;
	uint64_t of_bmc = 0;
	if (rte_eth_stats_get(id, &stats) != 0) {
		stall->rests = NIC_STALL_RESTS;
		return;
	}
	if (stall->counts_bmc)
		(void)rte_eth_xstats_get_by_id(id, &stall->bmc_id, &of_bmc, 1);
	const uint64_t sent = stats.opackets - of_bmc;
	look->sent = sent >= stall->sent ? sent - stall->sent : 1;
	look->missed = stats.imissed > stall->missed;
	stall->sent = sent;
	stall->missed = stats.imissed;
}

static void take_marks(const struct nic_stall *stall, uint16_t id, struct look *look)
{
	for (uint16_t q = 0; q < stall->queue_count; q++) {
		look->marks[q] = atomic_exchange(&nic_stall_marks[id][q], 0);
		look->all_marks |= look->marks[q];
	}
}

// Intel's physical functions count at the MAC, which a BMC may share. ixgbe and igb also count the
// BMC's packets apart. i40e and ice do not, so their firmware is asked instead.
void nic_stall_begin(struct nic_stall *stall, uint16_t id, const char *driver, uint16_t queues)
{
	struct look look = {0};
	*stall = (struct nic_stall){.queue_count = queues, .history = stall->history};
	stall->counts_bmc =
		(strcmp(driver, "net_ixgbe") == 0 || strcmp(driver, "net_e1000_igb") == 0) &&
		rte_eth_xstats_get_id_by_name(id, "tx_management_packets", &stall->bmc_id) == 0;
	take_marks(stall, id, &look);
	read_counters(stall, id, &look);
}

// ---- the firmware ----

// i40e_dev_link_update reads a register, unless it may wait. Then it asks the firmware, and leaves
// the link down if that fails. Call it only while the register reports a link, because the driver
// waits a second for a link that is down.
//
// A NIC that receives is alive, whatever its firmware does. A firmware that has not agreed with the
// register yet proves nothing either, and is asked seldom.
static bool i40e_lacks_firmware(struct nic_stall *stall, uint16_t id, bool receives)
{
	struct rte_eth_link link;
	if (stall->firmware_answered ? receives : stall->doubts++ % NIC_STALL_RESTS != 0)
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

// Returns true if a transmit queue hangs. A look counts against a queue only after the NIC has sent
// enough to make room in it.
static bool follow_queues(struct nic_stall *stall, const struct look *look, bool is_up)
{
	const uint64_t enough = (uint64_t)NIC_STALL_QUEUE_PACKETS * stall->queue_count;
	bool offered = false, hangs = false;
	for (uint16_t q = 0; q < stall->queue_count; q++) {
		struct nic_stall_queue *queue = &stall->queues[q];
		const unsigned marks = look->marks[q] & (NIC_STALL_TOOK | NIC_STALL_REFUSED);
		offered |= marks != 0;
		if (!is_up || (marks & NIC_STALL_TOOK)) {
			*queue = (struct nic_stall_queue){0};
			continue;
		}
		queue->looks += marks != 0 && queue->others >= enough;
		queue->others += queue->is_full ? look->sent : 0;
		queue->is_full |= marks != 0;
		hangs |= queue->looks >= (unsigned)NIC_STALL_QUEUE_LOOKS << stall->history.hangs;
	}
	stall->offers += offered;
	return hangs;
}

// Returns true if a receive queue hangs. Drops that a backlog explains leave all counts as they
// are, so a busy relay still finds the hang between its peaks.
static bool follow_receivers(struct nic_stall *stall, const struct look *look)
{
	bool hangs = false;
	if (look->all_marks & NIC_STALL_BEHIND)
		stall->excused = 1 + NIC_STALL_LATE_LOOKS;
	const bool unexplained = look->missed && stall->excused == 0;
	stall->excused -= stall->excused > 0;
	for (uint16_t q = 0; q < stall->queue_count; q++) {
		struct nic_stall_receiver *queue = &stall->receivers[q];
		const bool received = look->marks[q] & (NIC_STALL_RECEIVED | NIC_STALL_BEHIND);
		if (received && (!look->missed || stall->calm > 0))
			queue->trust = 1 + NIC_STALL_LATE_LOOKS;
		else if (received && unexplained && queue->trust > 0)
			queue->trust--;
		if (received)
			queue->looks = 0;
		else if (unexplained && queue->trust > 0)
			queue->looks++;
		hangs |= queue->looks >= (unsigned)NIC_STALL_QUEUE_LOOKS << stall->history.hangs;
	}
	stall->calm = look->missed ? 0 : stall->calm + 1;
	for (uint16_t q = 0; stall->calm == NIC_STALL_LATE_LOOKS && q < stall->queue_count; q++)
		stall->receivers[q].looks = 0;
	return hangs;
}

// ---- the verdict ----

static enum nic_stall_verdict suspect(struct nic_stall *stall, uint16_t id, const char *driver)
{
	struct rte_eth_link link;
	struct look look = {0};
	if (stall->rests > 0 && --stall->rests > 0)
		return NIC_STALL_NONE;
	read_counters(stall, id, &look);
	if (look.sent > 0) {
		stall->history.counts = true;
		stall->history.strikes = 0;
	}
	if (stall->rests > 0 || rte_eth_link_get_nowait(id, &link) != 0)
		return NIC_STALL_NONE;
	const bool is_up = link.link_status == RTE_ETH_LINK_UP;
	take_marks(stall, id, &look);
	if (follow_queues(stall, &look, is_up))
		return NIC_STALL_QUEUE_HANGS;
	if (follow_receivers(stall, &look))
		return NIC_STALL_RECEIVE_HANGS;
	if (strcmp(driver, "net_ice") == 0 && ice_lacks_firmware(&link))
		return NIC_STALL_NO_FIRMWARE;
	if (!is_up)
		return NIC_STALL_NONE;
	const bool receives = look.all_marks & (NIC_STALL_RECEIVED | NIC_STALL_BEHIND);
	if (strcmp(driver, "net_i40e") == 0 && i40e_lacks_firmware(stall, id, receives))
		return NIC_STALL_NO_FIRMWARE;
	return look.sent == 0 && stall->history.counts && stall->offers > 0
		       ? NIC_STALL_SENDS_NOTHING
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
	if (verdict == NIC_STALL_QUEUE_HANGS || verdict == NIC_STALL_RECEIVE_HANGS)
		return strike(&stall->history.hangs, verdict);
	// The time runs from the second offer, because the first may be long ago.
	if (verdict == NIC_STALL_SENDS_NOTHING && stall->offers < NIC_STALL_OFFERS)
		return NIC_STALL_NONE;
	if (++stall->looks < (unsigned)NIC_STALL_LOOKS << stall->history.strikes)
		return NIC_STALL_NONE;
	return strike(&stall->history.strikes, verdict);
}
