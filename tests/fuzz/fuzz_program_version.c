// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a program's file. Held: a commit that is found stands in the bytes, at the end of a
// text.
//
// topic: admin
#include "lib/host/program_version.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char text[16];
	const uint32_t commit = program_version_find("relay-front", data, size);
	const int length = snprintf(text, sizeof(text), ".%07x", commit);
	if (commit != 0 && !memmem(data, size, text, (size_t)length + 1))
		abort();
	return 0;
}
