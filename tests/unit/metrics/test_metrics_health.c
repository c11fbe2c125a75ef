// SPDX-License-Identifier: BSD-3-Clause
// The reasons for 503, their order, and what the test page learns about calls with each.
#include "controlplane/metrics/health.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct config config = {.turn.enabled = 1, .registration.admission = CONFIG_ADMISSION_TOKEN};
static struct series_facts facts;
static struct service_health services;

static void ask_health(const void *node, struct service_health *health)
{
	(void)node;
	*health = services;
}

static void assert_health(const char *reason, unsigned calls)
{
	const struct service_context context = {.config = &config, .ask_health = ask_health};
	struct metrics_message message;
	health_describe(&context, &facts, &message);
	assert_string_equal(message.trouble, reason);
	assert_int_equal(message.offer.calls, calls);
}

static void test_each_graver_fault_replaces_the_reason(void **state)
{
	(void)state;
	facts.status.state = ADMIN_STATE_SERVING;
	facts.port_up = facts.workers[0].turns = facts.workers[1].turns = true;
	facts.worker_count = 2;
	assert_health("", METRICS_SERVING); // without registrations, their tables do not count
	facts.status.registration.served = 1;
	facts.gauges =
		(struct api_gauges){.leases = 3, .leases_max = 4, .handles = 7, .handles_max = 8};
	assert_health("", METRICS_SERVING);
	facts.gauges.handles++;
	assert_health("the relay is full: [registration] handles", METRICS_SERVING);
	facts.gauges.leases++;
	assert_health("the relay is full: [registration] leases", METRICS_SERVING);
	services.others = "no letters";
	assert_health("no letters", METRICS_SERVING);
	services.full = "no ports";
	assert_health("no ports", METRICS_FULL);
	services.calls = "no secret";
	assert_health("no secret", METRICS_FAILING);
	facts.workers[1].turns = false;
	assert_health("a worker of relay-dataplane hangs", METRICS_FAILING);
	services = (struct service_health){0};
	facts.port_up = false;
	assert_health("no network port is up", METRICS_FAILING);
	facts.status.state = ADMIN_STATE_DRAINING;
	assert_health("the relay is draining", METRICS_DRAINING);
	facts.status.state = ADMIN_STATE_UNREACHABLE;
	assert_health("relay-dataplane does not answer", METRICS_FAILING);
	config.turn.enabled = 0;
	assert_health("relay-dataplane does not answer", METRICS_OFF);
}

static void test_a_table_that_is_open_to_all_decides_only_without_turn(void **state)
{
	(void)state;
	facts.status.state = ADMIN_STATE_SERVING;
	facts.port_up = facts.workers[0].turns = true;
	facts.worker_count = facts.status.registration.served = 1;
	facts.gauges =
		(struct api_gauges){.leases = 4, .leases_max = 4, .handles = 8, .handles_max = 8};
	config.turn.enabled = 1;
	config.registration.admission = CONFIG_ADMISSION_OPEN;
	assert_health("", METRICS_SERVING);
	config.registration.admission = CONFIG_ADMISSION_POW;
	assert_health("", METRICS_SERVING);
	config.turn.enabled = 0;
	assert_health("the relay is full: [registration] leases", METRICS_OFF);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_graver_fault_replaces_the_reason),
		cmocka_unit_test(test_a_table_that_is_open_to_all_decides_only_without_turn),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
