// SPDX-License-Identifier: BSD-3-Clause
// The names in a backup. Their file lies in the store, and belongs to the user of relay-services.
#pragma once

#include "lib/config/config.h"

#include <sys/stat.h>

#define BACKUP_NAMES_PATH "records/0/records" // in the store's folder

// Copies the records to an empty file, while relay-services may write. Warns of damaged ones.
// Returns 0 or a negative errno.
[[nodiscard]] int backup_names_save(int from, const char *folder, const char *name);
// Returns true if relay-services has the store open.
bool backup_names_in_use(const struct config *config);
// Makes the file's folders. Gives them, and the file if it exists, to the store's owner. Returns 0
// or a negative errno.
int backup_names_hand_over(const struct config *config);
// Makes the folder of [store] for the user relay-services if it is missing, and returns its owner.
int backup_names_make_folder(const struct config *config, struct stat *out);
