// SPDX-License-Identifier: BSD-3-Clause
// Binds an identity to one application. The identity's namespace id contains a tag for the
// application's id. So every card has the tag, and no stored format has to change.
// docs/protocol/client-formats.md has the bytes.
#pragma once

#include "lib/wire/app_id.h"

#include <stdbool.h>
#include <stdint.h>

#define APP_ID_RULE "up to 128 letters, digits and . _ -, such as org.example.chat"

enum { APP_NAMESPACE_SIZE = 32 };

// Returns the application tag in a namespace id, or 0 if the identity belongs to no application.
uint64_t app_tag(const uint8_t namespace_id[static APP_NAMESPACE_SIZE]);
// Writes an application tag into the second half of a random namespace id. Tag 0 changes nothing.
void app_mark(uint8_t namespace_id[static APP_NAMESPACE_SIZE], uint64_t tag);
