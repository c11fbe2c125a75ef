// SPDX-License-Identifier: BSD-3-Clause
// See silence.h.
#include "services/store/rados/silence.h"

#include "services/store/rados/transaction.h"

#include <stdio.h>

static void mix(uint32_t state[static 3])
{
	static const uint8_t shifts[] = {13, 8, 13, 12, 16, 5, 3, 10, 15};
	for (unsigned i = 0; i < sizeof(shifts); i++) {
		const uint32_t last = state[(i + 2) % 3];
		state[i % 3] -= state[(i + 1) % 3] + last;
		state[i % 3] ^= i % 3 == 1 ? last << shifts[i] : last >> shifts[i];
	}
}

// Computes Bob Jenkins' hash of 1996, by which Ceph places objects. The C API of librados lacks it.
unsigned silence_part(const char *name)
{
	enum { BLOCK = 12 };
	char text[sizeof(POOL_NAMESPACE) + TRANSACTION_NAME_SIZE];
	uint32_t state[3] = {0x9e3779b9, 0x9e3779b9, 0};
	snprintf(text, sizeof(text), POOL_NAMESPACE "\037%s", name);
	const size_t size = strlen(text), whole = size - size % BLOCK;
	for (size_t i = 0; i < size; i++) {
		// In the last block, the size takes the place of byte 8.
		const size_t at = i % BLOCK + (i >= whole + 8);
		state[at / 4] += (uint32_t)(uint8_t)text[i] << 8 * (at % 4);
		if (i % BLOCK == BLOCK - 1)
			mix(state);
	}
	state[2] += (uint32_t)size;
	mix(state);
	return state[2] % SILENCE_PARTS;
}

bool silence_admits(struct silence *silence, unsigned part, uint64_t now_ms, bool *waits)
{
	if (*waits || silence->until_ms[part] <= now_ms)
		return true;
	*waits = ++silence->waiters <= SILENCE_WAITERS;
	silence_leave(silence, !*waits);
	return *waits;
}

void silence_leave(struct silence *silence, bool waits)
{
	if (waits)
		silence->waiters--;
}

void silence_note(struct silence *silence, unsigned part, uint64_t now_ms, bool has_timed_out)
{
	silence->until_ms[part] = has_timed_out ? now_ms + SILENCE_MS : 0;
}

unsigned silence_count(const struct silence *silence, uint64_t now_ms)
{
	unsigned count = 0;
	for (unsigned part = 0; part < SILENCE_PARTS; part++)
		count += silence->until_ms[part] > now_ms;
	return count;
}

void silence_forget(struct silence *silence)
{
	for (unsigned part = 0; part < SILENCE_PARTS; part++)
		silence->until_ms[part] = 0;
}
