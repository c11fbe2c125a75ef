// SPDX-License-Identifier: BSD-3-Clause
// Prefetches and wipes the frames in an AF_PACKET socket's rings. Without wiping, old packets would
// remain readable there. The rings are one mapping of the socket: the receive frames, then as many
// transmit frames. The driver uses TPACKET_V2, so each frame begins with struct tpacket2_hdr.
//
// The worker (packet thread) that owns the queue can wipe free transmit frames at any time. The
// kernel may write to a free receive frame at any moment, but it fills the frames in ring order. So
// the worker does not wipe the PACKET_RING_DISTANCE frames that the kernel will fill next, until no
// packet has come for a second. After that, a packet is damaged only if it arrives within the 100
// ns or so in which its frame is zeroed.
//
// The main lcore calls the set-up functions and packet_ring_count_drops. The worker that owns the
// queue calls the rest. The worker wipes right after a poll that found no packet.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	PACKET_RING_DISTANCE = 64,
	PACKET_RING_BATCH = 64,
};

struct packet_ring {
	uint8_t *receive, *transmit; // each ring's first frame; NULL: the rings were not found
	uint32_t frame_size;
	uint32_t frames; // number of frames in each ring; a power of two
	uint32_t taken;  // frames that the driver has received so far, as counted by the worker
	uint32_t newest; // the receive frame that held the newest packet when the wiping pass began
	// Frames of both rings that this wiping pass has checked; at most 2 * frames.
	uint32_t visited;
};

// Returns how many frames each ring should have: 4,096, or as few as 1,024 for jumbo frames. The
// receive ring has to hold the packets that arrive while the worker is preempted. If RLIMIT_MEMLOCK
// limits the process, returns 128 to 1,024, or 0 if even those do not fit.
uint32_t packet_ring_frames(uint32_t frame_size, unsigned queues);

// Finds the rings of an AF_PACKET socket by its mapping. If that fails, returns -ENOENT and leaves
// the ring's pointers NULL.
int packet_ring_find(struct packet_ring *ring, int socket, uint32_t frame_size);

// Prefetches up to `most` pending packets. Another core has written them, so the driver would have
// a cache miss for each. Returns how many are pending.
unsigned packet_ring_prefetch(const struct packet_ring *ring, unsigned most);

// Returns how many packets found the receive ring full since the last call.
unsigned packet_ring_count_drops(int socket);
// Starts a pass that wipes the rings.
void packet_ring_begin(struct packet_ring *ring);
// Continues the pass that packet_ring_begin has started, and wipes up to PACKET_RING_BATCH used
// frames. Returns how many frames it has wiped. Set `silent` if no packet has come for a second.
// The frames that the kernel will fill next are then wiped, too.
unsigned packet_ring_launder(struct packet_ring *ring, bool silent);
