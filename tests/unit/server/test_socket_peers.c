// SPDX-License-Identifier: BSD-3-Clause
// Rules about peers on the dataplane's socket, until the workers have walked their tables.
// wrap: revoke_some
// wrap: next_hops_mark

#include "dataplane/stage/revoke.h"
#include "tests/unit/fixtures/socket_bench.h"

enum { STEPS = 5, WORKERS = 2 };
static unsigned steps[3]; // by the number of denied ranges

__typeof__(revoke_some) __wrap_revoke_some;
bool __wrap_revoke_some(struct worker *worker, const struct peer_lists *lists, uint32_t *position)
{
	(void)worker;
	steps[lists->count[PEER_LIST_DENY]]++;
	return ++*position == STEPS;
}

void __wrap_next_hops_mark(struct next_hops *next_hops);
void __wrap_next_hops_mark(struct next_hops *next_hops)
{
	(void)next_hops;
}

static int result_of(
	struct connection *connection, uint32_t type, const void *payload, uint32_t size)
{
	assert_int_equal(bench_request(connection, 7, type, payload, size), 0);
	return bench_answer(connection).header.length;
}

static void later_rules_replace_a_walk(void **state)
{
	(void)state;
	struct connection *control = bench_connection(API_ROLE_CONTROL);
	const struct api_peer_review first = {.count = {1}}, second = {.count = {2}};
	assert_int_equal(result_of(control, API_PEER_REVIEW, &first, sizeof(first)), 0);
	assert_int_equal(bench_request(control, 8, API_PEER_REVIEW, &second, sizeof(second)), 0);
	while (bench_work(1))
		assert_int_equal(connection_work(control), 0);
	assert_int_equal(bench_answer(control).header.length, 0);
	assert_int_equal(steps[1], WORKERS);
	assert_int_equal(steps[2], WORKERS * STEPS);

	// The same rules cost nothing.
	assert_int_equal(result_of(control, API_PEER_REVIEW, &second, sizeof(second)), 0);
	assert_int_equal(bench_work(1), 0);
}

static void wrong_requests(void **state)
{
	(void)state;
	struct connection *control = bench_connection(API_ROLE_CONTROL);
	struct connection *observer = bench_connection(API_ROLE_OBSERVER);
	struct api_peer_list piece = {
		.list = PEER_LISTS - 1, .first = PEER_LIST_MAX - API_PEER_RANGES};
	const struct api_peer_review review = {.count[PEER_LIST_HOST] = PEER_LIST_MAX + 1};
	assert_int_equal(result_of(control, API_PEER_LIST, &piece, sizeof(piece)), 0);
	assert_int_equal(result_of(observer, API_PEER_LIST, &piece, sizeof(piece)), -EPERM);
	piece.first++;
	assert_int_equal(result_of(control, API_PEER_LIST, &piece, sizeof(piece)), -EINVAL);
	piece = (struct api_peer_list){.list = PEER_LISTS};
	assert_int_equal(result_of(control, API_PEER_LIST, &piece, sizeof(piece)), -EINVAL);
	assert_int_equal(result_of(control, API_PEER_REVIEW, &review, sizeof(review)), -EINVAL);
	assert_int_equal(result_of(observer, API_PEER_REVIEW, &review, sizeof(review)), -EPERM);
	assert_true(bench_request(control, 9, API_PEER_LIST, &piece, sizeof(piece) - 4) < 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(later_rules_replace_a_walk, bench_up, bench_down),
		cmocka_unit_test_setup_teardown(wrong_requests, bench_up, bench_down),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
