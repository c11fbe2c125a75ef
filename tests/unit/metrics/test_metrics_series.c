// SPDX-License-Identifier: BSD-3-Clause
// Series for Prometheus: what each counter becomes, that there are few enough of them on the
// largest relay, and what is told at debug.
#include "front/probes.h"
#include "controlplane/metrics/limits.h"
#include "controlplane/metrics/series.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

enum { SERIES_MAX = 419 };

static struct series_facts facts;
static struct service_certificate certificates[CONFIG_CERTIFICATES_MAX];

static void add(uint16_t kind, const char *name, uint64_t value)
{
	struct api_counter counter = {.kind = kind, .value = value};
	strncpy(counter.name, name, sizeof(counter.name) - 1);
	series_add(&facts.totals, &counter);
}

static int set_up(void **state)
{
	(void)state;
	facts = (struct series_facts){.port_up = true};
	facts.status.state = ADMIN_STATE_SERVING;
	return 0;
}

static char *written(unsigned certificate_count)
{
	char *text = NULL;
	size_t length = 0;
	FILE *out = open_memstream(&text, &length);
	assert_non_null(out);
	series_write(&facts, certificates, certificate_count, out);
	fclose(out);
	return text;
}

static void assert_line(const char *line)
{
	char *text = written(1);
	if (!strstr(text, line))
		fail_msg("%s is not in:\n%s", line, text);
	free(text);
}

static void test_counters_of_all_workers_are_one_series(void **state)
{
	(void)state;
	for (unsigned worker = 0; worker < 3; worker++) {
		add(API_COUNTER_DROP, "no_route", 2);
		add(API_COUNTER_DROP, "blocked", worker);
	}
	add(API_COUNTER_EVENT, "steer_drop_blocked", 100); // by the XDP program
	add(ADMIN_COUNTER_TURN, "allocate_ok", 7);
	add(ADMIN_COUNTER_TURN, "create_permission_403", 8);
	add(ADMIN_COUNTER_TURN, "wrong_passwords", 9);
	assert_line("\nblindrelay_dropped_packets_total{reason=\"no_route\"} 6\n");
	assert_line("\nblindrelay_dropped_packets_total{reason=\"blocked\"} 103\n");
	assert_line("\nblindrelay_requests_total{method=\"allocate\",code=\"ok\"} 7\n");
	assert_line("\nblindrelay_requests_total{method=\"create_permission\",code=\"403\"} 8\n");
	assert_line("\nblindrelay_credentials_refused_total{reason=\"password\"} 9\n");
}

static void test_clients_by_transport(void **state)
{
	(void)state;
	facts.status.allocations = 10;
	add(ADMIN_COUNTER_SERVICE, "front_tcp_allocations", 5);
	add(ADMIN_COUNTER_SERVICE, "front_tcp_allocations_ended", 4);
	add(ADMIN_COUNTER_SERVICE, "front_tls_allocations", 3);
	assert_line("\nblindrelay_allocations{transport=\"udp\"} 6\n");
	assert_line("\nblindrelay_allocations{transport=\"tcp\"} 1\n");
	assert_line("\nblindrelay_allocations{transport=\"tls\"} 3\n");
}

// A name comes from a file of the operator's, and may not break the page.
static void test_certificates(void **state)
{
	(void)state;
	certificates[0] = (struct service_certificate){.name = "a\"b\\c\nd", .expires_s = 12};
	assert_line("\nblindrelay_certificate_expiry_timestamp_seconds{name=\"a?b?c?d\"} 12\n");
}

static void test_time_of_workers(void **state)
{
	struct api_worker worker = {.worker = 1, .busy_cycles = 1000, .idle_cycles = 5000};
	(void)state;
	series_add_worker(&facts, &worker, 0);
	worker.busy_cycles += 300;
	worker.idle_cycles += 100;
	series_add_worker(&facts, &worker, 10);
	assert_line("\nblindrelay_worker_seconds_total{worker=\"1\",state=\"busy\"} 7.500\n");
	assert_line("\nblindrelay_worker_seconds_total{worker=\"1\",state=\"idle\"} 2.500\n");
	// Another dataplane begins at 0, and the series goes on.
	worker.busy_cycles = 10;
	series_add_worker(&facts, &worker, 10);
	assert_line("\nblindrelay_worker_seconds_total{worker=\"1\",state=\"busy\"} 7.500\n");
}

static void test_letters(void **state)
{
	(void)state;
	add(ADMIN_COUNTER_SERVICE, "services_chunk_bytes", 65536);
	char *text = written(0);
	assert_null(strstr(text, "blobs_bytes")); // relay-services does not run
	free(text);
	add(ADMIN_COUNTER_SERVICE, "services_disk_bytes", 9);
	add(ADMIN_COUNTER_SERVICE, "services_queue_full", 3);
	add(ADMIN_COUNTER_SERVICE, "services_sync_us", 1500000);
	add(ADMIN_COUNTER_SERVICE, "services_groups", 5);
	add(ADMIN_COUNTER_SERVICE, "services_refused_proof", 2);
	assert_line("\nblindrelay_blobs_bytes 65536\n");
	assert_line("\nblindrelay_puts_total{result=\"queue_full\"} 3\n");
	assert_line("\nblindrelay_commit_seconds_sum 1.500000\n"
		    "blindrelay_commit_seconds_count 5\n");
	assert_line("\nblindrelay_services_refused_total{reason=\"proof\"} 2\n");
}

static void test_trouble(void **state)
{
	struct api_worker worker = {.busy_cycles = 1};
	(void)state;
	assert_null(series_trouble(&facts));
	series_add_worker(&facts, &worker, 0);
	assert_null(series_trouble(&facts));
	series_add_worker(&facts, &worker, 10);
	assert_string_equal(series_trouble(&facts), "a worker of relay-dataplane hangs");
	facts.port_up = false;
	assert_string_equal(series_trouble(&facts), "no network port is up");
	facts.status.state = ADMIN_STATE_DRAINING;
	assert_string_equal(series_trouble(&facts), "the relay is draining");
	facts.status.state = ADMIN_STATE_UNREACHABLE;
	assert_string_equal(series_trouble(&facts), "relay-dataplane does not answer");
}

static void test_there_are_few(void **state)
{
	static const char *const drops[] = {
#define NAME(name, ...) #name,
		STATS_DROPS(NAME)
#undef NAME
	};
	static const char *const methods[] = {
		"allocate", "refresh", "create_permission", "channel_bind"};
	static struct probes probes;
	char name[64];
	unsigned series = 0;
	(void)state;
	for (size_t i = 0; i < sizeof(drops) / sizeof(*drops); i++)
		add(API_COUNTER_DROP, drops[i], 1);
	for (unsigned i = 0; i < 4; i++)
		for (unsigned code = 0; code < 14; code++) {
			snprintf(name, sizeof(name), "%s_%u", methods[i], 400 + code);
			add(ADMIN_COUNTER_TURN, name, 1);
		}
	for (unsigned i = 0; i < CONFIG_CERTIFICATES_MAX; i++)
		snprintf(certificates[i].name, sizeof(certificates[i].name), "%u", i);
	probes.relay_count = METRICS_RELAYS_MAX;
	char *text = NULL;
	size_t length = 0;
	FILE *out = open_memstream(&text, &length);
	series_write(&facts, certificates, CONFIG_CERTIFICATES_MAX, out);
	probes_write(&probes, out);
	limits_write(&(struct limits){0}, out);
	fclose(out);
	for (char *line = strtok(text, "\n"); line; line = strtok(NULL, "\n"))
		series += line[0] != '#';
	if (series > SERIES_MAX)
		fail_msg("%u series", series);
	assert_true(length < METRICS_TEXT_MAX / 2);
	free(text);
}

static void tell(void *context, uint64_t times, const char *what)
{
	char *text = context;
	sprintf(text + strlen(text), "%u %s\n", (unsigned)times, what);
}

static void test_decisions(void **state)
{
	char text[512] = "";
	(void)state;
	add(ADMIN_COUNTER_TURN, "over_quota", 2);
	add(ADMIN_COUNTER_TURN, "allocate_ok", 2);
	const struct series_totals before = facts.totals;
	add(ADMIN_COUNTER_TURN, "over_quota", 3);
	add(API_COUNTER_DROP, "blocked", 4);
	series_decisions(&before, &facts.totals, tell, text);
	assert_string_equal(text,
		"3 486, because a user has as many allocations as [turn] quota allows\n"
		"4 dropped, because a packet came from a blocked address\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_counters_of_all_workers_are_one_series, set_up),
		cmocka_unit_test_setup(test_clients_by_transport, set_up),
		cmocka_unit_test_setup(test_certificates, set_up),
		cmocka_unit_test_setup(test_time_of_workers, set_up),
		cmocka_unit_test_setup(test_letters, set_up),
		cmocka_unit_test_setup(test_trouble, set_up),
		cmocka_unit_test_setup(test_there_are_few, set_up),
		cmocka_unit_test_setup(test_decisions, set_up),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
