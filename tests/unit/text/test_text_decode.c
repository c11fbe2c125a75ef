// SPDX-License-Identifier: BSD-3-Clause
// Bytes as editors and shells save them, and the text that they give.
// wrap: calloc
// wrap: free
#include "lib/text/decode.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdcountof.h>
#include <stdlib.h>

#include <cmocka.h>

#define BYTES(text) text, sizeof(text) - 1

static bool has_no_memory, was_wiped;
static struct text watched;

void *__real_calloc(size_t count, size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_calloc(size_t count, size_t size)
{
	return has_no_memory ? nullptr : __real_calloc(count, size);
}

void __real_free(void *memory);
void __wrap_free(void *memory);
void __wrap_free(void *memory)
{
	if (memory != nullptr && memory == watched.at)
		was_wiped = sodium_is_zero(memory, watched.size);
	__real_free(memory);
}

static void test_only_a_mark_decides(void **)
{
	static const struct {
		const char *bytes;
		size_t size;
		const char *text;
		size_t text_size;
	} rows[] = {
		{BYTES(""), BYTES("")},
		{BYTES("\u00f6\r\n"), BYTES("\u00f6\r\n")},
		{BYTES("\xef\xbb\xbf"), BYTES("")},
		{BYTES("\xef\xbb\xbfx\ufeff"), BYTES("x\ufeff")},
		{BYTES("\xff\xfe"), BYTES("")},
		{BYTES("\xff\xfex\0\xf6\0\xac\x20\x3d\xd8\x11\xdd\r\0\n\0"),
			BYTES("x\u00f6\u20ac\U0001f511\r\n")},
		{BYTES("\xfe\xff\0x\0\xf6\x20\xac\xd8\x3d\xdd\x11\0\r\0\n"),
			BYTES("x\u00f6\u20ac\U0001f511\r\n")},
		// UTF-16 without a mark, Latin-1 and a part of a mark stay as they are.
		{BYTES("x\0y\0z\0"), BYTES("x\0y\0z\0")},
		{BYTES("\xf6"), BYTES("\xf6")},
		{BYTES("\xef\xbb"), BYTES("\xef\xbb")},
		// Half a pair of surrogates, and half a unit.
		{BYTES("\xff\xfe\x3d\xd8x\0\x11\xdd\x3d\xd8"), BYTES("\xffx\xff\xff")},
		{BYTES("\xff\xfex\0y"), BYTES("x\xff")},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		struct text text = text_decode(rows[i].bytes, rows[i].size, TEXT_UTF8_OR_UTF16);
		assert_int_equal(text.size, rows[i].text_size);
		assert_memory_equal(text.at, rows[i].text, text.size + 1);
		text_free(&text);
	}
}

static void test_only_utf16_needs_memory(void **)
{
	has_no_memory = true;
	const struct text marked = text_decode(BYTES("\xef\xbb\xbfx"), TEXT_UTF8_OR_UTF16);
	const struct text left = text_decode(BYTES("\xff\xfex\0"), TEXT_UTF8);
	const struct text failed = text_decode(BYTES("\xff\xfex\0"), TEXT_UTF8_OR_UTF16);
	has_no_memory = false;

	assert_string_equal(marked.at, "x");
	assert_int_equal(left.size, 4);
	assert_memory_equal(left.at, "\xff\xfex\0", 4);
	assert_null(failed.at);
	assert_int_equal(failed.size, 0);
}

static void test_a_converted_secret_is_wiped(void **)
{
	struct text text = text_decode(BYTES("\xff\xfep\0w\0"), TEXT_UTF8_OR_UTF16);

	watched = text;
	text_free(&text);
	watched = (struct text){};
	assert_true(was_wiped);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_a_mark_decides),
		cmocka_unit_test(test_only_utf16_needs_memory),
		cmocka_unit_test(test_a_converted_secret_is_wiped),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
