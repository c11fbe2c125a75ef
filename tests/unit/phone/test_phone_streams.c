// SPDX-License-Identifier: BSD-3-Clause
// Files inside calls: directly, by the relay, beside voice, and on when the path changes or the
// call has to be made anew.
#include "endpoint/phone/phone_streams.h"
#include "endpoint/phone/private.h"
#include "endpoint/quic/connection.h"
#include "tests/unit/fixtures/phone_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { SIZE = 1500000 };

static struct town t;
static struct town_user *alice, *bob;
static uint8_t sent[SIZE], kept[SIZE];
static uint64_t kept_size, asked; // asked: bytes that alice has read, again after an interruption
static uint64_t stream, theirs;
static unsigned result_here, result_there;
static bool offers_again;           // when the way is open
static uint64_t there_is;           // bytes of the file that alice can read so far
static bool line_is_full;           // as both phones see it
static unsigned directly, by_relay; // packets full of data

static const struct nat_behaviour cone = {
	.mapping = NAT_ENDPOINT_INDEPENDENT,
	.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.allocation = NAT_RANDOM,
	.translates = true,
};
static const struct nat_behaviour symmetric = {
	.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
	.allocation = NAT_RANDOM,
	.translates = true,
};

static void offer(void)
{
	struct phone_thing thing = {.kind = PHONE_FILE, .size = SIZE, .name = "film.mkv"};
	memset(thing.id, 3, sizeof(thing.id));
	int result = phone_stream_offer(alice->phone, alice->call, &thing, &stream, town_time(&t));
	offers_again = result == -EAGAIN;
	assert_true(result == 0 || result == -EAGAIN);
}

static void write_on(void)
{
	uint64_t at;
	size_t taken = 1;
	while (taken > 0 && (at = phone_stream_next(alice->phone, stream)) < there_is) {
		size_t size = there_is - at < 20000 ? (size_t)(there_is - at) : 20000;
		taken = phone_stream_write(alice->phone, stream, sent + at, size, town_time(&t));
		asked += taken;
	}
}

static void at_alice(struct town_user *u, const struct phone_event *event)
{
	(void)u;
	if (event->type == PHONE_STREAM_ROOM && event->stream.id == 0 && offers_again)
		offer();
	else if (event->type == PHONE_STREAM_ROOM && event->stream.id == stream)
		write_on();
	else if (event->type == PHONE_STREAM_ENDED)
		result_here = event->stream.result;
}

static void at_bob(struct town_user *u, const struct phone_event *event)
{
	switch (event->type) {
	case PHONE_CONNECT:
		u->call = event->call;
		assert_int_equal(phone_answer(u->phone, event->call, town_time(&t)), 0);
		break;
	case PHONE_STREAM_OFFERED:
		theirs = event->stream.id;
		assert_string_equal(event->stream.thing->name, "film.mkv");
		phone_stream_have(u->phone, theirs, kept, kept_size);
		phone_stream_answer(u->phone, theirs, PHONE_STREAM_GO_ON, town_time(&t));
		break;
	case PHONE_STREAM_DATA:
		assert_true(event->stream.offset + event->size <= SIZE);
		memcpy(kept + event->stream.offset, event->data, event->size);
		kept_size = event->stream.offset + event->size;
		break;
	case PHONE_STREAM_WHOLE:
		phone_stream_keep(u->phone, theirs, true, town_time(&t));
		break;
	case PHONE_STREAM_ENDED:
		result_there = event->stream.result;
		break;
	default:
		break;
	}
}

static void begin(const struct nat_behaviour *a, const struct nat_behaviour *b)
{
	town_begin(&t, 7);
	alice = town_user_make(&t, 0, a, 1);
	bob = town_user_make(&t, 1, b, 1);
	alice->streams = at_alice;
	bob->streams = at_bob;
	phone_take(bob->phone, PHONE_TAKE_STREAMS, bob->config.identity_seed);
	phone_take(alice->phone, PHONE_TAKE_VOICE, alice->config.identity_seed);
	phone_listen(bob->phone, town_time(&t));
	phone_listen(alice->phone, town_time(&t));
	town_run(&t, 2000);
	randombytes_buf(sent, sizeof(sent));
	memset(kept, 0, sizeof(kept));
	kept_size = asked = 0;
	there_is = SIZE;
	line_is_full = false;
	result_here = result_there = 0;
}

static int end(void **state)
{
	(void)state;
	town_end(&t);
	return 0;
}

static void connect_and_offer(void)
{
	struct phone_contact contact;
	unsigned from = alice->event_count;
	town_contact(bob, &contact);
	assert_int_equal(phone_connect(alice->phone, &contact, &alice->call, town_time(&t)), 0);
	assert_non_null(town_wait(&t, alice, from, PHONE_ANSWERED, 5000));
	offer();
}

static void assert_arrived(unsigned seconds)
{
	for (unsigned i = 0; i < seconds * 10 && result_here == 0; i++)
		town_run(&t, 100);
	town_run(&t, 200);
	assert_int_equal(result_here, PHONE_STREAM_KEPT);
	assert_int_equal(result_there, PHONE_STREAM_KEPT);
	assert_int_equal(kept_size, SIZE);
	assert_memory_equal(kept, sent, SIZE);
}

static void goes_directly(void **state)
{
	(void)state;
	begin(&cone, &cone);
	connect_and_offer();
	uint64_t relayed = t.relay_packets;
	assert_arrived(20);
	assert_true(t.relay_packets - relayed < 200);
	assert_null(town_find(bob, 0, PHONE_INCOMING)); // nothing rings
}

static void goes_by_the_relay(void **state)
{
	(void)state;
	begin(&symmetric, &symmetric);
	connect_and_offer();
	uint64_t relayed = t.relay_packets;
	assert_arrived(20);
	assert_true(t.relay_packets - relayed > SIZE / 1200);
}

static void offer_while_talking(void)
{
	struct phone_contact contact;
	begin(&cone, &cone);
	phone_take(bob->phone, PHONE_TAKE_VOICE | PHONE_TAKE_STREAMS, bob->config.identity_seed);
	bob->answers = true;
	town_contact(bob, &contact);
	assert_int_equal(phone_call(alice->phone, &contact, &alice->call, town_time(&t)), 0);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 5000));
	town_talk(alice);
	town_talk(bob);
	town_run(&t, 2000);
	offer();
}

// With a round trip of 100 ms, the peer keeps each acknowledgement for 13 ms. That is no queue.
static void beside_voice(void **state)
{
	(void)state;
	offer_while_talking();
	assert_arrived(12);
}

static void beside_voice_while_the_path_goes(void **state)
{
	(void)state;
	offer_while_talking();
	town_run(&t, 300);
	t.direct_cut = true;
	assert_arrived(30);
	assert_true(alice->next_frame > 100);
}

// Two calls to one phone have the same pair of addresses.
static uint64_t begin_with_a_call(void)
{
	struct phone_contact contact;
	uint64_t voice;
	begin(&cone, &cone);
	phone_take(bob->phone, PHONE_TAKE_VOICE | PHONE_TAKE_STREAMS, bob->config.identity_seed);
	bob->answers = true;
	town_contact(bob, &contact);
	assert_int_equal(phone_call(alice->phone, &contact, &voice, town_time(&t)), 0);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 5000));
	town_run(&t, 2000);
	return voice;
}

static void beside_another_call(void **state)
{
	(void)state;
	const struct phone_thing thing = {.kind = PHONE_FILE, .size = 1, .name = "film.mkv"};
	uint64_t voice = begin_with_a_call(), other;
	assert_int_equal(phone_stream_offer(alice->phone, voice, &thing, &other, town_time(&t)),
		-EAGAIN); // its way is being opened
	town_run(&t, 500);
	connect_and_offer();
	uint64_t relayed = t.relay_packets;
	assert_arrived(20);
	assert_true(t.relay_packets - relayed < 400);
	assert_int_equal(phone_stream_offer(alice->phone, voice, &thing, &other, town_time(&t)), 0);
}

static bool lose_answers(struct town *town, struct town_packet *packet)
{
	return town_relay_at(town, &packet->source) == NULL ||
	       !net_address_equal(&packet->destination.address, &alice->outside);
}

// Bob's checks come before his answer, so there is a pair without a session.
static void while_another_call_begins(void **state)
{
	(void)state;
	struct phone_contact contact;
	uint64_t voice = begin_with_a_call();
	connect_and_offer();
	town_run(&t, 100);
	assert_int_equal(phone_hangup(alice->phone, voice, town_time(&t)), 0);
	town_run(&t, 100);
	town_contact(bob, &contact);
	assert_int_equal(phone_call(alice->phone, &contact, &voice, town_time(&t)), 0);
	town_run(&t, 30);
	t.look = lose_answers;
	town_run(&t, 1500);
	t.look = NULL;
	assert_arrived(20);
}

static void goes_on_in_the_next_call(void **state)
{
	(void)state;
	begin(&cone, &cone);
	connect_and_offer();
	while (kept_size < SIZE / 2)
		town_run(&t, 20);
	assert_true(kept_size < SIZE);
	phone_hangup(alice->phone, alice->call, town_time(&t));
	town_run(&t, 3000);
	uint64_t there = kept_size, direct = t.direct_packets;
	result_here = result_there = 0;
	connect_and_offer();
	assert_arrived(20);
	assert_true((t.direct_packets - direct) * 1200 < 2 * (SIZE - there) + SIZE / 4);
}

static bool count_data(struct town *town, struct town_packet *packet)
{
	const bool relayed = town_relay_at(town, &packet->source) != NULL ||
			     town_relay_at(town, &packet->destination) != NULL;
	if (packet->size > 1000)
		*(relayed ? &by_relay : &directly) += 1;
	return true;
}

// Sends a file that grows by 40 kB a second, until a second's packets have gone directly. Returns
// when that second began.
static uint64_t until_direct(uint64_t ms)
{
	const uint64_t from = t.now_ms;
	uint64_t since = from;
	unsigned before = by_relay;
	directly = 0;
	while (t.now_ms < from + ms && (t.now_ms < since + 1000 || directly < 20)) {
		for (unsigned i = 0; i < 2 && line_is_full; i++) {
			t.users[i].phone->talks[0]->levels.law.ceiling = 1;
			assert_true(levels_narrow(t.users[i].phone->talks[0]));
		}
		town_run(&t, 50);
		there_is += 2000;
		write_on();
		if (by_relay != before) {
			before = by_relay;
			since = t.now_ms;
			directly = 0;
		}
	}
	return since - from;
}

// Between these NATs, only a search of many probes finds a direct path. When one of them forgets,
// the file takes the relay no longer than the next search lasts.
static void directly_again_after_a_nat_forgets(void **state)
{
	(void)state;
	begin(&cone, &symmetric);
	t.look = count_data;
	there_is = 0;
	connect_and_offer();
	assert_true(until_direct(15000) < 10000);
	by_relay = 0;
	nat_rebind(alice->nat);
	assert_true(until_direct(15000) < 5000);
	assert_true(by_relay > 0);
	there_is = SIZE;
	write_on();
	assert_arrived(20);
}

// A file that goes by the relay fills the line. That is no reason against the probes of a search:
// no voice in this call could suffer.
static void searches_on_a_full_line(void **state)
{
	(void)state;
	begin(&cone, &symmetric);
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(phone_set(t.users[i].phone, PHONE_SETTING_LEVELS, 1), 0);
	t.look = count_data;
	there_is = 0;
	connect_and_offer();
	town_run(&t, 200);
	line_is_full = true;
	assert_true(until_direct(15000) < 10000);
}

// Counts as count_data, and loses all on the direct path that is not QUIC.
static bool lose_frames(struct town *town, struct town_packet *packet)
{
	return count_data(town, packet) &&
	       (quic_is_datagram(packet->data[0]) || town_relay_at(town, &packet->source) != NULL ||
		       town_relay_at(town, &packet->destination) != NULL);
}

// A file fills its line, and the call's own frames get lost there. The path still carries the file.
static void stays_direct_while_frames_get_lost(void **state)
{
	(void)state;
	bool doubted = false;
	begin(&cone, &cone);
	t.look = count_data;
	there_is = 0;
	connect_and_offer();
	assert_true(until_direct(15000) < 5000);
	const struct talk *talk = alice->phone->talks[0];
	const unsigned path = talk->streams_way;
	by_relay = 0;
	t.look = lose_frames;
	for (unsigned i = 0; i < 40; i++) {
		there_is += 5000;
		write_on();
		town_run(&t, 10);
		doubted |= !paths_status(&talk->paths, path, alice->phone->now.monotonic_ms).alive;
	}
	assert_true(doubted);
	assert_int_equal(by_relay, 0);
	t.look = NULL;
	there_is = SIZE;
	write_on();
	assert_arrived(20);
}

// A phone that was not told to take them leaves such calls alone.
static void not_taken(void **state)
{
	(void)state;
	struct phone_contact contact;
	begin(&cone, &cone);
	phone_take(bob->phone, PHONE_TAKE_VOICE, bob->config.identity_seed);
	town_contact(bob, &contact);
	assert_int_equal(phone_connect(alice->phone, &contact, &alice->call, town_time(&t)), 0);
	town_run(&t, 3000);
	assert_null(town_find(bob, 0, PHONE_INCOMING));
	unsigned left_alone = 0;
	for (unsigned i = 0; i < bob->event_count; i++)
		left_alone += bob->events[i].event.type == PHONE_OTHER &&
			      bob->events[i].inner == ENDPOINT_INVITE;
	assert_int_equal(left_alone, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(goes_directly, end),
		cmocka_unit_test_teardown(goes_by_the_relay, end),
		cmocka_unit_test_teardown(beside_voice, end),
		cmocka_unit_test_teardown(beside_voice_while_the_path_goes, end),
		cmocka_unit_test_teardown(beside_another_call, end),
		cmocka_unit_test_teardown(while_another_call_begins, end),
		cmocka_unit_test_teardown(goes_on_in_the_next_call, end),
		cmocka_unit_test_teardown(directly_again_after_a_nat_forgets, end),
		cmocka_unit_test_teardown(searches_on_a_full_line, end),
		cmocka_unit_test_teardown(stays_direct_while_frames_get_lost, end),
		cmocka_unit_test_teardown(not_taken, end),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
