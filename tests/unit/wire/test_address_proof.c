// SPDX-License-Identifier: BSD-3-Clause
// Proofs of address: against values from BLAKE2b and SipHash-2-4-128 of others than libsodium, that
// nobody gets one for where he is not, and what a worker answers who asks for one.
#include "tests/unit/fixtures/binding_world.h"

#include "lib/wire/address_proof.h"

#include <sodium.h>

static void vectors(void **state)
{
	static const uint8_t want[][16] = {{0xfd, 0xe1, 0xeb, 0x99, 0xca, 0xbd, 0x0e, 0x90, 0xb3,
						   0xc9, 0x83, 0x15, 0xc8, 0xea, 0x80, 0x77},
		{0x66, 0xa8, 0x56, 0x36, 0xe5, 0x95, 0x8b, 0xb1, 0x4e, 0xda, 0x52, 0x9b, 0x33, 0x0c,
			0x8b, 0x67},
		{0xd0, 0x6f, 0xfc, 0x0b, 0x45, 0xdd, 0x69, 0x84, 0xe8, 0x56, 0x63, 0xbf, 0x1c, 0x66,
			0x07, 0x34},
		{0x38, 0x7a, 0x0b, 0xe6, 0x93, 0xde, 0x3d, 0x30, 0x01, 0xe8, 0x06, 0x97, 0x5f, 0xd5,
			0x8b, 0x4d}};
	uint8_t secret[16], relay_secret[16], challenge[16], key[16], proof[16];
	(void)state;
	for (unsigned i = 0; i < 16; i++) {
		secret[i] = (uint8_t)(0x10 + i);
		relay_secret[i] = (uint8_t)(0xa0 + i);
	}
	address_proof_challenge(secret, challenge);
	assert_memory_equal(challenge, want[0], 16);
	address_proof_key(relay_secret, challenge, key);
	assert_memory_equal(key, want[1], 16);
	struct net_address v4 = address("198.51.100.7"), v6 = address("2001:db8:7::7");
	address_proof_make(key, &v4, proof);
	assert_memory_equal(proof, want[2], 16);
	assert_true(address_proof_right(key, &v4, proof));
	assert_false(address_proof_right(key, &v6, proof));
	address_proof_make(key, &v6, proof);
	assert_memory_equal(proof, want[3], 16);
	assert_true(address_proof_right(key, &v6, proof));
}

// Every bit counts: of the address, the proof and the key; and the family, where the bytes agree.
static void one_address_only(void **state)
{
	uint8_t key[16], proof[16];
	(void)state;
	for (unsigned round = 0; round < 200; round++) {
		struct net_address claimed = {.family = round & 1 ? NET_IPV6 : NET_IPV4};
		unsigned bits = round & 1 ? 128 : 32;
		randombytes_buf(claimed.bytes, bits / 8);
		randombytes_buf(key, sizeof(key));
		address_proof_make(key, &claimed, proof);
		assert_true(address_proof_right(key, &claimed, proof));
		for (unsigned bit = 0; bit < 128; bit++) {
			uint8_t mask = (uint8_t)(1 << (bit & 7));
			struct net_address other = claimed;
			other.bytes[bit / 8] ^= mask;
			if (bit < bits)
				assert_false(address_proof_right(key, &other, proof));
			proof[bit / 8] ^= mask;
			assert_false(address_proof_right(key, &claimed, proof));
			proof[bit / 8] ^= mask;
			key[bit / 8] ^= mask;
			assert_false(address_proof_right(key, &claimed, proof));
			key[bit / 8] ^= mask;
		}
		struct net_address other = claimed;
		other.family = (uint8_t)(NET_IPV4 + NET_IPV6 - claimed.family);
		assert_false(address_proof_right(key, &other, proof));
	}
}

// ---- the relay as the witness ----

struct question {
	const uint8_t *secret, *challenge; // NULL: not asked
	unsigned length;                   // of their values; 0: 16
	bool fingerprint;
};

static struct stun_message asked(
	const struct question *q, const struct net_endpoint *source, struct seen *s)
{
	static const uint8_t longer[32] = {1};
	unsigned length = q->length ? q->length : 16;
	unsigned family = source->address.family == NET_IPV6;
	struct request r;
	struct stun_builder b = begin(&r);
	if (q->secret)
		stun_add(&b, STUN_PROOF_SECRET, length > 16 ? longer : q->secret, length);
	if (q->challenge)
		stun_add(&b, STUN_PROOF_CHALLENGE, length > 16 ? longer : q->challenge, length);
	if (q->fingerprint)
		stun_add_fingerprint(&b);
	finish(&r, &b);
	struct frame f = ask(family, &r);
	f.source = *source;
	world_clear();
	run(&f);
	struct stun_message m = reply(s);
	assert_int_equal(m.class, STUN_SUCCESS);
	assert_true(has(&m, STUN_XOR_MAPPED_ADDRESS));
	if (world.addresses.behaviour_discovery == false)
		assert_bounded(s, family, r.length);
	return m;
}

static const uint8_t *answer_of(const struct stun_message *m, uint16_t type)
{
	struct stun_attribute a;
	assert_true(stun_find(m, type, &a));
	assert_int_equal(a.length, 16);
	return a.value;
}

// The one who wants proof asks once, then judges by himself; who is to prove asks from each address
// that he claims.
static void two_parties_and_a_witness(void **state)
{
	uint8_t secret[16], challenge[16], key[16], proof[16];
	struct seen s;
	(void)state;
	world_open();
	randombytes_buf(world.native.proof_key, sizeof(world.native.proof_key));
	for (unsigned way = 0; way < 4; way++) {
		unsigned family = way & 1;
		randombytes_buf(secret, sizeof(secret));
		address_proof_challenge(secret, challenge);
		struct net_endpoint judge = endpoint(world_client[family], 40000),
				    prover = endpoint(world_peer[!family], 5000),
				    liar = endpoint("203.0.113.66", 5000);
		struct question q = {.secret = secret, .fingerprint = way & 2};
		struct stun_message m = asked(&q, &judge, &s);
		memcpy(key, answer_of(&m, STUN_PROOF_SECRET), 16);
		assert_false(has(&m, STUN_PROOF_CHALLENGE));
		q = (struct question){.challenge = challenge, .fingerprint = way & 2};
		m = asked(&q, &prover, &s);
		assert_false(has(&m, STUN_PROOF_SECRET));
		memcpy(proof, answer_of(&m, STUN_PROOF_CHALLENGE), 16);
		assert_true(address_proof_right(key, &prover.address, proof));
		// From elsewhere the same challenge proves elsewhere.
		m = asked(&q, &liar, &s);
		const uint8_t *other = answer_of(&m, STUN_PROOF_CHALLENGE);
		assert_true(address_proof_right(key, &liar.address, other));
		assert_false(address_proof_right(key, &prover.address, other));
		// The challenge shown as a secret is another challenge's key.
		q = (struct question){.secret = challenge};
		m = asked(&q, &liar, &s);
		assert_memory_not_equal(answer_of(&m, STUN_PROOF_SECRET), key, 16);
		// Both at once.
		q = (struct question){.secret = secret, .challenge = challenge};
		m = asked(&q, &judge, &s);
		assert_memory_equal(answer_of(&m, STUN_PROOF_SECRET), key, 16);
		assert_true(address_proof_right(
			key, &judge.address, answer_of(&m, STUN_PROOF_CHALLENGE)));
		// After a restart nothing of before is worth anything.
		world.native.proof_key[0] ^= 1;
		q = (struct question){.challenge = challenge};
		m = asked(&q, &prover, &s);
		assert_false(address_proof_right(
			key, &prover.address, answer_of(&m, STUN_PROOF_CHALLENGE)));
	}
	world_close();
}

static void a_question_of_another_length_is_none(void **state)
{
	static const uint8_t value[16] = {7};
	struct net_endpoint client = endpoint(world_client[0], 40000);
	struct seen s;
	(void)state;
	world_open();
	for (unsigned length = 1; length <= 32; length++) {
		struct question q = {value, value, length, false};
		struct stun_message m = asked(&q, &client, &s);
		assert_int_equal(has(&m, STUN_PROOF_SECRET), length == 16);
		assert_int_equal(has(&m, STUN_PROOF_CHALLENGE), length == 16);
	}
	world_close();
}

// A node with two addresses tells of the other one as long as there is room, and always proves.
static void proofs_come_before_the_other_address(void **state)
{
	static const uint8_t value[16] = {7};
	struct net_endpoint client = endpoint(world_client[0], 40000);
	struct seen s;
	unsigned told = 0;
	(void)state;
	world_open_with(true, 16);
	for (unsigned i = 0; i < 200; i++) {
		struct question q = {.challenge = value};
		struct stun_message m = asked(&q, &client, &s);
		assert_true(has(&m, STUN_PROOF_CHALLENGE));
		told += has(&m, STUN_RESPONSE_ORIGIN);
	}
	assert_in_range(told, 1, 199);
	world_close();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(vectors),
		cmocka_unit_test(one_address_only),
		cmocka_unit_test(two_parties_and_a_witness),
		cmocka_unit_test(a_question_of_another_length_is_none),
		cmocka_unit_test(proofs_come_before_the_other_address),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
