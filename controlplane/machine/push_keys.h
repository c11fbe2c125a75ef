// SPDX-License-Identifier: BSD-3-Clause
// Reads and validates the key files for push notifications (section [push]). The control plane and
// `relayctl config check` use this code.
#pragma once

#include "lib/config/push.h"

struct warnings;

// The keys for push providers: first those for APNs, then those for FCM. The struct holds secrets.
// A zeroed struct means that nothing was read yet.
struct push_keys {
	struct push_key {
		// The name of the key file. Empty if this array entry is unused.
		char path[sizeof(((struct config_push *)0)->fcm[0])];
		char text[8192];
		int error; // the errno if the key file could not be read, or 0
		enum { PUSH_KEY_UNUSABLE, PUSH_KEY_GOOD, PUSH_KEY_KEPT } state;
	} list[2 * CONFIG_PUSH_APPS];
};

// Reads all key files that [push] names. If a file is unusable now, the key that was read from it
// earlier is kept.
void push_keys_read(struct push_keys *keys, const struct config_push *config);
// Adds a warning for each unusable key file. If only_kept is true, it warns only where the relay
// still uses a key that it read from the file earlier.
void push_keys_warn(const struct push_keys *keys, bool only_kept, struct warnings *warnings);
