// SPDX-License-Identifier: BSD-3-Clause
// Binds an identity to one application. Each identity has a namespace id: 32 bytes from which, with
// a key, its addresses are derived. A tag for the application's id is embedded in these bytes. Each
// contact card already includes the namespace id, so no stored format needs a field for the tag.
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
