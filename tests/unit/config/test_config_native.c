// SPDX-License-Identifier: BSD-3-Clause
// Which files ask for the native protocol, whose clients need no credential.
#include "tests/unit/fixtures/config_text.h"

#define STUN_ONLY DATAPLANE ADDRESS "[turn]\nenabled = no\n"

static void test_only_a_file_that_asks_serves_strangers(void **state)
{
	static const struct {
		const char *text;
		bool enabled, unasked;
	} files[] = {
		{MINIMAL, .unasked = true},
		{MINIMAL "[registration]\n[federation]\n[services]\n", .unasked = true},
		{MINIMAL "[federation]\nmode = off\n[services]\nenabled = no\n", .unasked = true},
		{MINIMAL "[front]\nenabled = yes\n[tokens]\nissue = yes\n", .unasked = true},
		{MINIMAL "[registration]\nenabled = yes\n", .enabled = true},
		{MINIMAL "[registration]\nadmission = token\n", .enabled = true},
		{MINIMAL "[registration]\nseats = 8\n", .enabled = true},
		{MINIMAL "[federation]\nmode = closed\n", .enabled = true},
		{MINIMAL "[services]\nenabled = yes\n", .enabled = true},
		{DATAPLANE ADDRESS "[turn]\nauth = open\n", .enabled = true},
		{MINIMAL "[services]\nenabled = yes\n[registration]\nenabled = no\n",
			.enabled = false},
		{STUN_ONLY "[services]\nenabled = yes\n", .enabled = false},
		{STUN_ONLY "[registration]\nenabled = yes\n", .enabled = true},
	};
	(void)state;
	for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++) {
		struct config *config = parse(files[i].text);
		if (config->registration.enabled != files[i].enabled ||
			config->notes.native_unasked != files[i].unasked)
			fail_msg("wrong default for:\n%s", files[i].text);
		config_free(config);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_a_file_that_asks_serves_strangers),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
