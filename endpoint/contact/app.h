// SPDX-License-Identifier: BSD-3-Clause
// The application that an identity belongs to. Its namespace id carries the application's tag, so
// every card does, and no stored format changes. docs/protocol/client-formats.md has the bytes.
#pragma once

#include "lib/wire/app_id.h"

#include <stdbool.h>
#include <stdint.h>

#define APP_ID_RULE "up to 128 letters, digits and . _ -, such as org.example.chat"

enum { APP_NAMESPACE_SIZE = 32 };

// Returns the tag in a namespace id, or 0 for an identity without an app id.
uint64_t app_tag(const uint8_t namespace_id[static APP_NAMESPACE_SIZE]);
// Writes a tag into the second half of a random namespace id. Tag 0 changes nothing.
void app_mark(uint8_t namespace_id[static APP_NAMESPACE_SIZE], uint64_t tag);
