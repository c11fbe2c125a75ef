// SPDX-License-Identifier: BSD-3-Clause
// The example of RFC 8291, origins for VAPID, and the limits of a token on a virtual clock.
#include "services/push/ece.h"
#include "services/push/private.h"
#include "services/wake/rations.h"
#include "lib/wire/base64.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { HOUR_MS = 3600000, DAY_MS = 24 * HOUR_MS };

static void decode(uint8_t *out, size_t wanted, const char *text)
{
	size_t size;
	assert_true(base64_decode(
		text, strlen(text), sodium_base64_VARIANT_URLSAFE_NO_PADDING, out, wanted, &size));
	assert_int_equal(size, wanted);
}

static void test_rfc_8291(void **state)
{
	static const char text[] = "When I grow up, I want to be a watermelon";
	enum { LENGTH = sizeof(text) - 1 };
	uint8_t point[P256_POINT_SIZE], body[ECE_OVERHEAD + LENGTH], wanted[sizeof(body)],
		plain[ECE_PLAIN_MAX];
	struct ece_sender sender;
	struct ece_receiver receiver;
	(void)state;
	decode(sender.secret, 32, "yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw");
	decode(sender.salt, 16, "DGv6ra1nlYgDCS1FRnbzlw");
	decode(receiver.secret, 32, "q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94");
	decode(receiver.auth, 16, "BTBZMqHH6r4Tts7J_aSIgg");
	decode(wanted, sizeof(wanted),
		"DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27ml"
		"mlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_yl95bQpu6cVPT"
		"pK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN");
	assert_true(p256_multiply(point, receiver.secret, NULL));
	assert_true(ece_seal(body, text, LENGTH, &sender, point, receiver.auth));
	assert_memory_equal(body, wanted, sizeof(body));
	assert_true(ece_open(plain, body, sizeof(body), &receiver));
	assert_memory_equal(plain, text, LENGTH);
	body[sizeof(body) - 1] ^= 1;
	assert_false(ece_open(plain, body, sizeof(body), &receiver));
	point[64] ^= 1; // not on the curve
	assert_false(ece_seal(body, text, LENGTH, &sender, point, receiver.auth));
}

static void test_origins(void **state)
{
	char origin[PUSH_ORIGIN_SIZE];
	(void)state;
	assert_true(push_web_origin("https://Push.Example.org:443/a?b", origin));
	assert_string_equal(origin, "https://push.example.org");
	assert_true(push_web_origin("https://[2001:db8::1]:8443/a", origin));
	assert_string_equal(origin, "https://[2001:db8::1]:8443");
	assert_false(push_web_origin("https://a:b@example.org/", origin));
}

static void test_vapid_cache(void **state)
{
	static struct vapid_cache cache;
	static const uint8_t secret[32] = {1}, other[32] = {2};
	char first[VAPID_SIZE], next[VAPID_SIZE];
	(void)state;
	assert_true(vapid_authorize(&cache, first, secret, "https://a", "", 0));
	assert_true(vapid_authorize(&cache, next, secret, "https://a", "", 6 * 3600 - 1));
	assert_string_equal(first, next);
	assert_true(vapid_authorize(&cache, next, secret, "https://a", "", 6 * 3600));
	assert_string_not_equal(first, next);
	assert_true(vapid_authorize(&cache, next, secret, "https://b", "", 0));
	assert_string_not_equal(first, next);
	assert_true(vapid_authorize(&cache, next, other, "https://a", "", 0));
	assert_string_not_equal(first, next);
	vapid_cache_free(&cache);
}

// Asks each second for three periods. Returns the pushes of the last one.
static unsigned flood(enum push_kind kind, uint64_t period, uint64_t gap)
{
	const struct services_token token = {.device = "a"};
	struct rations rations;
	uint64_t next = 0;
	unsigned count = 0;
	rations_open(&rations);
	const struct ration_id id = rations_id(&rations, &token, kind);
	for (uint64_t now = 0; now < 3 * period; now += 1000) {
		rations_sweep(&rations, now);
		if (rations_take(&rations, id, 1, now) > 0)
			continue;
		assert_true(now >= next);
		next = now + gap;
		count += now >= 2 * period;
	}
	rations_sweep(&rations, 4 * period);
	assert_int_equal(rations.count, 0);
	rations_close(&rations);
	return count;
}

static void test_limits(void **state)
{
	(void)state;
	assert_int_equal(flood(PUSH_LETTER, DAY_MS, 30000), 200);
	assert_int_equal(flood(PUSH_CALL, HOUR_MS, 5000), 20);
	assert_int_equal(flood(PUSH_TEST, DAY_MS, 0), 24);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_rfc_8291),
		cmocka_unit_test(test_origins),
		cmocka_unit_test(test_vapid_cache),
		cmocka_unit_test(test_limits),
	};
	return sodium_init() < 0 || cmocka_run_group_tests(tests, NULL, NULL);
}
