// SPDX-License-Identifier: BSD-3-Clause
// Parses application ids, such as org.example.chat, which name the application that a client
// belongs to. Clients and the relay's configuration use the same syntax. Any thread may call the
// parser.
#pragma once

#include <stdint.h>

enum { APP_ID_MAX = 128 };

// Hashes an application id, such as org.example.chat, to a 64-bit number, and stores it in *tag.
// Ignores letter case and surrounding spaces. Returns false if `id` is not a valid application id.
[[nodiscard]] bool app_tag_parse(const char *id, uint64_t *tag);
