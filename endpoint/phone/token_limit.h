// SPDX-License-Identifier: BSD-3-Clause
// Lets the program decide at which relays a phone spends admission tokens. This header is not
// installed.
#pragma once

#include "endpoint/phone/phone.h"

typedef bool phone_token_at(
	void *context, const struct phone_relay *relay, struct endpoint_token *out);

// Makes the phone get its tokens for other users' relays from `take`. phone_config.token then
// supplies tokens only for the relays in phone_config.relays.
void phone_limit_tokens(struct phone *phone, phone_token_at *take);
