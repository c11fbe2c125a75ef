// SPDX-License-Identifier: BSD-3-Clause
// Lets the owner of a phone decide which relays get its tokens. Not installed.
#pragma once

#include "endpoint/phone/phone.h"

typedef bool phone_token_at(
	void *context, const struct phone_relay *relay, struct endpoint_token *out);

// Calls `take` instead of phone_config.token for relays that are not in phone_config.relays.
void phone_limit_tokens(struct phone *phone, phone_token_at *take);
