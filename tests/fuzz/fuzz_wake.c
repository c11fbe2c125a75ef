// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a body of waking, a subscription, a push to the gateway, a provider's answer, a key
// file, and the client's record. Held: an accepted body is the same bytes when it is built again,
// and no accepted text can break a header or a JSON string.
//
// topic: services
#include "services/push/ece.h"
#include "services/push/private.h"
#include "endpoint/mail/wake_state.h"
#include "lib/crypto/blake3.h"
#include "lib/wire/subscription.h"
#include "tests/fuzz/demand.h"

#include <sodium.h>

static uint8_t built[SERVICES_WAKE_MAX];

#define ROUND_TRIP(name)                                                                           \
	do {                                                                                       \
		struct services_##name parsed;                                                     \
		if (services_##name##_parse(data, size, &parsed) == 0)                             \
			DEMAND(services_##name##_build(built, sizeof(built), &parsed) == size &&   \
				memcmp(built, data, size) == 0);                                   \
	} while (0)

static void as_token(const uint8_t *data, size_t size)
{
	struct services_token token;
	char origin[PUSH_ORIGIN_SIZE];
	if (services_token_parse(data, size, &token) != 0 &&
		subscription_parse((const char *)data, size, &token) != NULL)
		return;
	DEMAND(services_token_build(built, SERVICES_TOKEN_MAX, &token) > 0);
	DEMAND(!strpbrk(token.device, "\r\n \"\\") && !strpbrk(token.app, "\r\n \"\\/"));
	(void)push_web_origin(token.device, origin);
}

static void as_json(const char *text)
{
	json_t *body = json_loads(text, 0, NULL);
	struct push_answer answer = {.status = 200, .body = body};
	struct push_app app = {0};
	push_fcm_take_login(&app, &answer);
	DEMAND(!strpbrk(app.bearer, "\r\n "));
	answer.status = 403;
	DEMAND(push_apns.judge(&answer).outcome.result != PUSH_accepted);
	DEMAND(push_fcm.judge(&answer).outcome.result != PUSH_accepted);
	for (int is_gateway = 0; is_gateway <= 1; is_gateway++) {
		const struct services_wake_reason reason =
			push_failure_of_answer(&answer, is_gateway);
		DEMAND(services_wake_reason_build(built, SERVICES_REASON_MAX, &reason) > 0);
	}
	(void)push_fcm_read_account(&app, text);
	jwt_key_free(&app.key);
	json_decref(app.account);
	json_decref(body);
}

static int read_record(void *context, const char *name, void **data, size_t *size)
{
	(void)name;
	*size = sizeof(struct wake_state);
	*data = malloc(*size);
	DEMAND(*data);
	memcpy(*data, context, *size);
	return 0;
}

static void as_record(const uint8_t *data, size_t size)
{
	struct wake_state stored = {0}, state;
	const struct br_storage storage = {.context = &stored, .read = read_record};
	char error[RECORD_ERROR_SIZE];
	memcpy(&stored, data, size < sizeof(stored) ? size : sizeof(stored));
	blake3_hash(&stored, offsetof(struct wake_state, checksum), stored.checksum);
	if (wake_state_read(&storage, &state, error) != 0)
		return;
	as_token(state.token, wake_number(state.token_size));
	wake_state_hear(&state, stored.vapid);
	DEMAND(memcmp(wake_state_relay(&state, stored.vapid)->key, stored.vapid, 32) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size);
	DEMAND(text && sodium_init() >= 0);
	ROUND_TRIP(token);
	ROUND_TRIP(wake_test);
	ROUND_TRIP(wake_put);
	ROUND_TRIP(wake_reason);
	ROUND_TRIP(wake_remind);
	as_token(data, size);
	as_json(text);
	as_record(data, size);
	DEMAND(!ece_open(built, data, size, &(struct ece_receiver){.secret = {1}}));
	free(text);
	return 0;
}
