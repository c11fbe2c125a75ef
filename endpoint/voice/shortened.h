// SPDX-License-Identifier: BSD-3-Clause
// Shortens a long file path for an error message. It cuts out the middle, because the first folder
// and the file's name identify the file best.
#pragma once

#include <stdio.h>
#include <string.h>

enum { SHORTENED_SIZE = 64 };

static inline const char *shortened(const char *path, char out[static SHORTENED_SIZE])
{
	const size_t length = strlen(path), head = 18;
	size_t tail = length - (SHORTENED_SIZE - 1 - head - 3), first = head;

	if (length < SHORTENED_SIZE)
		return path;
	// Widens the omitted middle part, so that no UTF-8 character is split.
	while (first > 0 && ((unsigned char)path[first] & 0xc0) == 0x80)
		first--;
	while (((unsigned char)path[tail] & 0xc0) == 0x80)
		tail++;
	snprintf(out, SHORTENED_SIZE, "%.*s...%s", (int)first, path, path + tail);
	return out;
}
