// SPDX-License-Identifier: BSD-3-Clause
// The cookie and the credit of one relay, and the purchase of a credit. No I/O.
#pragma once

#include "endpoint/mail/mail.h"

struct mail_credit {
	bool is_held;
	uint8_t cookie[SERVICES_COOKIE_SIZE], bytes[SERVICES_CREDIT_SIZE];
	uint32_t left_kib; // at first; the caller may count it down
	uint8_t admission, difficulty;
	bool solving;
	uint8_t purchase[SERVICES_TOKEN_COVERED + SERVICES_MAC_SIZE];
	uint8_t solution[SERVICES_SOLUTION_SIZE];
};

// Takes the cookie, the price, and a free credit if there is one. A held credit stays otherwise.
void mail_credit_take_node(struct mail_credit *credit, const struct services_node *node);
// Makes the request that buys a credit, with `random` and `token` of calls. Returns MAIL_ASK,
// MAIL_AGAIN while it solves a puzzle, or MAIL_FAILED and the trouble.
enum mail_step mail_credit_buy(struct mail_credit *credit, const struct mail_calls *calls,
	struct mail_request *request, enum mail_trouble *trouble);
// Takes the answer to that request.
void mail_credit_bought(
	struct mail_credit *credit, unsigned status, const uint8_t *body, size_t size);
