// SPDX-License-Identifier: BSD-3-Clause
// Ranks the takeover of a device that has missed the newest record (rule 8 of
// docs/protocol/client-formats.md#which-record-wins). Pure functions of any thread.
#pragma once

#include "endpoint/account/account_record.h"

// A device listed in link number `depth` of the highest-ranking record. place: its position in that
// list, from 1.
struct account_heir {
	uint8_t depth, place, key_start[21];
};

// The rank and the devices of the highest-ranking record seen so far.
struct account_heirs {
	struct account_rank rank;
	unsigned count;
	struct account_heir all[ACCOUNT_LINKS_MAX * DEVICES_FURTHER_MAX];
};

// Compares a record's rank with `known`, and updates `known` if the record is newer.
enum account_order account_heirs_follow(
	struct account_heirs *known, const struct account_record *record);
