// SPDX-License-Identifier: BSD-3-Clause
// Detects a reset that the driver of a pci port does not report, as with i40e and ice.
//
// A NIC is dead if its link is up, the workers give it packets, and its counter of sent packets
// stands still. Such a NIC receives nothing either, so there is little to send, and its rings may
// take hours to fill. That is why the counter decides, and not a refused packet. A driver that
// counts in software stops counting when its rings are full.
//
// The check counts looks, and reads no clock. So a frozen process loses one look at most.
//
// The threads of port.h begin and end the check while no worker has the port. Main looks.
#pragma once

#include "lib/net/interface_verdict.h"

#include <stdbool.h>
#include <stdint.h>

struct rte_eth_rxtx_callback;

enum {
	NIC_STALL_LOOK_MS = 1000,
	// The longest pause frame holds a link for 0.34 s at 100 Mbit/s, and bnxt updates its
	// counters once a second.
	NIC_STALL_LOOKS = 5,
	// Looks that must have found new packets. A NIC may drop a single one for a good reason.
	NIC_STALL_OFFERS = 2,
	NIC_STALL_STRIKES_MAX = 7,
	// Looks that are left out after the driver could not read the counter. iavf asks its host
	// for it, and waits 2 s for an answer. The NIC may well forward meanwhile.
	NIC_STALL_RESTS = 60,
};

enum nic_stall_verdict {
	NIC_STALL_NONE,
	NIC_STALL_SENDS_NOTHING,
	NIC_STALL_NO_FIRMWARE, // the driver cannot ask for the link
};

// What outlives a reopening of the port.
struct nic_stall_history {
	bool counts;     // the counter has moved once, so the driver has one
	uint8_t strikes; // verdicts since it last moved; each doubles the looks until the next
};

struct nic_stall {
	const struct rte_eth_rxtx_callback *callbacks[INTERFACE_XDP_QUEUES_MAX];
	uint64_t sent;          // the counter at the last look
	unsigned looks, offers; // without progress: looks that count; looks with new packets
	unsigned rests;         // looks that are still to be left out
	struct nic_stall_history history;
};

// Begins to watch a started device.
void nic_stall_begin(struct nic_stall *stall, uint16_t id, uint16_t queues);
// Call it before the device is closed. Does nothing without nic_stall_begin.
void nic_stall_end(struct nic_stall *stall, uint16_t id);
// Call it every NIC_STALL_LOOK_MS. After a verdict, reopen the port.
enum nic_stall_verdict nic_stall_look(struct nic_stall *stall, uint16_t id, const char *driver);
