// SPDX-License-Identifier: BSD-3-Clause
// The versions of the appliance that can start. Each is one file with kernel, initrd and command
// line on the partition `esp`, blindrelay_NUMBER.efi. systemd-boot starts the one with the highest
// number. Behind a plus, a name counts tries (systemd's "Automatic Boot Assessment"): systemd-boot
// makes blindrelay_7+2-1.efi of blindrelay_7+3.efi when it starts it, and puts files with +0 last.
#pragma once

#include "controlplane/relayctl/image/image_file.h"

enum {
	IMAGE_ENTRIES_MAX = 8,
	IMAGE_ROOT_TEXT = 65, // a root's hash in digits, with its end
	IMAGE_KEPT = -1,
	IMAGE_TRIES = 3,
};

struct image_entry {
	char name[48]; // of the file
	unsigned number;
	int tries; // left; IMAGE_KEPT: no limit
	char version[IMAGE_VERSION_SIZE];
	char root[IMAGE_ROOT_TEXT];
};

struct image_entries {
	struct image_entry list[IMAGE_ENTRIES_MAX]; // in the order in which they would start
	unsigned count;
};

// Reads the folder with the files. 0 or -errno.
int image_entries_read(const char *folder, struct image_entries *out);
// The one that starts the root with this hash; NULL: none.
const struct image_entry *image_entries_find(const struct image_entries *entries, const char *root);
// Renames the file of one, and has that on the disk before it returns. 0 or -errno.
int image_entry_rename(const char *folder, const char *name, unsigned number, int tries);

// What a section of a kernel file says, such as ".osrel", as text that ends. 0 or -errno;
// -ENOEXEC: this is no such file; -ENOENT: it has no such section; -E2BIG: it does not fit.
int image_kernel_section(int fd, const char *name, char *text, size_t size);
// The value of KEY in lines or words KEY=VALUE, without quotes, from the last one. False: there is
// none, or it does not fit.
bool image_value(const char *text, const char *key, char *value, size_t size);
