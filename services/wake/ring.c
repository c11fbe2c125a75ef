// SPDX-License-Identifier: BSD-3-Clause
// POST /v1/wake: a caller has found no lease for an address. The answer does not wait for the push.
#include "services/wake/private.h"

struct ring {
	struct wake_search search;
	struct exchange *exchange; // until the token is found
	struct ration_id ration;
	bool has_own_token; // APNs: if it is gone, the token for letters stays
};

static void on_pushed(void *context, struct push_outcome outcome)
{
	struct ring *ring = context;
	const struct server *server = ring->search.server;
	if (outcome.result != PUSH_accepted && services_wake_reason_is_set(&outcome.reason))
		directory_put_reason(&ring->search, &outcome.reason);
	if (outcome.result == PUSH_gone && !ring->has_own_token)
		directory_revoke(&ring->search);
	else if (outcome.after_s > 0)
		rations_return(&server->wake->rations, ring->ration,
			outcome.is_app_paused
				? 0
				: uv_now(server->loop) + outcome.after_s * UINT64_C(1000));
	free(ring);
}

static void on_found(void *context, int result, const struct services_token *token)
{
	struct ring *ring = context;
	const struct server *server = ring->search.server;
	struct wake *wake = server->wake;
	if (result != 0 || !token->takes_calls) {
		const bool is_certain = result == 0 || result == -ENOENT || result == -EKEYREVOKED;
		wake_answer_result(
			ring->exchange, is_certain ? SERVICES_WAKE_UNKNOWN : SERVICES_WAKE_LATER);
		free(ring);
		return;
	}
	ring->has_own_token = token->platform == SERVICES_APNS;
	ring->ration = rations_id(&wake->rations, token, PUSH_CALL);
	const uint64_t ms = rations_take(&wake->rations, ring->ration, 1, uv_now(server->loop));
	if (ms == 0 && push_send(wake->push, token, PUSH_CALL, NULL, on_pushed, ring)) {
		wake_answer_result(ring->exchange, SERVICES_WAKE_OK);
		return;
	}
	const bool is_merged = ms > 0 && ms <= RATIONS_CALL_GAP_MS;
	wake->counters[is_merged ? WAKE_merged : ms > 0 ? WAKE_limited : WAKE_full]++;
	wake_answer_result(ring->exchange, is_merged ? SERVICES_WAKE_OK : SERVICES_WAKE_LATER);
	free(ring);
}

void wake_run_call(struct server *server, struct exchange *exchange)
{
	if (!credit_take(server, exchange, NULL, 1, ROOM_NONE))
		return;
	struct ring *ring = malloc(sizeof(*ring));
	if (!ring) {
		wake_answer_result(exchange, SERVICES_WAKE_LATER);
		return;
	}
	*ring = (struct ring){.search = {.server = server, .found = on_found, .context = ring},
		.exchange = exchange};
	directory_find_address(&ring->search, exchange->body);
}
