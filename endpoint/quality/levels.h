// SPDX-License-Identifier: BSD-3-Clause
// The quality levels of a voice call. Each level fixes the duration and the size of the Opus
// packets. A higher level has a higher bit rate. Pure functions, any thread.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum {
	LEVELS = 6,
	LEVELS_START = 4,   // each call's first level; also the lowest level with packets of 20 ms
	LEVELS_METERED = 2, // the highest level on a metered network
	// A pseudo level for Opus packets whose duration or size matches none of the real levels.
	LEVELS_OWN = 7,
	// The unit of voice frame numbers, which are timestamps: 1 stands for 20 ms of audio.
	LEVELS_FRAME_MS = 20,
	LEVELS_BYTES_MAX = 195, // size of the largest Opus packet of any level
	// Bytes that each voice datagram needs besides its Opus data: IPv4 and UDP headers (28),
	// encryption (26), frame header (8), frame number (4), quality report (4).
	LEVELS_OVERHEAD = 28 + 26 + 8 + 4 + 4,
};

struct level {
	uint8_t ms;    // duration of each Opus packet
	uint8_t bytes; // size of each Opus packet
};

// Returns the packet duration and size of a level. `level` must be below LEVELS.
struct level levels_get(unsigned level);
// With redundancy on, each datagram also carries a copy of an earlier Opus packet. Returns which
// packet that is at this level: 1 for the previous packet, 2 for the one before it.
unsigned levels_copy_distance(unsigned level);
// Returns a level's rate on the wire, in bits a second. copies: each packet is sent twice.
unsigned levels_rate(unsigned level, bool copies);
// Returns an Opus packet's duration in ms (RFC 6716 section 3). Returns 0 if the packet is invalid,
// or its duration is no multiple of 20 ms up to 120.
unsigned levels_packet_ms(const uint8_t *packet, size_t size);
// Returns the level with this packet duration and size, or LEVELS_OWN if there is none.
unsigned levels_find(unsigned ms, size_t bytes);
