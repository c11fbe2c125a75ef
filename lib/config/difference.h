// SPDX-License-Identifier: BSD-3-Clause
// Compares and copies the values of two configurations, key by key. A test insists that every
// member of struct config belongs to exactly one key. No function here writes a value anywhere but
// into a struct config. Any thread.
#pragma once

#include "lib/config/config.h"
#include "lib/config/keys.h"

#include <stddef.h>
#include <stdint.h>

enum { CONFIG_DIGEST_SIZE = 16 };

// Whether the key has another value. Lists are compared in order.
bool config_key_differs(unsigned key, const struct config *a, const struct config *b);
// A keyed hash of the value (BLAKE2b): two programs with one secret can compare what they have
// without telling it.
void config_key_digest(unsigned key, const struct config *config, const uint8_t secret[static 16],
	uint8_t out[static CONFIG_DIGEST_SIZE]);
// Takes the value over from another configuration. Not for users, who lie outside of the struct
// (asserted). External addresses follow their listen addresses when those are taken over.
void config_key_copy(unsigned key, struct config *to, const struct config *from);
