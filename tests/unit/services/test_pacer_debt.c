// SPDX-License-Identifier: BSD-3-Clause
// Pushes and other bytes that cannot wait count against [node] bandwidth.
#include "edge/pacer.h"
#include "services/push/private.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { RATE = 1000000, EACH_TICK = RATE / 10 / CONTROL_PACE_TICKS + 1 };

static void a_debt_is_reported_as_calls_leave_room(void **state)
{
	(void)state;
	struct pacer pacer;
	pacer_open(&pacer);
	pacer_set(&pacer, &(struct control_pace){.rate = RATE});
	assert_true(pacer_try_charge(&pacer, 60000));
	assert_false(pacer_try_charge(&pacer, 1));
	assert_false(pacer_is_overdrawn(&pacer));
	pacer_charge(&pacer, 40000);
	assert_true(pacer_is_overdrawn(&pacer));
	assert_int_equal(pacer_tick(&pacer).bytes, EACH_TICK);
	pacer_set(&pacer, &(struct control_pace){.rate = RATE, .until = RATE});
	assert_int_equal(pacer_tick(&pacer).bytes, 105000);
	assert_true(pacer_try_charge(&pacer, 1));
	pacer_close(&pacer);
}

static void a_push_request_is_charged(void **state)
{
	(void)state;
	static struct push push;
	static struct pacer pacer;
	static char body[4000];
	struct push_job job = {.curl = curl_easy_init(), .has_socket = true};
	FILE *file = fmemopen(body, sizeof(body), "r");

	push.pacer = &pacer;
	pacer_open(&pacer);
	pacer_set(&pacer, &(struct control_pace){.rate = RATE, .until = RATE});
	curl_easy_setopt(job.curl, CURLOPT_URL, "file:///dev/null");
	curl_easy_setopt(job.curl, CURLOPT_UPLOAD, 1L);
	curl_easy_setopt(job.curl, CURLOPT_READDATA, file);
	assert_int_equal(curl_easy_perform(job.curl), CURLE_OK);
	push_request_end(&push, &job);
	assert_in_range(pacer_tick(&pacer).bytes, sizeof(body) + 1000, sizeof(body) + 2000);
	push_request_free_spares(&push);
	pacer_close(&pacer);
	fclose(file);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_debt_is_reported_as_calls_leave_room),
		cmocka_unit_test(a_push_request_is_charged),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
