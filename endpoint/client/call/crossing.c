// SPDX-License-Identifier: BSD-3-Clause
// See crossing.h.
#include "endpoint/client/call/crossing.h"

#include "endpoint/client/base/presence.h"

#include <string.h>

enum {
	YIELD_MS = 3000,
	ALIVE_MS = PRESENCE_HEARD_MS + 1000, // a program that has died is not heard for so long
};

// Returns for how long it has been so.
static uint64_t lasts(uint64_t *since, bool is_so, uint64_t now_ms)
{
	if (!is_so || *since == 0)
		*since = is_so ? now_ms : 0;
	return is_so ? now_ms - *since : 0;
}

enum crossing_verdict crossing_judge(struct crossing *crossing,
	const uint8_t own_key[ENDPOINT_KEY_SIZE], const uint8_t their_key[ENDPOINT_KEY_SIZE],
	bool calls, bool hears, uint64_t now_ms)
{
	const uint64_t calls_ms = lasts(&crossing->calls_since, calls, now_ms);
	const uint64_t hears_ms = lasts(&crossing->hears_since, hears, now_ms);
	const int order = memcmp(own_key, their_key, ENDPOINT_KEY_SIZE);

	if (hears)
		return hears_ms < ALIVE_MS ? CROSSING_WAIT : CROSSING_BUSY;
	if (!calls || order == 0)
		return CROSSING_NONE;
	return order > 0 || calls_ms >= YIELD_MS ? CROSSING_ANSWER : CROSSING_WAIT;
}
