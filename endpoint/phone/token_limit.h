// SPDX-License-Identifier: BSD-3-Clause
// Lets the application decide at which relays to spend admission tokens. A token is a single-use
// proof that a client may use a relay. The tokens are spent by a phone, the object that runs all
// calls of one user. This header is not installed.
#pragma once

#include "endpoint/phone/phone.h"

// Writes a token for `relay` to *out and returns true. Returns false to spend no token there.
typedef bool phone_token_at(
	void *context, const struct phone_relay *relay, struct endpoint_token *out);

// Makes the phone call `take` when it needs a token for another user's relay. For the user's own
// relays (phone_config.relays), the phone still calls phone_config.token.
void phone_limit_tokens(struct phone *phone, phone_token_at *take);
