// SPDX-License-Identifier: BSD-3-Clause
// A push subscription as applications have it, in JSON. docs/users/waking.md lists the forms. Any
// thread.
#pragma once

#include "lib/wire/services_wake.h"

// Parses a subscription, and leaves out->vapid zero. Returns NULL, or a static text with the fault
// and its remedy.
const char *subscription_parse(const char *text, size_t size, struct services_token *out);
