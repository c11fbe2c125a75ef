// SPDX-License-Identifier: BSD-3-Clause
// store_check of a month of prekeys.
#pragma once

#include "services/store/check.h"
#include "services/store/chain.h"

// prekeys: descriptor of the folder with the months. Adds what it finds. 0 or a negative errno.
int check_prekeys(
	int prekeys, uint32_t month, const struct chain_keys *keys, struct store_checked *total);
