// SPDX-License-Identifier: BSD-3-Clause
// Detects faults that the driver of a pci port does not report. It sends no frame of its own.
//
// - A NIC is dead if its link is up, the workers give it packets, and its counter of sent packets
//   stands still. Such a NIC receives nothing either, so there is little to send, and its rings may
//   take hours to fill. That is why the counter decides, and not a refused packet. A driver that
//   counts in software stops counting when its rings are full. The packets of a BMC that shares
//   the NIC do not count.
// - An i40e or ice is dead if its firmware does not answer. That check needs no traffic.
// - A transmit queue hangs if it refuses all packets while the NIC sends those of other queues.
//   i40e, ice and iavf have no counter for each queue, so only the full ring shows that.
// - A receive queue hangs if it has fallen silent, and the NIC has begun to drop packets although
//   no worker is behind. Silence alone proves nothing, because the queue's calls may have ended.
//
// The check counts looks, and reads no clock. So a frozen process loses one look at most.
//
// The threads of port.h begin the check while no worker has the port. Main looks.
#pragma once

#include "lib/net/interface_verdict.h"

#include <stdatomic.h>
#include <stdint.h>

enum {
	NIC_STALL_LOOK_MS = 1000,
	// The longest pause frame holds a link for 0.34 s at 100 Mbit/s, and bnxt updates its
	// counters once a second.
	NIC_STALL_LOOKS = 5,
	// Looks that must have found new packets. A NIC may drop a single one for a good reason.
	NIC_STALL_OFFERS = 2,
	NIC_STALL_STRIKES_MAX = 7,
	// Looks that leave out a slow question after it has failed. iavf asks its host for the
	// counter, and waits 2 s for an answer. The NIC may well forward meanwhile.
	NIC_STALL_RESTS = 60,
	// Packets that the NIC must send for each of its queues, before a full ring is suspect.
	// Drivers free up to 64 descriptors at once, so a ring stays full for long if pause frames
	// slow the link.
	NIC_STALL_QUEUE_PACKETS = 128,
	// Looks in which the queue must then refuse all, or in which a receive queue must stay
	// silent. A host may neglect one queue for a while.
	NIC_STALL_QUEUE_LOOKS = 8,
	// A worker is behind after this many packets in a row of full bursts. A ring that has
	// overflowed holds more. A full burst has 64, or 32 on a vector path of Intel's drivers.
	NIC_STALL_BACKLOG = 256,
	NIC_STALL_FULL_BURST = 32,
	NIC_STALL_LATE_LOOKS = 3,      // by which bnxt and ena may report drops late
	NIC_STALL_PARDON_LOOKS = 3600, // after these, an open port's earlier hangs do not count
};

enum nic_stall_verdict {
	NIC_STALL_NONE,
	NIC_STALL_SENDS_NOTHING,
	NIC_STALL_NO_FIRMWARE, // the driver cannot ask for the link
	NIC_STALL_QUEUE_HANGS,
	NIC_STALL_RECEIVE_HANGS,
};

// What outlives a reopening of the port.
struct nic_stall_history {
	bool counts;     // the counter has moved once, so the driver has one
	uint8_t strikes; // verdicts since it last moved; each doubles the looks until the next
	uint8_t hangs;   // the same for queues that hang
};

// A transmit queue since it last took a packet.
struct nic_stall_queue {
	bool is_full;    // it has refused a packet
	uint64_t others; // packets that the NIC has sent since then
	unsigned looks;  // with a refusal, after `others` had become enough
};

struct nic_stall_receiver {
	// Above 0 if the queue has lately received before the NIC's drops began. Otherwise the
	// drops are older than its silence, and have another cause.
	uint8_t trust;
	uint16_t looks; // with drops, since it last received
};

struct nic_stall {
	uint64_t sent, missed; // the counters at the last look
	bool counts_bmc;       // `bmc_id` is the extended statistic of the BMC's packets
	uint64_t bmc_id;
	unsigned excused;       // looks in which a backlog still explains drops
	unsigned calm;          // looks in a row without drops
	unsigned looks, offers; // without progress: looks that count; looks with new packets
	unsigned rests;         // looks that are still to be left out
	unsigned age;           // looks since the port was opened
	bool firmware_answered; // i40e's firmware has confirmed the link since then
	unsigned doubts;        // looks with a link, until it did
	uint16_t queue_count;
	struct nic_stall_queue queues[INTERFACE_XDP_QUEUES_MAX];
	struct nic_stall_receiver receivers[INTERFACE_XDP_QUEUES_MAX];
	struct nic_stall_history history;
};

enum { NIC_STALL_TOOK = 1, NIC_STALL_REFUSED = 2, NIC_STALL_RECEIVED = 4, NIC_STALL_BEHIND = 8 };

// What each queue of each device did since the last look. Its worker: rw, main: rw.
extern atomic_uchar nic_stall_marks[][INTERFACE_XDP_QUEUES_MAX];

// Writes each mark once a look at most, so the cache line stays shared.
static inline void nic_stall_mark(uint16_t id, uint16_t queue, unsigned char mark)
{
	atomic_uchar *marks = &nic_stall_marks[id][queue];
	if (!(atomic_load_explicit(marks, memory_order_relaxed) & mark))
		atomic_fetch_or_explicit(marks, mark, memory_order_relaxed);
}

// A worker calls it after each burst, with the number of packets that the queue has taken.
static inline void nic_stall_note(uint16_t id, uint16_t queue, uint16_t taken)
{
	nic_stall_mark(id, queue, taken ? NIC_STALL_TOOK : NIC_STALL_REFUSED);
}

// A worker calls it after each poll. `run` is the worker's own count for that queue.
static inline void nic_stall_note_received(
	uint16_t id, uint16_t queue, uint16_t count, uint32_t *run)
{
	*run = count > 0 && count % NIC_STALL_FULL_BURST == 0 ? *run + count : 0;
	if (count > 0)
		nic_stall_mark(id, queue,
			*run < NIC_STALL_BACKLOG ? NIC_STALL_RECEIVED : NIC_STALL_BEHIND);
}

// Begins to watch a started device.
void nic_stall_begin(struct nic_stall *stall, uint16_t id, const char *driver, uint16_t queues);
// Call it every NIC_STALL_LOOK_MS. After a verdict, reopen the port.
enum nic_stall_verdict nic_stall_look(struct nic_stall *stall, uint16_t id, const char *driver);
