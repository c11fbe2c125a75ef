// SPDX-License-Identifier: BSD-3-Clause
// A full room fits a terminal of 80 columns, and a typed name never selects the wrong member.
// wrap: output_status, wrap: output_window
#include "endpoint/relaycall/output.h"
#include "endpoint/relaycall/roster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static char shown[OUTPUT_STATUS_SIZE];

void __wrap_output_status(const char *text, bool stays);
void __wrap_output_status(const char *text, bool stays)
{
	(void)stays;
	snprintf(shown, sizeof(shown), "%s", text);
}

struct winsize __wrap_output_window(void);
struct winsize __wrap_output_window(void)
{
	return (struct winsize){.ws_row = 24, .ws_col = 80};
}

static void a_full_room_takes_nine_rows(void **state)
{
	struct roster roster = {.members = {{1, "日本語日本語日本語", "", ROSTER_MUTED}}};

	(void)state;
	for (unsigned seat = 1; seat < ROSTER_SEATS - 1; seat++)
		roster.members[seat] =
			(struct roster_member){1, "unknown 1a2b 3c4d", "", ROSTER_WAITS};
	roster_show(&roster);
	assert_string_equal(strtok(shown, "\n"), "---- 32 in the room; your microphone is on ----");
	assert_string_equal(strtok(NULL, "\n"), "here   you          muted  日本語日本語 "
						"waits  unknown 1a2b waits  unknown 1a2b");
	for (unsigned row = 2; row < 9; row++)
		assert_string_equal(strtok(NULL, "\n"), "waits  unknown 1a2b waits  unknown 1a2b "
							"waits  unknown 1a2b waits  unknown 1a2b");
	assert_null(strtok(NULL, "\n"));
}

static void a_name_selects_one_person(void **state)
{
	const struct roster roster = {
		.members = {{1, "Ann Lee", "a", ROSTER_HERE}, {2, "Ann", "b", ROSTER_HERE},
			{3, "Bo", "c", ROSTER_HERE}, {4, "Bo", "d", ROSTER_HERE}}};
	br_id id = 0;

	(void)state;
	assert_true(roster_find(&roster, "ann", &id) && id == 2);
	assert_true(roster_find(&roster, "An", &id) && id == 0);
	assert_false(roster_find(&roster, "Bo", &id));
	assert_true(roster_find(&roster, "#3", &id) && id == 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_full_room_takes_nine_rows),
		cmocka_unit_test(a_name_selects_one_person),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
