// SPDX-License-Identifier: BSD-3-Clause
// What `relayctl status` tells while TURN clients are refused: one warning for each setting in the
// way, none where a client has only mistyped, and none when it is over.
#include "controlplane/metrics/limits.h"
#include "controlplane/turn/turn_warnings.h"
#include "tests/unit/fixtures/turn_desk.h"

static struct limits limits;

static void read_limits(const struct desk *desk)
{
	static struct series_totals totals;
	totals.count = 0;
	for (enum turn_counter i = 0; i < TURN_COUNTER_COUNT; i++) {
		struct api_counter counter = {
			.kind = ADMIN_COUNTER_TURN, .value = turn_core_counter(desk->core, i)};
		snprintf(counter.name, sizeof(counter.name), "%s", turn_counter_names[i]);
		series_add(&totals, &counter);
	}
	limits_count(&limits, desk->config, &totals, desk->now_ms);
}

// How many warnings there are; text, if not NULL: in the last of them.
static unsigned told(const struct desk *desk, const char *text)
{
	struct warnings warnings = {0};
	read_limits(desk);
	limits_warn(&limits, &warnings);
	turn_warnings_gather(desk->core, &warnings);
	unsigned count = warnings.count;
	if (text != NULL && (count == 0 || !strstr(warnings.list[count - 1].text, text)))
		fail_msg("%s is not in: %s", text, count ? warnings.list[count - 1].text : "");
	warnings_clear(&warnings);
	return count;
}

static void test_the_setting_to_raise(void **state)
{
	(void)state;
	struct desk *desk = desk_open(
		"relay-ports = 50000-50003\n[turn]\nauth = static\nuser = a:1\nuser = b:2\nquota = "
		"2\nprefix-quota = 3\n");
	desk_challenge(desk);
	assert_int_equal(told(desk, NULL), 0);
	desk->name = "a";
	desk->password = "1";
	for (unsigned i = 0; i < 2; i++) {
		desk->client.port++;
		desk_challenge(desk);
		desk_have_allocation(desk);
		desk->context = (struct api_allocation_context){0};
	}
	desk_allocate(desk);
	desk_refuse(desk, 486);
	assert_int_equal(told(desk, "raise [turn] quota"), 1);
	desk->name = "b";
	desk->password = "2";
	desk_have_allocation(desk);
	desk->context = (struct api_allocation_context){0};
	desk_allocate(desk);
	desk_refuse(desk, 486);
	assert_int_equal(told(desk, "raise [turn] prefix-quota"), 2);
	desk->client = desk_endpoint("203.0.113.7", 5000);
	desk_challenge(desk);
	desk_have_allocation(desk);
	desk->client = desk_endpoint("198.18.0.7", 5000);
	desk->context = (struct api_allocation_context){0};
	desk->config->turn.quota = desk->core->credential_quota.limit = 0;
	desk_challenge(desk);
	desk_allocate(desk);
	desk_refuse(desk, 508);
	assert_int_equal(told(desk, "widen [address] relay-ports"), 3);
	for (unsigned minute = 0; minute <= TURN_RECENT_MINUTES; minute++) {
		turn_core_tick(desk->core, desk->now_ms);
		desk->now_ms += 60000;
	}
	assert_int_equal(told(desk, NULL), 0);
	desk_close(desk);
}

static void test_nobody_gets_in(void **state)
{
	(void)state;
	struct desk *desk = desk_open("[turn]\nauth = static rest\nuser = a:1\nsecret = shared\n");
	char password[29];
	desk_challenge(desk);
	desk->name = "a";
	desk->password = "mistyped";
	for (unsigned i = 0; i < 3; i++) {
		assert_int_equal(told(desk, NULL), 0);
		desk_allocate(desk);
		desk_refuse(desk, 401);
	}
	assert_int_equal(told(desk, "compare [turn] auth, secret and user"), 1);
	stun_rest_password("shared", "1700000000:a", 12, password);
	desk->name = "1700000000:a";
	desk->password = password;
	for (unsigned i = 0; i < 3; i++) {
		desk_allocate(desk);
		desk_refuse(desk, 401);
	}
	assert_int_equal(told(desk, "compare this machine's clock"), 2);
	// One who does get in shows that the others are wrong, not the relay.
	desk->name = "a";
	desk->password = "1";
	desk_allocate(desk);
	desk_succeed(desk);
	assert_int_equal(told(desk, NULL), 0);
	desk_close(desk);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_setting_to_raise),
		cmocka_unit_test(test_nobody_gets_in),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
