// SPDX-License-Identifier: BSD-3-Clause
// The keys of circuits and boxes are new, and client and relay wipe them after use.
//
// wrap: calloc, wrap: realloc, wrap: free, wrap: crypto_scalarmult, wrap: crypto_scalarmult_base
// wrap: hkdf_expand, wrap: mlkem1024_derive, wrap: mlkem1024_encapsulate_with
// wrap: aes256gcm_begin
#include "tests/unit/fixtures/key_watch.h"

#include "endpoint/mesh/circuit.h"
#include "tests/unit/fixtures/onion_boxes.h"

static struct hidden_circuit circuit;

// Searches before the cipher overwrites what HPKE's key schedule has left.
__typeof__(aes256gcm_begin) __real_aes256gcm_begin;
int __wrap_aes256gcm_begin(struct aes256gcm *cipher, const uint8_t key[static AES256GCM_KEY_SIZE])
{
	key_watch_stack();
	return __real_aes256gcm_begin(cipher, key);
}

static void draw(void *context, void *out, size_t size)
{
	(void)context;
	key_watch_stack();
	randombytes_buf(out, size);
}

static void to_relay(
	void *context, const struct endpoint_transport *to, const void *data, size_t size)
{
	const struct api_native_punt punt = {.source = client_at, .length = (uint16_t)size};
	(void)context, (void)to;
	onion_core_punt(world.relays[0].core, &punt, data, world.now_ms, 0);
	key_watch_stack();
}

static int to_client(const uint8_t *data, size_t size)
{
	static uint8_t out[CELL_LARGE_TEXT];
	const int result = hidden_circuit_receive(&circuit, data, size, world.now_ms, out);
	key_watch_stack();
	return result;
}

static void ask_relay(void)
{
	static const struct hidden_output output = {.send = to_relay, .random = draw};
	hidden_circuit_begin(&circuit, &output, CELL_SMALL, &(struct endpoint_transport){0},
		&world.relays[0].key.public_key, 1, 0, world.now_ms);
	key_watch_stack();
	circuit.has_cookie = true; // the dataplane checks it
	hidden_circuit_tick(&circuit, world.now_ms);
	assert_non_null(key_watch_find(&circuit, sizeof(circuit), WATCH_HANDSHAKE));
}

static void take_answer(void)
{
	run();
	key_watch_stack();
	for (unsigned i = 0; i < world.inbox_count; i++)
		assert_int_equal(to_client(world.inbox[i].message, world.inbox[i].size), 0);
	world.inbox_count = 0;
	assert_null(key_watch_find(&circuit, sizeof(circuit), WATCH_HANDSHAKE));
}

static int end_relays(void **state)
{
	end_world(state);
	key_watch_stack();
	return 0;
}

static void circuits_leave_no_secret(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		ask_relay();
		take_answer();
		assert_int_equal(circuit.state, HIDDEN_READY);
		hidden_circuit_end(&circuit);
		assert_true(sodium_is_zero((const uint8_t *)&circuit, sizeof(circuit)));
	}
}

static void a_refused_circuit_leaves_no_secret(void **state)
{
	(void)state;
	world.relays[0].set_result = -ENOSPC;
	ask_relay();
	take_answer();
	assert_int_equal(circuit.state, HIDDEN_FAILED);
}

static void only_the_path_key_closes_a_circuit(void **state)
{
	(void)state;
	uint8_t message[64], proof[NATIVE_PROOF_SIZE];
	ask_relay();
	take_answer();
	const struct native_closed closed = {.transaction = circuit.transaction,
		.handle = circuit.path.handle,
		.reason = 1,
		.proof = proof};
	native_closed_proof(proof, world.relays[0].circuits[0].set.path_key, &closed);
	proof[sizeof(proof) - 1] ^= 1;
	assert_int_equal(to_client(message, native_closed_build(message, sizeof(message), &closed)),
		-EBADMSG);
	assert_int_equal(circuit.state, HIDDEN_READY);
	proof[sizeof(proof) - 1] ^= 1;
	assert_int_equal(
		to_client(message, native_closed_build(message, sizeof(message), &closed)), 0);
	assert_int_equal(circuit.state, HIDDEN_FAILED);
	hidden_circuit_end(&circuit);
}

static void a_box_leaves_no_secret(void **state)
{
	(void)state;
	static struct box_random random;
	static uint8_t payload[32], box[BOX_SIZE];
	const struct box_letter letter = {box_letter_address, payload, sizeof(payload),
		(uint32_t)(world_wall_ms(NULL) / 60000), false, 0};
	struct box_relay relay;
	box_relay_of(0, 0, &relay);
	randombytes_buf(&random, sizeof(random));
	randombytes_buf(payload, sizeof(payload));
	assert_int_equal(box_seal(&relay, 1, 0, &letter, &random, box), 0);
	key_watch_stack();
	key_watch_note("the payload of a box", WATCH_SESSION, payload, sizeof(payload));
	box_send(0, box);
	world.now_ms += 60000;
	onion_core_tick(world.relays[0].core, world.now_ms);
	key_watch_stack();
	assert_int_equal(world.relays[0].delivered, 1);
}

static void box_keys_are_wiped_after_their_day(void **state)
{
	(void)state;
	static struct onion_box_keys keys;
	static uint8_t secret[HPKE_KEY_SIZE];
	// The next minute, and a clock that jumps.
	const unsigned later[] = {ONION_BOX_AFTER, 5 * ONION_BOX_DAY};
	for (unsigned i = 0, day = 100; i < 2; i++, day += 10) {
		onion_box_keys_turn(&keys, day * ONION_BOX_DAY);
		memcpy(secret, onion_box_keys_find(&keys, (uint8_t)day)->secret, sizeof(secret));
		onion_box_keys_turn(&keys, (day + 1) * ONION_BOX_DAY + ONION_BOX_AFTER - 1);
		assert_non_null(memmem(&keys, sizeof(keys), secret, sizeof(secret)));
		onion_box_keys_turn(&keys, (day + 1) * ONION_BOX_DAY + later[i]);
		assert_null(memmem(&keys, sizeof(keys), secret, sizeof(secret)));
	}
}

static void hpke_leaves_no_secret(void **state)
{
	(void)state;
	static struct hpke_sender sender;
	static uint8_t ephemeral[HPKE_KEY_SIZE], encapsulated[HPKE_KEY_SIZE];
	randombytes_buf(ephemeral, sizeof(ephemeral));
	assert_int_equal(hpke_sender_begin(&sender, ephemeral, world.relays[0].key.public_key,
				 (struct hpke_text){0}, encapsulated),
		0);
	key_watch_stack();
	hpke_sender_end(&sender);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(circuits_leave_no_secret, make_world, end_relays),
		cmocka_unit_test_setup_teardown(
			a_refused_circuit_leaves_no_secret, make_world, end_relays),
		cmocka_unit_test_setup_teardown(
			only_the_path_key_closes_a_circuit, make_world, end_relays),
		cmocka_unit_test_setup_teardown(a_box_leaves_no_secret, make_world, end_relays),
		cmocka_unit_test_setup_teardown(
			box_keys_are_wiped_after_their_day, make_world, end_relays),
		cmocka_unit_test_setup_teardown(hpke_leaves_no_secret, make_world, end_relays),
	};
	(void)argc;
	key_watch_begin(argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
