// SPDX-License-Identifier: BSD-3-Clause
// Credentials that open the TURN core (RFC 8489 9.2): static users, also hashed ones and by
// USERHASH, REST names until they expire, and 441 for an allocation of another user.
#include "tests/unit/fixtures/turn_login.h"

#define REST                                                                                       \
	"[turn]\nrealm = relay.example\nauth = rest\nsecret = old secret\nsecret = new secret\n"
#define BOTH                                                                                       \
	"[turn]\nrealm = relay.example\nauth = static rest\nuser = alice:secret\nsecret = "        \
	"shared\nsecurity-features = yes\n"

static void test_static_user(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	desk_allocate(desk);
	desk_refuse(desk, 401);
	assert_true(unsigned_and_charged(desk));
	assert_true(desk_has(desk, STUN_REALM));
	assert_false(desk_has(desk, STUN_SOFTWARE));
	struct stun_message m = desk_reply(desk);
	struct stun_attribute a;
	assert_true(stun_find(&m, STUN_ERROR_CODE, &a));
	assert_int_equal(a.length, 4); // no reason phrase
	assert_true(stun_find(&m, STUN_NONCE, &a));
	assert_int_equal(a.length, NONCE_LENGTH);
	assert_memory_equal(a.value, "obMatJos2wAAA", 13); // both features
	desk_learn(desk);

	desk->name = "alice";
	desk->password = "secret";
	desk_allocate(desk);
	desk_succeed(desk);
	assert_true(signed_with(desk, false));
	assert_int_equal(desk->sent.flags, 0);
	const struct api_allocation_install *install = (void *)desk_last(desk)->payload;
	assert_int_equal(install->flags, API_ALLOCATION_BY_UDP);
	assert_true(install->credential_tag != 0);
	desk_adopt(desk);
	desk_request(desk, STUN_REFRESH);
	desk_succeed(desk);
	assert_true(signed_with(desk, false));
	// Errors are signed, too, once it is known who asks.
	desk_request(desk, STUN_CREATE_PERMISSION);
	desk_refuse(desk, 400);
	assert_true(signed_with(desk, false));
	assert_int_equal(desk->sent.flags, 0);
	desk_close(desk);
}

// RFC 8489 14.3: what the operator wrote decomposed, a client sends composed (OpaqueString is NFC).
static void test_opaque_string(void **state)
{
	(void)state;
	struct desk *desk = desk_open("[turn]\nrealm = relay.example\nauth = static\n"
				      "user = Zoe\xcc\x88:cafe\xcc\x81\n");
	log_in(desk, "Zo\xc3\xab", "caf\xc3\xa9");
	desk_allocate(desk);
	desk_succeed(desk);
	desk_close(desk);
}

static void test_wrong_credentials(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	log_in(desk, "alice", "wrong");
	desk_allocate(desk);
	desk_refuse(desk, 401);
	assert_true(unsigned_and_charged(desk));
	desk->password = "";
	desk_allocate(desk);
	desk_refuse(desk, 401);
	desk->name = "alicia";
	desk->password = "secret";
	desk_allocate(desk);
	desk_refuse(desk, 401);
	desk->name = "1800003600:rest"; // rest is off
	desk_allocate(desk);
	desk_refuse(desk, 401);
	char long_name[700];
	memset(long_name, 'a', sizeof(long_name) - 1);
	long_name[sizeof(long_name) - 1] = 0;
	desk->name = long_name;
	desk_allocate(desk);
	desk_refuse(desk, 401);
	assert_int_equal(desk_usage(desk).allocations, 0);
	desk_close(desk);
}

static void test_userhash(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	desk->userhash = true;
	log_in(desk, "bob", "other");
	desk_allocate(desk);
	desk_succeed(desk);
	desk_adopt(desk);
	// Name and hash are one credential.
	desk->userhash = false;
	desk_request(desk, STUN_REFRESH);
	desk_succeed(desk);
	desk->userhash = true;
	desk->name = "mallory";
	desk_request(desk, STUN_REFRESH);
	desk_refuse(desk, 401);
	struct stun_key key = desk_key(desk);
	desk_request(desk, STUN_REFRESH);
	stun_add(&desk->builder, STUN_USERHASH, "short", 5);
	stun_add(&desk->builder, STUN_REALM, "relay.example", 13);
	stun_add(&desk->builder, STUN_NONCE, desk->nonce, desk->nonce_length);
	stun_add_integrity(&desk->builder, &key);
	assert_int_equal(desk_punt(desk), 1);
	assert_int_equal(desk_error(desk), 401);
	desk_close(desk);

	// With rest on, anonymity is not offered, and a hash of a REST name finds nobody.
	desk = desk_open(BOTH);
	desk_challenge(desk);
	assert_memory_equal(desk->nonce, "obMatJos2gAAA", 13);
	char password[29];
	stun_rest_password("shared", "1800003600:x", 12, password);
	desk->userhash = true;
	desk->name = "1800003600:x";
	desk->password = password;
	desk_allocate(desk);
	desk_refuse(desk, 401);
	desk->name = "alice";
	desk->password = "secret";
	desk_allocate(desk);
	desk_succeed(desk);
	desk_close(desk);
}

static void test_rest(void **state)
{
	(void)state;
	struct desk *desk = desk_open(REST);
	char password[29];
	static const char *const good[] = {
		"1800003600:user", "1800003600", "1800003600:", "1800000001:a:b"};
	for (unsigned i = 0; i < 4; i++) {
		const char *secret = i % 2 == 0 ? "old secret" : "new secret";
		stun_rest_password(secret, good[i], strlen(good[i]), password);
		log_in(desk, good[i], password);
		desk_allocate(desk);
		desk_succeed(desk);
		desk->client.port++;
	}
	static const char *const bad[] = {"1800000000:now", "1799999999:past", "0", ":x", "user",
		"180000360x:user", "99999999999999999999:user", "-1:x"};
	for (unsigned i = 0; i < 8; i++) {
		stun_rest_password("old secret", bad[i], strlen(bad[i]), password);
		log_in(desk, bad[i], password);
		desk_allocate(desk);
		desk_refuse(desk, 401);
		assert_true(unsigned_and_charged(desk));
	}
	stun_rest_password("third secret", good[0], strlen(good[0]), password);
	log_in(desk, good[0], password);
	desk_allocate(desk);
	desk_refuse(desk, 401);
	desk_close(desk);
}

// Both orders of a REST name, also where the name consists of digits.
static void test_rest_order(void **state)
{
	(void)state;
	static const struct {
		const char *name;
		bool good;
	} cases[] = {
		{"bob:1800003600", true}, {"bob:1799999999", false}, {"a:b:1800003600", true},
		{":1800003600", true}, {"1001:1800003600", true}, // an extension
		{"4915112345678:1800003600", true},               // a telephone number
		{"4915112345678:1799999999", false},              // which is no far future
		{"1800003600:1001", true},
		{"1800003600:1000000123", true},  // a customer's number that could be a time
		{"1799999999:1900000000", false}, // no name makes an expired credential live on
		{"1799999999:x:1900000000", false}, {"1800003600000:bob", true}, // milliseconds
		{"1799999999000:bob", false}, {"bob:1799999999000", false},
		{"1799999999000", false}, {"1001:1800003600000", true},
		{"1799999999000:4915112345678", false}, {"1800003600000000:bob", true},
		{"1799999999000000:bob", false},    // microseconds
		{"1800003600000:2125551234", true}, // milliseconds and a telephone number
		{"1799999999000:2125551234", false}, {"1799999999000000:2125551234", false},
		{"1800003600000:1000000123", true}, {"1799999999000:1000000123", false},
		{"1799999999000:1800003600", true}, // the NAME is the time of a user's sign-up
		{"4915112345678:1900000000", true}, // valid for years
	};
	struct desk *desk = desk_open(REST);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		char password[29];
		stun_rest_password("new secret", cases[i].name, strlen(cases[i].name), password);
		log_in(desk, cases[i].name, password);
		desk_allocate(desk);
		if (cases[i].good)
			desk_succeed(desk);
		else
			desk_refuse(desk, 401);
		desk->client.port++;
	}
	desk_close(desk);
}

// A password known as MD5(name:realm:password) only. Clients that know SHA-256 must not be offered
// it, since its key cannot be made.
static void test_hashed_user(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	struct config_user *user = &desk->config->turn.users[0];
	struct stun_key key;
	assert_int_equal(stun_key_long_term(
				 STUN_PASSWORD_MD5, "alice", 5, "relay.example", "secret", 6, &key),
		0);
	memset(user->password, 0, sizeof(user->password));
	user->hashed = true;
	memcpy(user->key, key.bytes, sizeof(user->key));
	desk_restart(desk);
	turn_core_snapshot_end(desk->core, desk->now_ms);
	log_in(desk, "alice", "secret");
	assert_int_equal(desk->algorithms_length, 0);
	assert_memory_equal(desk->nonce, "obMatJos2QAAA", 13); // anonymity alone
	desk_allocate(desk);
	desk_succeed(desk);
	assert_true(signed_with(desk, false));
	log_in(desk, "alice", "");
	desk_allocate(desk);
	desk_refuse(desk, 401);
	log_in(desk, "bob", "other"); // is not hashed, and gets in as well
	desk_allocate(desk);
	desk_succeed(desk);
	desk_close(desk);
}

// What an operator asks first: does the client know the name, the password, or the time?
static void test_refusals_are_counted_by_cause(void **state)
{
	(void)state;
	struct desk *desk = desk_open(BOTH);
	const uint64_t *counters = desk->core->counters;
	char password[29];
	log_in(desk, "alice", "wrong");
	assert_int_equal(counters[TURN_COUNTER_first_challenges], 1);
	desk_allocate(desk);
	desk_refuse(desk, 401);
	assert_int_equal(counters[TURN_COUNTER_wrong_passwords], 1);
	stun_rest_password("another secret", "1800003600:x", 12, password);
	desk->name = "1800003600:x";
	desk->password = password;
	desk_allocate(desk);
	desk_refuse(desk, 401);
	assert_int_equal(counters[TURN_COUNTER_wrong_passwords], 2);
	stun_rest_password("shared", "1700003600:x", 12, password);
	desk->name = "1700003600:x";
	desk_allocate(desk);
	desk_refuse(desk, 401);
	assert_int_equal(counters[TURN_COUNTER_expired_credentials], 1);
	desk->name = "mallory";
	desk_allocate(desk);
	desk_refuse(desk, 401);
	assert_int_equal(counters[TURN_COUNTER_unknown_names], 1);
	desk->userhash = true;
	desk_allocate(desk);
	desk_refuse(desk, 401);
	assert_int_equal(counters[TURN_COUNTER_unknown_names], 2);
	assert_int_equal(counters[TURN_COUNTER_first_challenges], 1);
	assert_int_equal(counters[TURN_COUNTER_wrong_passwords], 2);
	assert_int_equal(counters[TURN_COUNTER_expired_credentials], 1);
	desk_close(desk);
}

static void test_an_allocation_ends_after_its_credential(void **state)
{
	(void)state;
	static const struct {
		const char *lines;
		unsigned grace;
	} cases[] = {{REST, 86400}, {REST "credential-grace = 30d\n", 30 * 86400},
		{REST "credential-grace = 0\n", 0}};
	char password[29];
	stun_rest_password("new secret", "1800000100:u", 12, password);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct desk *desk = desk_open(cases[i].lines);
		log_in(desk, "1800000100:u", password);
		desk_have_allocation(desk);
		assert_int_equal(desk_u32(desk, STUN_LIFETIME), cases[i].grace ? 600 : 100);
		desk->wall_s = 1800000100 + cases[i].grace - 7;
		desk_request(desk, STUN_REFRESH);
		desk_succeed(desk);
		assert_int_equal(desk_u32(desk, STUN_LIFETIME), 7);
		desk->wall_s += 7;
		desk_request(desk, STUN_REFRESH);
		desk_refuse(desk, 401);
		desk_close(desk);
	}
}

// A call outlives its credential, but nothing new begins with it.
static void test_rest_expiry_of_a_live_allocation(void **state)
{
	(void)state;
	struct desk *desk = desk_open(REST);
	char password[29];
	stun_rest_password("new secret", "1800000100:u", 12, password);
	log_in(desk, "1800000100:u", password);
	desk_have_allocation(desk);
	desk->wall_s += 200;
	desk_request(desk, STUN_REFRESH);
	desk_succeed(desk);
	struct api_allocation_context live = desk->context;
	desk->context = (struct api_allocation_context){0};
	desk_allocate(desk);
	desk_refuse(desk, 401);
	desk_request(desk, STUN_REFRESH);
	desk_refuse(desk, 401);
	// Nor does it open an allocation that somebody else made.
	desk->context = live;
	desk->context.credential_tag++;
	desk_request(desk, STUN_REFRESH);
	desk_refuse(desk, 401);
	desk_close(desk);
}

static void test_other_users_allocation(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	log_in(desk, "alice", "secret");
	desk_have_allocation(desk);
	memcpy(desk->context.transaction, "abcdefghijkl", 12);
	desk->name = "bob";
	desk->password = "other";
	static const uint16_t methods[] = {STUN_REFRESH, STUN_CREATE_PERMISSION, STUN_CHANNEL_BIND};
	for (unsigned i = 0; i < 3; i++) {
		desk_request(desk, methods[i]);
		desk_refuse(desk, 441);
		assert_true(signed_with(desk, false));
	}
	// An Allocate never earns 441 (RFC 8656 7.4), also when it repeats the transaction.
	desk_allocate(desk);
	desk_refuse(desk, 437);
	desk_allocate(desk);
	memcpy(desk->context.transaction, desk->transaction, 12);
	desk_refuse(desk, 437);
	desk_close(desk);
}

// Its probe gets in whatever the operator has switched on.
static void test_the_relays_own_client(void **state)
{
	static const char *const ways[] = {STATIC, REST, BOTH};
	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		struct desk *desk = desk_open(ways[i]);
		log_in(desk, "the relay", "its wor");
		desk_allocate(desk);
		desk_refuse(desk, 401);
		log_in(desk, "the relay", "its word");
		desk_allocate(desk);
		desk_succeed(desk);
		desk_close(desk);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_static_user),
		cmocka_unit_test(test_opaque_string),
		cmocka_unit_test(test_wrong_credentials),
		cmocka_unit_test(test_userhash),
		cmocka_unit_test(test_rest),
		cmocka_unit_test(test_rest_order),
		cmocka_unit_test(test_hashed_user),
		cmocka_unit_test(test_refusals_are_counted_by_cause),
		cmocka_unit_test(test_rest_expiry_of_a_live_allocation),
		cmocka_unit_test(test_an_allocation_ends_after_its_credential),
		cmocka_unit_test(test_other_users_allocation),
		cmocka_unit_test(test_the_relays_own_client),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
