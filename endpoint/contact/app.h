// SPDX-License-Identifier: BSD-3-Clause
// Marks a user's identity as belonging to one application. The mark is a 64-bit tag that stands for
// the application's id.
//
// Each identity has a namespace id: 32 random bytes that contacts get with the user's public keys.
// The tag overwrites a part of these bytes, so it needs no field of its own.
// docs/protocol/client-formats.md has the layout.
#pragma once

#include "lib/wire/app_id.h"

#include <stdint.h>

#define APP_ID_RULE "up to 128 letters, digits and . _ -, such as org.example.chat"

enum { APP_NAMESPACE_SIZE = 32 };

// Returns the application tag in a namespace id, or 0 if the identity belongs to no application.
uint64_t app_tag(const uint8_t namespace_id[static APP_NAMESPACE_SIZE]);
// Writes an application tag into the second half of a random namespace id. Tag 0 changes nothing.
void app_mark(uint8_t namespace_id[static APP_NAMESPACE_SIZE], uint64_t tag);
