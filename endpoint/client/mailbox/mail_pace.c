// SPDX-License-Identifier: BSD-3-Clause
// See mail_pace.h.
#include "endpoint/client/mailbox/mail_pace.h"

#include "lib/wire/services_blobs.h"

enum { QUICK_MS = 250, QUICK_MAX_MS = 1500, PAUSE_MS = 2000 };

void mail_pace_begin(struct mail_pace *p, uint64_t now_ms)
{
	// A connection takes three round trips. Allowing for one keeps a long path from idling.
	const uint64_t quick_ms = QUICK_MS + (now_ms - p->since_ms) / 3;

	p->quick_ms = quick_ms < QUICK_MAX_MS ? quick_ms : QUICK_MAX_MS;
	p->piece = SERVICES_BLOCK_SIZE;
}

void mail_pace_adapt(struct mail_pace *p, uint64_t now_ms)
{
	uint64_t took_ms = now_ms - p->since_ms;

	p->pause_until_ms = took_ms < p->quick_ms ? 0 : now_ms + PAUSE_MS;
	if (took_ms < p->quick_ms && p->piece < SERVICES_CHUNK_MAX)
		p->piece *= 2;
	for (; took_ms > 2 * p->quick_ms && p->piece > SERVICES_BLOCK_SIZE; took_ms /= 2)
		p->piece /= 2;
}
