// SPDX-License-Identifier: BSD-3-Clause
// The keys of a trunk's handshake are new, and the control plane wipes them after use.
//
// wrap: calloc, wrap: realloc, wrap: free, wrap: crypto_scalarmult, wrap: crypto_scalarmult_base
// wrap: hkdf_expand, wrap: mlkem1024_derive, wrap: mlkem1024_encapsulate_with
#include "tests/unit/fixtures/key_watch.h"

#include "controlplane/mesh/handshake.h"
#include "tests/unit/fixtures/mesh_world.h"

static enum mesh_progress pass_message(const struct mesh_handshake *from, struct mesh_handshake *to)
{
	enum mesh_progress progress = MESH_WAITS;
	struct trunk_part part = {.message = from->sending,
		.parts = (uint8_t)mesh_parts_count(from->out_size, MESH_CUT_LARGE)};
	for (; part.part < part.parts; part.part++) {
		size_t offset;
		part.size = mesh_parts_place(from->out_size, MESH_CUT_LARGE, part.part, &offset);
		part.bytes = from->out + offset;
		progress = mesh_handshake_part(to, &part);
		key_watch_stack();
	}
	return progress;
}

static int make_relays(void **state)
{
	make_world(state);
	watch_sweep(); // the fixture has sorted its keys on the stack
	return 0;
}

static void no_step_leaves_a_secret(void **state)
{
	(void)state;
	static struct mesh_handshake a, b;
	static struct mesh_keys keys;
	const struct trunk_terms terms = {.index = 1, .sequence_spaces = 1, .instance = 1};
	mesh_handshake_begin(&a, &world.relays[0].key, world.relays[1].key.public_key, &terms);
	assert_int_equal(mesh_handshake_cookie(&a, &(struct trunk_cookie){.versions = {1, 1}}), 0);
	key_watch_stack();
	mesh_handshake_await(&b, &world.relays[1].key, a.session, &terms);
	assert_int_equal(pass_message(&a, &b), MESH_ANSWER);
	assert_int_equal(pass_message(&b, &a), MESH_PROVEN);
	assert_int_equal(pass_message(&a, &b), MESH_PROVEN);
	mesh_handshake_keys(&a, &keys);
	key_watch_stack();
}

static bool both_up(void)
{
	key_watch_stack();
	return status_of(0, 1).up && status_of(1, 0).up;
}

static void relays_forget_the_handshake(void **state)
{
	(void)state;
	start(0, "mode = closed\npeer = %b 192.0.1.1\n");
	start(1, "mode = closed\npeer = %a\n");
	assert_true(run(1000, key_watch_heap_has_handshake));
	assert_true(run(1000, both_up));
	run(20000, NULL);
	assert_false(key_watch_heap_has_handshake());
	stop_core(0);
	stop_core(1);
	key_watch_stack();
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(no_step_leaves_a_secret, make_relays, end_world),
		cmocka_unit_test_setup_teardown(
			relays_forget_the_handshake, make_relays, end_world),
	};
	(void)argc;
	key_watch_begin(argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
