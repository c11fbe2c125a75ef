// SPDX-License-Identifier: BSD-3-Clause
// Obtains a credit: a prepaid allowance that a client spends on its requests to one relay. The
// relay gives it for free, for a proof of work, or for a single-use admission token. The module
// does no I/O.
//
// The module also stores the relay's cookie, a short-lived value that some requests must echo.
#pragma once

#include "endpoint/mail/mail.h"

struct mail_credit {
	bool is_held;
	uint8_t cookie[SERVICES_COOKIE_SIZE], bytes[SERVICES_CREDIT_SIZE];
	// The credit's allowance in KiB, set when the credit is obtained. The caller may subtract
	// what it spends.
	uint32_t left_kib;
	uint8_t admission, difficulty;
	bool solving;
	// If the relay temporarily refuses to sell a credit, we retry with the same admission
	// token.
	// - keeps_token: the next purchase request will reuse `token`.
	// - repeats_token: the current purchase request reuses `token`.
	bool keeps_token, repeats_token;
	struct endpoint_token token;
	uint8_t purchase[SERVICES_TOKEN_COVERED + SERVICES_MAC_SIZE];
	uint8_t solution[SERVICES_SOLUTION_SIZE];
};

enum { MAIL_WALLET_ITEMS = 1024 };

// The credits (upload allowances) that a client has bought at one of its relays. The client keeps
// them between connections, because each costs an admission token or a proof of work.
struct mail_wallet {
	uint8_t relay_key[MAIL_KEY_SIZE];
	struct mail_credit own, forwarding;
	// A ring buffer with the ids of the one-time prekeys (recipients' single-use public keys)
	// that we have used. It prevents reuse, because a relay may return the same key again for
	// up to a minute.
	uint32_t used_items[MAIL_WALLET_ITEMS], used_count;
};

// Prepares the wallet for the relay with this key: empties it if it holds another relay's credits.
// Returns `wallet`.
struct mail_wallet *mail_wallet_at(
	struct mail_wallet *wallet, const uint8_t relay_key[static MAIL_KEY_SIZE]);
// Marks a recipient's single-use public key (one-time prekey) as used. `item` is the key's id.
// Returns false if the key was already marked.
bool mail_wallet_use_item(struct mail_wallet *wallet, uint32_t item);
// Makes `mail` pay for its requests from `wallet`, and store newly bought credits there. Call it
// after mail_begin_dialog. The wallet is not copied, and must stay valid.
void mail_use_wallet(struct mail *mail, struct mail_wallet *wallet);

// Stores the relay's cookie and its price for a credit in *credit. `node` is the relay's answer to
// GET /v1/node. If that answer includes a free credit, the free credit replaces ours.
void mail_credit_take_node(struct mail_credit *credit, const struct services_node *node);
// Builds the request that buys a credit, using calls->random and calls->token. Returns MAIL_ASK if
// the request is ready, or MAIL_AGAIN while the proof of work is unfinished. Returns MAIL_FAILED
// with the cause in *trouble.
enum mail_step mail_credit_buy(struct mail_credit *credit, const struct mail_calls *calls,
	struct mail_request *request, enum mail_trouble *trouble);
// Handles the relay's answer to the request of mail_credit_buy, which may be a refusal.
void mail_credit_bought(
	struct mail_credit *credit, unsigned status, const uint8_t *body, size_t size);
