// SPDX-License-Identifier: BSD-3-Clause
// The timeout of a reserved port or of a request costs the same, however many others wait.
#include "controlplane/registration/registration_request.h"
#include "controlplane/turn/reservations.h"
#include "controlplane/turn/turn_request.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/fixtures/cost.h"

static unsigned made, ended; // number n is made at millisecond n
static struct reservations reservations;
static struct turn_in_flight turn;
static struct registration_flight native;

static void add_reservations(unsigned count)
{
	for (; made < count; made++)
		reservations_start(&reservations, reservations_add(&reservations, made + 1), made);
}

static void end_reservation(void)
{
	struct reservation out[2];
	reservations_expire(&reservations, RESERVATION_LIFETIME_MS + ended++, out, 2);
}

static void a_reservation_expires(void **state)
{
	(void)state;
	made = ended = 0;
	reservations_init(&reservations);
	cost_is_flat(add_reservations, end_reservation, 8000);
	assert_int_equal(reservations.by_token.count, made - ended);
	reservations_free(&reservations);
}

static void add_turn_requests(unsigned count)
{
	for (; made < count; made++) {
		const struct turn_request request = {.client.port = (uint16_t)made};
		assert_true(turn_in_flight_add(&turn, made + 1, &request, made));
	}
}

static void end_turn_request(void)
{
	turn_in_flight_give_up(&turn, TURN_IN_FLIGHT_TIMEOUT_MS + ended++);
}

static void a_turn_request_times_out(void **state)
{
	(void)state;
	made = ended = 0;
	assert_int_equal(turn_in_flight_init(&turn), 0);
	cost_is_flat(add_turn_requests, end_turn_request, TURN_IN_FLIGHT_MAX);
	assert_int_equal(turn.by_duplicate.count, made - ended);
	turn_in_flight_free(&turn);
}

static void add_native_requests(unsigned count)
{
	for (; made < count; made++) {
		const struct registration_request request = {.from.client.port = (uint16_t)made};
		assert_non_null(registration_flight_hold(&native, &request, made));
	}
}

static void end_native_request(void)
{
	registration_flight_give_up(&native, REGISTRATION_IN_FLIGHT_TIMEOUT_MS + ended++);
}

static void a_native_request_times_out(void **state)
{
	(void)state;
	made = ended = 0;
	assert_int_equal(registration_flight_init(&native), 0);
	cost_is_flat(add_native_requests, end_native_request, REGISTRATION_IN_FLIGHT_MAX);
	assert_int_equal(native.by_duplicate.count, made - ended);
	registration_flight_free(&native);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_reservation_expires),
		cmocka_unit_test(a_turn_request_times_out),
		cmocka_unit_test(a_native_request_times_out),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
