// SPDX-License-Identifier: BSD-3-Clause
// A client that reaches a relay by circuits, against the onion cores of relays. The dataplane is
// played: cookies, cells by the plain functions of tests/unit/fixtures/cell_relay.h, and a relay at
// the end that says everything back. Each datagram takes 10 ms.
#include "endpoint/core/transport.h"
#include "endpoint/mesh/hidden.h"
#include "endpoint/mesh/trouble.h"
#include "tests/unit/fixtures/cell_relay.h"
#include "tests/unit/fixtures/onion_world.h"
#include "tests/unit/fixtures/record_make.h"

enum { PACKETS = 256, POINTS = 16, DELAY_MS = 10, OWN = 0, HOME = 3 };

// One that is on its way between two hosts; relay -1: the client.
struct packet {
	bool used;
	int to, from;
	uint64_t at_ms;
	size_t size;
	uint8_t data[NATIVE_MESSAGE_MAX];
};

static struct {
	struct hidden *hidden;
	struct packet packets[PACKETS];
	struct signing_relay signers[RELAYS];
	uint8_t records[RELAYS][RECORD_MAX];
	size_t record_sizes[RELAYS];
	unsigned numbers;                 // of cells
	bool dead[RELAYS], hides[RELAYS]; // silent; does not tell of others
	unsigned carried[RELAYS];         // cells away from the client
	unsigned events[4], heard, straight, sizes[2];
	uint8_t last[NATIVE_MESSAGE_MAX];
	size_t last_size;
	// For clients of paced circuits, until their next cell.
	struct held {
		const struct made_circuit *circuit;
		size_t size;
		uint8_t data[NATIVE_MESSAGE_MAX];
	} held[PACKETS];
	unsigned held_count;
	unsigned questions; // for records
	unsigned limit_ms;
	uint8_t points[POINTS][NATIVE_RELAY_ID_SIZE]; // that any relay was asked for
	unsigned point_count;
	unsigned tokens; // that the client has
	bool has_lease;  // at its own relay
} net;

static struct endpoint_transport transport_at(unsigned relay)
{
	return (struct endpoint_transport){
		.family = 4, .address = {198, (uint8_t)(20 + relay), 0, 1}, .port = 3478};
}

static void post(int to, int from, const void *data, size_t size)
{
	unsigned i = 0;
	while (i < PACKETS && net.packets[i].used)
		i++;
	assert_true(i < PACKETS);
	net.packets[i] = (struct packet){true, to, from, world.now_ms + DELAY_MS, size, {0}};
	memcpy(net.packets[i].data, data, size);
	if (((const uint8_t *)data)[0] == CELL_FIRST)
		net.sizes[size != CELL_LARGE_SIZE]++;
}

// ---- a relay ----

static const struct made_circuit *circuit_named(unsigned relay, const uint8_t *handle)
{
	for (unsigned i = 0; i < world.relays[relay].circuit_count; i++) {
		const struct made_circuit *c = &world.relays[relay].circuits[i];
		if (memcmp(c->made.handle + 2, handle + 2, 6) == 0 ||
			memcmp(c->made.next + 2, handle + 2, 6) == 0)
			return c;
	}
	return NULL;
}

// To the client's side of a circuit: the relay before, or the client.
static void go_back(unsigned relay, const struct made_circuit *c, uint8_t *cell, size_t size)
{
	struct api_trunk_place place;
	if (c->set.client.address.family != NET_TRUNK) {
		memcpy(cell + 2, c->made.handle + 2, 6);
		post(-1, (int)relay, cell, size);
		return;
	}
	memcpy(&place, c->set.client.address.bytes, sizeof(place));
	memcpy(cell + 2, place.far_handle + 2, 6);
	post((int)place.slot, (int)relay, cell, size);
}

static void answer(unsigned relay, const struct made_circuit *c, const uint8_t *data, size_t size)
{
	struct aes256gcm back;
	uint8_t cell[CELL_SIZE_MAX] = {CELL_FIRST, c->set.class};
	aes256gcm_begin(&back, c->set.key_back);
	int length = cell_relay_seal(&back, c->set.class, ++net.numbers, data, size, cell);
	aes256gcm_end(&back);
	assert_true(length > 0);
	go_back(relay, c, cell, (size_t)length);
}

// The oldest that waits for this client, or nothing.
static void answer_in_turn(unsigned relay, const struct made_circuit *c)
{
	struct held next = {.circuit = c};
	for (unsigned i = 0; i < net.held_count; i++) {
		if (net.held[i].circuit != c)
			continue;
		next = net.held[i];
		memmove(&net.held[i], &net.held[i + 1],
			(--net.held_count - i) * sizeof(net.held[0]));
		break;
	}
	answer(relay, c, next.data, next.size);
}

static void to_client(
	unsigned from, const struct net_endpoint *to, const uint8_t *message, size_t size)
{
	if (!api_circuit_place(&to->address)) {
		post(-1, (int)from, message, size);
		return;
	}
	const struct made_circuit *c = &world.relays[from].circuits[to->port - 1];
	if (c->set.paced) {
		assert_true(net.held_count < PACKETS);
		net.held[net.held_count] = (struct held){.circuit = c, .size = size};
		memcpy(net.held[net.held_count++].data, message, size);
	} else {
		answer(from, c, message, size);
	}
}

// Plays the registration of the client's own relay.
static void take_register(const struct net_endpoint *source, const struct native_register *in)
{
	uint8_t out[NATIVE_MESSAGE_MAX];
	const struct native_refused refused = {
		.transaction = in->transaction, .reason = NATIVE_REFUSED_TOKEN_WANTED};
	const struct native_registered registered = {.transaction = in->transaction,
		.cookie = in->cookie,
		.observed = *source,
		.relay_key = in->key};
	net.has_lease |= in->admission == NATIVE_ADMISSION_TOKEN;
	if (net.has_lease)
		onion_core_admit(world.relays[OWN].core, source);
	to_client(OWN, source, out,
		net.has_lease ? native_registered_build(out, sizeof(out), &registered)
			      : native_refused_build(out, sizeof(out), &refused));
}

static void hand_in(
	unsigned relay, const struct net_endpoint *source, const uint8_t *message, size_t size)
{
	const struct api_native_punt punt = {.source = *source, .length = (uint16_t)size};
	struct native_header header = {0};
	struct native_register registration;
	if (message[0] == NATIVE_FIRST_CONTROL)
		assert_int_equal(native_header_parse(message, size, &header), 0);
	const bool asks_cookie = header.type == NATIVE_RECORDS || header.type == NATIVE_CREATE;
	if (asks_cookie && sodium_is_zero(message + 12, NATIVE_COOKIE_SIZE) &&
		!(header.type == NATIVE_CREATE && api_circuit_place(&source->address))) {
		static const uint8_t cookie[NATIVE_COOKIE_SIZE] = {1};
		uint8_t out[64];
		const struct native_challenge challenge = {.transaction = header.transaction,
			.cookie = cookie,
			.admission = (uint8_t)world.relays[relay].config->registration.admission,
			.epoch_seconds = 3600};
		to_client(relay, source, out, native_challenge_build(out, sizeof(out), &challenge));
	} else if (asks_cookie) {
		onion_core_punt(world.relays[relay].core, &punt, message, world.now_ms, 0);
		run();
	} else if (native_register_parse(message, size, &registration) == 0) {
		assert_int_equal(relay, OWN);
		take_register(source, &registration);
	} else {
		net.heard++; // of the relay's other services: it says it back
		if (api_circuit_place(&source->address))
			to_client(relay, source, message, size);
	}
}

static void cell_comes(unsigned relay, struct packet *p)
{
	const struct made_circuit *c = circuit_named(relay, p->data);
	struct aes256gcm key;
	assert_non_null(c);
	if (p->data[7] & 1) { // from the next relay
		aes256gcm_begin(&key, c->set.key_back);
		cell_relay_wrap(&key, ++net.numbers, p->data, p->size);
		aes256gcm_end(&key);
		go_back(relay, c, p->data, p->size);
		return;
	}
	net.carried[relay]++;
	aes256gcm_begin(&key, c->set.key_away);
	int length = cell_relay_open(&key, p->data, p->size);
	aes256gcm_end(&key);
	assert_true(length >= 0);
	if ((size_t)length == p->size) {
		memcpy(p->data + 2, c->join.far_handle + 2, 6);
		post((int)c->join.slot, (int)relay, p->data, p->size);
	} else if (length > 0) {
		hand_in(relay, &c->made.place, p->data + CELL_TEXT + CELL_LENGTH, (size_t)length);
	}
	if ((size_t)length != p->size && (c->set.paced || length == 0))
		answer_in_turn(relay, c);
}

static size_t told_records(void *context, const uint8_t *point, uint8_t *out, size_t room,
	unsigned *count, uint8_t *own)
{
	const unsigned self = (unsigned)((struct relay *)context - world.relays);
	const bool itself = sodium_is_zero(point, NATIVE_RELAY_ID_SIZE);
	size_t size = 0;
	*own = RECORD_CIRCUITS;
	net.questions++;
	if (!itself && net.point_count < POINTS)
		memcpy(net.points[net.point_count++], point, NATIVE_RELAY_ID_SIZE);
	for (unsigned i = 0; i < RELAYS; i++) {
		if ((itself && i != self) || (!itself && net.hides[self] && i == 1) ||
			size + net.record_sizes[i] > room)
			continue;
		memcpy(out + size, net.records[i], net.record_sizes[i]);
		size += net.record_sizes[i];
		++*count;
	}
	return size;
}

// ---- the client ----

static void client_sends(
	void *context, const struct endpoint_transport *destination, const void *data, size_t size)
{
	const struct endpoint_transport own = transport_at(OWN);
	(void)context;
	net.straight += !transport_same(destination, &own);
	post(OWN, -1, data, size);
}

// Idle circuits get an empty cell after 10 s, no more and no less.
static void client_draws(void *context, void *out, size_t size)
{
	(void)context;
	if (size == sizeof(uint32_t))
		memset(out, 0xFF, size);
	else
		randombytes_buf(out, size);
}

static void client_gets(
	void *context, const struct endpoint_transport *source, const uint8_t *data, size_t size)
{
	const struct endpoint_transport home = transport_at(HOME);
	(void)context;
	assert_true(transport_same(source, &home));
	memcpy(net.last, data, size);
	net.last_size = size;
}

static void client_hears(void *context, enum hidden_event event)
{
	(void)context;
	net.events[event]++;
}

static bool client_pays(void *context, struct endpoint_token *out)
{
	(void)context;
	if (net.tokens == 0)
		return false;
	*out = (struct endpoint_token){.key_id = net.tokens--};
	return true;
}

static void pass(unsigned ms)
{
	for (const uint64_t end = world.now_ms + ms; world.now_ms < end; world.now_ms++) {
		for (unsigned i = 0; i < PACKETS; i++) {
			struct packet p = net.packets[i];
			if (!p.used || p.at_ms > world.now_ms)
				continue;
			net.packets[i].used = false;
			const struct endpoint_transport from = transport_at((unsigned)p.from);
			if (p.to < 0)
				hidden_receive(net.hidden, &from, p.data, p.size, world.now_ms);
			else if (net.dead[p.to])
				continue;
			else if (p.data[0] == CELL_FIRST)
				cell_comes((unsigned)p.to, &p);
			else
				hand_in((unsigned)p.to, &client_at, p.data, p.size);
		}
		if (world.now_ms % 10 == 0) {
			hidden_tick(net.hidden, world.now_ms);
			for (unsigned i = 0; i < RELAYS; i++)
				onion_core_tick(world.relays[i].core, world.now_ms);
		}
	}
}

static const uint8_t *own_key; // that is noted; NULL: the right one
static bool covered;

static void start_call(unsigned home, bool voice)
{
	const struct hidden_calls calls = {.send = client_sends,
		.random = client_draws,
		.deliver = client_gets,
		.event = client_hears};
	struct hidden_config config = {.own = {transport_at(OWN)},
		.own_count = 1,
		.relay = {transport_at(HOME)},
		.relay_count = 1};
	config.voice = voice;
	config.limit_ms = net.limit_ms;
	config.token = client_pays;
	config.cover = covered;
	config.own_pinned = true;
	memcpy(config.own_key, own_key ? own_key : world.relays[OWN].key.public_key,
		sizeof(config.own_key));
	memcpy(config.relay_key, world.relays[home].key.public_key, sizeof(config.relay_key));
	net.hidden = hidden_create(&config, &calls, world.now_ms);
	assert_non_null(net.hidden);
}

static void start(unsigned home)
{
	start_call(home, false);
}

static void start_covered(unsigned home)
{
	covered = true;
	start_call(home, true);
	covered = false;
}

static int make_net(void **state)
{
	make_world(state);
	memset(&net, 0, sizeof(net));
	world.deliver = to_client;
	world.records = told_records;
	for (unsigned i = 0; i < RELAYS; i++) {
		struct signing_relay *signer = &net.signers[i];
		struct record record = record_at(0xc6140001 + (i << 16), 1000000);
		record.flags |= RECORD_CIRCUITS;
		memcpy(signer->secret, world.relays[i].key.secret, sizeof(signer->secret));
		record_signer_make(&signer->signer, signer->secret);
		net.record_sizes[i] =
			record_build(net.records[i], RECORD_MAX, &record, &signer->signer);
	}
	return 0;
}

static int end_net(void **state)
{
	hidden_free(net.hidden);
	return end_world(state);
}

static void says_something(const char *text)
{
	const struct endpoint_transport home = transport_at(HOME);
	uint8_t data[64] = {4, 1, NATIVE_KEEPALIVE};
	memcpy(data + 20, text, strlen(text));
	net.last_size = 0;
	assert_true(hidden_send(net.hidden, &home, data, sizeof(data), world.now_ms));
	pass(100);
	assert_int_equal(net.last_size, sizeof(data));
	assert_memory_equal(net.last, data, sizeof(data));
}

// ---- tests ----

static struct hidden_relay relay_of(uint8_t key, uint32_t network, uint32_t operator_id)
{
	return (struct hidden_relay){
		.key = {key}, .network = network, .operator_id = operator_id, .told = 3};
}

static uint8_t drawn(const struct hidden_wish *wish, bool *near)
{
	struct hidden_relay path[CELL_HOPS_MAX];
	return hidden_path_draw(wish, path, near) == 3 ? path[1].key[0] : 0;
}

// Relays between: of another network and operator, not avoided, told of by both, not to blame.
// Each wish is given up only if there is no other way, but for the last two.
static void relays_are_chosen_with_care(void **state)
{
	(void)state;
	const struct hidden_relay first = relay_of(1, 10, 0), last = relay_of(2, 20, 7);
	struct hidden_relay known[] = {first, last, relay_of(3, 10, 0), relay_of(4, 30, 7),
		relay_of(5, 40, 0), relay_of(6, 50, 0), relay_of(7, 60, 0)};
	const uint32_t failures[3][CELL_HOPS_MAX] = {{0, 6}, {0, 6}, {0, 6}};
	struct hidden_wish wish = {.known = known,
		.count = 7,
		.first = &first,
		.last = &last,
		.told = 3,
		.avoided = {5},
		.failures = failures,
		.failure_count = 3,
		.random = client_draws};
	bool near;
	for (unsigned i = 0; i < 50; i++) {
		wish.count = 7;
		assert_int_equal(drawn(&wish, &near), 7);
		assert_false(near);
		wish.count = 6; // only the one to be avoided is in no one's network
		assert_int_equal(drawn(&wish, &near), 5);
		assert_false(near);
		wish.count = 4;
		assert_in_range(drawn(&wish, &near), 3, 4);
		assert_true(near);
		wish.count = 2;
		assert_int_equal(drawn(&wish, &near), 0);
	}
	known[6].told = 1;
	wish.count = 7;
	assert_int_equal(drawn(&wish, &near), 5);
}

static void a_relay_is_reached_by_circuit(void **state)
{
	(void)state;
	char names[CELL_HOPS_MAX][64];
	unsigned round_trip;
	bool near;
	start(HOME);
	pass(2000);
	assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
	assert_int_equal(hidden_path(net.hidden, names, &round_trip, &near), 3);
	assert_in_range(round_trip, 6 * DELAY_MS, 7 * DELAY_MS);
	assert_false(near);
	says_something("hello");
	// All cells have one size, and nothing went anywhere but to the own relay.
	assert_int_equal(net.sizes[1], 0);
	assert_int_equal(net.straight, 0);
	// The relay at the end has never heard of the client's address.
	for (unsigned i = 0; i < world.relays[HOME].circuit_count; i++)
		assert_int_equal(
			world.relays[HOME].circuits[i].set.client.address.family, NET_TRUNK);
}

static void what_is_said_before_is_kept(void **state)
{
	(void)state;
	const struct endpoint_transport home = transport_at(HOME), other = transport_at(1);
	const uint8_t data[48] = {4, 1, NATIVE_KEEPALIVE}, stun[20] = {0, 1};
	start(HOME);
	assert_true(hidden_send(net.hidden, &home, data, sizeof(data), world.now_ms));
	// These leave the machine in no way.
	assert_false(hidden_send(net.hidden, &other, data, sizeof(data), world.now_ms));
	assert_false(hidden_send(net.hidden, &home, stun, sizeof(stun), world.now_ms));
	pass(2000);
	assert_int_equal(net.heard, 1);
	assert_int_equal(net.last_size, sizeof(data));
}

// What is sent by handle goes in small cells as soon as it fits, and what belongs to it follows.
static void voice_has_small_cells(void **state)
{
	(void)state;
	const struct endpoint_transport home = transport_at(HOME);
	const uint8_t voice[140] = {6, 0, 1, 2}, word[900] = {6, 0, 1, 2};
	const struct native_keepalive keepalive = {
		.transaction = voice, .cookie = voice, .has_handle = true, .handle = {1, 2}};
	uint8_t message[64];
	const size_t size = native_keepalive_build(message, sizeof(message), &keepalive);
	start_call(HOME, true);
	pass(3000);
	assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
	// While the handle moves, all goes both ways.
	memset(net.sizes, 0, sizeof(net.sizes));
	assert_true(hidden_send(net.hidden, &home, voice, sizeof(voice), world.now_ms));
	pass(1100);
	assert_int_equal(net.sizes[0], 6);
	assert_int_equal(net.sizes[1], 6);
	memset(net.sizes, 0, sizeof(net.sizes));
	for (unsigned i = 0; i < 10; i++) {
		assert_true(hidden_send(net.hidden, &home, voice, sizeof(voice), world.now_ms));
		assert_true(hidden_send(net.hidden, &home, message, size, world.now_ms));
		pass(100);
		assert_int_equal(net.last_size, size);
	}
	assert_int_equal(net.sizes[0], 0);
	assert_int_equal(net.sizes[1], 10 * 2 * 6);
	assert_true(hidden_send(net.hidden, &home, word, sizeof(word), world.now_ms));
	pass(100);
	assert_int_equal(net.last_size, sizeof(word));
	assert_int_equal(net.sizes[0], 6);
}

// What passes the client's wire is the same whether there is something to say or not.
static void cover_is_always_the_same(void **state)
{
	(void)state;
	const struct endpoint_transport home = transport_at(HOME);
	const uint8_t voice[140] = {6, 0, 1, 2}, text[900] = {5, 1, 0};
	unsigned idle[2];
	start_covered(HOME);
	pass(10000);
	assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
	for (unsigned speaks = 0; speaks < 2; speaks++) {
		memset(net.sizes, 0, sizeof(net.sizes));
		for (unsigned i = 0; i < 500; i++) {
			if (speaks)
				assert_true(hidden_send(
					net.hidden, &home, voice, sizeof(voice), world.now_ms));
			if (speaks && i % 50 == 7)
				assert_true(hidden_send(
					net.hidden, &home, text, sizeof(text), world.now_ms));
			pass(20);
		}
		if (speaks) {
			assert_in_range(net.heard, 500, 510 + 5);
			assert_in_range(net.sizes[0], idle[0] - 6, idle[0] + 6);
			assert_in_range(net.sizes[1], idle[1] - 6, idle[1] + 6);
		}
		memcpy(idle, net.sizes, sizeof(idle));
		net.heard = 0;
	}
	// Six wires, and a cell in each slot of ten seconds. The other large circuit has one of
	// each.
	assert_in_range(idle[1], 6 * 10000 / HIDDEN_SLOT_MS - 12, 6 * 10000 / HIDDEN_SLOT_MS + 12);
	assert_in_range(idle[0], 6 * 40 - 12, 6 * 42);
}

// The own relay is where the callee is, too: two others are between.
static void the_own_relay_at_both_ends(void **state)
{
	(void)state;
	char names[CELL_HOPS_MAX][64];
	unsigned round_trip;
	bool near;
	start(OWN);
	pass(3000);
	assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
	assert_int_equal(hidden_path(net.hidden, names, &round_trip, &near), 4);
	assert_true(near);
	says_something("hello");
}

static void another_circuit_takes_over(void **state)
{
	(void)state;
	const struct endpoint_transport home = transport_at(HOME);
	const uint8_t data[64] = {4, 1, NATIVE_KEEPALIVE, [20] = 't'};
	start(HOME);
	pass(3000);
	memset(net.carried, 0, sizeof(net.carried));
	says_something("one");
	assert_true((net.carried[1] > 0) != (net.carried[2] > 0));
	net.dead[net.carried[1] > 0 ? 1 : 2] = true;
	for (unsigned i = 0; i < 20 && net.last[20] != 't'; i++) {
		hidden_send(net.hidden, &home, data, sizeof(data), world.now_ms);
		pass(500);
	}
	assert_int_equal(net.last[20], 't');
	assert_int_equal(net.events[HIDDEN_EVENT_MOVED], 1);
}

// All circuits fail while the own relay is away. The few relays between are not given up for that.
static void the_own_relay_comes_back(void **state)
{
	(void)state;
	start(HOME);
	pass(3000);
	says_something("one");
	net.dead[OWN] = true;
	pass(120000);
	net.dead[OWN] = false;
	pass(70000);
	assert_true(net.events[HIDDEN_EVENT_MOVED] > 0);
	says_something("two");
}

// A client that is there for days outlives the relays that it has known at first.
static void relays_that_came_later_are_used(void **state)
{
	(void)state;
	net.hides[OWN] = net.hides[HOME] = true;
	start(HOME);
	pass(3000);
	says_something("one");
	net.hides[OWN] = net.hides[HOME] = false;
	net.dead[2] = true;
	pass(180000);
	says_something("two");
}

// A relay tells of one relay in each network, so the first draws may all miss the one that lives.
static void failures_bring_new_draws(void **state)
{
	(void)state;
	net.hides[OWN] = net.dead[2] = true;
	start(HOME);
	pass(3000);
	net.hides[OWN] = false;
	pass(30000);
	assert_int_equal(net.events[HIDDEN_EVENT_FAILED], 0);
	says_something("one");
}

// The relay at the end tells of one relay between, as after its restart. Both circuits die with it.
static void the_only_confirmed_relay_dies(void **state)
{
	// The first circuit is drawn before that relay has told anything.
	do {
		end_net(state);
		make_net(state);
		net.hides[HOME] = true;
		start(HOME);
		pass(5000);
	} while (net.carried[1] > 0);
	says_something("one");
	net.dead[2] = true;
	unsigned seconds = 0;
	for (; seconds < 200 && net.events[HIDDEN_EVENT_MOVED] == 0; seconds++)
		pass(1000);
	assert_in_range(seconds, 1, 40);
	says_something("two");
}

// The own relay tells of a relay that the one at the end does not know: it is not used.
static void one_relay_alone_does_not_choose(void **state)
{
	(void)state;
	char names[CELL_HOPS_MAX][64];
	unsigned round_trip;
	bool near;
	net.hides[HOME] = true;
	for (unsigned round = 0; round < 6; round++) {
		start(HOME);
		pass(2500);
		assert_int_equal(hidden_path(net.hidden, names, &round_trip, &near), 3);
		const unsigned before = world.relays[2].circuit_count;
		assert_true(before > 0);
		net.dead[1] = true; // what is not used may die
		says_something("still here");
		net.dead[1] = false;
		hidden_free(net.hidden);
		net.hidden = NULL;
		pass(0);
		for (unsigned i = 0; i < RELAYS; i++)
			world.relays[i].circuit_count = 0;
		memset(net.packets, 0, sizeof(net.packets));
		onion_core_disconnected(world.relays[OWN].core);
		onion_core_connected(world.relays[OWN].core);
		world.now_ms += 10000;
	}
}

static void an_own_relay_without_circuits(void **state)
{
	(void)state;
	struct relay *own = &world.relays[OWN];
	own->config->federation.mode = CONFIG_FEDERATION_OFF;
	onion_core_reconfigure(own->core, own->config, &own->key);
	start(HOME);
	pass(10000);
	assert_int_equal(net.events[HIDDEN_EVENT_FAILED], 1);
	assert_string_equal(hidden_why(net.hidden), TROUBLE_OWN_UNSERVED);
}

// Another relay in the own relay's place gets no cell.
static void the_own_relay_has_to_show_its_key(void **state)
{
	(void)state;
	own_key = world.relays[1].key.public_key;
	start(HOME);
	own_key = NULL;
	pass(10000);
	assert_int_equal(net.events[HIDDEN_EVENT_FAILED], 1);
	assert_string_equal(hidden_why(net.hidden), TROUBLE_OWN_KEY);
	assert_int_equal(net.sizes[0] + net.sizes[1], 0);
	assert_int_equal(world.relays[OWN].circuit_count, 0);
}

static void it_tells_why_there_is_no_way(void **state)
{
	(void)state;
	net.dead[OWN] = true;
	start(HOME);
	pass(60000);
	assert_int_equal(net.events[HIDDEN_EVENT_FAILED], 1);
	assert_string_equal(hidden_why(net.hidden), TROUBLE_OWN_SILENT);
	net.dead[OWN] = false;
	pass(70000);
	assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
}

static void relays_with_forged_records_are_not_used(void **state)
{
	(void)state;
	for (unsigned i = OWN + 1; i < HOME; i++)
		net.records[i][net.record_sizes[i] - 40] ^= 1; // in the signature
	start(HOME);
	pass(3000);
	for (unsigned i = OWN + 1; i < HOME; i++) {
		assert_int_equal(world.relays[i].circuit_count, 0);
		net.records[i][net.record_sizes[i] - 40] ^= 1;
	}
	pass(70000);
	assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
}

static unsigned guests_at(unsigned number)
{
	const struct relay *relay = &world.relays[number];
	unsigned count = 0;
	for (unsigned i = 0; i < relay->circuit_count; i++)
		count += onion_core_is_guest(relay->core, &relay->circuits[i].made.place);
	return count;
}

static void one_token_admits_all_circuits_of_a_call(void **state)
{
	(void)state;
	world.relays[OWN].config->registration.admission = CONFIG_ADMISSION_TOKEN;
	net.tokens = 5;
	start_call(HOME, true);
	pass(3000);
	assert_int_equal(net.tokens, 4);
	assert_int_equal(guests_at(HOME), 3);
	assert_int_equal(guests_at(OWN), 0);
}

static void an_unpaid_circuit_makes_no_guest(void **state)
{
	(void)state;
	world.relays[OWN].config->registration.admission = CONFIG_ADMISSION_TOKEN;
	start(HOME);
	pass(3000);
	says_something("to a relay that wants no token");
	assert_int_equal(guests_at(HOME), 0);
}

static void each_neighbour_has_a_budget_for_guests(void **state)
{
	(void)state;
	const struct relay *home = &world.relays[HOME];
	const struct net_endpoint *place = &home->circuits[0].made.place;
	unsigned calls = 0;
	start(HOME);
	pass(3000);
	assert_int_equal(guests_at(HOME), 2);
	for (unsigned i = 0; i < 100; i++)
		calls += onion_core_charge(home->core, place, world.now_ms);
	assert_int_equal(calls, ONION_RELAY_SECOND);
	assert_true(onion_core_charge(home->core, place, world.now_ms + 1000));
}

// Its neighbours have not noticed yet, so their handshakes get no answer.
static void switch_off(unsigned relay)
{
	net.dead[relay] = true;
	onion_core_disconnected(world.relays[relay].core);
}

static void one_relay_of_four_is_out(void **state)
{
	for (unsigned round = 0; round < 24; round++) {
		end_net(state);
		make_net(state);
		if (round & 1)
			switch_off(1);
		else
			onion_core_drain(world.relays[1].core, true);
		start(round & 2 ? OWN : HOME);
		pass(3000);
		assert_int_equal(net.events[HIDDEN_EVENT_READY], 1);
	}
}

static void a_dead_last_relay_is_named_in_time(void **state)
{
	(void)state;
	net.limit_ms = 5000;
	switch_off(HOME);
	start(HOME);
	pass(5100);
	assert_int_equal(net.events[HIDDEN_EVENT_FAILED], 1);
	assert_non_null(strstr(hidden_why(net.hidden), "the contact's relay does not answer"));
}

static void too_few_relays_cause_no_flood(void **state)
{
	(void)state;
	for (unsigned i = OWN + 1; i < HOME; i++)
		net.records[i][net.record_sizes[i] - 40] ^= 1;
	start(HOME);
	pass(8000);
	assert_int_equal(net.events[HIDDEN_EVENT_FAILED], 1);
	assert_string_equal(hidden_why(net.hidden), TROUBLE_TOO_FEW);
	net.questions = 0;
	pass(60000);
	assert_in_range(net.questions, 1, 50);
}

static void circuits_follow_the_transport(void **state)
{
	(void)state;
	const struct endpoint_transport own = transport_at(OWN);
	start_call(HOME, true);
	pass(3000);
	hidden_moved(net.hidden, &own, world.now_ms);
	pass(500);
	assert_int_equal(net.events[HIDDEN_EVENT_MOVED], 1);
	assert_int_equal(world.relays[HOME].circuit_count, 2 * 3);
	says_something("again");
}

static void no_two_relays_get_the_same_point(void **state)
{
	(void)state;
	start(HOME);
	pass(3000);
	assert_int_equal(net.point_count, 2 * (HIDDEN_POINTS - 1));
	for (unsigned i = 0; i < net.point_count; i++)
		for (unsigned k = 0; k < i; k++)
			assert_memory_not_equal(net.points[i], net.points[k], NATIVE_RELAY_ID_SIZE);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, make_net, end_net)
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(relays_are_chosen_with_care),
		TEST(a_relay_is_reached_by_circuit),
		TEST(what_is_said_before_is_kept),
		TEST(voice_has_small_cells),
		TEST(no_two_relays_get_the_same_point),
		TEST(one_relay_of_four_is_out),
		TEST(a_dead_last_relay_is_named_in_time),
		TEST(too_few_relays_cause_no_flood),
		TEST(circuits_follow_the_transport),
		TEST(one_token_admits_all_circuits_of_a_call),
		TEST(an_unpaid_circuit_makes_no_guest),
		TEST(each_neighbour_has_a_budget_for_guests),
		TEST(cover_is_always_the_same),
		TEST(the_own_relay_at_both_ends),
		TEST(another_circuit_takes_over),
		TEST(the_own_relay_comes_back),
		TEST(failures_bring_new_draws),
		TEST(relays_that_came_later_are_used),
		TEST(the_only_confirmed_relay_dies),
		TEST(one_relay_alone_does_not_choose),
		TEST(an_own_relay_without_circuits),
		TEST(the_own_relay_has_to_show_its_key),
		TEST(it_tells_why_there_is_no_way),
		TEST(relays_with_forged_records_are_not_used),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
