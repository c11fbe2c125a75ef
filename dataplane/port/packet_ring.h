// SPDX-License-Identifier: BSD-3-Clause
// What the rings of an AF_PACKET socket keep: frames that were received and handed back to the
// kernel, and frames that were sent. The rings are a mapping of the socket, receive frames first,
// then as many to transmit; the driver uses TPACKET_V2, so each frame begins with struct
// tpacket2_hdr.
//
// Transmit frames that are available are the driver's, so this worker's, and can be wiped at any
// time. A receive frame whose status says kernel may be written by it at any moment, but the kernel
// takes frames in ring order, so the next one is behind the last that holds a packet.
// PACKET_RING_DISTANCE frames from there on are left alone until a second of silence has passed;
// then a packet that arrives in the very frame being zeroed would be damaged, a window of some 100
// ns after that second.
//
// Set-up and packet_ring_count_drops: main lcore. The rest: the worker that owns the queue. It
// wipes right after it found no packet.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	PACKET_RING_DISTANCE = 64,
	PACKET_RING_BATCH = 64,
};

struct packet_ring {
	uint8_t *receive, *transmit; // NULL: not there
	uint32_t frame_size;
	uint32_t frames;  // of each; a power of two
	uint32_t taken;   // frames that the driver has received; the worker adds them
	uint32_t newest;  // received last when the walk began
	uint32_t visited; // frames of this walk, both rings; 2 * frames: round
};

// Returns the frames of each ring: 4,096, and down to 1,024 for jumbo frames. The receive ring has
// to hold the packets that come while another thread has the worker's core. Under RLIMIT_MEMLOCK it
// returns 128 to 1,024, or 0 if those do not fit.
uint32_t packet_ring_frames(uint32_t frame_size, unsigned queues);

// Finds the rings of an AF_PACKET socket by its mapping. -ENOENT, and *ring absent, when it cannot.
int packet_ring_find(struct packet_ring *ring, int socket, uint32_t frame_size);

// Prefetches up to `most` packets that wait. The driver copies them one by one, and would wait for
// each: another core has written them. Returns how many wait.
unsigned packet_ring_prefetch(const struct packet_ring *ring, unsigned most);

// Returns the packets that found the receive ring full since the last call.
unsigned packet_ring_count_drops(int socket);
// Starts a pass that wipes the rings.
void packet_ring_begin(struct packet_ring *ring);
// Continues that pass, and wipes up to PACKET_RING_BATCH used frames. Returns how many. silent: no
// packet has come for a second.
unsigned packet_ring_launder(struct packet_ring *ring, bool silent);
