// SPDX-License-Identifier: BSD-3-Clause
// Lets one lcore wake another. The sleeper sets `sleeping`, checks its rings once more, and waits
// on the eventfd. After queuing, a producer checks the flag. If it is set, the producer clears it
// and writes to the eventfd. Each side has a sequentially consistent fence between its write and
// its read, so no wake-up is lost. An lcore that is awake costs producers no system call.
#pragma once

#include <stdatomic.h>
#include <stdint.h>
#include <unistd.h>

struct doorbell {
	int fd;                // eventfd, not blocking
	_Atomic bool sleeping; // the sleeper sets it, doorbell_ring clears it
};

// Wakes the lcore if it sleeps. Call it after queuing work for that lcore.
static inline void doorbell_ring(struct doorbell *bell)
{
	atomic_thread_fence(memory_order_seq_cst);
	if (atomic_load_explicit(&bell->sleeping, memory_order_relaxed) &&
		atomic_exchange(&bell->sleeping, false)) {
		uint64_t one = 1;
		if (write(bell->fd, &one, sizeof(one)) < 0) {
			// The counter is full, so it is readable already.
		}
	}
}

// Announces that the caller will sleep. It must then check its rings, and wait on fd only if they
// are empty.
static inline void doorbell_announce(struct doorbell *bell)
{
	atomic_store(&bell->sleeping, true);
	atomic_thread_fence(memory_order_seq_cst);
}

// Marks the caller as awake. rung: the eventfd was readable, and has to be reset.
static inline void doorbell_awake(struct doorbell *bell, bool rung)
{
	uint64_t count;
	atomic_store_explicit(&bell->sleeping, false, memory_order_relaxed);
	if (rung && read(bell->fd, &count, sizeof(count)) < 0) {
		// Not rung after all.
	}
}
