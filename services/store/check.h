// SPDX-License-Identifier: BSD-3-Clause
// Verifies all letters (offline messages), prekeys and files in a store on disk, whether
// relay-services runs or not. The check changes nothing and takes no lock, so it does not block
// relay-services. Data that is deleted meanwhile is not reported.
//
// The check blocks its caller until it ends. README.md has the disk layout.
#pragma once

#include "services/store/store.h"

struct store_checked {
	// The number of intact letters, and the number of damaged letters.
	uint64_t letters, damaged_letters;
	// Intact letters that no index lists, so their recipients cannot fetch them.
	uint64_t lost_letters;
	uint64_t chunks, blocks, damaged_chunks;
	// `bundles` counts prekey bundles, and `items` counts one-time prekeys. damaged_prekeys
	// counts the damaged entries of both kinds.
	uint64_t bundles, items, damaged_prekeys;
	uint64_t bytes; // the total size of the letters, prekeys and files that were checked
};

// The callback that gets each fault once, with its remedy. `text` is one line without a newline.
typedef void (*store_trouble)(void *context, const char *text);

// Checks the store in `folder`, and calls `tell` for each fault. Returns 0, or -EBADMSG if
// something is damaged. Another negative errno means that the store could not be checked, and
// `error` then has a one-line message.
int store_check(const char *folder, store_trouble tell, void *context, struct store_checked *out,
	char error[static STORE_ERROR_SIZE]);
