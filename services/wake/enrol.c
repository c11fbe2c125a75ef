// SPDX-License-Identifier: BSD-3-Clause
// The routes by which a device leaves and removes its token. A test push carries a code, which is a
// keyed hash of the token and the registration's secret. The relay stores nothing until it is
// shown.
#include "services/wake/private.h"

#include "services/push/p256.h"

enum { HOUR_S = 3600, TESTS_AN_HOUR = 600, ADDRESSES_A_KIB = 4, TOKEN_KIB = 2 };

static void make_code(const struct server *server, const uint8_t *secret,
	const struct services_token *token, uint8_t out[static SERVICES_CODE_SIZE])
{
	uint8_t input[SERVICES_KEY_SIZE + SERVICES_TOKEN_MAX];
	const size_t size =
		services_token_build(input + SERVICES_KEY_SIZE, SERVICES_TOKEN_MAX, token);
	memcpy(input, secret, SERVICES_KEY_SIZE);
	wake_derive(server, "wake code", input, SERVICES_KEY_SIZE + size, out, SERVICES_CODE_SIZE);
	sodium_memzero(input, sizeof(input));
}

static bool has_code(const struct server *server, const struct services_wake_put *put,
	const struct services_token *token)
{
	uint8_t code[SERVICES_CODE_SIZE];
	make_code(server, put->secret, token, code);
	return sodium_memcmp(code, put->code, sizeof(code)) == 0;
}

void wake_check_key(const struct server *server, struct exchange *exchange)
{
	uint8_t answer[1 + P256_POINT_SIZE] = {SERVICES_WAKE_OK};
	if (!wake_is_served(server, exchange))
		return;
	if (exchange->size == P256_SECRET_SIZE && p256_multiply(answer + 1, exchange->body, NULL))
		wake_answer(exchange, answer, sizeof(answer));
	else
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
}

// ---- POST /v1/wake/test ----

void wake_check_test(const struct server *server, struct exchange *exchange)
{
	struct services_wake_test test;
	if (!wake_is_served(server, exchange))
		return;
	if (services_wake_test_parse(exchange->body, exchange->size, &test) != 0)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
	else if (!credit_good(server, exchange, test.credit))
		server_refuse(server, exchange, 401, SERVICES_CREDIT_WANTED, 0);
	else if (!push_serves(server->wake->push, &test.token))
		wake_answer_result(exchange, SERVICES_WAKE_NO_KEY);
	sodium_memzero(&test, sizeof(test));
}

// A blocked host gets the answer of a missing one, so the result names no internal host.
static void on_tested(void *context, struct push_outcome outcome)
{
	struct exchange *exchange = context;
	struct services_wake_test test;
	uint8_t code[SERVICES_CODE_SIZE], answer[SERVICES_WAKE_ANSWER_SIZE + SERVICES_REASON_MAX];
	size_t size = SERVICES_WAKE_ANSWER_SIZE;
	answer[0] = outcome.result == PUSH_accepted   ? SERVICES_WAKE_OK
		    : outcome.result == PUSH_gone     ? SERVICES_WAKE_GONE
		    : outcome.result == PUSH_rejected ? SERVICES_WAKE_REJECTED
						      : SERVICES_WAKE_LATER;
	services_wake_test_parse(exchange->body, exchange->size, &test);
	make_code(exchange->server, test.secret, &test.token, code);
	services_code_hash(answer + 1, code);
	// Release 0.3 ignores the hash in a longer answer. It needs none after the provider's
	// refusal.
	if (outcome.reason.status != 0)
		size += services_wake_reason_build(
			answer + size, SERVICES_REASON_MAX, &outcome.reason);
	wake_answer(exchange, answer, size);
}

void wake_run_test(struct server *server, struct exchange *exchange)
{
	struct wake *wake = server->wake;
	struct services_wake_test test;
	uint8_t code[SERVICES_CODE_SIZE];
	const uint64_t source = exchange->source;
	const uint32_t now = server_time();
	uint64_t wait_ms = HOUR_S * 1000;
	services_wake_test_parse(exchange->body, exchange->size, &test);
	if (!credit_take(server, exchange, test.credit, SERVICES_WAKE_EPOCHS / ADDRESSES_A_KIB,
		    ROOM_NONE))
		return;
	if (budget_used(&wake->tests, &source, sizeof(source), now) < TESTS_AN_HOUR)
		wait_ms = rations_take(&wake->rations,
			rations_id(&wake->rations, &test.token, PUSH_TEST), 1,
			uv_now(server->loop));
	if (wait_ms > 0) {
		wake->counters[WAKE_limited]++;
		server_refuse(server, exchange, 429, NATIVE_REFUSED_BUSY, (uint32_t)wait_ms);
		return;
	}
	budget_use(&wake->tests, &source, sizeof(source), now, now + HOUR_S, 1);
	make_code(server, test.secret, &test.token, code);
	if (!push_send(wake->push, &test.token, PUSH_TEST, code, on_tested, exchange)) {
		wake->counters[WAKE_full]++;
		on_tested(exchange, (struct push_outcome){.result = PUSH_paused});
	}
}

// ---- PUT /v1/wake ----

static void check_proofs(
	const struct server *server, struct exchange *exchange, const struct services_wake_put *put)
{
	struct services_proven proven = {0};
	unsigned reason = 0;
	services_proven_make(&proven, "PUT /v1/wake", server->settings.relay_key, exchange->body,
		(size_t)(put->proofs - exchange->body));
	for (size_t i = 0; i < put->count && reason == 0; i++) {
		const uint8_t *address = put->owned + i * SERVICES_OWNED_SIZE,
			      *key = address + EPOCH_ADDRESS_SIZE;
		if (!epoch_address_owned_by(address, key))
			reason = NATIVE_REFUSED_KEY;
		else if (!blinding_verify(put->proofs + i * BLINDING_SIGNATURE_SIZE, proven.message,
				 proven.size, key))
			reason = NATIVE_REFUSED_SIGNATURE;
	}
	if (reason != 0)
		server_refuse(server, exchange, 403, reason, 0);
}

void wake_check_put(const struct server *server, struct exchange *exchange)
{
	const uint32_t epoch = server_epoch(server);
	struct services_wake_put put;
	if (!wake_is_served(server, exchange))
		return;
	if (services_wake_put_parse(exchange->body, exchange->size, &put) != 0)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
	else if (!credit_cookie_good(server, put.cookie))
		server_refuse(server, exchange, 401, SERVICES_CREDIT_WANTED, 0);
	else if ((put.count > 0 || put.last) && put.month - services_month(epoch) > 1)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_EPOCH, epoch);
	else if (!has_code(server, &put, &put.token))
		wake_answer_result(exchange, SERVICES_WAKE_WRONG_CODE);
	else if (!push_serves(server->wake->push, &put.token))
		wake_answer_result(exchange, SERVICES_WAKE_NO_KEY);
	else
		check_proofs(server, exchange, &put);
	sodium_memzero(&put, sizeof(put));
}

static void on_written(void *context, int result)
{
	struct exchange *exchange = context;
	if (result == 0)
		wake_answer_result(exchange, SERVICES_WAKE_OK);
	else // the store's folder may be gone
		server_refuse_store(exchange->server, exchange, result == -ENOENT ? -EIO : result);
}

struct inquiry {
	struct wake_search search;
	struct exchange *exchange;
	bool is_at_last; // the token is there, and the search is for put.last
	enum services_wake_result state;
};

// Answers a query, with the reason if a push has failed since the last one.
static void answer_query(void *context, int result, const struct services_token *token)
{
	struct inquiry *inquiry = context;
	struct services_wake_reason reason = inquiry->search.reason;
	uint8_t answer[1 + SERVICES_REASON_MAX] = {inquiry->state};
	size_t size = 1;
	(void)result, (void)token;
	if (services_wake_reason_is_set(&reason)) {
		if (reason.status == 0) // the name would tell a blocked host from a missing one
			reason.name[0] = 0;
		size += services_wake_reason_build(answer + 1, SERVICES_REASON_MAX, &reason);
	}
	wake_answer(inquiry->exchange, answer, size);
	free(inquiry);
}

static void on_found(void *context, int result, const struct services_token *token)
{
	struct inquiry *inquiry = context;
	struct exchange *exchange = inquiry->exchange;
	const bool is_at_last = inquiry->is_at_last;
	struct services_wake_put put;
	services_wake_put_parse(exchange->body, exchange->size, &put);
	// The address may be another user's, so the answer tells nothing about its token.
	if (token ? !has_code(exchange->server, &put, token) : is_at_last && result == -EKEYREVOKED)
		result = -ENOENT;
	if (result == 0 && put.last && !is_at_last) {
		inquiry->is_at_last = true;
		directory_find_in_month(&inquiry->search, put.last, put.month);
		return;
	}
	if (result == 0 || result == -EKEYREVOKED) {
		inquiry->state = result == 0 ? SERVICES_WAKE_OK : SERVICES_WAKE_GONE;
		inquiry->search.found = answer_query;
		directory_take_reason(&inquiry->search, put.secret);
		return;
	}
	free(inquiry);
	if (result == -ENOENT)
		wake_answer_result(exchange, SERVICES_WAKE_UNKNOWN);
	else
		on_written(exchange, result);
}

static int inquire(struct exchange *exchange, const uint8_t *secret)
{
	struct inquiry *inquiry = malloc(sizeof(*inquiry));
	if (!inquiry)
		return -EAGAIN;
	*inquiry = (struct inquiry){
		.search = {.server = exchange->server, .found = on_found, .context = inquiry},
		.exchange = exchange};
	directory_find_secret(&inquiry->search, secret);
	return 0;
}

void wake_run_put(struct server *server, struct exchange *exchange)
{
	struct services_wake_put put;
	int result = 0;
	services_wake_put_parse(exchange->body, exchange->size, &put);
	if (put.count == 0)
		result = inquire(exchange, put.secret);
	else if (credit_take(server, exchange, NULL,
			 TOKEN_KIB + (uint32_t)put.count / ADDRESSES_A_KIB, ROOM_LETTERS))
		result = directory_put(server, &put, on_written, exchange);
	if (result != 0)
		on_written(exchange, result);
}

// ---- POST /v1/wake/remove ----

void wake_check_id(const struct server *server, struct exchange *exchange)
{
	if (wake_is_served(server, exchange) && exchange->size != SERVICES_KEY_SIZE)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
}

void wake_run_remove(struct server *server, struct exchange *exchange)
{
	if (!credit_take(server, exchange, NULL, TOKEN_KIB, ROOM_NONE))
		return;
	const int result = directory_remove(server, exchange->body, on_written, exchange);
	if (result != 0)
		on_written(exchange, result);
}
