// SPDX-License-Identifier: BSD-3-Clause
// A client that sends by boxes, against the onion cores of four relays: by which of them a message
// goes, how often it is tried, and what the client says when there is no way. Each datagram between
// the client and its relay takes 10 ms.
#include "endpoint/mesh/box.h"
#include "tests/unit/fixtures/onion_boxes.h"
#include "tests/unit/fixtures/record_make.h"

enum { OWN = 0, HOME = 3, DELAY_MS = 10, PACKETS = 32 };

static const struct endpoint_transport own_at = {
	.family = 4, .address = {198, 20, 0, 1}, .port = 3478};

static struct {
	struct hidden_boxes *boxes;
	struct {
		uint64_t at_ms;
		bool to_client;
		size_t size;
		uint8_t data[NATIVE_MESSAGE_MAX];
	} packets[PACKETS];
	unsigned packet_count;
	uint8_t cookie[NATIVE_COOKIE_SIZE]; // that the own relay takes now
	unsigned events[4], written;
	unsigned through[RELAYS]; // boxes that a relay was asked to pass on
	bool dead[RELAYS];
	const uint8_t *drawn; // the ephemeral keys of the box that is being sealed
	unsigned wiped;
} net;

static void post(bool to_client, const void *data, size_t size)
{
	assert_true(net.packet_count < PACKETS && size <= NATIVE_MESSAGE_MAX);
	net.packets[net.packet_count].at_ms = world.now_ms + DELAY_MS;
	net.packets[net.packet_count].to_client = to_client;
	net.packets[net.packet_count].size = size;
	memcpy(net.packets[net.packet_count++].data, data, size);
}

static void client_sends(
	void *context, const struct endpoint_transport *destination, const void *data, size_t size)
{
	(void)context;
	assert_memory_equal(destination, &own_at, sizeof(own_at)); // nothing goes elsewhere
	net.wiped += net.drawn && sodium_is_zero(net.drawn, sizeof(struct box_random));
	net.drawn = NULL;
	post(false, data, size);
}

static void client_draws(void *context, void *out, size_t size)
{
	(void)context;
	randombytes_buf(out, size);
	if (size == sizeof(struct box_random))
		net.drawn = out;
}

static void client_hears(void *context, enum hidden_boxes_event event)
{
	(void)context;
	net.events[event]++;
}

static size_t client_writes(void *context, uint8_t *address, uint8_t *payload)
{
	(void)context;
	memcpy(address, box_letter_address, NATIVE_ADDRESS_SIZE);
	payload[0] = (uint8_t)++net.written;
	return 1;
}

static void relay_gets(const uint8_t *data, size_t size)
{
	const struct api_native_punt punt = {.source = client_at, .length = (uint16_t)size};
	const bool box = data[0] == CELL_FIRST;
	const uint8_t *cookie = data + (box ? BOX_COOKIE : NATIVE_HEADER_SIZE);
	const struct native_challenge challenge = {
		.transaction = box ? cookie + 4 : data + 4, // as the dataplane does
		.cookie = net.cookie,
		.epoch_seconds = 3600};
	uint8_t out[64];
	if (memcmp(cookie, net.cookie, sizeof(net.cookie)) != 0)
		post(true, out, native_challenge_build(out, sizeof(out), &challenge));
	else
		onion_core_punt(
			world.relays[OWN].core, &punt, data, world.now_ms, world_wall_ms(NULL));
}

static void to_client(
	unsigned from, const struct net_endpoint *to, const uint8_t *message, size_t size)
{
	(void)to;
	assert_int_equal(from, OWN);
	post(true, message, size);
}

static size_t told_records(void *context, const uint8_t *point, uint8_t *out, size_t room,
	unsigned *count, uint8_t *own)
{
	const unsigned self = (unsigned)((struct relay *)context - world.relays);
	size_t size = 0;
	*own = RECORD_CIRCUITS;
	for (unsigned i = 0; i < RELAYS; i++) {
		uint8_t keys[ONION_BOX_TOLD] = {0};
		struct record_signer signer;
		struct record record = record_at(0xc6140001 + (i << 16), 1000000);
		if (sodium_is_zero(point, NATIVE_RELAY_ID_SIZE) && i != self)
			continue;
		record.flags |= RECORD_CIRCUITS;
		if (onion_core_box_keys(world.relays[i].core, world.now_ms, &record.box_day, keys))
			record.flags |= RECORD_BOXES;
		record.boxes = keys;
		record_signer_make(&signer, world.relays[i].key.secret);
		size += record_build(out + size, room - size, &record, &signer);
		++*count;
	}
	return size;
}

// A relay that is dead loses what it should pass on.
static void relays_work(void)
{
	for (unsigned i = 0; i < RELAYS; i++) {
		const uint64_t before = box_count(i, ONION_COUNTER_boxes_passed_on);
		onion_core_tick(world.relays[i].core, world.now_ms);
		const bool passed = box_count(i, ONION_COUNTER_boxes_passed_on) != before;
		net.through[i] += passed;
		if (passed && net.dead[i])
			world.waiting_count = 0;
		run();
	}
}

static void pass(unsigned ms)
{
	for (const uint64_t end = world.now_ms + ms; world.now_ms < end; world.now_ms++) {
		for (unsigned i = 0; i < net.packet_count; i++) {
			uint8_t data[NATIVE_MESSAGE_MAX];
			const size_t size = net.packets[i].size;
			if (net.packets[i].at_ms > world.now_ms)
				continue;
			memcpy(data, net.packets[i].data, size);
			const bool back = net.packets[i].to_client;
			net.packets[i--] = net.packets[--net.packet_count];
			if (!back)
				relay_gets(data, size);
			else
				hidden_boxes_receive(net.boxes, &own_at, data, size, world.now_ms);
		}
		relays_work();
		if (world.now_ms % 10 == 0)
			hidden_boxes_tick(net.boxes, world.now_ms);
	}
}

static void start(unsigned home)
{
	const struct hidden_boxes_calls calls = {.send = client_sends,
		.random = client_draws,
		.event = client_hears,
		.write = client_writes};
	const struct hidden_boxes_config config = {
		.own = {own_at}, .own_count = 1, .relay_key = world.relays[home].key.public_key};
	net.boxes = hidden_boxes_create(&config, &calls, world.now_ms);
	assert_non_null(net.boxes);
	hidden_boxes_post(net.boxes, world.now_ms);
}

static int make_net(void **state)
{
	memset(&net, 0, sizeof(net));
	make_world(state);
	world.deliver = to_client;
	world.records = told_records;
	net.cookie[0] = 1;
	return 0;
}

static int end_net(void **state)
{
	hidden_boxes_free(net.boxes);
	return end_world(state);
}

static void over_two_relays_more(void **state)
{
	char names[CELL_HOPS_MAX][64];
	bool near;
	(void)state;
	start(HOME);
	pass(3000);
	assert_int_equal(net.events[HIDDEN_BOXES_READY], 1);
	assert_int_equal(net.events[HIDDEN_BOXES_LEFT], 1);
	assert_int_equal(net.wiped, 1);
	assert_int_equal(hidden_boxes_path(net.boxes, names, &near), 4);
	assert_int_equal(world.relays[HOME].delivered, 1);
	for (unsigned i = 0; i < HOME; i++)
		assert_int_equal(net.through[i], 1);
	hidden_boxes_received(net.boxes);
	pass(60000);
	assert_int_equal(net.written, 1);
}

// Also to somebody at the client's own relay, which passes it on like any other.
static void back_to_the_own_relay(void **state)
{
	(void)state;
	start(OWN);
	pass(3000);
	assert_int_equal(world.relays[OWN].delivered, 1);
	assert_int_equal(net.through[OWN], 1);
}

// Without a receipt it goes by two other ways, and then waits. Before each it asks for relays anew.
static void three_ways_and_a_rest(void **state)
{
	(void)state;
	start(HOME);
	pass(29000);
	assert_int_equal(net.written, HIDDEN_BOX_TRIES);
	assert_int_equal(world.relays[HOME].delivered, HIDDEN_BOX_TRIES);
	pass(19000);
	assert_int_equal(net.written, HIDDEN_BOX_TRIES + 1);
	assert_int_equal(net.events[HIDDEN_BOXES_READY], HIDDEN_BOX_TRIES + 1);
	// Again by the only two relays between, which would rest if there were others.
	assert_int_equal(net.events[HIDDEN_BOXES_FAILED], 0);
	assert_int_equal(world.relays[HOME].delivered, HIDDEN_BOX_TRIES + 1);
}

// The contact's relay is restarted after the sender has learned of its keys.
static void the_last_relay_is_restarted(void **state)
{
	(void)state;
	struct relay *home = &world.relays[HOME];
	start(HOME);
	while (net.events[HIDDEN_BOXES_LEFT] == 0)
		pass(1);
	onion_core_free(home->core);
	start_core(home);
	pass(4000);
	assert_int_equal(home->delivered, 0);
	pass(4000);
	assert_int_equal(home->delivered, 1);
}

// For a while the sender's relay does not know that the restarted one serves boxes.
static void the_last_relay_returns_late(void **state)
{
	(void)state;
	struct relay *home = &world.relays[HOME];
	const unsigned boxes = home->config->onion.boxes;
	start(HOME);
	while (net.events[HIDDEN_BOXES_LEFT] == 0)
		pass(1);
	onion_core_free(home->core);
	start_core(home);
	home->config->onion.boxes = 0;
	pass(20000);
	assert_int_equal(net.events[HIDDEN_BOXES_LEFT], 1);
	home->config->onion.boxes = boxes;
	pass(8000);
	assert_int_equal(home->delivered, 1);
	assert_int_equal(net.events[HIDDEN_BOXES_FAILED], 0);
}

// Its keys are others then. The client sends by the old ones until it reads them anew.
static void the_own_relay_is_restarted(void **state)
{
	(void)state;
	struct box_relay home;
	struct relay *own = &world.relays[OWN];
	start(HOME);
	pass(3000);
	hidden_boxes_received(net.boxes);
	assert_int_equal(world.relays[HOME].delivered, 1);
	onion_core_free(own->core);
	start_core(own);
	box_relay_of(HOME, 0, &home);
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(hidden_boxes_send(net.boxes, &home, box_letter_address, "x", 1,
					 world.now_ms),
			0);
		pass(3000);
		assert_int_equal(world.relays[HOME].delivered, 1 + i);
		hidden_boxes_renew(net.boxes, 1000, world.now_ms);
		pass(1000);
	}
	assert_int_equal(box_count(OWN, ONION_COUNTER_boxes_not_opened), 1);
}

static void another_cookie_is_wanted(void **state)
{
	(void)state;
	start(HOME);
	while (net.events[HIDDEN_BOXES_READY] == 0)
		pass(1);
	net.cookie[1] = 1;
	pass(3000);
	assert_int_equal(world.relays[HOME].delivered, 1);
	assert_int_equal(net.written, 1);
}

static void says_why(const char *why)
{
	start(HOME);
	pass(5000);
	assert_int_equal(net.events[HIDDEN_BOXES_FAILED], 1);
	assert_string_equal(reason_sentence(hidden_boxes_why(net.boxes)), why);
	assert_int_equal(net.written, 0);
}

static void relays_without_boxes(void **state)
{
	(void)state;
	world.relays[HOME].config->onion.boxes = 0;
	says_why("the contact's relay serves no boxes");
	hidden_boxes_free(net.boxes);
	net.events[HIDDEN_BOXES_FAILED] = 0;
	world.relays[OWN].config->onion.boxes = 0;
	says_why("your relay serves no boxes");
}

static void too_few_relays(void **state)
{
	(void)state;
	world.relays[1].config->onion.boxes = 0;
	start(HOME);
	pass(5000);
	assert_int_equal(net.events[HIDDEN_BOXES_FAILED], 1);
	assert_string_equal(reason_sentence(hidden_boxes_why(net.boxes)),
		"your relay knows too few other relays that forward hidden messages (boxes)");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, make_net, end_net)
	const struct CMUnitTest tests[] = {
		TEST(over_two_relays_more),
		TEST(back_to_the_own_relay),
		TEST(three_ways_and_a_rest),
		TEST(the_last_relay_is_restarted),
		TEST(the_last_relay_returns_late),
		TEST(the_own_relay_is_restarted),
		TEST(another_cookie_is_wanted),
		TEST(relays_without_boxes),
		TEST(too_few_relays),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
