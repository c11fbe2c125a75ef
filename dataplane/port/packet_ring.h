// SPDX-License-Identifier: BSD-3-Clause
// Prefetches and wipes (zeroes) the frames in the mmap()ed receive and transmit rings of an
// AF_PACKET socket (TPACKET_V2). Wiping keeps old packets from staying readable in memory.
//
// The main lcore calls the set-up functions and packet_ring_count_drops. The worker (packet thread)
// that owns the queue calls the rest. It wipes right after a poll that found no packet.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum {
	// The number of receive frames just ahead of the kernel's write position that are normally
	// not wiped. A wipe takes about 100 ns, and would damage a packet that the kernel writes
	// into the frame meanwhile.
	PACKET_RING_DISTANCE = 64,
	PACKET_RING_BATCH = 64,
};

struct packet_ring {
	uint8_t *receive, *transmit; // each ring's first frame; NULL: the rings were not found
	uint32_t frame_size;
	uint32_t frames; // number of frames in each ring; a power of two
	uint32_t taken;  // the number of packets that the worker has read from the receive ring
	// Wiping of the receive ring starts at frame `newest` % `frames`, and goes backwards.
	// packet_ring_begin sets it to the frame of the most recently received packet.
	uint32_t newest;
	// How many frames wiping has checked since packet_ring_begin. Both rings are done when it
	// reaches 2 * frames.
	uint32_t looked_at;
};

// Returns how many frames each ring should have. A large receive ring avoids loss while the worker
// is preempted.
// - The usual result is 4,096. Jumbo frames reduce it, but not below 1,024.
// - If RLIMIT_MEMLOCK applies, the result is at most 1,024, and the rings of all `queues` fit in
//   that limit. The result is 0 if not even 128 frames fit.
uint32_t packet_ring_frames(uint32_t frame_size, unsigned queues);

// Finds where the AF_PACKET socket's rings are mmap()ed in this process, and fills *ring. Returns
// 0, or -ENOENT with the ring's pointers set to NULL.
int packet_ring_find(struct packet_ring *ring, int socket, uint32_t frame_size);

// Prefetches up to `most` pending packets. Another core has written them, so the driver would have
// a cache miss for each. Returns how many are pending.
unsigned packet_ring_prefetch(const struct packet_ring *ring, unsigned most);

// Returns how many packets found the receive ring full since the last call.
unsigned packet_ring_count_drops(int socket);
// Starts a pass that wipes the rings.
void packet_ring_begin(struct packet_ring *ring);
// Returns true while that pass has frames left.
bool packet_ring_is_wiping(const struct packet_ring *ring);
// Wipes up to PACKET_RING_BATCH frames that hold old packets, and returns how many it has wiped.
// Call packet_ring_begin first; each call then continues where the previous one stopped. Pass
// `silent` = true if no packet has arrived for a second. The function then also wipes the frames
// that the kernel will fill next.
unsigned packet_ring_launder(struct packet_ring *ring, bool silent);
