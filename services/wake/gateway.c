// SPDX-License-Identifier: BSD-3-Clause
// The gateway: a Web Push server whose endpoints stand for APNs and FCM tokens. It stores nothing.
// An endpoint's path is the sealed token, and the subscription's keys derive from that path.
#include "services/wake/private.h"

#include "services/push/ece.h"
#include "lib/wire/base64.h"
#include "lib/wire/subscription.h"

#include <strings.h>

enum {
	NONCE = crypto_secretbox_NONCEBYTES,
	OVERHEAD = NONCE + crypto_secretbox_MACBYTES,
	SEALED_MAX = OVERHEAD + 704,
	VARIANT = sodium_base64_VARIANT_URLSAFE_NO_PADDING,
	PATH_SIZE = SEALED_MAX / 3 * 4 + 4,
	TEXT_LENGTH = 2 * SERVICES_CODE_SIZE,
	SENDERS = 2, // the relays of a card
	RETRY_GAP_MS = 5000,
	POLL_S = 60, // the longest Retry-After for a fault that a reload may end
};

// The same token gets the same path, so an app can ask at each start.
static void seal(const struct server *server, const struct services_token *token,
	char path[static PATH_SIZE])
{
	uint8_t key[crypto_secretbox_KEYBYTES], sealed[SEALED_MAX], *plain = sealed + OVERHEAD;
	const size_t size = services_token_build(plain, SEALED_MAX - OVERHEAD, token);
	wake_derive(server, "gateway seal", "", 0, key, sizeof(key));
	wake_derive(server, "gateway nonce", plain, size, sealed, NONCE);
	crypto_secretbox_easy(sealed + NONCE, plain, size, sealed, key);
	sodium_memzero(key, sizeof(key));
	sodium_bin2base64(path, PATH_SIZE, sealed, OVERHEAD + size, VARIANT);
}

static bool unseal(const struct server *server, const char *path, struct services_token *token)
{
	uint8_t key[crypto_secretbox_KEYBYTES], sealed[SEALED_MAX], *plain = sealed + OVERHEAD;
	size_t size;
	wake_derive(server, "gateway seal", "", 0, key, sizeof(key));
	const bool ok =
		base64_decode(path, strlen(path), VARIANT, sealed, sizeof(sealed), &size) &&
		size > OVERHEAD &&
		crypto_secretbox_open_easy(plain, sealed + NONCE, size - NONCE, sealed, key) == 0 &&
		services_token_parse(plain, size - OVERHEAD, token) == 0;
	sodium_memzero(key, sizeof(key));
	sodium_memzero(sealed, sizeof(sealed));
	return ok;
}

static void derive_keys(const struct server *server, const char *path, struct ece_receiver *out)
{
	wake_derive(server, "gateway keys", path, strlen(path), out, sizeof(*out));
	out->secret[0] &= 0x7F; // below the order of the curve
}

static bool is_gateway(const struct server *server)
{
	return server->wake && server->wake->config.gateway[0];
}

// ---- POST /v1/wake/endpoint ----

static void explain(struct exchange *exchange, unsigned status, const char *text)
{
	char *body = strdup(text);
	exchange_answer(exchange, status, (uint8_t *)body, body ? strlen(body) : 0);
}

static void subscribe(
	const struct server *server, struct exchange *exchange, const struct services_token *token)
{
	char path[PATH_SIZE], p256dh[88], auth[24], answer[PATH_SIZE + 384];
	uint8_t point[P256_POINT_SIZE] = {0};
	struct ece_receiver keys;
	seal(server, token, path);
	derive_keys(server, path, &keys);
	const bool ok = p256_multiply(point, keys.secret, NULL);
	snprintf(answer, sizeof(answer),
		"{\"endpoint\":\"%s" GATEWAY_PATH
		"%s\",\"keys\":{\"p256dh\":\"%s\",\"auth\":\"%s\"},\"calls\":%s}",
		server->wake->config.gateway, path,
		sodium_bin2base64(p256dh, sizeof(p256dh), point, sizeof(point), VARIANT),
		sodium_bin2base64(auth, sizeof(auth), keys.auth, sizeof(keys.auth), VARIANT),
		token->takes_calls ? "true" : "false");
	sodium_memzero(&keys, sizeof(keys));
	explain(exchange, ok ? 200 : 503,
		ok ? answer : "the gateway is out of memory: try again later");
}

void gateway_check_endpoint(const struct server *server, struct exchange *exchange)
{
	struct services_token token;
	if (!is_gateway(server)) {
		explain(exchange, 404,
			"this relay is not a push gateway: set [push] enabled and gateway");
		return;
	}
	const char *fault =
		subscription_parse((const char *)exchange->body, exchange->size, &token);
	if (fault)
		explain(exchange, 400, fault);
	else if (token.platform == SERVICES_WEB_PUSH || !push_serves(server->wake->push, &token))
		explain(exchange, 400,
			"the gateway has no key for this app: add it to [push] apns or fcm");
	else
		subscribe(server, exchange, &token);
	sodium_memzero(&token, sizeof(token));
}

// ---- POST /v1/push/PATH ----

// Replaces the beginning of the body by its payload.
static bool decrypt(const struct server *server, struct exchange *exchange, const char *path)
{
	uint8_t text[ECE_PLAIN_MAX];
	struct ece_receiver keys;
	derive_keys(server, path, &keys);
	const bool ok = exchange->size == ECE_OVERHEAD + TEXT_LENGTH &&
			ece_open(text, exchange->body, exchange->size, &keys) &&
			sodium_hex2bin(exchange->body, SERVICES_CODE_SIZE, (char *)text,
				TEXT_LENGTH, NULL, NULL, NULL) == 0;
	sodium_memzero(&keys, sizeof(keys));
	return ok;
}

static enum push_kind kind_of(const struct exchange *exchange, const struct services_token *token)
{
	const char *urgency = exchange_header(exchange, "Urgency");
	if (token->takes_calls && urgency && strcasecmp(urgency, "high") == 0)
		return PUSH_CALL;
	return exchange_header(exchange, "Topic") ? PUSH_LETTER : PUSH_TEST;
}

// A mistake in the configuration gets 503, because relays delete a token after 404.
void gateway_check_push(const struct server *server, struct exchange *exchange)
{
	const char *path = exchange->path + strlen(GATEWAY_PATH);
	struct services_token token;
	if (!unseal(server, path, &token)) {
		exchange_answer(exchange, 404, NULL, 0);
	} else if (!is_gateway(server) || !push_serves(server->wake->push, &token)) {
		exchange->retry_ms = POLL_S * 1000;
		exchange_answer(exchange, 503, NULL, 0);
	} else if (!decrypt(server, exchange, path)) {
		exchange_answer(exchange, 400, NULL, 0);
	} else {
		exchange->body[SERVICES_CODE_SIZE] = (uint8_t)kind_of(exchange, &token);
	}
	sodium_memzero(&token, sizeof(token));
}

static void answer_push(struct exchange *exchange, struct push_outcome outcome)
{
	static const unsigned statuses[PUSH_RESULT_COUNT] = {[PUSH_accepted] = 201,
		[PUSH_gone] = 410,
		[PUSH_throttled] = 429,
		[PUSH_failed] = 503,
		[PUSH_rejected] = 400,
		[PUSH_blocked] = 503,
		[PUSH_paused] = 503};
	// The token for letters may outlive that for calls.
	if (outcome.result == PUSH_gone && exchange->body[SERVICES_CODE_SIZE] == PUSH_CALL)
		outcome.result = PUSH_rejected;
	exchange->retry_ms = outcome.after_s * 1000;
	if (outcome.reason.status == 0) {
		exchange_answer(exchange, statuses[outcome.result], NULL, 0);
		return;
	}
	char text[SERVICES_REASON_TEXT_SIZE + 32];
	snprintf(text, sizeof(text), "{\"reason\":\"%s\",\"status\":%u}", outcome.reason.name,
		outcome.reason.status);
	explain(exchange, statuses[outcome.result], text);
}

// Returns the limits of a push that gateway_check_push has passed, and writes its token.
static struct ration_id find_limits(
	const struct server *server, const struct exchange *exchange, struct services_token *token)
{
	(void)unseal(server, exchange->path + strlen(GATEWAY_PATH), token);
	return rations_id(&server->wake->rations, token, exchange->body[SERVICES_CODE_SIZE]);
}

static void on_pushed(void *context, struct push_outcome outcome)
{
	struct exchange *exchange = context;
	struct server *server = exchange->server;
	// The sender retries. That must use up neither the few background pushes, nor any limit
	// while the app is paused.
	if (outcome.result == PUSH_failed || outcome.result == PUSH_paused) {
		struct services_token token = {0};
		const struct ration_id ration = find_limits(server, exchange, &token);
		if (outcome.is_app_paused)
			rations_return(&server->wake->rations, ration, 0);
		else if (rations_are_background(ration))
			rations_return(&server->wake->rations, ration,
				uv_now(server->loop) + RETRY_GAP_MS);
	}
	if (outcome.is_app_paused && outcome.result == PUSH_paused) {
		credit_refund(server, exchange, NULL, 1);
		outcome.after_s = outcome.after_s < POLL_S ? outcome.after_s : POLL_S;
	} else if (outcome.is_app_paused && outcome.after_s == 0 &&
		   exchange->body[SERVICES_CODE_SIZE] != PUSH_CALL) {
		outcome.after_s = RETRY_GAP_MS / 1000; // keeps the sender from backing off
	}
	answer_push(exchange, outcome);
}

void gateway_run_push(struct server *server, struct exchange *exchange)
{
	enum push_kind kind = exchange->body[SERVICES_CODE_SIZE];
	const uint64_t now_ms = uv_now(server->loop);
	struct wake *wake = server->wake;
	struct services_token token = {0};
	if (!credit_take(server, exchange, NULL, 1, ROOM_NONE))
		return;
	const struct ration_id ration = find_limits(server, exchange, &token);
	const uint64_t ms = rations_take(&wake->rations, ration, SENDERS, now_ms);
	if (ms > 0) {
		// Honest relays exceed Apple's limit, because they cannot see the platform.
		wake->counters[rations_are_background(ration) ? WAKE_merged : WAKE_limited]++;
		answer_push(exchange, (struct push_outcome){.result = PUSH_throttled,
					      .after_s = (uint32_t)(ms / 1000 + 1)});
		return;
	}
	if (kind == PUSH_LETTER)
		kind = rations_letter_kind(&wake->rations, &token, now_ms);
	if (!push_send(wake->push, &token, kind, exchange->body, on_pushed, exchange)) {
		wake->counters[WAKE_full]++;
		on_pushed(exchange, (struct push_outcome){.result = PUSH_paused});
	}
}
