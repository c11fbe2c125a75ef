// SPDX-License-Identifier: BSD-3-Clause
// Paths in messages: what a person knows a file by stays.
#include "endpoint/voice/shortened.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>
#include <stdlib.h>

static void the_middle_goes(void **state)
{
	char out[SHORTENED_SIZE], path[400] = "/home/alice/music/";
	(void)state;
	assert_string_equal(shortened("/home/alice/a.wav", out), "/home/alice/a.wav");
	memset(path + strlen(path), 'x', 300);
	strcat(path, "/of the choir, evening.wav");
	shortened(path, out);
	assert_int_equal(strlen(out), SHORTENED_SIZE - 1);
	assert_memory_equal(out, "/home/alice/music/", 18);
	assert_string_equal(out + strlen(out) - 26, "/of the choir, evening.wav");
}

// No character of UTF-8 is cut, wherever the cuts lie.
static void characters_stay_whole(void **state)
{
	char out[SHORTENED_SIZE], path[400];
	(void)state;
	for (int begin = 0; begin < 3; begin++) {
		memset(path, 'a', (size_t)begin);
		path[begin] = 0;
		for (int i = 0; i < 100; i++)
			strcat(path, "\xe2\x82\xac");
		const char *shown = shortened(path, out);
		for (const char *c = shown + begin; *c != 0;)
			if (*c == '.') {
				c++;
			} else {
				assert_memory_equal(c, "\xe2\x82\xac", 3);
				c += 3;
			}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_middle_goes),
		cmocka_unit_test(characters_stay_whole),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
