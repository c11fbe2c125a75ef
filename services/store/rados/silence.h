// SPDX-License-Identifier: BSD-3-Clause
// A circuit breaker for placement groups that do not answer. Each read of such a group holds a
// thread for the whole time-out, so a few percent of the requests could take all threads. Any
// thread.
#pragma once

#include <stdatomic.h>
#include <stdint.h>

// A part is the objects whose hashes have the same low bits. With up to SILENCE_PARTS placement
// groups, each part lies in one group.
enum { SILENCE_PARTS = 4096, SILENCE_WAITERS = 16, SILENCE_MS = 30000 };

struct silence {
	_Atomic uint64_t until_ms[SILENCE_PARTS];
	atomic_uint waiters; // threads that read a silent part
};

// Returns the part of an object in the relay's namespace.
unsigned silence_part(const char *name);
// Returns false if a read of the part has to fail at once. *waits starts as false, and is shared by
// the reads that one thread runs in parallel. silence_leave follows them.
bool silence_admits(struct silence *silence, unsigned part, uint64_t now_ms, bool *waits);
void silence_leave(struct silence *silence, bool waits);
void silence_note(struct silence *silence, unsigned part, uint64_t now_ms, bool has_timed_out);
// Counts the parts whose last read has timed out within SILENCE_MS.
unsigned silence_count(const struct silence *silence, uint64_t now_ms);
void silence_forget(struct silence *silence);
