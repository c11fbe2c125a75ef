// SPDX-License-Identifier: BSD-3-Clause
// Tells whether a file has changed, without reading it. Any thread.
#pragma once

#include <stdint.h>

// Returns the file's stamp, or 0 if it is missing. Sets *is_young if the stamp proves nothing yet.
uint64_t file_stamp(const char *path, bool *is_young);
