// SPDX-License-Identifier: BSD-3-Clause
// The file of --stats: a line of JSON for each call.
#pragma once

#include <jansson.h>

// Empties the file, or makes it for its owner alone. A file with other content stays as it is. path
// may be NULL. Returns an exit code.
int stats_file_begin(const char *path);
// Appends the record of a call. Returns 0 or a negative errno.
int stats_file_append(const json_t *object, const char *path);
