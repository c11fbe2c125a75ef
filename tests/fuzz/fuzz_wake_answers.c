// SPDX-License-Identifier: BSD-3-Clause
// A relay with any clock gives any answers about waking. Held: the client's requests parse, its
// record stays readable, and no answer changes its token.
// Input: goal, phase, the relay's time 4, filed 4; for each answer: status, size, bytes.
//
// topic: mail
// inputs: 100
#include "endpoint/mail/mail_wake.h"
#include "endpoint/mail/private.h"
#include "tests/fuzz/demand.h"
#include "tests/unit/fixtures/memory_storage.h"

#include <sodium.h>

enum { HEAD = 10, ANSWERS_MAX = 6 };

static const uint8_t any[64] = {1};

static void check_request(const struct mail_request *request)
{
	struct services_wake_test test;
	struct services_wake_put put;

	DEMAND(request->size == SERVICES_KEY_SIZE ||
		services_wake_put_parse(request->body, request->size, &put) == 0 ||
		services_wake_test_parse(request->body, request->size, &test) == 0);
}

static void dialog(struct mail_waking *waking, const uint8_t *data, size_t size)
{
	static const unsigned statuses[] = {200, 0, 204, 401, 404, 409, 429, 507};
	static const struct mail_work *const works[] = {&mail_work_wake, NULL};
	struct mail *mail =
		mail_create(&(struct mail_owner){any, any, any}, &(struct mail_calls){0});
	const uint32_t now = 1800000000;
	uint8_t node[SERVICES_NODE_SIZE];
	struct mail_request request;

	services_node_build(node, sizeof(node),
		&(struct services_node){
			.offers = SERVICES_LETTERS | SERVICES_PREKEYS | SERVICES_WAKING,
			.time = wake_number(data + 2),
			.epoch_seconds = 3600,
			.epochs = 1,
			.cookie = any,
			.credit = any,
			.signer = any,
			.tls_key = any,
			.signature = any});
	mail_begin_dialog(mail, node, any, MAIL_OWN, NULL, now);
	mail->works = works;
	mail->waking = waking;
	mail->aged = true;
	for (size_t i = 0, at = HEAD;
		i < ANSWERS_MAX && at + 2 <= size && at + 2 + data[at + 1] <= size; i++) {
		if (mail_next(mail, NULL, now, &request) != MAIL_ASK)
			break;
		check_request(&request);
		mail_answer(mail, NULL, now, statuses[data[at] % 8], data + at + 2, data[at + 1],
			data[at] < 128);
		at += 2U + data[at + 1];
	}
	DEMAND(mail_trouble(mail) == MAIL_NO_TROUBLE);
	mail_free(mail);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct services_token token = {
		.platform = SERVICES_FCM, .app = "a", .device = "b"};
	static struct memory_storage memory;
	const struct br_storage storage = MEMORY_STORAGE(&memory);
	struct wake_state state;

	if (size < HEAD || sodium_init() < 0)
		return 0;
	struct mail_waking waking = {.storage = &storage, .goal = data[0] % WAKING_RING};
	wake_state_begin(&state);
	wake_state_subscribe(&state, data[0] < 128 ? &token : NULL);
	struct wake_relay *relay = wake_state_relay(&state, any);
	relay->phase = data[1] % (WAKE_REMOVED + 1);
	memcpy(relay->filed, data + 6, sizeof(relay->filed));
	const struct wake_state before = state;
	DEMAND(wake_state_close(&storage, &state, waking.error) == 0);
	dialog(&waking, data, size);
	DEMAND(wake_state_read(&storage, &state, waking.error) == 0);
	DEMAND(memcmp(state.token, before.token, sizeof(state.token)) == 0);
	memory_clear(&memory);
	return 0;
}
