// SPDX-License-Identifier: BSD-3-Clause
// A handshake between two relays' cores: what it proves and agrees on, and that no altered byte,
// other key or lowered version gets through. Lost, copied, late and differently cut parts.
#include "controlplane/mesh/handshake.h"

#include <errno.h>
#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { LARGE = 1264 - 36, SMALL = 1232 - 36 };

struct side {
	struct noise_key_pair key;
	struct trunk_terms terms;
	struct mesh_handshake handshake;
};
static struct side alice, bob; // alice begins

static const uint8_t cookie[12] = {1}, fresh[12] = {2};

static void make_side(struct side *side, uint32_t index)
{
	memset(side, 0, sizeof(*side));
	randombytes_buf(side->key.secret, sizeof(side->key.secret));
	crypto_scalarmult_base(side->key.public_key, side->key.secret);
	side->terms = (struct trunk_terms){.capabilities = 5,
		.index = index,
		.sequence_spaces = 3,
		.instance = index + 1,
		.time = 99};
}

// Up to message 1 in alice's hands, and bob waiting.
static void begin(void)
{
	const struct trunk_cookie answer = {{1, 1}, cookie, NULL, fresh};
	make_side(&alice, 1000);
	make_side(&bob, 2000);
	mesh_handshake_begin(&alice.handshake, &alice.key, bob.key.public_key, &alice.terms);
	assert_int_equal(mesh_handshake_cookie(&alice.handshake, &answer), 0);
	mesh_handshake_await(&bob.handshake, &bob.key, alice.handshake.session, &bob.terms);
}

static struct trunk_part part_of(const struct mesh_handshake *from, unsigned i)
{
	size_t offset, size = mesh_parts_place(from->out_size, from->small, i, &offset);
	return (struct trunk_part){
		.message = from->sending,
		.part = (uint8_t)i,
		.parts = (uint8_t)mesh_parts_count(from->out_size, from->small),
		.cookie = cookie,
		.session = from->session,
		.answer = fresh,
		.bytes = from->out + offset,
		.size = size,
	};
}

// The whole message, in order. What the last part led to.
static enum mesh_progress pass(const struct side *from, struct side *to)
{
	enum mesh_progress progress = MESH_WAITS;
	unsigned parts = mesh_parts_count(from->handshake.out_size, from->handshake.small);
	for (unsigned i = 0; i < parts; i++) {
		assert_int_equal(progress, MESH_WAITS);
		const struct trunk_part part = part_of(&from->handshake, i);
		progress = mesh_handshake_part(&to->handshake, &part);
	}
	return progress;
}

static void check_agreed(unsigned room)
{
	struct mesh_keys a, b;
	mesh_handshake_keys(&alice.handshake, &a);
	mesh_handshake_keys(&bob.handshake, &b);
	assert_memory_equal(a.send, b.receive, sizeof(a.send));
	assert_memory_equal(a.receive, b.send, sizeof(a.receive));
	assert_memory_not_equal(a.send, a.receive, sizeof(a.send));
	assert_memory_equal(a.remote, bob.key.public_key, sizeof(a.remote));
	assert_memory_equal(b.remote, alice.key.public_key, sizeof(b.remote));
	assert_int_equal(a.room, room);
	assert_int_equal(b.room, room);
	assert_int_equal(alice.handshake.remote.index, 2000);
	assert_int_equal(bob.handshake.remote.index, 1000);
	assert_int_equal(bob.handshake.remote.instance, 1001);
	assert_int_equal(alice.handshake.remote.sequence_spaces, 3);
}

static void two_relays_prove_themselves(void **state)
{
	(void)state;
	begin();
	assert_int_equal(alice.handshake.out_size, 2 + 1632 + 28);
	assert_int_equal(pass(&alice, &bob), MESH_ANSWER);
	assert_int_equal(bob.handshake.out_size, 1632 + 28);
	assert_int_equal(pass(&bob, &alice), MESH_PROVEN);
	assert_int_equal(alice.handshake.out_size, 64);
	assert_int_equal(pass(&alice, &bob), MESH_PROVEN);
	check_agreed(1232);
}

// Behind the terms, and in the last message.
static void records_go_along(void **state)
{
	(void)state;
	static const struct mesh_told of_alice = {5, "alice"}, of_bob = {3, "bob"};
	begin();
	alice.handshake.own_record = &of_alice;
	bob.handshake.own_record = &of_bob;
	assert_int_equal(pass(&alice, &bob), MESH_ANSWER);
	assert_int_equal(bob.handshake.record.size, 0);
	assert_int_equal(pass(&bob, &alice), MESH_PROVEN);
	assert_int_equal(alice.handshake.record.size, 3);
	assert_memory_equal(alice.handshake.record.bytes, "bob", 3);
	assert_int_equal(pass(&alice, &bob), MESH_PROVEN);
	assert_int_equal(bob.handshake.record.size, 5);
	assert_memory_equal(bob.handshake.record.bytes, "alice", 5);
	check_agreed(1232);
}

static void another_key_than_expected_is_refused(void **state)
{
	(void)state;
	begin();
	make_side(&bob, 2000);
	mesh_handshake_await(&bob.handshake, &bob.key, alice.handshake.session, &bob.terms);
	assert_int_equal(pass(&alice, &bob), MESH_WAITS);
	assert_int_equal(bob.handshake.forged, 1);
	assert_int_equal(bob.handshake.sending, 0);
}

// Alters byte `at` of the message that is under way, passes it, and puts it right again. The other
// side must refuse it and take the right one afterwards.
static void check_flipped(struct side *from, struct side *to, enum mesh_progress right)
{
	static struct side before;
	before = *to;
	for (unsigned at = 0; at < from->handshake.out_size; at++) {
		from->handshake.out[at] ^= (uint8_t)(1 << at % 8);
		assert_int_equal(pass(from, to), MESH_WAITS);
		assert_int_equal(to->handshake.forged, 1);
		assert_int_equal(to->handshake.sending, before.handshake.sending);
		from->handshake.out[at] ^= (uint8_t)(1 << at % 8);
		to->handshake.forged = 0;
	}
	assert_int_equal(pass(from, to), right);
}

static void every_flipped_byte_is_refused(void **state)
{
	(void)state;
	begin();
	check_flipped(&alice, &bob, MESH_ANSWER);
	check_flipped(&bob, &alice, MESH_PROVEN);
	check_flipped(&alice, &bob, MESH_PROVEN);
	check_agreed(1232);
}

static void forged_messages_end_a_handshake_at_last(void **state)
{
	(void)state;
	begin();
	alice.handshake.out[100] ^= 1;
	for (unsigned i = 1; i < MESH_FORGED_MAX; i++)
		assert_int_equal(pass(&alice, &bob), MESH_WAITS);
	assert_int_equal(pass(&alice, &bob), MESH_FAILED);
}

// A man in the middle tells each that the other speaks less, or more.
static void versions_cannot_be_changed_on_the_way(void **state)
{
	(void)state;
	begin();
	alice.handshake.out[1] = 2; // as if alice's HELLO had offered more
	assert_int_equal(pass(&alice, &bob), MESH_WAITS);
	assert_int_equal(bob.handshake.forged, 1);

	begin();
	const struct trunk_cookie more = {{1, 2}, cookie, NULL, fresh}; // bob said 1 to 1
	mesh_handshake_begin(&alice.handshake, &alice.key, bob.key.public_key, &alice.terms);
	assert_int_equal(mesh_handshake_cookie(&alice.handshake, &more), 0);
	mesh_handshake_await(&bob.handshake, &bob.key, alice.handshake.session, &bob.terms);
	assert_int_equal(pass(&alice, &bob), MESH_WAITS);
	assert_int_equal(bob.handshake.forged, 1);
}

static void without_a_common_version_nothing_begins(void **state)
{
	(void)state;
	const struct trunk_cookie later = {{2, 3}, cookie, NULL, fresh};
	begin();
	mesh_handshake_begin(&alice.handshake, &alice.key, bob.key.public_key, &alice.terms);
	assert_int_equal(mesh_handshake_cookie(&alice.handshake, &later), -EPROTONOSUPPORT);
	begin();
	alice.handshake.out[0] = 2;
	alice.handshake.out[1] = 3;
	assert_int_equal(pass(&alice, &bob), MESH_WAITS);
	assert_int_equal(bob.handshake.forged, 1);
}

static void another_session_is_refused(void **state)
{
	(void)state;
	begin();
	bob.handshake.session[0] ^= 1;
	assert_int_equal(pass(&alice, &bob), MESH_WAITS);
	assert_int_equal(bob.handshake.forged, 1);
}

static void copies_get_the_same_bytes_again(void **state)
{
	(void)state;
	static uint8_t answer[MESH_MESSAGE_MAX];
	begin();
	const struct trunk_part first = part_of(&alice.handshake, 0);
	const struct trunk_part second = part_of(&alice.handshake, 1);
	assert_int_equal(mesh_handshake_part(&bob.handshake, &second), MESH_WAITS);
	assert_int_equal(mesh_handshake_part(&bob.handshake, &second), MESH_WAITS);
	assert_int_equal(mesh_handshake_part(&bob.handshake, &first), MESH_ANSWER);
	memcpy(answer, bob.handshake.out, sizeof(answer));
	// One answer for each copy of the message, not of each part.
	assert_int_equal(mesh_handshake_part(&bob.handshake, &first), MESH_ANSWER);
	assert_int_equal(mesh_handshake_part(&bob.handshake, &second), MESH_WAITS);
	assert_memory_equal(answer, bob.handshake.out, sizeof(answer));

	assert_int_equal(pass(&bob, &alice), MESH_PROVEN);
	memcpy(answer, alice.handshake.out, sizeof(answer));
	const struct trunk_part late = part_of(&bob.handshake, 0);
	assert_int_equal(mesh_handshake_part(&alice.handshake, &late), MESH_ANSWER);
	assert_memory_equal(answer, alice.handshake.out, sizeof(answer));
	assert_int_equal(pass(&alice, &bob), MESH_PROVEN);
	// Message 3 again: whoever installs keys sees that they are the same.
	assert_int_equal(pass(&alice, &bob), MESH_PROVEN);
	check_agreed(1232);
	// And messages that are not this side's to get change nothing.
	assert_int_equal(mesh_handshake_part(&alice.handshake, &first), MESH_WAITS);
	assert_int_equal(mesh_handshake_part(&bob.handshake, &late), MESH_WAITS);
}

// The path drops datagrams of 1,264 bytes, so message 1 is cut smaller; a late part of the first
// way must not be taken for one of the second.
static void a_narrow_path(void **state)
{
	(void)state;
	begin();
	const struct trunk_part late = part_of(&alice.handshake, 1);
	assert_int_equal(late.parts, 2);
	assert_int_equal(part_of(&alice.handshake, 0).size, LARGE);
	assert_int_equal(mesh_handshake_part(&bob.handshake, &late), MESH_WAITS);
	alice.handshake.small = true;
	for (unsigned i = 0; i < 3; i++) {
		const struct trunk_part part = part_of(&alice.handshake, i);
		assert_true(part.size <= SMALL);
		assert_int_equal(part.parts, 3);
		assert_int_equal(mesh_handshake_part(&bob.handshake, &part),
			i < 2 ? MESH_WAITS : MESH_ANSWER);
		assert_int_equal(mesh_handshake_part(&bob.handshake, &late), MESH_WAITS);
	}
	// Bob answers as small, alice needs not be told.
	assert_int_equal(part_of(&bob.handshake, 0).size, SMALL);
	assert_int_equal(pass(&bob, &alice), MESH_PROVEN);
	assert_int_equal(pass(&alice, &bob), MESH_PROVEN);
	check_agreed(1200);
}

// Only the answer was too large for its way: the question comes again, smaller.
static void a_path_that_is_narrow_on_the_way_back(void **state)
{
	(void)state;
	begin();
	assert_int_equal(pass(&alice, &bob), MESH_ANSWER);
	assert_int_equal(part_of(&bob.handshake, 0).size, LARGE); // lost
	alice.handshake.small = true;
	const struct trunk_part again = part_of(&alice.handshake, 0);
	assert_int_equal(mesh_handshake_part(&bob.handshake, &again), MESH_ANSWER);
	assert_int_equal(part_of(&bob.handshake, 0).size, SMALL);
	assert_int_equal(pass(&bob, &alice), MESH_PROVEN);
	assert_int_equal(pass(&alice, &bob), MESH_PROVEN);
	check_agreed(1200);
}

static int sodium(void **state)
{
	(void)state;
	return sodium_init() < 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(two_relays_prove_themselves),
		cmocka_unit_test(records_go_along),
		cmocka_unit_test(another_key_than_expected_is_refused),
		cmocka_unit_test(every_flipped_byte_is_refused),
		cmocka_unit_test(forged_messages_end_a_handshake_at_last),
		cmocka_unit_test(versions_cannot_be_changed_on_the_way),
		cmocka_unit_test(without_a_common_version_nothing_begins),
		cmocka_unit_test(another_session_is_refused),
		cmocka_unit_test(copies_get_the_same_bytes_again),
		cmocka_unit_test(a_narrow_path),
		cmocka_unit_test(a_path_that_is_narrow_on_the_way_back),
	};
	return cmocka_run_group_tests(tests, sodium, NULL);
}
