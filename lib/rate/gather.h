// SPDX-License-Identifier: BSD-3-Clause
// How long a worker may let packets gather before it takes them all at once. Being woken for each
// packet costs more than relaying it: at 100,000 packets/s it takes a whole core. A nap costs a
// timer, however many packets come meanwhile.
//
// The policy goes by the packets of the last GATHER_WINDOW_US or more. If GATHER_LEAST of them are
// to be expected within the latency budget, the worker naps for the budget, less what naps last
// longer than asked (late). If fewer are, it is woken by the next one, so that a lone
// packet leaves at once. A nap is so short that GATHER_MOST packets come at the present rate: more
// would save little of the core, and wait longer while the others are relayed.
//
// In a virtual machine, a nap takes 15 us of the core and lasts 22 us longer than asked. Being
// woken takes 20 us. So from two packets on, naps are cheaper.
//
// The threads of relay-front use the same policy. Time is in ticks of the caller's clock. One
// thread.
#pragma once

#include <stdint.h>

enum {
	GATHER_WINDOW_US = 1000,
	GATHER_LEAST = 2,
	GATHER_MOST = 40,
	GATHER_SHORTEST = 4, // a nap is this part of the budget at least, however late naps are
	GATHER_LATE_WEIGHT = 8,
};

struct gather {
	uint64_t budget;      // 0: packets never wait
	uint64_t window;      // the shortest time over which packets are counted
	uint64_t begin, seen; // of the window that has begun: when, and packets until then
	uint64_t gap;         // between two packets of the last window
	uint64_t late;        // by how much naps last longer than asked: moving average
};

// budget_us: how long a packet may wait; 0: not at all. Keeps what was learnt.
void gather_allow(struct gather *gather, uint64_t ticks_per_us, uint64_t budget_us);

// All packets that were there have been taken, `packets` since the worker started. How long it may
// nap; 0: not at all.
uint64_t gather_length(struct gather *gather, uint64_t now, uint64_t packets);

// A nap of `asked` lasted so long.
void gather_lasted(struct gather *gather, uint64_t asked, uint64_t lasted);
