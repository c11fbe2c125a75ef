// SPDX-License-Identifier: BSD-3-Clause
// Calls across relays: two registration cores, whose dataplanes and trunk are played by hand from
// dataplane/api. What gets lost or comes twice; restarts; relays that lie; and what a caller is
// told if nothing comes of it.
//
//     caller -- a ==trunk== b -- callee
#include "tests/unit/fixtures/registration_desk.h"

static struct desk *a, *b;
static struct desk_client caller, callee;
static const struct api_trunk_name a_to_b = {7, 3, 0}, b_to_a = {2, 9, 0};

static struct desk *open_relay(uint8_t secret, const struct api_trunk_name *trunk)
{
	struct desk *desk = desk_open("");
	memset(desk->key.secret, secret, sizeof(desk->key.secret));
	crypto_scalarmult_base(desk->key.public_key, desk->key.secret);
	desk->secret[0] = secret;
	desk->flags = API_NATIVE_PUNT_HERE;
	desk->trunk = *trunk;
	desk_restart(desk);
	return desk;
}

static int setup(void **state)
{
	(void)state;
	a = open_relay(0xA1, &a_to_b);
	b = open_relay(0xB2, &b_to_a);
	caller = desk_client(1);
	callee = desk_client(2);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	desk_close(a);
	desk_close(b);
	return 0;
}

// ---- what goes through the trunk ----

struct letter {
	size_t size;
	uint8_t bytes[NATIVE_MESSAGE_MAX];
};

// The last thing that a relay has sent into the trunk.
static struct letter letter_of(struct desk *desk, unsigned type)
{
	const struct api_trunk_name *name = desk == a ? &a_to_b : &b_to_a;
	struct letter letter = {0};
	struct api_trunk_send head;
	for (unsigned i = 1; i <= desk->installed && letter.size == 0; i++) {
		const struct desk_install *install =
			&desk->installs[(desk->installed - i) % DESK_INSTALLS];
		if (install->type != API_TRUNK_SEND)
			continue;
		memcpy(&head, install->payload, sizeof(head));
		assert_int_equal(head.slot, name->slot);
		assert_int_equal(head.generation, name->generation);
		assert_int_equal(install->size, sizeof(head) + head.length);
		letter.size = head.length;
		memcpy(letter.bytes, install->payload + sizeof(head), head.length);
	}
	assert_int_equal(letter.bytes[2], type);
	return letter;
}

static void bring(struct desk *to, const struct letter *letter)
{
	registration_core_relay(to->core, to == a ? b->key.public_key : a->key.public_key,
		to == a ? &a_to_b : &b_to_a, letter->bytes, letter->size, to->now_ms, to->wall_s);
}

static void deliver(struct desk *from, unsigned type)
{
	const struct letter letter = letter_of(from, type);
	bring(from == a ? b : a, &letter);
}

// ---- the steps of a call ----

static uint8_t ticket[NATIVE_TICKET_SIZE];
static uint8_t caller_transaction[NATIVE_TRANSACTION_SIZE];

static void call(void)
{
	desk_build_open_at(a, &caller, &callee, b->key.public_key, "hello");
	memcpy(caller_transaction, a->transaction, sizeof(caller_transaction));
	assert_int_equal(desk_punt(a, &caller), 0);
}

// b has got CALL: the callee is invited.
static void invited(void)
{
	const struct api_native_delivered delivered = {.devices = 1};
	const struct desk_install *install = desk_last(b);
	struct api_native_deliver head;
	struct native_invite invite;
	assert_int_equal(install->type, API_NATIVE_DELIVER);
	memcpy(&head, install->payload, sizeof(head));
	assert_memory_equal(head.address, callee.address, sizeof(callee.address));
	assert_int_equal(
		native_invite_parse(install->payload + sizeof(head), head.length, &invite), 0);
	assert_memory_equal(invite.open_id, desk_open_id, sizeof(desk_open_id));
	assert_int_equal(invite.sealed_size, 5);
	assert_memory_equal(invite.sealed, "hello", 5);
	memcpy(ticket, invite.ticket, sizeof(ticket));
	assert_int_equal(desk_answer_with(b, 0, &delivered, sizeof(delivered)), 0);
}

static void ring(void)
{
	call();
	deliver(a, TRUNK_CALL);
	invited();
}

static unsigned accept(void)
{
	desk_build_accept(b, &callee, ticket, true, "welcome");
	return desk_punt(b, &callee);
}

static const struct api_handles_installed at_a = {.generation = {5, 5}, .index = {1000, 1001}};
static const struct api_handles_installed at_b = {.generation = {8, 8}, .index = {2000, 2001}};

// The dataplane makes the pair that a relay has just asked for. Returns how many datagrams to
// clients that drew.
static unsigned pair_at(struct desk *desk, bool again)
{
	struct api_handles_installed installed = desk == a ? at_a : at_b;
	assert_int_equal(desk_last(desk)->type, API_HANDLES_INSTALL);
	installed.again = again;
	return desk_answer_with(desk, 0, &installed, sizeof(installed));
}

static const struct api_handles_install *asked_for(const struct desk *desk)
{
	static struct api_handles_install pair;
	memcpy(&pair, desk->installs[(desk->installed - 1) % DESK_INSTALLS].payload, sizeof(pair));
	return &pair;
}

static void assert_opened(const struct desk *desk, const struct desk_client *client,
	const uint8_t *transaction, uint32_t index, const char *sealed)
{
	const struct desk_sent *sent = desk_reply(desk, 0);
	struct native_opened m;
	uint8_t key[NATIVE_PATH_KEY_SIZE], proof[NATIVE_PROOF_SIZE], shared[32];
	assert_true(net_endpoint_equal(&sent->head.destination, &client->endpoint));
	assert_true(net_endpoint_equal(&sent->head.source, &desk->server));
	assert_int_equal(native_opened_parse(sent->message, sent->head.length, &m), 0);
	assert_memory_equal(m.transaction, transaction, NATIVE_TRANSACTION_SIZE);
	assert_memory_equal(m.open_id, desk_open_id, NATIVE_OPEN_ID_SIZE);
	assert_int_equal(m.handle.index, index);
	assert_int_equal(m.sealed_size, strlen(sealed));
	assert_memory_equal(m.sealed, sealed, strlen(sealed));
	assert_int_equal(
		crypto_scalarmult(shared, client->ephemeral_secret, desk->key.public_key), 0);
	native_path_key(key, shared, client->ephemeral, desk->key.public_key, desk_open_id,
		client == &callee);
	native_opened_proof(proof, key, &m);
	assert_memory_equal(m.proof, proof, sizeof(proof));
}

// b has got JOIN, and the callee is told.
static void joined(void)
{
	struct api_handles_join join;
	struct native_handle theirs = {at_a.generation[1], at_a.index[1]},
			     ours = {at_b.generation[0], at_b.index[0]};
	uint8_t bytes[NATIVE_HANDLE_SIZE];
	assert_int_equal(desk_last(b)->type, API_HANDLES_JOIN);
	memcpy(&join, desk_last(b)->payload, sizeof(join));
	assert_int_equal(join.slot, b_to_a.slot);
	assert_int_equal(join.generation, b_to_a.generation);
	native_handle_write(bytes, &ours);
	assert_memory_equal(join.handle, bytes, sizeof(bytes));
	native_handle_write(bytes, &theirs);
	assert_memory_equal(join.far_handle, bytes, sizeof(bytes));
	assert_int_equal(desk_answer(b, 0), 1);
	assert_opened(b, &callee, b->transaction, at_b.index[1], "");
	assert_int_equal(desk_in_flight(b), 0);
}

// ---- as it should go ----

static void two_relays_join_a_call(void **state)
{
	(void)state;
	struct api_trunk_place place;
	uint8_t bytes[NATIVE_HANDLE_SIZE];
	ring();
	assert_int_equal(desk_in_flight(a) + desk_in_flight(b), 0); // nothing is kept meanwhile
	assert_int_equal(accept(), 0);
	const struct api_handles_install *pair = asked_for(b);
	assert_int_equal(pair->end[0].client.address.family, NET_TRUNK);
	memcpy(&place, pair->end[0].client.address.bytes, sizeof(place));
	assert_int_equal(place.slot, b_to_a.slot);
	assert_int_equal(place.generation, b_to_a.generation);
	assert_true(sodium_is_zero(place.far_handle, sizeof(place.far_handle)));
	assert_true(sodium_is_zero((const uint8_t *)&pair->end[0].server,
		sizeof(pair->end[0].server) + sizeof(pair->end[0].key)));
	assert_true(net_endpoint_equal(&pair->end[1].client, &callee.endpoint));
	assert_int_equal(pair_at(b, false), 0); // the callee has to wait

	deliver(b, TRUNK_ANSWER);
	pair = asked_for(a);
	assert_true(net_endpoint_equal(&pair->end[0].client, &caller.endpoint));
	assert_true(net_endpoint_equal(&pair->end[0].server, &a->server));
	memcpy(&place, pair->end[1].client.address.bytes, sizeof(place));
	assert_int_equal(place.slot, a_to_b.slot);
	native_handle_write(bytes, &(struct native_handle){at_b.generation[0], at_b.index[0]});
	assert_memory_equal(place.far_handle, bytes, sizeof(bytes));
	assert_int_equal(pair_at(a, false), 1);
	assert_opened(a, &caller, caller_transaction, at_a.index[0], "welcome");

	deliver(a, TRUNK_JOIN);
	joined();
	assert_int_equal(desk_in_flight(a), 0);
	assert_int_equal(desk_count(a, REGISTRATION_COUNTER_calls_to_relays), 1);
	assert_int_equal(desk_count(b, REGISTRATION_COUNTER_calls_from_relays), 1);
}

static void the_other_relay_learns_no_place_of_the_caller(void **state)
{
	(void)state;
	call();
	const struct letter letter = letter_of(a, TRUNK_CALL);
	const struct {
		const void *bytes;
		size_t size;
	} secrets[] = {{caller.address, 8}, {caller.address + 16, 8}, {caller.key, 8},
		{caller.ephemeral, 8}, {caller_transaction, 8}, {caller.endpoint.address.bytes, 4}};
	for (size_t i = 0; i < sizeof(secrets) / sizeof(secrets[0]); i++)
		assert_null(memmem(letter.bytes, letter.size, secrets[i].bytes, secrets[i].size));
}

// ---- lost and doubled ----

static void a_lost_answer_is_sent_again_with_the_next_accept(void **state)
{
	(void)state;
	ring();
	accept();
	pair_at(b, false);
	const struct letter lost = letter_of(b, TRUNK_ANSWER);
	unsigned installed = b->installed;
	// The callee repeats its ACCEPT byte by byte. The dataplane is not asked again.
	assert_int_equal(desk_punt(b, &callee), 0);
	assert_int_equal(b->installed, installed + 1);
	const struct letter again = letter_of(b, TRUNK_ANSWER);
	assert_int_equal(again.size, lost.size);
	assert_memory_equal(again.bytes + 12, lost.bytes + 12, lost.size - 12);
	bring(a, &again);
	pair_at(a, false);
	deliver(a, TRUNK_JOIN);
	joined();
}

static void a_lost_join_is_sent_again(void **state)
{
	(void)state;
	ring();
	accept();
	pair_at(b, false);
	deliver(b, TRUNK_ANSWER);
	pair_at(a, false);
	desk_punt(b, &callee);
	deliver(b, TRUNK_ANSWER);
	assert_int_equal(pair_at(a, true), 1); // the caller hears the same again
	deliver(a, TRUNK_JOIN);
	joined();
}

static void what_comes_twice_does_no_harm(void **state)
{
	(void)state;
	call();
	const struct letter called = letter_of(a, TRUNK_CALL);
	bring(b, &called);
	unsigned installed = b->installed;
	bring(b, &called);
	assert_int_equal(b->installed, installed);
	invited();
	accept();
	pair_at(b, false);
	const struct letter answer = letter_of(b, TRUNK_ANSWER);
	bring(a, &answer);
	installed = a->installed;
	bring(a, &answer);
	assert_int_equal(a->installed, installed);
	pair_at(a, false);
	const struct letter join = letter_of(a, TRUNK_JOIN);
	bring(b, &join);
	const struct desk_install first = *desk_last(b);
	bring(b, &join);
	registration_core_answer(b->core, desk_last(b)->id, 0, NULL, 0, b->now_ms);
	assert_int_equal(desk_in_flight(b), 1);
	unsigned replies = b->replies;
	registration_core_answer(b->core, first.id, 0, NULL, 0, b->now_ms);
	assert_int_equal(b->replies, replies + 1);
	assert_int_equal(desk_in_flight(b), 0);
}

static void a_callee_waits_five_seconds_for_the_join(void **state)
{
	(void)state;
	ring();
	accept();
	pair_at(b, false);
	desk_wait(b, REGISTRATION_IN_FLIGHT_TIMEOUT_MS - 1);
	assert_int_equal(desk_in_flight(b), 1);
	desk_wait(b, 1);
	assert_int_equal(desk_in_flight(b), 0);
	// It asks again, and the pair is there.
	accept();
	pair_at(b, true);
	deliver(b, TRUNK_ANSWER);
	pair_at(a, false);
	deliver(a, TRUNK_JOIN);
	joined();
}

// An ACCEPT with another transaction takes the place of the one before.
static void asking_anew_replaces_the_first_question(void **state)
{
	(void)state;
	ring();
	accept();
	pair_at(b, false);
	accept();
	pair_at(b, true);
	assert_int_equal(desk_in_flight(b), 1);
	deliver(b, TRUNK_ANSWER);
	pair_at(a, false);
	deliver(a, TRUNK_JOIN);
	joined();
}

// ---- restarts ----

static void both_control_planes_restart_while_it_rings(void **state)
{
	(void)state;
	ring();
	desk_restart(a);
	desk_restart(b);
	accept();
	pair_at(b, false);
	deliver(b, TRUNK_ANSWER);
	assert_int_equal(pair_at(a, false), 1);
	assert_opened(a, &caller, caller_transaction, at_a.index[0], "welcome");
	// b's restarts again before JOIN. The dataplane is told, and the callee asks again.
	desk_restart(b);
	deliver(a, TRUNK_JOIN);
	assert_int_equal(desk_last(b)->type, API_HANDLES_JOIN);
	assert_int_equal(desk_answer(b, 0), 0);
	accept();
	pair_at(b, true);
	deliver(b, TRUNK_ANSWER);
	pair_at(a, true);
	deliver(a, TRUNK_JOIN);
	joined();
}

static void a_trunk_that_ends_while_it_rings(void **state)
{
	(void)state;
	ring();
	accept();
	assert_int_equal(desk_answer(b, -ENOENT), 1);
	// Its client takes the next invitation's ticket, which is for the new trunk.
	assert_int_equal(desk_refusal(b, &callee, NULL), NATIVE_REFUSED_TICKET);
	assert_int_equal(desk_in_flight(b), 0);
}

// ---- nothing comes of it ----

// What the caller was told, in the last datagram of a.
static unsigned told_caller(void)
{
	memcpy(a->transaction, caller_transaction, sizeof(caller_transaction));
	const struct desk_sent *sent = desk_reply(a, 0);
	struct native_refused m;
	assert_int_equal(native_refused_parse(sent->message, sent->head.length, &m), 0);
	assert_memory_equal(m.transaction, caller_transaction, sizeof(caller_transaction));
	assert_true(net_endpoint_equal(&sent->head.destination, &caller.endpoint));
	assert_true(net_endpoint_equal(&sent->head.source, &a->server));
	return m.reason;
}

static void no_lease_at_the_other_relay(void **state)
{
	(void)state;
	call();
	deliver(a, TRUNK_CALL);
	desk_answer(b, -ENOENT);
	deliver(b, TRUNK_ANSWER);
	assert_int_equal(told_caller(), NATIVE_REFUSED_NO_ADDRESS);
	assert_int_equal(desk_in_flight(a) + desk_in_flight(b), 0);
}

static void declining_reaches_the_caller(void **state)
{
	(void)state;
	ring();
	desk_build_accept(b, &callee, ticket, false, "");
	assert_int_equal(desk_punt(b, &callee), 1);
	assert_int_equal(desk_refusal(b, &callee, NULL), NATIVE_REFUSED_DECLINED);
	deliver(b, TRUNK_ANSWER);
	assert_int_equal(told_caller(), NATIVE_REFUSED_DECLINED);
}

static void a_draining_relay_opens_nothing_new(void **state)
{
	(void)state;
	registration_core_drain(b->core, true);
	call();
	deliver(a, TRUNK_CALL);
	deliver(b, TRUNK_ANSWER);
	assert_int_equal(told_caller(), NATIVE_REFUSED_DRAINING);
	registration_core_drain(a->core, true);
	desk_build_open_at(a, &caller, &callee, b->key.public_key, "hello");
	assert_int_equal(desk_punt(a, &caller), 1);
	assert_int_equal(desk_refusal(a, &caller, NULL), NATIVE_REFUSED_DRAINING);
}

static void a_full_dataplane_is_told_to_both(void **state)
{
	(void)state;
	ring();
	accept();
	assert_int_equal(desk_answer(b, -ENOSPC), 1);
	assert_int_equal(desk_refusal(b, &callee, NULL), NATIVE_REFUSED_FULL);
	deliver(b, TRUNK_ANSWER);
	assert_int_equal(told_caller(), NATIVE_REFUSED_FULL);
	// At the caller's relay.
	accept();
	pair_at(b, false);
	deliver(b, TRUNK_ANSWER);
	assert_int_equal(desk_answer(a, -ENOSPC), 1);
	assert_int_equal(told_caller(), NATIVE_REFUSED_FULL);
}

static void callers_are_told_which_relays_are_not_reached(void **state)
{
	(void)state;
	for (unsigned reason = NATIVE_REFUSED_RELAY_UNKNOWN; reason <= NATIVE_REFUSED_RELAY_SILENT;
		reason++) {
		a->no_reach = reason;
		desk_build_open_at(a, &caller, &callee, b->key.public_key, "hello");
		assert_int_equal(desk_punt(a, &caller), 1);
		assert_int_equal(desk_refusal(a, &caller, NULL), reason);
	}
	// The trunk is being made: nothing is said, the caller repeats itself.
	a->no_reach = 0;
	a->trunk.generation = 0;
	desk_build_open_at(a, &caller, &callee, b->key.public_key, "hello");
	assert_int_equal(desk_punt(a, &caller), 0);
	assert_int_equal(a->installed, 0);
}

static unsigned ask(const uint8_t *relay)
{
	struct native_reached m;
	randombytes_buf(a->transaction, sizeof(a->transaction));
	const struct native_reach question = {a->transaction, desk_cookie, relay};
	a->size = native_reach_build(a->message, sizeof(a->message), &question);
	assert_int_equal(desk_punt(a, &caller), 1);
	const struct desk_sent *sent = desk_reply(a, 0);
	assert_true(sent->head.length <= a->size);
	assert_int_equal(native_reached_parse(sent->message, sent->head.length, &m), 0);
	assert_memory_equal(m.transaction, a->transaction, sizeof(a->transaction));
	assert_memory_equal(m.relay, relay, NATIVE_RELAY_ID_SIZE);
	return m.reason;
}

static void a_client_can_ask_beforehand(void **state)
{
	(void)state;
	assert_int_equal(ask(b->key.public_key), 0);
	a->no_reach = NATIVE_REFUSED_RELAY_SILENT;
	assert_int_equal(ask(b->key.public_key), NATIVE_REFUSED_RELAY_SILENT);
	assert_int_equal(ask(a->key.public_key), 0);
	// Any other relay. No call goes to that one.
	static const uint8_t any[NATIVE_KEY_SIZE];
	assert_int_equal(ask(any), NATIVE_REFUSED_RELAY_SILENT);
	a->no_reach = 0;
	assert_int_equal(ask(any), 0);
	desk_build_open_at(a, &caller, &callee, any, "hello");
	assert_int_equal(desk_punt(a, &caller), 1);
	assert_int_equal(desk_refusal(a, &caller, NULL), NATIVE_REFUSED_RELAY_UNKNOWN);
}

static void a_callee_at_the_same_relay_needs_no_other(void **state)
{
	(void)state;
	a->no_reach = NATIVE_REFUSED_RELAY_UNKNOWN;
	desk_build_open_at(a, &caller, &callee, a->key.public_key, "hello");
	assert_int_equal(desk_punt(a, &caller), 0);
	assert_int_equal(desk_last(a)->type, API_NATIVE_DELIVER);
	assert_int_equal(desk_answer(a, -ENOENT), 1);
	assert_int_equal(desk_refusal(a, &caller, NULL), NATIVE_REFUSED_NO_ADDRESS);
}

// ---- liars ----

static void open_at_needs_what_open_needs(void **state)
{
	(void)state;
	struct desk_client other = desk_client(3);
	a->flags = 0;
	desk_build_open_at(a, &caller, &callee, b->key.public_key, "hello");
	desk_punt(a, &caller);
	assert_int_equal(desk_refusal(a, &caller, NULL), NATIVE_REFUSED_NOT_REGISTERED);
	a->flags = API_NATIVE_PUNT_HERE;
	memcpy(other.address, caller.address, sizeof(other.address));
	memcpy(other.key, caller.key, sizeof(other.key));
	desk_build_open_at(a, &other, &callee, b->key.public_key, "hello");
	desk_punt(a, &caller);
	assert_int_equal(desk_refusal(a, &caller, NULL), NATIVE_REFUSED_SIGNATURE);
	assert_int_equal(a->installed, 0);
}

static void a_reference_is_for_one_relay_one_call_and_thirty_seconds(void **state)
{
	(void)state;
	static const uint8_t third[NATIVE_RELAY_ID_SIZE] = "another relay's";
	ring();
	accept();
	pair_at(b, false);
	const struct letter answer = letter_of(b, TRUNK_ANSWER);
	unsigned installed = a->installed;
	// Another relay has got hold of it.
	registration_core_relay(
		a->core, third, &a_to_b, answer.bytes, answer.size, a->now_ms, a->wall_s);
	for (unsigned at = 12; at < 12 + 16 + TRUNK_REFERENCE_SIZE; at++) {
		struct letter altered = answer;
		altered.bytes[at] ^= 0x10;
		bring(a, &altered);
	}
	assert_int_equal(desk_count(a, REGISTRATION_COUNTER_relay_references_refused),
		1 + 16 + TRUNK_REFERENCE_SIZE);
	a->now_ms += NATIVE_TICKET_S * 1000;
	bring(a, &answer);
	a->now_ms -= 2 * NATIVE_TICKET_S * 1000; // a clock that began anew
	bring(a, &answer);
	assert_int_equal(a->installed, installed);
	assert_int_equal(a->replies, 0);
	a->now_ms += 2 * NATIVE_TICKET_S * 1000 - 1;
	bring(a, &answer);
	assert_int_equal(a->installed, installed + 1);
}

// Only reasons that can end a call count: no relay may make a client solve puzzles, or register
// anew.
static void a_liar_cannot_refuse_for_any_reason(void **state)
{
	(void)state;
	static const uint8_t allowed[] = {NATIVE_REFUSED_FULL, NATIVE_REFUSED_BUSY,
		NATIVE_REFUSED_DRAINING, NATIVE_REFUSED_NO_ADDRESS, NATIVE_REFUSED_DECLINED,
		NATIVE_REFUSED_NOT_SERVED};
	call();
	deliver(a, TRUNK_CALL);
	desk_answer(b, -ENOENT);
	struct letter answer = letter_of(b, TRUNK_ANSWER);
	for (unsigned reason = 1; reason < 256; reason++) {
		unsigned replies = a->replies;
		answer.bytes[116] = (uint8_t)reason;
		bring(a, &answer);
		bool told = memchr(allowed, (int)reason, sizeof(allowed)) != NULL;
		assert_int_equal(a->replies, replies + told);
		if (told)
			assert_int_equal(told_caller(), reason);
	}
}

static void a_ticket_of_another_relay_is_none(void **state)
{
	(void)state;
	ring();
	desk_build_accept(a, &callee, ticket, true, "welcome");
	desk_punt(a, &callee);
	assert_int_equal(desk_refusal(a, &callee, NULL), NATIVE_REFUSED_TICKET);
	for (unsigned i = 0; i < NATIVE_TICKET_SIZE; i += 7) {
		ticket[i] ^= 1;
		accept();
		assert_int_equal(desk_refusal(b, &callee, NULL), NATIVE_REFUSED_TICKET);
		ticket[i] ^= 1;
	}
}

// JOIN for a pair that lies in another trunk: the dataplane refuses it, and the callee goes on
// waiting for the right one.
static void a_third_relay_cannot_join(void **state)
{
	(void)state;
	static const uint8_t third[NATIVE_RELAY_ID_SIZE] = "another relay's";
	static const struct api_trunk_name its = {4, 4, 0};
	ring();
	accept();
	pair_at(b, false);
	deliver(b, TRUNK_ANSWER);
	pair_at(a, false);
	const struct letter join = letter_of(a, TRUNK_JOIN);
	registration_core_relay(b->core, third, &its, join.bytes, join.size, b->now_ms, b->wall_s);
	struct api_handles_join asked;
	memcpy(&asked, desk_last(b)->payload, sizeof(asked));
	assert_int_equal(asked.slot, its.slot);
	assert_int_equal(desk_answer(b, -ENOENT), 0);
	assert_int_equal(desk_in_flight(b), 1);
	bring(b, &join);
	joined();
}

static void anything_else_is_counted(void **state)
{
	(void)state;
	struct letter nothing = {.size = 40, .bytes = {4, 1, TRUNK_CALL}};
	bring(a, &nothing);
	assert_int_equal(desk_count(a, REGISTRATION_COUNTER_malformed), 1);
	assert_int_equal(a->installed, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(two_relays_join_a_call),
		TEST(the_other_relay_learns_no_place_of_the_caller),
		TEST(a_lost_answer_is_sent_again_with_the_next_accept),
		TEST(a_lost_join_is_sent_again),
		TEST(what_comes_twice_does_no_harm),
		TEST(a_callee_waits_five_seconds_for_the_join),
		TEST(asking_anew_replaces_the_first_question),
		TEST(both_control_planes_restart_while_it_rings),
		TEST(a_trunk_that_ends_while_it_rings),
		TEST(no_lease_at_the_other_relay),
		TEST(declining_reaches_the_caller),
		TEST(a_draining_relay_opens_nothing_new),
		TEST(a_full_dataplane_is_told_to_both),
		TEST(callers_are_told_which_relays_are_not_reached),
		TEST(a_client_can_ask_beforehand),
		TEST(a_callee_at_the_same_relay_needs_no_other),
		TEST(open_at_needs_what_open_needs),
		TEST(a_reference_is_for_one_relay_one_call_and_thirty_seconds),
		TEST(a_liar_cannot_refuse_for_any_reason),
		TEST(a_ticket_of_another_relay_is_none),
		TEST(a_third_relay_cannot_join),
		TEST(anything_else_is_counted),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
