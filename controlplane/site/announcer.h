// SPDX-License-Identifier: BSD-3-Clause
// Keeps the interfaces of machine/entrance.h in line with this machine's health. Each second it
// compares them with what it has set, and repairs them. The event loop's thread.
#pragma once

#include "lib/config/config.h"

// All zeros at the start.
struct announcer {
	bool made;      // entrance0 exists
	bool announced; // it has a carrier
	bool ranked;    // the interface of `rank` exists
	unsigned rank;
	int error; // of the last change, as a negative errno
	uint64_t repairs;
	uint64_t look_ms;
	uint64_t announce_ms, rank_ms; // neither the carrier nor a new rank comes earlier
	uint64_t worse_ms, better_ms;  // since when another rank is wanted
};

struct announcer_wish {
	const char *unfit; // why there must be no carrier, or NULL
	bool is_usable;    // the machine gets a rank
	bool waits;        // what is announced stays, but nothing may attract more clients yet
	unsigned rank;
};

// Takes over what an earlier control plane has left in force, and changes no interface. Call it
// once, before the first tick.
void announcer_start(struct announcer *self, const struct config *config, uint64_t now_ms);
// Also renews the addresses, which expire otherwise.
void announcer_tick(struct announcer *self, const struct config *config,
	const struct announcer_wish *wish, uint64_t now_ms);
// Leaves the entrances announced for a few seconds, because the stop may be part of a restart.
void announcer_stop(const struct announcer *self, const struct config *config);
