// SPDX-License-Identifier: BSD-3-Clause
// What relay-services needs to serve names.
#pragma once

#include "services/api/messages.h"
#include "lib/config/config.h"

// Fills the message. Its keys derive from the relay's secret key, so a restored relay has the same.
// The caller wipes it.
void names_settings_fill(struct control_names *out, const struct config *config,
	const uint8_t relay_secret[static 32], const struct record_signer *signer);
