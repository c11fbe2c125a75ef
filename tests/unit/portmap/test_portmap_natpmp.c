// SPDX-License-Identifier: BSD-3-Clause
// NAT-PMP with a router that has stopped answering.
// wrap: readnatpmpresponseorretry
// wrap: getnatpmprequesttimeout
#include "endpoint/portmap/private.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

int __wrap_readnatpmpresponseorretry(natpmp_t *library, natpmpresp_t *answer);
int __wrap_readnatpmpresponseorretry(natpmp_t *library, natpmpresp_t *answer)
{
	(void)library, (void)answer;
	return NATPMP_TRYAGAIN;
}

int __wrap_getnatpmprequesttimeout(natpmp_t *library, struct timeval *left);
int __wrap_getnatpmprequesttimeout(natpmp_t *library, struct timeval *left)
{
	(void)library;
	*left = (struct timeval){.tv_sec = 4};
	return 0;
}

static void test_sleeps_until_the_next_try(void **state)
{
	static struct asking asking;
	(void)state;
	for (unsigned i = 0; i < 4; i++) {
		const uint64_t now = asking_now(&asking);
		asking.natpmp = (struct natpmp_way){.step = i < 2 ? NATPMP_ADDRESS : NATPMP_MAPPING,
			.granted = i % 2,
			.asked_at = now - PORTMAP_SILENT_MS};
		natpmp_way_tick(&asking);
		assert_true(natpmp_way_deadline(&asking) >= now + 4000);
		assert_int_equal(asking.natpmp.silent, i == 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_sleeps_until_the_next_try)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
