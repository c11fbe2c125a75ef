// SPDX-License-Identifier: BSD-3-Clause
// See probe_letter.h.
#include "front/probe_letter.h"

#include <string.h>

#define PULL "POST /v1/letters/pull"

// All machines read the same queues, so that they notice a shared fault together.
enum { QUEUES = 64, LETTER_S = 10, PULLED_MOST = 3, SHARE_USED_MS = 60000 };

void probe_letter_begin(struct probe_letter *probe, struct probe_stream *stream)
{
	probe->step = PROBE_LETTER_NODE;
	probe_stream_ask(stream, "GET /v1/node", NULL, 0);
}

static void take_node(
	struct probe_letter *probe, const struct site_plan *plan, const struct services_node *node)
{
	probe->epoch = epoch_at(node->time, node->epoch_seconds);
	memcpy(probe->cookie, node->cookie, sizeof(probe->cookie));
	blinding_secret_expand(&probe->secret, plan->queue_seed);
	blinding_secret_public(probe->key, &probe->secret);
}

static void address_of(const struct probe_letter *probe, const struct site_plan *plan,
	unsigned queue, uint8_t out[static EPOCH_ADDRESS_SIZE])
{
	epoch_address(out, plan->relay_key, probe->key,
		probe->set * QUEUES + (probe->failures + queue) % QUEUES);
}

static void put(struct probe_letter *probe, const struct site_plan *plan, uint32_t time_s,
	struct probe_stream *stream)
{
	uint8_t address[EPOCH_ADDRESS_SIZE], body[sizeof(stream->request)];
	address_of(probe, plan, 0, address);
	const uint32_t letter[256] = {time_s / LETTER_S};
	const struct services_put request = {.credit = plan->credit,
		.count = 1,
		.letters = {{.address = address, .bytes = (const uint8_t *)letter}}};
	probe->step = PROBE_LETTER_PUT;
	probe_stream_ask(
		stream, "POST /v1/letters", body, services_put_build(body, sizeof(body), &request));
}

// Fetches letters, or deletes those up to `seen` if that is not 0.
static void pull(struct probe_letter *probe, const struct site_plan *plan, uint64_t seen,
	struct probe_stream *stream)
{
	struct services_pull request = {.cookie = probe->cookie,
		.count = probe->is_wide ? QUEUES : 1,
		.most = seen ? 0 : PULLED_MOST};
	struct services_proven proven;
	uint8_t addresses[QUEUES][EPOCH_ADDRESS_SIZE], body[sizeof(stream->request)];
	uint8_t proof[BLINDING_SIGNATURE_SIZE];
	for (unsigned i = 0; i < request.count; i++) {
		address_of(probe, plan, i, addresses[i]);
		request.queues[i] =
			(struct services_queue){probe->epoch, addresses[i], probe->key, seen};
	}
	const size_t size = services_pull_build(body, sizeof(body), &request);
	const size_t covered = size - request.count * sizeof(proof);
	probe->step = seen || probe->is_wide ? PROBE_LETTER_LAST : PROBE_LETTER_PULL;
	services_proven_make(&proven, PULL, plan->relay_key, body, covered);
	blinding_sign(proof, proven.message, proven.size, &probe->secret, probe->key);
	for (size_t at = covered; at < size; at += sizeof(proof))
		memcpy(body + at, proof, sizeof(proof));
	probe_stream_ask(stream, PULL, body, size);
}

// Returns true if the probe's own network has used its daily share. Other clients are served then.
static bool is_over_share(const struct probe_answer *answer)
{
	struct services_error error;
	return answer->status == 429 &&
	       services_error_parse(answer->body, answer->size, &error) == 0 &&
	       error.detail >= SHARE_USED_MS;
}

enum probe_outcome probe_letter_take(struct probe_letter *probe, const struct site_plan *plan,
	const struct probe_answer *answer, struct probe_stream *stream)
{
	struct services_node node;
	struct services_pulled pulled;
	if (answer->status != 200 && !(probe->step == PROBE_LETTER_PUT && is_over_share(answer)))
		return PROBE_FAILED;
	switch (probe->step) {
	case PROBE_LETTER_NODE:
		if (services_node_parse(answer->body, answer->size, &node) != 0 ||
			node.epoch_seconds == 0)
			return PROBE_FAILED;
		take_node(probe, plan, &node);
		if (probe->is_wide)
			pull(probe, plan, 0, stream);
		else
			put(probe, plan, node.time, stream);
		return PROBE_RUNS;
	case PROBE_LETTER_PUT:
		pull(probe, plan, 0, stream);
		return PROBE_RUNS;
	case PROBE_LETTER_PULL:
		if (services_pulled_parse(answer->body, answer->size, &pulled) != 0)
			return PROBE_FAILED;
		if (pulled.count == 0)
			return PROBE_PASSED;
		pull(probe, plan, pulled.letters[pulled.count - 1].number, stream);
		return PROBE_RUNS;
	default:
		return PROBE_PASSED;
	}
}
