// SPDX-License-Identifier: BSD-3-Clause
// STUN requests other than Binding: to the control plane, with what this worker knows of the
// 5-tuple, within the source prefix's budget. Owner worker.
#include "dataplane/stage/datagram.h"
#include "dataplane/stage/elsewhere.h"
#include "dataplane/stage/hold.h"
#include "dataplane/stage/pass.h"
#include "dataplane/table/guard_budgets.h"
#include "lib/wire/stun.h"

#include <rte_prefetch.h>

enum { LINES_AHEAD = 3 }; // cache lines of an authenticated request

static uint32_t find(const struct pass *pass, unsigned at)
{
	const struct mappings *m = pass->burst.worker->mappings;
	const struct headers *h = &pass->burst.headers[at];
	struct client_key key;
	client_key_set(&key, h->source, h->family, h->source_port, 0, pass->server[at]);
	uint32_t slot = mappings_find_client(m, client_key_hash(m, &key), &key);
	// What has expired but was not scanned yet has ended all the same.
	if (slot != MAPPINGS_NONE && ticks_passed(m->allocations[slot].deadline, pass->tick))
		return MAPPINGS_NONE;
	return slot;
}

static void context_fill(
	const struct pass *pass, uint32_t slot, struct api_allocation_context *context)
{
	const struct mappings *m = pass->burst.worker->mappings;
	const struct allocation *a = &m->allocations[slot];
	context->allocation_id = a->id;
	context->credential_tag = a->credential_tag;
	context->prefix_tag = a->prefix_tag;
	allocation_relayed(m, a, context->relayed);
	context->remaining_ms = ticks_left_ms(a->deadline, pass->burst.now, m->hz);
	context->flags = a->api_flags;
	context->worker = pass->burst.worker->id;
	memcpy(context->transaction, a->transaction, sizeof(context->transaction));
}

// Drops strangers' requests unread. A full token bucket admits a second's requests at once, and at
// the start of a flood their cost would overflow the receive queue.
static void shed(struct pass *pass)
{
	unsigned kept = 0;
	for (unsigned i = 0; i < pass->punt.count; i++) {
		const unsigned at = pass->punt.at[i];
		const struct headers *h = &pass->burst.headers[at];
		if (guard_knows(pass->burst.worker->guard, h->source, h->family))
			pass->punt.at[kept++] = (uint8_t)at;
		else if (!elsewhere_hand_off(pass, at))
			pass_drop(pass, at, DROP_punt_total);
	}
	pass->punt.count = kept;
}

void stage_punt(struct pass *pass)
{
	struct worker *worker = pass->burst.worker;
	// A burst of requests alone delays no call.
	if (worker->backlog && pass->punt.count < pass->burst.count &&
		guard_total_exceeded(worker->guard, pass->tick))
		shed(pass);
	// The stages before have looked at the first line only.
	for (unsigned i = 0; i < pass->punt.count; i++) {
		const struct headers *h = &pass->burst.headers[pass->punt.at[i]];
		guard_prefetch(worker->guard, h->source, h->family);
		for (unsigned line = 1; line <= LINES_AHEAD; line++)
			rte_prefetch0(pass_frame(pass, pass->punt.at[i]) + line * 64);
	}
	for (unsigned i = 0; i < pass->punt.count; i++) {
		unsigned at = pass->punt.at[i];
		const struct headers *h = &pass->burst.headers[at];
		const uint8_t *frame = pass_frame(pass, at);
		struct stun_message message;
		if (stun_parse(frame + h->payload_offset, h->payload_length, &message) < 0) {
			pass_drop(pass, at, DROP_stun_malformed);
			continue;
		}
		if (!datagram_checksum_right(frame, h)) {
			pass_drop(pass, at, DROP_bad_checksum);
			continue;
		}
		struct api_allocation_context context = {0};
		uint32_t slot = find(pass, at);
		if (slot != MAPPINGS_NONE)
			context_fill(pass, slot, &context);
		else if (elsewhere_hand_off(pass, at))
			continue;
		worker->stats.stage[STAGE_guard].packets++;
		enum guard_verdict verdict = guard_punt(
			worker->guard, h->source, h->family, slot != MAPPINGS_NONE, pass->tick);
		if (verdict != GUARD_ADMITS) {
			pass_drop(pass, at,
				verdict == GUARD_PREFIX_SPENT ? DROP_punt_budget : DROP_punt_total);
			continue;
		}
		if (slot != MAPPINGS_NONE && (message.method == STUN_CREATE_PERMISSION ||
						     message.method == STUN_CHANNEL_BIND))
			held_asks(pass, at, slot);
		worker_punt(worker, pass->burst.mbufs[at], h, pass->burst.port, &context);
	}
}
