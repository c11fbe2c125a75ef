// SPDX-License-Identifier: BSD-3-Clause
// The table of limits against the counters of all programs, and its warnings over time.
#include "front/api/messages.h"
#include "controlplane/mesh/mesh.h"
#include "controlplane/metrics/limits.h"
#include "controlplane/onion/onion.h"
#include "controlplane/registration/registration.h"
#include "services/api/messages.h"
#include "services/api/push_messages.h"
#include "controlplane/tokens/tokens.h"
#include "controlplane/turn/turn.h"
#include "lib/config/keys.h"
#include "lib/config/schema.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#define NAME(name, ...) #name,
#define NAMES(list)     ((const char *const[]){list(NAME) NULL})

static const char sounds_like_limit[] =
	"*@(budget|full|busy|quota|over_|_rate|_share|too_many|bandwidth)*";
// Packet queues, races for a seqlock, and a repeated measurement. The registration core also counts
// its in_flight_full as refused_busy.
static const char is_no_limit[] = "@(*ring_full|transmit_full|handoff_share|handle_busy|address_"
				  "busy|measure_budget|in_flight_full)";

static struct series_totals totals;
static struct config config = {.notes.native_unasked = true};

static void add(uint16_t kind, const char *prefix, const char *const *names)
{
	for (; *names; names++) {
		struct api_counter counter = {.kind = kind};
		snprintf(counter.name, sizeof(counter.name), "%s%s", prefix, *names);
		series_add(&totals, &counter);
	}
}

// Returns the count in the only warning, or 0 if there is no warning.
static uint64_t warned(const struct limits *limits)
{
	struct warnings warnings = {0};
	limits_warn(limits, &warnings);
	assert_in_range(warnings.count, 0, 1);
	const uint64_t count = warnings.count ? strtoull(warnings.list[0].text, NULL, 10) : 0;
	warnings_clear(&warnings);
	return count;
}

// Counts the series that have the value 7.
static unsigned series_at_7(const struct limits *limits)
{
	char *text;
	size_t size;
	unsigned count = 0;
	FILE *out = open_memstream(&text, &size);
	assert_non_null(out);
	limits_write(limits, out);
	fclose(out);
	for (const char *at = text; (at = strstr(at, "\"} 7\n")); at++)
		count++;
	free(text);
	return count;
}

static void test_each_limit_has_a_row_and_each_row_a_counter(void **state)
{
	size_t rows = 0;
	(void)state;
	add(API_COUNTER_DROP, "", NAMES(STATS_DROPS));
	add(API_COUNTER_EVENT, "host_", NAMES(HOST_COUNTERS));
	add(ADMIN_COUNTER_TURN, "", NAMES(TURN_COUNTERS));
	add(ADMIN_COUNTER_REGISTRATION, "", NAMES(REGISTRATION_COUNTERS));
	add(ADMIN_COUNTER_TOKENS, "", NAMES(TOKENS_COUNTERS));
	add(ADMIN_COUNTER_SERVICE, "front_", NAMES(FRONT_COUNTERS));
	add(ADMIN_COUNTER_SERVICE, "mesh_", NAMES(MESH_COUNTERS));
	add(ADMIN_COUNTER_SERVICE, "onion_", NAMES(ONION_COUNTERS));
	add(ADMIN_COUNTER_SERVICE, "services_", NAMES(SERVICES_COUNTERS));
	add(ADMIN_COUNTER_SERVICE, "services_wakes_", NAMES(WAKE_COUNTERS));
	for (size_t i = 0; i < totals.count; i++) {
		struct api_counter *counter = &totals.list[i];
		struct limits limits = {0};
		counter->value = 7;
		limits_count(&limits, &config, &totals, 0);
		counter->value = 0;
		assert_int_equal(series_at_7(&limits), warned(&limits) == 7);
		if (warned(&limits) == 7)
			rows++;
		else if (fnmatch(sounds_like_limit, counter->name, FNM_EXTMATCH) == 0 &&
			 fnmatch(is_no_limit, counter->name, FNM_EXTMATCH) != 0)
			fail_msg("%s has no row in limits_table.c", counter->name);
	}
	assert_int_equal(rows, limits_table_size);
}

static void test_a_warning_counts_five_minutes(void **state)
{
	// The counter's program restarts before minute 13.
	static const struct {
		uint64_t minute, reading, warned;
	} steps[] = {{10, 100, 0}, {10, 103, 3}, {12, 104, 4}, {13, 2, 6}, {14, 2, 6}, {15, 2, 3},
		{17, 2, 2}, {999, 3, 1}};
	struct limits limits = {0};
	(void)state;
	totals.count = 1;
	totals.list[0] = (struct api_counter){
		.kind = ADMIN_COUNTER_TURN, .name = "over_quota", .value = 100};
	limits_skip(&limits, &totals);
	for (size_t i = 0; i < sizeof(steps) / sizeof(*steps); i++) {
		totals.list[0].value = steps[i].reading;
		limits_count(&limits, &config, &totals, steps[i].minute * LIMITS_MINUTE_MS);
		assert_int_equal(warned(&limits), steps[i].warned);
	}
	limits_count(&limits, &config, NULL, 1004ull * LIMITS_MINUTE_MS);
	assert_int_equal(warned(&limits), 0);
	assert_int_equal(limits.counts[0].total, 7);
}

static void test_native_packets_count_only_until_the_operator_has_decided(void **state)
{
	struct limits limits = {0};
	(void)state;
	totals.count = 1;
	totals.list[0] =
		(struct api_counter){.kind = API_COUNTER_DROP, .name = "native_off", .value = 3};
	limits_count(&limits, &config, &totals, 0);
	assert_int_equal(warned(&limits), 3);
	config.notes.native_unasked = false;
	totals.list[0].value = 10;
	limits_count(&limits, &config, &totals, 0);
	assert_int_equal(warned(&limits), 0);
	config.notes.native_unasked = true;
	totals.list[0].value = 11;
	limits_count(&limits, &config, &totals, 0);
	assert_int_equal(warned(&limits), 1);
}

static void assert_step(const struct limit *limit, bool is_needed, const char *step)
{
	if (is_needed && !strstr(limit->remedy, step))
		fail_msg("the remedy of %s lacks \"%s\"", limit->label, step);
}

static void assert_steps(const struct limit *limit, const char *section, const char *name)
{
	const int key = config_key_find(section, name);
	if (key < 0)
		fail_msg("%s: there is no key [%s] %s", limit->label, section, name);
	if (strcmp(limit->label, "tokens_pending") == 0) // its keys only say where to look
		return;
	const struct config_key *row = config_key_row((unsigned)key);
	const bool is_at_maximum = row->type == CONFIG_TYPE_NUMBER && row->usual &&
				   strtoul(row->usual, NULL, 10) == row->most;
	assert_step(limit, is_at_maximum, "add a relay");
	assert_step(limit, strcmp(name, "mappings") == 0 || strcmp(name, "leases") == 0,
		"relayctl config check");
	const unsigned restart = config_key_restart((unsigned)key);
	// The dataplane allocates these tables once, with the size that the control plane has.
	const bool is_table = strcmp(name, "trunks") == 0 || strcmp(name, "circuits") == 0;
	assert_step(limit, !(restart & CONFIG_RESTART_BOTH), "relayctl reload");
	assert_step(
		limit, is_table || (restart & CONFIG_RESTART_DATAPLANE), "restart relay-dataplane");
	assert_step(limit, restart & CONFIG_RESTART_CONTROLPLANE, "relay-controlplane");
	assert_step(limit, restart & CONFIG_RESTART_FRONT, "systemctl reload relay-front");
}

static void assert_remedy(const struct limit *limit)
{
	char section[32], name[32];
	for (const char *at = limit->remedy; (at = strchr(at, '[')); at++) {
		assert_int_equal(sscanf(at, "[%31[a-z]] %31[a-z-]", section, name), 2);
		assert_steps(limit, section, name);
	}
}

static void test_each_remedy_names_the_steps_that_its_keys_need(void **state)
{
	(void)state;
	for (size_t i = 0; i < limits_table_size; i++)
		assert_remedy(&limits_table[i]);
#define CHECK(name, cause, text) assert_remedy(&(struct limit){.label = #name, .remedy = (text)});
	ALL_DROPS(CHECK)
}

// A fixed share can refuse these clients, however far the limit's own key is raised.
static void test_a_limit_with_a_fixed_share_names_the_way_around_it(void **state)
{
	static const char *const ways[][2] = {{"federation_trunks", "[federation] peer"},
		{"federation_reservations", "[federation] peer"},
		{"federation_handshakes", "with their addresses"},
		{"onion_creations", "[federation] peer"},
		{"services_source_mib", "free some space"}};
	(void)state;
	for (size_t i = 0; i < sizeof(ways) / sizeof(*ways); i++) {
		const struct limit *limit = limits_table;
		while (strcmp(limit->label, ways[i][0]) != 0)
			assert_true(++limit < limits_table + limits_table_size);
		assert_step(limit, true, ways[i][1]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_limit_has_a_row_and_each_row_a_counter),
		cmocka_unit_test(test_a_warning_counts_five_minutes),
		cmocka_unit_test(test_native_packets_count_only_until_the_operator_has_decided),
		cmocka_unit_test(test_each_remedy_names_the_steps_that_its_keys_need),
		cmocka_unit_test(test_a_limit_with_a_fixed_share_names_the_way_around_it),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
