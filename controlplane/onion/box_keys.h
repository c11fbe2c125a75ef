// SPDX-License-Identifier: BSD-3-Clause
// A relay's keys for boxes: one for each day. The relay's record tells today's and tomorrow's. The
// secret of a day is wiped an hour after it, and with the process: after a restart there are other
// keys, so what was opened before it opens never again.
#pragma once

#include "lib/crypto/hpke.h"

#include <stdint.h>

enum {
	ONION_BOX_DAY = 1440, // minutes
	ONION_BOX_AFTER = 60, // that a day's secret is kept
	ONION_BOX_KEYS = 3,   // of yesterday, today and tomorrow
	ONION_BOX_TOLD = 2 * HPKE_KEY_SIZE,
};

struct onion_box_key {
	bool has_secret;
	uint8_t secret[HPKE_KEY_SIZE], public_key[HPKE_KEY_SIZE];
};

// Zeros: none yet. Its owner wipes it with sodium_memzero.
struct onion_box_keys {
	uint32_t today; // days since 1970; 0: there are no keys
	struct onion_box_key days[ONION_BOX_KEYS];
};

// Makes and wipes what is due. minute: since 1970.
void onion_box_keys_turn(struct onion_box_keys *keys, uint32_t minute);
// The key whose day has these low bits. NULL: there is none, or its secret is wiped.
const struct onion_box_key *onion_box_keys_find(const struct onion_box_keys *keys, uint8_t day);
// The public keys of *day and the day after it. If they are not known, of today and tomorrow.
void onion_box_keys_tell(
	const struct onion_box_keys *keys, uint16_t *day, uint8_t out[static ONION_BOX_TOLD]);
