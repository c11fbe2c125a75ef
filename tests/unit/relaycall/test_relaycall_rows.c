// SPDX-License-Identifier: BSD-3-Clause
// Texts of others in the rows of a terminal: no row but the first begins at its left edge.
#include "endpoint/relaycall/rows.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

static void expect(const char *first, const char *text, unsigned columns, const char *rows)
{
	char *printed;
	size_t size;
	FILE *out = open_memstream(&printed, &size);

	assert_non_null(out);
	rows_print(out, first, text, columns);
	assert_int_equal(fclose(out), 0);
	assert_string_equal(printed, rows);
	free(printed);
}

static void test_rows(void **state)
{
	(void)state;
	expect("bob: ", "hello", 0, "bob: hello\n");
	expect("bob: ", "a\nb", 0, "bob: a\n    b\n");
	expect("bob: ", "see you at ten eve: no", 16, "bob: see you at\n    ten eve: no\n");
	expect("bob: ", "0123456789abcdefghij", 10,
		"bob: 01234\n    56789a\n    bcdefg\n    hij\n");
	expect("bob: ", "", 10, "bob: \n");
	// Letters take one column, or perhaps two, and none is cut.
	expect("bob: ", "äöüßäöüß", 10, "bob: äöüßä\n    öüß\n");
	expect("bob: ", "日本語日本語", 10, "bob: 日本\n    語日本\n    語\n");
	expect("bob: ", "a\tb", 10, "bob: a\n    b\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_rows),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
