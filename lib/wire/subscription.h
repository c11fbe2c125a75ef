// SPDX-License-Identifier: BSD-3-Clause
// Parses a push subscription in the JSON forms that applications get from their platform.
// docs/users/waking.md lists the forms. Any thread.
#pragma once

#include "lib/wire/services_wake.h"

// Parses the JSON text of a subscription into *out, which tells the relay where to send a device's
// pushes. Leaves out->vapid (the secret key for Web Push) zero. Returns NULL on success, or a
// static text with the fault and its remedy.
const char *subscription_parse(const char *text, size_t size, struct services_token *out);
