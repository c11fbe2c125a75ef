// SPDX-License-Identifier: BSD-3-Clause
// The TURN core's challenge and the requests that answer it (RFC 8489 9.2): nonces bound to the
// source, integrity, SHA-256 negotiation and bid-down, and the size of every reply that an
// unauthenticated request can draw.
#include "tests/unit/fixtures/turn_login.h"
#include "tests/unit/fixtures/sized.h"

static void test_missing_attributes(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	log_in(desk, "alice", "secret");
	struct stun_key key = desk_key(desk);
	for (unsigned left_out = 0; left_out < 3; left_out++) {
		struct stun_builder *b = desk_allocate(desk);
		if (left_out != 0)
			stun_add(b, STUN_USERNAME, "alice", 5);
		if (left_out != 1)
			stun_add(b, STUN_REALM, "relay.example", 13);
		if (left_out != 2)
			stun_add(b, STUN_NONCE, desk->nonce, desk->nonce_length);
		stun_add_integrity(b, &key);
		assert_int_equal(desk_punt(desk), 1);
		assert_int_equal(desk_error(desk), 400);
		assert_true(unsigned_and_charged(desk));
		assert_false(desk_has(desk, STUN_NONCE));
		assert_false(desk_has(desk, STUN_REALM));
	}
	// Credentials behind the integrity attribute are as good as absent.
	struct stun_builder *b = desk_allocate(desk);
	stun_add_integrity(b, &key);
	stun_add(b, STUN_USERNAME, "alice", 5);
	stun_add(b, STUN_REALM, "relay.example", 13);
	stun_add(b, STUN_NONCE, desk->nonce, desk->nonce_length);
	assert_int_equal(desk_punt(desk), 1);
	assert_int_equal(desk_error(desk), 400);
	desk_close(desk);
}

static void test_attribute_appended_by_third_party(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	log_in(desk, "alice", "secret");
	stun_add_u32(desk_allocate(desk), STUN_LIFETIME, 600);
	desk_add_credentials(desk);
	stun_add_u32(&desk->builder, STUN_LIFETIME, 3600);
	assert_int_equal(desk_punt(desk), 0);
	assert_int_equal(desk_answer(desk, 0), 1);
	assert_int_equal(desk_u32(desk, STUN_LIFETIME), 600);
	desk_adopt(desk);
	struct net_endpoint peer = desk_endpoint("8.8.8.8", 1);
	struct net_endpoint added = desk_endpoint("9.9.9.9", 1);
	stun_add_xor_address(
		desk_request(desk, STUN_CREATE_PERMISSION), STUN_XOR_PEER_ADDRESS, &peer);
	desk_add_credentials(desk);
	stun_add_xor_address(&desk->builder, STUN_XOR_PEER_ADDRESS, &added);
	assert_int_equal(desk_punt(desk), 0);
	const struct api_permissions_install *install = (void *)desk_last(desk)->payload;
	assert_int_equal(install->count, 1);
	desk_close(desk);
}

static void test_nonce_is_bound_to_the_source(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC "[peers]\n");
	log_in(desk, "alice", "secret");
	struct net_endpoint home = desk->client;
	desk->client.port++;
	desk_allocate(desk);
	desk_refuse(desk, 438);
	assert_true(unsigned_and_charged(desk));
	assert_true(desk_has(desk, STUN_PASSWORD_ALGORITHMS));
	desk->client = desk_endpoint("192.0.2.78", home.port);
	desk_allocate(desk);
	desk_refuse(desk, 438);
	desk->client = home;
	desk->server.port = 3479;
	desk_allocate(desk);
	desk_refuse(desk, 438);
	desk->server.port = 3478;
	// Every character counts.
	for (size_t i = 0; i < desk->nonce_length; i++) {
		desk->nonce[i] ^= 1;
		desk_allocate(desk);
		assert_int_equal(desk_send(desk), 1);
		assert_int_equal(desk_error(desk), 438);
		desk->nonce[i] ^= 1;
	}
	desk->nonce_length--;
	desk_allocate(desk);
	desk_refuse(desk, 438);
	desk->nonce_length++;
	desk_allocate(desk);
	desk_succeed(desk);
	desk_close(desk);
}

static void test_nonce_expires(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	const uint64_t minute = 60 * 1000;
	for (unsigned start = 0; start < 3; start++) {
		desk->now_ms += 17 * minute + 123;
		log_in(desk, "alice", "secret");
		uint64_t made = desk->now_ms;
		for (unsigned age = 1; age <= 60; age++) {
			desk->now_ms = made + age * minute;
			turn_core_tick(desk->core, desk->now_ms);
			desk_request(desk, STUN_REFRESH);
			desk_refuse(desk, 437);
		}
		desk->now_ms = made + 61 * minute;
		desk_request(desk, STUN_REFRESH);
		desk_refuse(desk, 438);
		desk_learn(desk);
		desk_request(desk, STUN_REFRESH);
		desk_refuse(desk, 437);
	}
	// Half a year later the minute counter comes round; the keys do not.
	uint8_t old[NONCE_LENGTH];
	log_in(desk, "alice", "secret");
	memcpy(old, desk->nonce, sizeof(old));
	desk->now_ms += (uint64_t)0x40000 * minute;
	desk_request(desk, STUN_REFRESH);
	desk_refuse(desk, 438);
	desk_close(desk);
}

static void test_nonce_lifetime_counts_seconds(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC "nonce-lifetime = 5\n");
	log_in(desk, "alice", "secret");
	desk->now_ms += 5000;
	desk_request(desk, STUN_REFRESH);
	desk_refuse(desk, 437);
	desk->now_ms += 1000;
	desk_request(desk, STUN_REFRESH);
	desk_refuse(desk, 438);
	desk_close(desk);
}

static void test_nonce_lasts_as_long_as_the_allocation(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	desk->now_ms += 59 * 60 * 1000;
	log_in(desk, "alice", "secret");
	desk_have_allocation(desk);
	for (unsigned i = 0; i < 200; i++) {
		desk->now_ms += 8 * 60 * 1000 + 321;
		desk_request(desk, STUN_REFRESH);
		desk_succeed(desk);
	}
	for (size_t i = NONCE_COOKIE_LENGTH; i < desk->nonce_length; i++) {
		desk->nonce[i] ^= 1;
		desk_request(desk, STUN_REFRESH);
		desk_refuse(desk, 438);
		desk->nonce[i] ^= 1;
	}
	desk->context = (struct api_allocation_context){0};
	desk_allocate(desk);
	desk_refuse(desk, 438);
	desk_close(desk);
}

static void test_nonce_lifetime_holds_for_an_allocation(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC "nonce-lifetime = 3600\n");
	log_in(desk, "alice", "secret");
	desk_have_allocation(desk);
	desk->now_ms += NONCE_LIFETIME_MS + 60 * 1000;
	desk_request(desk, STUN_REFRESH);
	desk_refuse(desk, 438);
	desk_close(desk);
}

static void test_two_cores_have_different_keys(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	log_in(desk, "alice", "secret");
	desk_restart(desk);
	turn_core_snapshot_end(desk->core, desk->now_ms);
	desk_allocate(desk);
	desk_refuse(desk, 438);
	desk_learn(desk);
	desk_allocate(desk);
	desk_succeed(desk);
	desk_close(desk);
}

static void connect_to(struct desk *desk, uint8_t dataplane)
{
	struct api_hello_answer hello = {
		.version = API_VERSION, .workers = 1, .instance = dataplane, .secret = {dataplane}};
	memcpy(hello.tag_key, desk_tag_key, sizeof(hello.tag_key));
	turn_core_connected(desk->core, &hello);
	turn_core_snapshot_end(desk->core, desk->now_ms);
}

// With a restart between a browser's challenge and its Allocate, a 438 would cost it the relay.
static void test_nonces_outlive_a_restart(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	connect_to(desk, 1);
	log_in(desk, "alice", "secret");
	desk_restart(desk);
	desk->now_ms += 1000;
	connect_to(desk, 1);
	desk_allocate(desk);
	desk_succeed(desk);
	// Another dataplane has another secret.
	desk_restart(desk);
	connect_to(desk, 2);
	desk_allocate(desk);
	desk_refuse(desk, 438);
	desk_close(desk);
}

static void test_sha256_negotiated(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	log_in(desk, "alice", "secret");
	assert_int_equal(desk->algorithms_length, 8);
	desk->sha256 = true;
	desk_allocate(desk);
	desk_succeed(desk);
	assert_true(signed_with(desk, true));
	desk_adopt(desk);
	desk_request(desk, STUN_REFRESH);
	desk_succeed(desk);
	assert_true(signed_with(desk, true));
	desk_request(desk, STUN_CREATE_PERMISSION);
	desk_refuse(desk, 400);
	assert_true(signed_with(desk, true));
	// The key of the other algorithm does not open it.
	desk_request(desk, STUN_REFRESH);
	const uint8_t md5[4] = {0, STUN_PASSWORD_MD5, 0, 0};
	struct stun_key key = desk_key(desk);
	stun_add(&desk->builder, STUN_USERNAME, "alice", 5);
	stun_add(&desk->builder, STUN_REALM, "relay.example", 13);
	stun_add(&desk->builder, STUN_NONCE, desk->nonce, desk->nonce_length);
	stun_add(&desk->builder, STUN_PASSWORD_ALGORITHMS, desk->algorithms, 8);
	stun_add(&desk->builder, STUN_PASSWORD_ALGORITHM, md5, 4);
	stun_add_integrity_sha256(&desk->builder, &key);
	assert_int_equal(desk_punt(desk), 1);
	assert_int_equal(desk_error(desk), 401);
	desk_close(desk);
}

// Asks for an MD5 key but signs with SHA-256: replies follow the request.
static void test_sha256_integrity_without_negotiation(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	log_in(desk, "alice", "secret");
	desk->only_sha256_integrity = true;
	desk_allocate(desk);
	desk_succeed(desk);
	assert_true(signed_with(desk, true));
	desk_close(desk);
}

static void add_login(struct desk *desk, const void *list, size_t list_length, const void *chosen,
	size_t chosen_length, bool sha256)
{
	struct stun_builder *b = &desk->builder;
	stun_add(b, STUN_USERNAME, "alice", 5);
	stun_add(b, STUN_REALM, "relay.example", 13);
	stun_add(b, STUN_NONCE, desk->nonce, desk->nonce_length);
	if (list != NULL)
		stun_add(b, STUN_PASSWORD_ALGORITHMS, list, list_length);
	if (chosen != NULL)
		stun_add(b, STUN_PASSWORD_ALGORITHM, chosen, chosen_length);
	desk->sha256 = sha256;
	struct stun_key key = desk_key(desk);
	desk->sha256 = false;
	if (sha256)
		stun_add_integrity_sha256(b, &key);
	else
		stun_add_integrity(b, &key);
}

static void test_bid_down(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	static const uint8_t only_md5[4] = {0, 1, 0, 0}, md5[4] = {0, 1, 0, 0};
	static const uint8_t turned[8] = {0, 1, 0, 0, 0, 2, 0, 0};
	static const uint8_t sha256[4] = {0, 2, 0, 0}, unknown[4] = {0, 3, 0, 0};
	static const uint8_t parameters[4] = {0, 2, 0, 4};
	log_in(desk, "alice", "secret");
	struct {
		const void *list;
		size_t list_length;
		const void *chosen;
		size_t chosen_length;
	} bad[] = {
		{only_md5, 4, md5, 4},                // the list was cut on the way
		{turned, 8, md5, 4},                  // the preference was turned round
		{NULL, 0, md5, 4},                    // no list
		{desk->algorithms, 8, NULL, 0},       // nothing chosen
		{desk->algorithms, 8, unknown, 4},    // not of the list
		{desk->algorithms, 8, parameters, 4}, // parameters where none belong
		{desk->algorithms, 8, sha256, 2},     // too short
	};
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		desk_allocate(desk);
		add_login(desk, bad[i].list, bad[i].list_length, bad[i].chosen,
			bad[i].chosen_length, false);
		assert_int_equal(desk_punt(desk), 1);
		assert_int_equal(desk_error(desk), 400);
		assert_true(unsigned_and_charged(desk));
	}
	// The feature bit cleared on the way, the list taken out: the client believes an old
	// server, but the nonce is not ours any more.
	uint8_t nonce[NONCE_LENGTH];
	memcpy(nonce, desk->nonce, sizeof(nonce));
	memcpy(desk->nonce + 9, "QAAA", 4);
	desk_allocate(desk);
	add_login(desk, NULL, 0, NULL, 0, false);
	assert_int_equal(desk_punt(desk), 1);
	assert_int_equal(desk_error(desk), 438);
	// An algorithm chosen of a list that was never sent.
	desk_allocate(desk);
	add_login(desk, desk->algorithms, 8, sha256, 4, true);
	assert_int_equal(desk_punt(desk), 1);
	assert_int_equal(desk_error(desk), 400);
	// MD5, honestly chosen, signs replies with SHA-256 all the same (9.2.4).
	memcpy(desk->nonce, nonce, sizeof(nonce));
	desk_allocate(desk);
	add_login(desk, desk->algorithms, 8, md5, 4, false);
	assert_int_equal(desk_punt(desk), 0);
	assert_int_equal(desk_answer(desk, 0), 1);
	assert_true(signed_with(desk, true));
	desk_close(desk);
}

// ---- amplification ----

static size_t ip_bytes(const struct desk *desk, size_t stun)
{
	return (desk->client.address.family == NET_IPV4 ? 20u : 40u) + 8 + stun;
}

static void assert_bounded(const struct desk *desk)
{
	assert_true(
		ip_bytes(desk, desk->sent.length) * 2 <= ip_bytes(desk, desk->request_length) * 5);
}

// Realms of every length, both families, all four methods, requests from bare to long.
static void test_amplification(void **state)
{
	(void)state;
	static const uint16_t methods[] = {
		STUN_ALLOCATE, STUN_REFRESH, STUN_CREATE_PERMISSION, STUN_CHANNEL_BIND};
	unsigned answered = 0, with_algorithms = 0, without = 0, refused = 0;
	for (unsigned length = 1; length < 128; length += sized(7, 1)) {
		char realm[128];
		memset(realm, 'r', sizeof(realm));
		realm[length] = 0;
		struct desk *desk =
			desk_open("listen = 2001:db8::1\n[turn]\nauth = static\nuser = a:b\n"
				  "security-features = yes\n");
		// Longer than the configuration takes, too: the bound holds by itself.
		memcpy(desk->config->turn.realm, realm, sizeof(realm));
		for (unsigned variant = 0; variant < 2 * 4 * 4; variant++) {
			bool v6 = variant & 1, fingerprint = variant & 2, long_one = variant & 4;
			desk->client = desk_endpoint(v6 ? "2001:db8:7::1" : "192.0.2.9", 999);
			desk->server = desk_endpoint(v6 ? "2001:db8::1" : "198.51.100.1", 3478);
			desk_request(desk, methods[variant / 8]);
			if (variant / 8 == 0)
				stun_add_u32(&desk->builder, STUN_REQUESTED_TRANSPORT, 17u << 24);
			if (long_one)
				stun_add(&desk->builder, STUN_SOFTWARE, realm, 100);
			if (fingerprint)
				stun_add_fingerprint(&desk->builder);
			if (desk_punt(desk) == 0) {
				refused++;
				// A bare Allocate is answered with realms up to 44 bytes; the other
				// methods do not come without credentials from a real client.
				assert_true(length >
					    (variant / 8 == 0 ? CONFIG_REALM_CHALLENGED_MAX : 24));
				continue;
			}
			answered++;
			assert_int_equal(desk_error(desk), 401);
			assert_bounded(desk);
			struct stun_message m = desk_reply(desk);
			struct stun_attribute a;
			assert_true(stun_find(&m, STUN_NONCE, &a));
			bool feature = memcmp(a.value + 9, "wAAA", 4) == 0;
			assert_int_equal(feature, desk_has(desk, STUN_PASSWORD_ALGORITHMS));
			if (feature)
				with_algorithms++;
			else
				without++;
			if (length <= 32 && variant / 8 == 0)
				assert_true(feature);
		}
		assert_int_equal(turn_core_counter(desk->core, TURN_COUNTER_amplification_refused),
			desk->core->counters[TURN_COUNTER_error_401] - desk->replies);
		desk_close(desk);
	}
	assert_true(answered > 0 && with_algorithms > 0 && without > 0 && refused > 0);
}

// Replies of other kinds that nobody had to prove anything for.
static void test_amplification_of_other_replies(void **state)
{
	(void)state;
	struct desk *desk = desk_open("listen = 2001:db8::1\n[turn]\nauth = open\n");
	for (unsigned unknown = 0; unknown < 40; unknown++) {
		desk_request(desk, STUN_REFRESH);
		for (unsigned i = 0; i < unknown; i++)
			stun_add(&desk->builder, (uint16_t)(0x7000 + i), NULL, 0);
		assert_int_equal(desk_punt(desk), 1);
		assert_bounded(desk);
		assert_int_equal(desk->sent.flags, API_SEND_UNAUTHENTICATED);
	}
	desk_allocate(desk);
	stun_add_u32(&desk->builder, STUN_ADDITIONAL_ADDRESS_FAMILY, 2u << 24);
	desk_succeed(desk);
	assert_int_equal(desk->sent.flags, API_SEND_UNAUTHENTICATED);
	assert_bounded(desk);
	desk_close(desk);
	desk = desk_open(STATIC);
	desk_allocate(desk);
	stun_add_integrity(&desk->builder, &(struct stun_key){.length = 16});
	assert_int_equal(desk_punt(desk), 1);
	assert_int_equal(desk_error(desk), 400);
	assert_bounded(desk);
	desk_close(desk);
}

static void test_fingerprint_follows_the_request(void **state)
{
	(void)state;
	struct desk *desk = desk_open(STATIC);
	desk_allocate(desk);
	stun_add_fingerprint(&desk->builder);
	assert_int_equal(desk_punt(desk), 1);
	assert_true(desk_reply(desk).has_fingerprint);
	desk_learn(desk);
	desk->name = "alice";
	desk->password = "secret";
	desk_allocate(desk);
	desk_add_credentials(desk);
	stun_add_fingerprint(&desk->builder);
	assert_int_equal(desk_punt(desk), 0);
	assert_int_equal(desk_answer(desk, 0), 1);
	assert_true(desk_reply(desk).has_fingerprint);
	assert_true(signed_with(desk, false));
	desk_close(desk);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_missing_attributes),
		cmocka_unit_test(test_attribute_appended_by_third_party),
		cmocka_unit_test(test_nonce_is_bound_to_the_source),
		cmocka_unit_test(test_nonce_expires),
		cmocka_unit_test(test_nonce_lifetime_counts_seconds),
		cmocka_unit_test(test_nonce_lasts_as_long_as_the_allocation),
		cmocka_unit_test(test_nonce_lifetime_holds_for_an_allocation),
		cmocka_unit_test(test_two_cores_have_different_keys),
		cmocka_unit_test(test_nonces_outlive_a_restart),
		cmocka_unit_test(test_sha256_negotiated),
		cmocka_unit_test(test_sha256_integrity_without_negotiation),
		cmocka_unit_test(test_bid_down),
		cmocka_unit_test(test_amplification),
		cmocka_unit_test(test_amplification_of_other_replies),
		cmocka_unit_test(test_fingerprint_follows_the_request),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
