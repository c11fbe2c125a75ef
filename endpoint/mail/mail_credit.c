// SPDX-License-Identifier: BSD-3-Clause
// See mail_credit.h.
#include "endpoint/mail/mail_credit.h"

#include "lib/wire/native.h"
#include "lib/wire/token.h"

#include <sodium.h>

#include <endian.h>
#include <string.h>

enum { PUZZLE_SLICE = 4096, PUZZLE_BITS_MAX = 24, KIB_OFFSET = 12 };

static void hold(struct mail_credit *credit, const uint8_t bytes[static SERVICES_CREDIT_SIZE])
{
	uint32_t kib;
	memcpy(credit->bytes, bytes, sizeof(credit->bytes));
	memcpy(&kib, bytes + KIB_OFFSET, sizeof(kib));
	credit->left_kib = be32toh(kib);
	credit->is_held = true;
}

void mail_credit_take_node(struct mail_credit *credit, const struct services_node *node)
{
	credit->admission = node->admission;
	credit->difficulty = node->difficulty;
	credit->solving = false;
	memcpy(credit->cookie, node->cookie, sizeof(credit->cookie));
	if (node->credit != NULL)
		hold(credit, node->credit);
}

// Returns the size of the purchase, or 0 if this slice has found no solution.
static size_t buy_by_puzzle(struct mail_credit *credit, const struct mail_calls *calls)
{
	const struct services_purchase purchase = {.cookie = credit->cookie,
		.kind = NATIVE_ADMISSION_PUZZLE,
		.solution = credit->solution};
	if (!credit->solving && calls->random != NULL)
		calls->random(calls->context, credit->solution, sizeof(credit->solution));
	else if (!credit->solving)
		randombytes_buf(credit->solution, sizeof(credit->solution));
	credit->solving = true;
	for (unsigned i = 0; i < PUZZLE_SLICE; i++) {
		if (services_puzzle_bits(credit->cookie, credit->solution) >= credit->difficulty)
			return services_purchase_build(
				credit->purchase, sizeof(credit->purchase), &purchase);
		sodium_increment(credit->solution, sizeof(credit->solution));
	}
	return 0;
}

// Returns the size of the purchase, or 0 without a token.
static size_t buy_by_token(struct mail_credit *credit, const struct mail_calls *calls)
{
	struct services_purchase purchase = {
		.cookie = credit->cookie, .kind = NATIVE_ADMISSION_TOKEN};
	struct endpoint_token *token = &credit->token;
	struct voprf_output output;
	uint8_t key[TOKEN_KEY_SIZE];
	credit->repeats_token = credit->keeps_token;
	credit->keeps_token = false;
	if (!credit->repeats_token &&
		(calls->token == NULL || !calls->token(calls->token_context, token)))
		return 0;
	purchase.key_id = token->key_id;
	purchase.nonce = token->nonce;
	const size_t size =
		services_purchase_build(credit->purchase, sizeof(credit->purchase), &purchase);
	memcpy(output.bytes, token->output, sizeof(output.bytes));
	token_key(key, &output);
	token_mac(credit->purchase + SERVICES_TOKEN_COVERED, key, credit->purchase,
		SERVICES_TOKEN_COVERED);
	sodium_memzero(&output, sizeof(output));
	sodium_memzero(key, sizeof(key));
	return size;
}

enum mail_step mail_credit_buy(struct mail_credit *credit, const struct mail_calls *calls,
	struct mail_request *request, enum mail_trouble *trouble)
{
	const bool by_token = credit->admission == NATIVE_ADMISSION_TOKEN;
	*request = (struct mail_request){
		.method = "POST", .path = "/v1/credit", .body = credit->purchase};
	if (!by_token && credit->difficulty <= PUZZLE_BITS_MAX) {
		request->size = buy_by_puzzle(credit, calls);
		return request->size > 0 ? MAIL_ASK : MAIL_AGAIN;
	}
	if (by_token)
		request->size = buy_by_token(credit, calls);
	if (request->size > 0)
		return MAIL_ASK;
	*trouble = by_token ? MAIL_TOKEN_WANTED : MAIL_PUZZLE;
	return MAIL_FAILED;
}

void mail_credit_bought(
	struct mail_credit *credit, unsigned status, const uint8_t *body, size_t size)
{
	credit->solving = false;
	credit->keeps_token = credit->admission == NATIVE_ADMISSION_TOKEN &&
			      (status == 401 || status == 429 || status == 503);
	if (!credit->keeps_token)
		sodium_memzero(&credit->token, sizeof(credit->token));
	if (status == 200 && size == SERVICES_CREDIT_SIZE)
		hold(credit, body);
}

struct mail_wallet *mail_wallet_at(
	struct mail_wallet *wallet, const uint8_t relay_key[static MAIL_KEY_SIZE])
{
	if (memcmp(wallet->relay_key, relay_key, MAIL_KEY_SIZE) != 0)
		wallet->own = wallet->forwarding = (struct mail_credit){0};
	memcpy(wallet->relay_key, relay_key, MAIL_KEY_SIZE);
	return wallet;
}

bool mail_wallet_use_item(struct mail_wallet *wallet, uint32_t item)
{
	for (size_t i = 0; i < MAIL_WALLET_ITEMS; i++)
		if (wallet->used_items[i] == item)
			return false;
	wallet->used_items[wallet->used_count++ % MAIL_WALLET_ITEMS] = item;
	return true;
}
