// SPDX-License-Identifier: BSD-3-Clause
// The keys of a call are new, are bound to the call, and are wiped after use.
//
// wrap: calloc, wrap: realloc, wrap: free, wrap: crypto_scalarmult, wrap: crypto_scalarmult_base
// wrap: hkdf_expand, wrap: mlkem1024_derive, wrap: mlkem1024_encapsulate_with
#include "tests/unit/fixtures/key_watch.h"

#include "endpoint/phone/private.h"
#include "tests/unit/fixtures/phone_pair.h"

static void leak_on_purpose(const uint8_t *secret)
{
	volatile uint8_t local[1024];
	for (size_t i = 0; i < sizeof(local); i++)
		local[i] = secret[i % 32];
}

static void the_watch_finds_a_leak(void **state)
{
	(void)state;
	static uint8_t secret[32];
	randombytes_buf(secret, sizeof(secret));
	key_watch_note("the test's secret", WATCH_SESSION, secret, sizeof(secret));
	leak_on_purpose(secret);
	assert_non_null(watch_sweep());
	assert_null(watch_sweep());
}

static void no_step_leaves_a_secret(void **state)
{
	(void)state;
	static uint8_t seeds[2][32], offer[HANDSHAKE_OFFER_OVERHEAD],
		answer[HANDSHAKE_ANSWER_OVERHEAD];
	static struct handshake_identity ends[2];
	static struct handshake caller, callee;
	static struct envelope_session a, b;
	uint8_t frame[ENVELOPE_OVERHEAD], out[HANDSHAKE_IDENTITY_SIZE];
	for (unsigned i = 0; i < 2; i++) {
		randombytes_buf(seeds[i], 32);
		key_watch_note("an identity's seed", WATCH_SESSION, seeds[i], 32);
		handshake_identity_make(&ends[i], seeds[i]);
		key_watch_stack();
	}
	assert_int_equal(
		handshake_offer(&caller, &ends[0], ends[1].public_key, "", 0, NULL, "", 0, offer),
		0);
	key_watch_stack();
	assert_int_equal(
		handshake_offer_open(&callee, &ends[1], "x", 1, offer, sizeof(offer), out, frame),
		-EBADMSG);
	assert_null(key_watch_find(&callee, sizeof(callee), WATCH_SESSION));
	assert_int_equal(
		handshake_offer_open(&callee, &ends[1], "", 0, offer, sizeof(offer), out, frame),
		0);
	key_watch_stack();
	assert_int_equal(handshake_answer(&callee, NULL, "", 0, answer, &b), 0);
	key_watch_stack();
	assert_int_equal(handshake_answer_open(&caller, answer, sizeof(answer), out, &a), 0);
	key_watch_stack();
	assert_int_equal(envelope_seal(&a, "", 0, frame), 0);
	assert_int_equal(envelope_open(&b, frame, sizeof(frame), out), 0);
	assert_int_equal(envelope_rekey(&b), 0);
	key_watch_stack();
	handshake_identity_wipe(&ends[0]);
	assert_null(key_watch_find(&ends[0], sizeof(ends[0]), WATCH_SESSION));
}

static void phones_forget_the_handshake_and_then_the_call(void **state)
{
	(void)state;
	begin(1, &cone, &cone, 1);
	talk();
	key_watch_stack();
	assert_true(key_watch_heap_has_handshake()); // another device may still answer
	town_run(&t, 11000);
	assert_false(key_watch_heap_has_handshake());
	town_end(&t);
	key_watch_stack();
}

static void the_prologue_names_call_and_namespace(void **state)
{
	(void)state;
	static const char name[17] = "Blindrelay call 1";
	uint8_t fields[PHONE_CALL_ID_SIZE + ENDPOINT_KEY_SIZE], prologue[SETUP_PROLOGUE_SIZE];
	randombytes_buf(fields, sizeof(fields));
	setup_prologue(prologue, fields, fields + PHONE_CALL_ID_SIZE);
	assert_memory_equal(prologue, name, sizeof(name));
	assert_memory_equal(prologue + sizeof(name), fields, sizeof(fields));
}

static void a_call_has_new_keys_after_two_minutes(void **state)
{
	(void)state;
	memset(&key_watch, 0, sizeof(key_watch)); // the fixture makes the same identities again
	begin(2, &cone, &cone, 1);
	talk();
	const struct envelope_session *session = &talk_find(bob->phone, bob->call)->session;
	town_run(&t, 119000);
	assert_int_equal(session->phase, 0);
	town_run(&t, 2000);
	assert_int_equal(session->phase, 1);
	town_end(&t);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_watch_finds_a_leak),
		cmocka_unit_test(no_step_leaves_a_secret),
		cmocka_unit_test(phones_forget_the_handshake_and_then_the_call),
		cmocka_unit_test(the_prologue_names_call_and_namespace),
		cmocka_unit_test(a_call_has_new_keys_after_two_minutes),
	};
	(void)argc;
	key_watch_begin(argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
