// SPDX-License-Identifier: BSD-3-Clause
// A ring of the latest ids of invitations and sealed messages, for dropping duplicates. A new id
// overwrites the oldest. Older messages can be replayed only until their epoch's address expires.
#pragma once

#include <stdint.h>

enum { RECENT_MAX = 512, RECENT_ID_SIZE = 16 };

struct recent {
	uint8_t ids[RECENT_MAX][RECENT_ID_SIZE];
	unsigned count, next;
};

// Returns true if the ring holds this id.
bool core_recent_has(const struct recent *recent, const uint8_t id[static RECENT_ID_SIZE]);
// Returns true if the ring already holds this random id. Otherwise adds it.
bool core_recent_seen(struct recent *recent, const uint8_t id[static RECENT_ID_SIZE]);
// Returns the id that was added last.
const uint8_t *core_recent_newest(const struct recent *recent);
