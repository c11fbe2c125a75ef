// SPDX-License-Identifier: BSD-3-Clause
// Bodies, paths and headers of chunks: typed out as docs/protocol/services.md has them, and each
// mistake in them.
#include "lib/wire/services_blobs.h"
#include "tests/unit/fixtures/wire_rows.h"

static union {
	struct services_chunk chunk;
	struct services_stored stored;
	struct services_file file;
} any;

#define CODEC(name)                                                                                \
	static int name##_parse(const uint8_t *data, size_t size)                                  \
	{                                                                                          \
		return services_##name##_parse(data, size, &any.name);                             \
	}                                                                                          \
	static size_t name##_build(uint8_t *out, size_t room)                                      \
	{                                                                                          \
		return services_##name##_build(out, room, &any.name);                              \
	}
CODEC(chunk)
CODEC(stored)
CODEC(file)

#define ID     "c0c1c2c3c4c5c6c7c8c9cacbcccdcecf"
#define WRITER "d0d1d2d3d4d5d6d7d8d9dadbdcdddedf"
#define BYTES  "101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f"
#define CHUNK  BYTES "0007a120" ID WRITER

static void test_bodies(void **state)
{
	(void)state;
	static const struct row rows[] = {
		{"a chunk for two", CHUNK "03 02 0000" BYTES, chunk_parse, chunk_build,
			.wrong = {CHUNK "04 02 0000" BYTES, CHUNK "03 00 0000",
				CHUNK "03 03 0000" BYTES, CHUNK "03 41 0000" BYTES},
			.zeros = {{70, 2}}},
		{"stored", "00010000", stored_parse, stored_build, .least = 0},
		{"a file", "0000000140000000 0007a120" BYTES BYTES BYTES "702e6a7067", file_parse,
			file_build, .least = 108},
	};
	for (unsigned i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		check_row(&rows[i]);
	uint8_t data[LONGEST];
	size_t size = bytes_of(rows[0].hex, data);
	assert_int_equal(chunk_parse(data, size), 0);
	assert_int_equal(any.chunk.epoch, 500000);
	assert_int_equal(any.chunk.secrets - any.chunk.credit, 72);
	assert_int_equal(services_chunk_size(any.chunk.size), SERVICES_CHUNK_MAX);
	assert_int_equal(services_chunk_size(0), SERVICES_BLOCK_SIZE);
	size = bytes_of(rows[2].hex, data);
	assert_int_equal(file_parse(data, size), 0);
	assert_int_equal(any.file.size, 0x140000000);
	assert_int_equal(any.file.name_size, 5);
}

static void test_long_name(void **state)
{
	(void)state;
	static const uint8_t bytes[108 + SERVICES_FILE_NAME_MAX + 1];
	struct services_file file;
	assert_int_equal(services_file_parse(bytes, sizeof(bytes) - 1, &file), 0);
	assert_int_equal(file.name_size, SERVICES_FILE_NAME_MAX);
	assert_int_equal(services_file_parse(bytes, sizeof(bytes), &file), -EBADMSG);
}

static void test_path(void **state)
{
	(void)state;
	static const char right[] = "/v1/blobs/500000/" ID "/" WRITER;
	static const char *const wrong[] = {"", "/v1/blobs", "/v1/blobs/500000/" ID,
		"/v1/blobs//" ID "/" WRITER, "/v1/blobs/0500000/" ID "/" WRITER,
		"/v1/blobs/-1/" ID "/" WRITER, "/v1/blobs/4294967296/" ID "/" WRITER,
		"/v1/blobs/99999999999999999999999/" ID "/" WRITER,
		"/v1/blobs/500000/" ID "/" WRITER "0", "/v1/blobs/500000/" ID "/" WRITER "/",
		"/v1/blobs/500000/" ID "0/" WRITER,
		"/v1/blobs/500000/C0c1c2c3c4c5c6c7c8c9cacbcccdcecf/" WRITER};
	struct services_chunk_path path;
	char again[SERVICES_CHUNK_PATH_SIZE];
	assert_int_equal(services_chunk_path_parse(right, &path), 0);
	assert_int_equal(path.epoch, 500000);
	assert_int_equal(path.id[1], 0xc1);
	assert_int_equal(path.secret[15], 0xdf);
	services_chunk_path_build(again, &path);
	assert_string_equal(again, right);
	path.epoch = UINT32_MAX;
	services_chunk_path_build(again, &path);
	assert_int_equal(services_chunk_path_parse(again, &path), 0);
	for (unsigned i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
		assert_int_equal(services_chunk_path_parse(wrong[i], &path), -EBADMSG);
}

static void test_content_range(void **state)
{
	(void)state;
	static const char *const wrong[] = {"", "bytes", "bytes 0-65535", "bytes 0-65535/*",
		"bytes 0-65536/65536", "bytes 5-4/9", "bytes */9", "bytes 0-65535/65536 ",
		"bytes=0-5/9", "bytes 0-4294967295/4294967295", "bytes 0-4294967296/4294967297"};
	struct services_range range;
	uint32_t size;
	char again[SERVICES_RANGE_SIZE];
	assert_int_equal(
		services_content_range_parse("bytes 65536-131071/262144", &range, &size), 0);
	assert_int_equal(range.begin, 65536);
	assert_int_equal(range.end, 131072);
	assert_int_equal(size, 262144);
	services_content_range_build(again, &range, size);
	assert_string_equal(again, "bytes 65536-131071/262144");
	for (unsigned i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
		assert_int_equal(services_content_range_parse(wrong[i], &range, &size), -EBADMSG);
}

static void test_range(void **state)
{
	(void)state;
	static const struct {
		const char *text;
		int result;
		uint32_t begin, end;
	} rows[] = {
		{"bytes=0-0", 0, 0, 1},
		{"bytes=500-", 0, 500, 1000},
		{"bytes=500-5000", 0, 500, 1000},
		{"bytes=500-4294967295", 0, 500, 1000},
		{"bytes=-100", 0, 900, 1000},
		{"bytes=-2000", 0, 0, 1000},
		{"bytes=1000-", -ERANGE, 0, 0},
		{"bytes=-0", -ERANGE, 0, 0},
		{"bytes=5-4", -EBADMSG, 0, 0},
		{"bytes=0-1,3-4", -EBADMSG, 0, 0},
		{"bytes=-", -EBADMSG, 0, 0},
		{"bytes=--5", -EBADMSG, 0, 0},
		{"bytes=5", -EBADMSG, 0, 0},
		{"lines=0-5", -EBADMSG, 0, 0},
	};
	struct services_range range = {.begin = 7, .end = 9};
	char text[SERVICES_RANGE_SIZE];
	for (unsigned i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		print_message("%s\n", rows[i].text);
		assert_int_equal(services_range_parse(rows[i].text, 1000, &range), rows[i].result);
		if (rows[i].result != 0)
			continue;
		assert_int_equal(range.begin, rows[i].begin);
		assert_int_equal(range.end, rows[i].end);
	}
	services_range_build(text, &(struct services_range){.begin = 7, .end = 9});
	assert_string_equal(text, "bytes=7-8");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_bodies),
		cmocka_unit_test(test_long_name),
		cmocka_unit_test(test_path),
		cmocka_unit_test(test_content_range),
		cmocka_unit_test(test_range),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
