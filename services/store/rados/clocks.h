// SPDX-License-Identifier: BSD-3-Clause
// Decides whether this machine's clock is right. Each machine writes its time into the object
// `clocks` once a beat, and reads the others. A machine whose clock is not trusted serves no client
// and lets nothing expire. One thread at a time may call these functions.
#pragma once

#include "services/store/rados/transaction.h"

enum { CLOCKS_MAX = 256, CLOCKS_NEAR_S = 60, CLOCKS_ID_SIZE = 17 };

// The value of a machine's key. Seconds since 1970.
struct clock_entry {
	uint32_t time;
	uint32_t trusted; // when its clock was last trusted; 0: never
	uint32_t beats;   // shows that it runs
	uint32_t epochs;  // that its configuration keeps letters
};

struct clock_member {
	char id[CLOCKS_ID_SIZE];
	struct clock_entry entry;
	unsigned silent; // our beats since the entry has changed
	bool is_unheard; // the entry has never changed, so the machine may be dead
};

struct clocks {
	char id[CLOCKS_ID_SIZE]; // our key
	struct clock_entry own;
	uint64_t trusted_ms; // jobs_now_ms at own.trusted; 0: that was an earlier process
	uint64_t doubted_ms; // since when the clock is not trusted; 0: it is
	bool uses_spare;     // which may lack machines, so nothing may expire by it
	unsigned count;
	struct clock_member others[CLOCKS_MAX];
};

enum clock_verdict {
	CLOCK_TRUSTED,
	CLOCK_OUTVOTED, // by machines that run
	CLOCK_COMPARES, // by machines that may be dead; the next beats will tell
	CLOCK_ALONE,    // it has jumped, and none of the other machines runs
	CLOCK_SETTLES,  // it has jumped, and the site has no other machine
};

// Judges the clock by the entries, and notes the verdict. Does no I/O.
enum clock_verdict clocks_judge(struct clocks *clocks, uint32_t now_s, uint64_t now_ms);
// Returns how many machines run, with this one.
unsigned clocks_running(const struct clocks *clocks);
// Returns how many machines have run within so many seconds, with this one.
unsigned clocks_recent(const struct clocks *clocks, uint32_t seconds);
// Returns the most epochs that any machine keeps letters, because it has promised that to senders.
uint32_t clocks_kept_epochs(const struct clocks *clocks);
// Reads the entries, judges, and writes ours. Blocks. Returns the verdict or a negative errno.
int clocks_exchange(struct clocks *clocks, struct pool *pool, uint32_t epochs);
