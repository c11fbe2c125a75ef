// SPDX-License-Identifier: BSD-3-Clause
// Where the appliance has its versions: what the running kernel was started with, and the
// partitions of the disk that the running root is on. Other disks may have the same names and
// labels, such as a stick with the image.
#pragma once

#include "controlplane/relayctl/image/image_entries.h"

#include <limits.h>

enum { IMAGE_KEYS_MAX = 8 };

struct image_place {
	// The command line of the running kernel.
	char running[IMAGE_ROOT_TEXT];   // relay.root: its root's hash
	char oldest[IMAGE_VERSION_SIZE]; // relay.oldest: the lowest version that may replace it
	unsigned patience_s;             // relay.patience: for a new version to serve
	uint8_t keys[IMAGE_KEYS_MAX][IMAGE_KEY_SIZE]; // relay.key, for each key
	unsigned key_count;

	char folder[PATH_MAX]; // with the kernel files
	char other[PATH_MAX];  // device of the root that does not run
	char state[PATH_MAX];  // a folder that outlives updates
};

// What the command line tells. 0, or -ENOTTY: this is no appliance; -EINVAL: a key that is none.
[[nodiscard]] int image_place_parse(const char *cmdline, struct image_place *out);
// Finds all of it on this machine, and mounts the partition `esp` for this process alone. 0 or
// -errno; -ENOTTY: this is no appliance.
int image_place_find(struct image_place *out);
