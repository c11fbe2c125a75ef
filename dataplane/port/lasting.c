// SPDX-License-Identifier: BSD-3-Clause
// See lasting.h.
//
// A worker may close a descriptor while the main lcore sends it. Then the message fails, or carries
// another worker's new socket. The number is marked again in both cases, so the next message
// corrects the keeper.
#include "dataplane/port/lasting.h"

#include <stdatomic.h>

enum { BITS = 64 };

// A bit for each descriptor. All threads: rw.
static _Atomic uint64_t members[LASTING_GROUPS], changed[LASTING_GROUPS];
// A bit for each word of `changed`, and one for all of them.
static _Atomic uint64_t changed_groups[LASTING_GROUPS / BITS];
static atomic_bool any_changed;

static bool is_inherited; // main: rw, workers: ro

static void mark(unsigned group, uint64_t bits)
{
	changed[group] |= bits;
	changed_groups[group / BITS] |= 1ull << group % BITS;
	any_changed = true;
}

static void change(int fd, bool is_member)
{
	const unsigned group = (unsigned)fd / BITS;
	const uint64_t bit = 1ull << (unsigned)fd % BITS;
	if (group >= LASTING_GROUPS)
		return;
	if (is_member)
		members[group] |= bit;
	else
		members[group] &= ~bit;
	mark(group, bit);
}

void lasting_add(int fd)
{
	change(fd, true);
}

void lasting_remove(int fd)
{
	change(fd, false);
}

void lasting_renew(void)
{
	for (unsigned group = 0; group < LASTING_GROUPS; group++)
		if (members[group])
			mark(group, members[group]);
}

static bool send_group(int keeper, lasting_sender *send, unsigned group)
{
	changed_groups[group / BITS] &= ~(1ull << group % BITS);
	const uint64_t bits = atomic_exchange(&changed[group], 0);
	if (send(keeper, group, bits, bits & members[group]))
		return true;
	mark(group, bits);
	return false;
}

void lasting_send(int keeper, lasting_sender *send)
{
	if (keeper < 0 || !atomic_exchange(&any_changed, false))
		return;
	for (unsigned word = 0; word < LASTING_GROUPS / BITS; word++)
		for (uint64_t left = changed_groups[word]; left; left &= left - 1)
			if (!send_group(
				    keeper, send, word * BITS + (unsigned)__builtin_ctzll(left)))
				return;
}

void lasting_set_inherited(bool inherited)
{
	is_inherited = inherited;
}

bool lasting_inherited(void)
{
	return is_inherited;
}
