// SPDX-License-Identifier: BSD-3-Clause
// Finds the complete files of published vectors, which are not in the repository. See README.md.
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

// Returns the path of a file in $TEST_VECTORS, valid until the next call. If the file is absent,
// skips the test.
static inline const char *published_path(const char *name)
{
	static char path[PATH_MAX];
	const char *folder = getenv("TEST_VECTORS");

	snprintf(path, sizeof(path), "%s/%s", folder != NULL ? folder : "../shared/vectors", name);
	if (access(path, F_OK) != 0) {
		print_message("%s is absent: see tests/vectors/README.md\n", path);
		skip();
	}
	return path;
}
