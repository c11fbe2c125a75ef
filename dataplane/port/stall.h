// SPDX-License-Identifier: BSD-3-Clause
// Detects an AF_XDP socket whose transmit ring the kernel no longer consumes. The driver counts a
// packet as sent once it is in that ring. If the wake-up call fails or a NIC queue hangs, calls
// fall silent, yet no drop is counted until the ring is full. The ring indices reveal such a stall,
// and reading them costs the worker nothing.
//
// Main lcore.
#pragma once

#include <stdint.h>

enum {
	STALL_LOOK_MS = 200,
	STALL_LOOKS = 3, // the socket is dead if packets are stuck for this many checks in a row
};

struct stall {
	int socket;
	const uint32_t *given, *taken; // transmit ring: driver: rw; kernel: rw
	const uint32_t *completed;     // completion ring, kernel: rw
	uint32_t taken_before, completed_before;
	unsigned looks; // consecutive checks without progress
};

// Finds the rings of an AF_XDP socket. Returns 0 or -ENOENT; after -ENOENT, stall_look always
// returns false.
int stall_find(struct stall *stall, int socket);
// Returns true if the socket is dead. Wakes the kernel if packets are stuck since the last check.
// Call it every STALL_LOOK_MS.
bool stall_look(struct stall *stall);
