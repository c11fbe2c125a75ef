// SPDX-License-Identifier: BSD-3-Clause
// Parses application ids, such as org.example.chat, which name the application that a client
// belongs to. Clients and the relay's configuration use the same syntax. Any thread.
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum { APP_ID_MAX = 128 };

// Computes the 64-bit tag that stands for an app id, such as org.example.chat. Ignores letter case
// and surrounding spaces. Returns false if the text is no valid app id.
bool app_tag_parse(const char *id, uint64_t *tag);
