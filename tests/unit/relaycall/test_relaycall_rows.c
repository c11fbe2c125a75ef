// SPDX-License-Identifier: BSD-3-Clause
// Texts of others in the rows of a terminal: none can forge a sender, and all can be pasted.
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
	expect("bob: ", "", 10, "bob: \n");
	// Letters take one column, or perhaps two, and none is cut.
	expect("bob: ", "äöüßäöüß", 10, "bob: äöüßä\n    öüß\n");
	expect("bob: ", "日本語日本語", 10, "bob: 日本\n    語日本\n    語\n");
	expect("bob: ", "a\tb", 10, "bob: a\n    b\n");
}

static void test_pasting(void **state)
{
	(void)state;
	expect("bob: ", "0123456789abcdefghij", 10, "bob: 0123456789abcdefghij\n");
	expect("bob: ", "012345", 10, "bob: \n    012345\n");
	expect("bob: ", "relaycall room join work", 16,
		"bob: relaycall      room join       work\n");
	expect("zoë: ", "relaycall room", 16, "zoë: relaycall       room\n");
}

static void test_forged_sender(void **state)
{
	(void)state;
	expect("bob: ", "01234eve: no", 10, "bob: 01234eve\n    : no\n");
	expect("bob: ", "01234eve:\u00a0no", 10, "bob: 01234eve\n    :\u00a0no\n");
	expect("bob: ", "/bin eve: n", 10, "bob: /bin     eve: n\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_rows),
		cmocka_unit_test(test_pasting),
		cmocka_unit_test(test_forged_sender),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
