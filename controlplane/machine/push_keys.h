// SPDX-License-Identifier: BSD-3-Clause
// Reads and validates the key files for push notifications (section [push]). The control plane and
// `relayctl config check` use this code.
#pragma once

#include "lib/config/push.h"

#include <stdbool.h>

struct warnings;

// The keys for push providers: first those for APNs, then those for FCM. The struct holds secrets.
// A zeroed struct means that nothing was read yet.
struct push_keys {
	struct push_key {
		// Empty if no key is configured for this slot.
		char path[sizeof(((struct config_push *)0)->fcm[0])];
		char text[8192];
		int error; // the errno of reading the file
		enum { PUSH_KEY_UNUSABLE, PUSH_KEY_GOOD, PUSH_KEY_KEPT } state;
	} list[2 * CONFIG_PUSH_APPS];
};

// Reads all key files that [push] names. If a file is unusable now, the key that was read from it
// earlier is kept.
void push_keys_read(struct push_keys *keys, const struct config_push *config);
// Adds a warning for each unusable key file. only_kept limits the warnings to files that were
// usable earlier, and whose old key is still in use (PUSH_KEY_KEPT).
void push_keys_warn(const struct push_keys *keys, bool only_kept, struct warnings *warnings);
