// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a series of messages, each behind its size 2 and a step 1. A relay reads each as a
// FORWARD and as a sealed request; a client reads it as its relay's answer. Held: a FORWARD is
// built again to the same bytes, a flow sends only its own bytes, and no answer passes for the
// target's.
//
// topic: services
#include "services/forward_flow.h"
#include "endpoint/mail/mail_forward.h"
#include "lib/wire/sealed.h"
#include "tests/fuzz/demand.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

static const uint8_t request[100 * FORWARD_PIECE + 1];

static void as_relay(struct forward_flow *flow, struct forward_assembly *assembly,
	const uint8_t *data, size_t size, uint64_t now_ms)
{
	uint8_t again[FORWARD_MAX];
	struct trunk_forward message;
	while (forward_flow_next(flow, now_ms, &message))
		DEMAND(message.bytes == request + (size_t)message.number * FORWARD_PIECE &&
			trunk_forward_build(again, sizeof(again), &message) > 0);
	if (trunk_forward_parse(data, size, &message) != 0)
		return;
	DEMAND(trunk_forward_build(again, sizeof(again), &message) == size &&
		memcmp(again, data, size) == 0);
	if (message.kind == FORWARD_REQUEST)
		(void)forward_assembly_add(assembly, &message, SERVICES_FORWARD_MAX);
	else
		forward_flow_take(flow, &message, now_ms);
}

static void as_client(struct mail_forward *forward, const uint8_t *data, size_t size, unsigned step)
{
	static const unsigned statuses[] = {200, 502, 401, 429};
	unsigned status = statuses[step % 4];
	struct mail_request next;
	enum forward_result result;
	DEMAND(mail_forward_next(forward, &next, &result) == MAIL_ASK);
	result = mail_forward_answer(forward, 0, 0, &status, &data, &size);
	DEMAND(result != FORWARD_READY && result != FORWARD_ANSWERED);
}

static void as_sealed(const uint8_t *data, size_t size)
{
	static const struct sealed_key key = {.secret = {8}};
	static struct sealed_answer answer;
	struct hpke_context context = {0};
	uint8_t *plain = malloc(size + 1);
	DEMAND(sealed_request_open(&context, &key, data, size, plain) != 0 ||
		size == SEALED_GREETING_SIZE);
	DEMAND(sealed_answer_open(&context, data, size, &answer) != 0);
	free(plain);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	return sodium_init() < 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct mail_forward *forward;
	static struct mail_credit credit;
	struct forward_flow flow;
	struct forward_assembly assembly = {0};
	uint64_t now_ms = 0;
	if (forward == NULL)
		forward = mail_forward_create(request, true, &credit, &(struct mail_calls){0});
	mail_forward_begin(forward, request, request);
	forward_flow_begin(&flow, request, sizeof(request), now_ms);
	as_sealed(data, size);
	for (size_t at = 0, count = 0; at + 3 <= size; count++) {
		const size_t told = (size_t)data[at] << 8 | data[at + 1], left = size - at - 3;
		const size_t length = told < left ? told : left;
		now_ms += data[at + 2];
		as_relay(&flow, &assembly, data + at + 3, length, now_ms);
		if (count < 4) // each costs a key pair
			as_client(forward, data + at + 3, length, data[at + 2]);
		at += 3 + length;
	}
	free(flow.answer.bytes);
	free(assembly.bytes);
	return 0;
}
