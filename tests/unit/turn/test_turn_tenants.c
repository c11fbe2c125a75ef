// SPDX-License-Identifier: BSD-3-Clause
// The syntax of tenants and rates, the numbers of tenants, and the bounded search for a secret.
#include "controlplane/turn/tenant_search.h"
#include "controlplane/turn/tenants.h"
#include "tests/unit/fixtures/config_text.h"

#include <errno.h>
#include <string.h>

#define REST DATAPLANE ADDRESS "[turn]\nauth = rest\n"

static void rates_as_people_write_them(void **state)
{
	(void)state;
	static const char *const rates[] = {"2.5Mbit", "2500 kbit/s", "2.5 Mbps", "2.5MBIT",
		"0.0025Gbit", "2500000bit", "\"2.5Mb/s\""};
	for (size_t i = 0; i < sizeof(rates) / sizeof(*rates); i++) {
		char text[256];
		snprintf(text, sizeof(text), MINIMAL "bandwidth = %s\r\n", rates[i]);
		struct config *config = parse(text);
		assert_int_equal(config->turn.bandwidth, 2500000);
		config_free(config);
	}
}

static void a_tenant_as_people_write_it(void **state)
{
	(void)state;
	struct config *config = parse(REST "Tenant = ACME.org\tSecret=\"two words\"  secret=YQ== "
					   "Secret_File='/a b' quota=3 bandwidth=\"400 Gbit\"\r\n");
	const struct config_tenant wanted = {.name = "acme.org",
		.secrets = {"two words", "YQ=="},
		.secret_file = "/a b",
		.secret_count = 2,
		.quota = 3,
		.bandwidth = 400000000000};
	const struct config_tenant *tenant = config_tenant_find(config, "Acme.ORG", 8);
	assert_non_null(tenant);
	assert_int_equal(config->notes.count, 0);
	assert_memory_equal(tenant, &wanted, offsetof(struct config_tenant, quota));
	assert_int_equal(tenant->quota, wanted.quota);
	assert_int_equal(tenant->bandwidth, wanted.bandwidth);
	config_free(config);
}

static void mistakes_name_their_cause_and_no_secret(void **state)
{
	(void)state;
	static const char *const rows[][2] = {
		{"bandwidth = 64000", "with its unit"},
		{"bandwidth = 2MBps", "not a valid rate"},
		{"bandwidth = 2,5Mbit", "not a valid rate"},
		{"bandwidth = 999bit", "not a valid rate"},
		{"bandwidth = 99999999999999999999999Gbit", "not a valid rate"},
		{"tenant = secret=hush", "not a valid name"},
		{"tenant = a hush", "option 1"},
		{"tenant = a secret= quota=1", "option 1"},
		{"tenant = a secret=hush hush", "option 2"},
		{"tenant = a secret=\"\"", "empty"},
		{"tenant = a secret=/etc/hush", "like a path"},
		{"tenant = a secret=hush,quota=1", "comma"},
		{"tenant = a quota=1", "no secret"},
		{"tenant = a secret=hush quota=1 quota=2", "twice"},
		{"tenant = a secret=hush secret=b secret=c", "at most 2"},
		{"tenant = a secret=hush\ntenant = A secret=b", "twice"},
		{"tenant = a secret=hush\ntenant = b secret=hush", "same secret"},
		{"tenant = a secret=hush\nsecret = hush", "same secret"},
		{"secret-file = ../a", "not absolute"},
	};
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		char text[256], error[CONFIG_ERROR_SIZE];
		struct config *config;
		snprintf(text, sizeof(text), REST "%s\n", rows[i][0]);
		assert_int_equal(config_parse(text, "f", &config, error), -EINVAL);
		if (!strstr(error, rows[i][1]) || strstr(error, "hush"))
			fail_msg("%s: %s", rows[i][0], error);
	}
}

static void numbers_with_allocations_are_never_reused(void **state)
{
	(void)state;
	static struct tenants tenants;
	struct config *config = parse(REST "tenant = first secret=a\n");
	tenants_assign(&tenants, config);
	const unsigned first = tenants.numbers[0];
	tenants.list[first].allocations = 1;
	for (unsigned i = 0; i < API_TENANTS_MAX + 10; i++) {
		snprintf(config->turn.tenants[0].name, CONFIG_NAME_SIZE, "t%u", i);
		tenants_assign(&tenants, config);
		assert_in_range(tenants.numbers[0], first + 1, API_TENANTS_MAX - 1);
		assert_int_equal(tenants.list[tenants.numbers[0]].sums.bytes[API_TO_PEER]++, 0);
	}
	strcpy(config->turn.tenants[0].name, "first");
	tenants_assign(&tenants, config);
	assert_int_equal(tenants.numbers[0], first);
	config_free(config);
}

enum { BLOCKS = 9 };

static struct tenant_search search;
static unsigned tries;

static int find_wanted(void *wanted, const uint16_t *numbers, unsigned count)
{
	tries += count;
	while (count-- > 0)
		if (numbers[count] == *(unsigned *)wanted)
			return (int)count;
	return -1;
}

static int search_for(unsigned wanted, unsigned count, uint64_t prefix, uint64_t now_ms)
{
	return tenant_search_run(&search, count,
		&(struct tenant_query){find_wanted, &wanted, BLOCKS, prefix}, now_ms);
}

static void wrong_passwords_use_up_only_their_share(void **state)
{
	(void)state;
	enum { NONE = 1000, LAST = 999, MIDDLE = 500 };
	// The first group of each search is free.
	const unsigned most = TENANT_SEARCH_RATE / TENANT_SEARCH_FAILURE / BLOCKS / 992 * 1000;
	while (search_for(NONE, 1000, 1, 5000) == -ENOENT)
		assert_true(tries < most / TENANT_SEARCH_SHARE + 1200);
	assert_int_equal(search_for(LAST, 1000, 2, 5000), LAST);
	for (uint64_t prefix = 0; prefix < 1000; prefix++)
		assert_true(search_for(NONE, 1000, prefix, 5000) < 0);
	// Each request has tried its first group, and a search that has begun has gone to its end.
	assert_true(tries < most + 1000 * TENANT_SEARCH_GROUP + 3000);
	assert_int_equal(search_for(LAST, 1000, 1, 5000), LAST);
	assert_int_equal(search_for(MIDDLE, 1000, 1, 5000), -EAGAIN);
	assert_int_equal(search_for(MIDDLE, 1000, 1, 5100), MIDDLE);
	assert_int_equal(search_for(MIDDLE, 3, 1, 9000), -ENOENT);
	assert_int_equal(search_for(MIDDLE, 0, 1, 9000), -ENOENT);
}

static void a_thousand_tenants_have_five_thousand_clients_a_second(void **state)
{
	(void)state;
	uint32_t random = 1;
	for (unsigned i = 0; i < 10 * 5000; i++) {
		random = random * 1664525 + 1013904223;
		const unsigned tenant = (random >> 8) % 1000;
		assert_int_equal(search_for(tenant, 1000, i, 20000 + i / 5), tenant);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(rates_as_people_write_them),
		cmocka_unit_test(a_tenant_as_people_write_it),
		cmocka_unit_test(mistakes_name_their_cause_and_no_secret),
		cmocka_unit_test(numbers_with_allocations_are_never_reused),
		cmocka_unit_test(wrong_passwords_use_up_only_their_share),
		cmocka_unit_test(a_thousand_tenants_have_five_thousand_clients_a_second),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
