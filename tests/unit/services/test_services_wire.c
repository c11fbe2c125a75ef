// SPDX-License-Identifier: BSD-3-Clause
// The bodies of docs/protocol/services.md: typed out in hex where they are short, and built from
// numbers where they hold letters. Then what is signed in them.
#include "lib/wire/native.h"
#include "lib/wire/record.h"
#include "lib/wire/services.h"
#include "tests/unit/fixtures/wire_rows.h"

static union {
	struct services_error error;
	struct services_purchase purchase;
} any;

#define CODEC(name)                                                                                \
	static int name##_parse(const uint8_t *data, size_t size)                                  \
	{                                                                                          \
		return services_##name##_parse(data, size, &any.name);                             \
	}                                                                                          \
	static size_t name##_build(uint8_t *out, size_t room)                                      \
	{                                                                                          \
		return services_##name##_build(out, room, &any.name);                              \
	}
CODEC(error)
CODEC(purchase)

#define COOKIE "c0c1c2c3c4c5c6c7c8c9cacbcccdcecf"
#define BYTES  "101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f"

static void test_short_bodies(void **state)
{
	(void)state;
	static const struct row rows[] = {
		{"error", "0022 0000 00000007", error_parse, error_build,
			.wrong = {"0020 0000 00000000"}, .zeros = {{2, 2}}},
		{"credit by a puzzle", COOKIE "01 000000 0102030405060708", purchase_parse,
			purchase_build,
			.wrong = {COOKIE "00 000000 0102030405060708",
				COOKIE "03 000000 0102030405060708"},
			.zeros = {{17, 3}}},
		{"credit by a token", COOKIE "02 000000 00000005" BYTES BYTES, purchase_parse,
			purchase_build, .zeros = {{17, 3}}},
	};
	for (unsigned i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		check_row(&rows[i]);
	uint8_t data[LONGEST];
	size_t size = bytes_of(rows[2].hex, data);
	assert_int_equal(purchase_parse(data, size), 0);
	assert_int_equal(any.purchase.key_id, 5);
	assert_int_equal(any.purchase.mac - any.purchase.cookie, SERVICES_TOKEN_COVERED);
}

// Sixteen zero bits take too long to look for here, eight do not.
static void test_puzzle(void **state)
{
	(void)state;
	static const uint8_t cookie[SERVICES_COOKIE_SIZE] = "a cookie";
	uint8_t solution[SERVICES_SOLUTION_SIZE] = {0};
	unsigned tried = 0;
	while (services_puzzle_bits(cookie, solution) < 8) {
		sodium_increment(solution, sizeof(solution));
		tried++;
	}
	assert_in_range(tried, 1, 10000);
	solution[7] ^= 1;
	assert_int_not_equal(services_puzzle_bits(cookie, solution), 8);
}

static void test_node(void **state)
{
	(void)state;
	uint8_t secret[32], relay_key[32], tls_key[32], other[32], signature[64], cookie[16],
		body[300];
	struct record_signer signer;
	struct services_node node = {.admission = 1,
		.difficulty = 18,
		.offers = SERVICES_LETTERS,
		.time = 0x65000000,
		.epoch_seconds = 3600,
		.epochs = 720,
		.cookie = cookie,
		.signer = signer.key,
		.tls_key = tls_key,
		.valid_until = 0x66000000,
		.signature = signature};
	struct services_node read;
	memset(tls_key, 7, sizeof(tls_key));
	memset(other, 8, sizeof(other));
	memset(cookie, 9, sizeof(cookie));
	for (uint8_t i = 0; i < 20; i++) { // half of all secrets need the negated number
		memset(secret, i + 1, sizeof(secret));
		crypto_scalarmult_base(relay_key, secret);
		record_signer_make(&signer, secret);
		services_key_sign(signature, tls_key, node.valid_until, &signer);
		assert_int_equal(
			services_node_build(body, sizeof(body), &node), SERVICES_NODE_SIZE);
		assert_int_equal(services_node_parse(body, SERVICES_NODE_SIZE, &read), 0);
		assert_true(services_node_genuine(&read, relay_key, tls_key, read.time));
		assert_false(services_node_genuine(&read, relay_key, other, read.time));
		assert_false(services_node_genuine(&read, other, tls_key, read.time));
		assert_false(services_node_genuine(&read, relay_key, tls_key, read.valid_until));
		body[131]++; // valid for longer
		assert_int_equal(services_node_parse(body, SERVICES_NODE_SIZE, &read), 0);
		assert_false(services_node_genuine(&read, relay_key, tls_key, read.time));
	}
	assert_null(read.credit);
	assert_null(read.names_key);
	assert_ptr_equal(read.tls_key, body + 96);
	assert_ptr_equal(read.signature, body + 144);
	assert_memory_equal(body, "\1\1\22\1\x65\0\0\0\0\0\x0e\x10\2\xd0\0\0", 16);
	body[14] = 1;
	assert_int_equal(services_node_parse(body, SERVICES_NODE_SIZE, &read), -EBADMSG);
	assert_int_equal(services_node_build(body, SERVICES_NODE_SIZE - 1, &node), 0);
}

static void test_put(void **state)
{
	(void)state;
	static uint8_t bytes[SERVICES_LETTER_MAX], body[SERVICES_PUT_MAX];
	static struct services_put put, read;
	uint8_t credit[32] = {1}, address[32] = {2}, wake[32] = {3};
	put = (struct services_put){.credit = credit, .count = 3};
	for (uint8_t i = 0; i < 3; i++)
		put.letters[i] = (struct services_letter){
			.address = address, .wake = i ? wake : NULL, .size = i, .bytes = bytes};
	size_t size = services_put_build(body, sizeof(body), &put);
	assert_int_equal(size, 36 + 3 * 68 + 960 + 4032 + 16320);
	assert_int_equal(services_put_parse(body, size, &read), 0);
	assert_null(read.letters[0].wake);
	assert_ptr_equal(read.letters[2].bytes, body + size - 16320);
	assert_int_equal(services_put_parse(body, size - 1, &read), -EBADMSG);
	body[36 + 64] = 3; // no such size
	assert_int_equal(services_put_parse(body, size, &read), -EBADMSG);
	put.count = SERVICES_PUT_COUNT;
	for (unsigned i = 0; i < put.count; i++)
		put.letters[i] = put.letters[2];
	assert_int_equal(services_put_build(body, sizeof(body), &put), sizeof(body));
	assert_int_equal(services_put_parse(body, sizeof(body), &read), 0);
	put.count = 0;
	assert_int_equal(services_put_build(body, sizeof(body), &put), 0);
}

static void test_pull(void **state)
{
	(void)state;
	static uint8_t body[SERVICES_PULL_MAX];
	static struct services_pull pull, read;
	uint8_t cookie[16] = {1}, address[32] = {2}, key[32] = {3};
	pull = (struct services_pull){.cookie = cookie, .count = SERVICES_PULL_COUNT, .most = 9};
	for (unsigned i = 0; i < pull.count; i++)
		pull.queues[i] = (struct services_queue){
			.epoch = i, .address = address, .key = key, .seen = (uint64_t)i << 32 | 5};
	assert_int_equal(services_pull_build(body, sizeof(body), &pull), sizeof(body));
	assert_int_equal(services_pull_parse(body, sizeof(body), &read), 0);
	assert_int_equal(read.queues[255].seen, (uint64_t)255 << 32 | 5);
	assert_ptr_equal(read.proofs, body + 20 + 256 * 76);
	assert_int_equal(services_pull_parse(body, sizeof(body) - 1, &read), -EBADMSG);
	pull.wait = 1; // with too many queues
	assert_int_equal(services_pull_build(body, sizeof(body), &pull), 0);
	pull.count = SERVICES_WAIT_COUNT;
	assert_int_equal(services_pull_build(body, sizeof(body), &pull), 20 + 8 * 140);
	pull.wait = SERVICES_WAIT_MAX + 1;
	assert_int_equal(services_pull_build(body, sizeof(body), &pull), 0);
}

static void test_pulled(void **state)
{
	(void)state;
	static uint8_t bytes[4032], body[5100];
	static struct services_pulled pulled, read;
	pulled = (struct services_pulled){.count = 2, .more = true};
	pulled.letters[0] =
		(struct services_pulled_letter){.queue = 3, .number = 4, .bytes = bytes};
	pulled.letters[1] = (struct services_pulled_letter){
		.queue = 5, .size = 1, .number = UINT64_MAX, .bytes = bytes};
	size_t size = services_pulled_build(body, sizeof(body), &pulled);
	assert_int_equal(size, 4 + 2 * 12 + 960 + 4032);
	assert_int_equal(services_pulled_parse(body, size, &read), 0);
	assert_true(read.more);
	assert_int_equal(read.letters[1].number, UINT64_MAX);
	body[2] = 2;
	assert_int_equal(services_pulled_parse(body, size, &read), -EBADMSG);
}

// A proof is for one relay, request and body.
static void test_proven(void **state)
{
	(void)state;
	const uint8_t relay[32] = {1}, other[32] = {2};
	struct services_proven a, b;
	services_proven_make(&a, "POST /v1/letters/pull", relay, relay, 32);
	assert_int_equal(a.size, 22 + 22 + 64);
	assert_memory_equal(a.message, "Blindrelay services 1\0POST /v1/letters/pull\0\1", 45);
	services_proven_make(&b, "POST /v1/letters/pull", other, relay, 32);
	assert_memory_not_equal(a.message, b.message, a.size);
	services_proven_make(&b, "POST /v1/letters/pull", relay, other, 32);
	assert_memory_not_equal(a.message, b.message, a.size);
	services_proven_make(&b, "POST /v1/letters/pulL", relay, relay, 32);
	assert_memory_not_equal(a.message, b.message, a.size);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_short_bodies),
		cmocka_unit_test(test_puzzle),
		cmocka_unit_test(test_node),
		cmocka_unit_test(test_put),
		cmocka_unit_test(test_pull),
		cmocka_unit_test(test_pulled),
		cmocka_unit_test(test_proven),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
