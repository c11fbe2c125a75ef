// SPDX-License-Identifier: BSD-3-Clause
// Tokens in a file (endpoint/tokens.h): one is taken out and the shorter file is on the disk before
// the token is used, so that none is shown twice whatever happens.
#pragma once

#include "endpoint/phone/phone.h"

// For endpoint_config.token; context: the operation. Reports what is wrong.
bool token_file_take(void *context, struct endpoint_token *out);
// Does the same for a relay that is not ours, but refuses the tokens of our own relays.
bool token_file_take_foreign(void *context, struct endpoint_token *out);
// Does the one or the other for `relay`.
bool token_file_take_at(void *context, const struct phone_relay *relay, struct endpoint_token *out);
