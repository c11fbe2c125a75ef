// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as each body, path and header of chunks. Held: what is accepted is the same bytes when
// it is built again, and a range lies inside its chunk.
//
// topic: services
#include "lib/wire/services_blobs.h"
#include "tests/fuzz/demand.h"

#include <errno.h>
#include <sodium.h>
#include <string.h>

#define CHECK(name)                                                                                \
	static void check_##name(const uint8_t *data, size_t size)                                 \
	{                                                                                          \
		uint8_t again[SERVICES_CHUNK_BODY_MAX];                                            \
		struct services_##name m;                                                          \
		int result = services_##name##_parse(data, size, &m);                              \
		DEMAND(result == 0 || result == -EBADMSG);                                         \
		if (result != 0)                                                                   \
			return;                                                                    \
		DEMAND(services_##name##_build(again, sizeof(again), &m) == size);                 \
		DEMAND(memcmp(again, data, size) == 0);                                            \
		DEMAND(services_##name##_build(again, size - 1, &m) == 0);                         \
	}
CHECK(chunk)
CHECK(stored)
CHECK(file)

static void check_path(const char *text)
{
	struct services_chunk_path path;
	char again[SERVICES_CHUNK_PATH_SIZE];
	if (services_chunk_path_parse(text, &path) != 0)
		return;
	services_chunk_path_build(again, &path);
	DEMAND(strcmp(again, text) == 0);
}

static void check_ranges(const char *text)
{
	enum { SIZE = 100000 };
	struct services_range range, same;
	uint32_t size;
	char again[SERVICES_RANGE_SIZE];
	if (services_content_range_parse(text, &range, &size) == 0) {
		DEMAND(range.begin < range.end && range.end <= size);
		services_content_range_build(again, &range, size);
		DEMAND(strcmp(again, text) == 0);
	}
	if (services_range_parse(text, SIZE, &range) == 0) {
		DEMAND(range.begin < range.end && range.end <= SIZE);
		services_range_build(again, &range);
		DEMAND(services_range_parse(again, SIZE, &same) == 0);
		DEMAND(same.begin == range.begin && same.end == range.end);
	}
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	return sodium_init() < 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = malloc(size + 1);
	DEMAND(text);
	if (size > 0)
		memcpy(text, data, size);
	text[size] = '\0';
	check_chunk(data, size);
	check_stored(data, size);
	check_file(data, size);
	check_path(text);
	check_ranges(text);
	free(text);
	return 0;
}
