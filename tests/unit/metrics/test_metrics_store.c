// SPDX-License-Identifier: BSD-3-Clause
// When the store of letters makes the relay unready.
#include "controlplane/identity/node_key.h"
#include "controlplane/services_control/private.h"
#include "front/api/site_probe_messages.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct config config = {.front.enabled = 1, .services.enabled = 1};

static bool is_ready(bool is_full)
{
	static const struct node_key key;
	static struct service_context context = {.config = &config, .key = &key};
	static struct services_control control = {
		.context = &context, .report = {.version = 1, .trouble = "no letters"}};
	struct service_health health = {0};

	control.report.store_works = is_full;
	services_status_health(&control, &health);
	assert_int_equal(health.broken, 1u << SITE_LETTERS);
	return health.others == nullptr;
}

static void test_a_store_that_strangers_can_fill_does_not_decide_for_turn(void **state)
{
	(void)state;
	assert_false(is_ready(true));
	config.turn.enabled = 1;
	assert_true(is_ready(true));
	assert_false(is_ready(false));
	config.registration.admission = CONFIG_ADMISSION_TOKEN;
	assert_false(is_ready(true));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_store_that_strangers_can_fill_does_not_decide_for_turn),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
