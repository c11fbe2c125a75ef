// SPDX-License-Identifier: BSD-3-Clause
// The relay as judge of a call that it carries: it names the part of the way that loses or delays
// frames, and helps when reports are late. False counts and false
// reports spoil nothing but what the liar hears itself.
//
//     alice -- 0 --> relay -- 1 --> bob         each part may lose datagrams, or be narrow
//     alice <-- 3 -- relay <-- 2 -- bob
#include "endpoint/phone/private.h"
#include "endpoint/client/call/quality_words.h"
#include "tests/unit/fixtures/phone_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { A_UP, B_DOWN, B_UP, A_DOWN, PARTS };

struct part {
	unsigned loss;   // percent
	unsigned kbit;   // 0: wide
	unsigned late;   // ms
	unsigned jitter; // ms
	uint64_t last;   // the last one came then, so that jitter changes no order
	uint64_t busy;   // until then, in us
	uint64_t random; // of its own, so that runs can be compared

	unsigned requests, lost_requests; // to the relay; if set, exactly so many are lost
};

static struct town t;
static struct town_user *alice, *bob;
static struct part parts[PARTS];

static struct part *part_of(const struct town_packet *p)
{
	if (net_address_equal(&p->source.address, &alice->outside))
		return &parts[A_UP];
	if (net_address_equal(&p->source.address, &bob->outside))
		return &parts[B_UP];
	return &parts[net_address_equal(&p->destination.address, &alice->outside) ? A_DOWN
										  : B_DOWN];
}

static bool look(struct town *town, struct town_packet *p)
{
	struct part *part = part_of(p);

	if (part->lost_requests > 0 && p->data[0] == NATIVE_FIRST_CONTROL)
		return ++part->requests > part->lost_requests;
	if (town_random(&part->random) % 100 < part->loss)
		return false;
	p->at += part->late + (part->jitter > 0 ? town_random(&part->random) % part->jitter : 0);
	if (p->at < part->last)
		p->at = part->last;
	part->last = p->at;
	if (part->kbit == 0)
		return true;
	const uint64_t now = town->now_ms * 1000;
	part->busy = (part->busy > now ? part->busy : now) + (p->size + 28) * 8000 / part->kbit;
	p->at += (part->busy - now) / 1000;
	return part->busy - now < 3000000; // a queue of three seconds
}

static void begin(uint64_t seed, bool old_relay)
{
	struct phone_contact contact;

	town_begin(&t, seed);
	t.relays[0].relay.old = old_relay;
	// Checks of the search for a direct path would wait in the same queues.
	t.users[0].config.relay_only = t.users[1].config.relay_only = true;
	memset(parts, 0, sizeof(parts));
	for (unsigned i = 0; i < PARTS; i++)
		parts[i].random = seed + i + 1;
	alice = town_user_make(&t, 0, NULL, 1);
	bob = town_user_make(&t, 1, NULL, 1);
	t.look = look;
	bob->answers = true;
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(phone_set(t.users[i].phone, PHONE_SETTING_LEVELS, 1), 0);
		phone_listen(t.users[i].phone, town_time(&t));
	}
	town_run(&t, 2000);
	town_contact(bob, &contact);
	assert_int_equal(phone_call(alice->phone, &contact, &alice->call, town_time(&t)), 0);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 5000));
	town_talk(alice);
	town_talk(bob);
	town_run(&t, 8000);
}

static int end(void **state)
{
	(void)state;
	town_end(&t);
	return 0;
}

static struct phone_quality quality(const struct town_user *u)
{
	struct phone_quality out;
	assert_int_equal(phone_quality(u->phone, u->call, &out, sizeof(out)), 0);
	return out;
}

// Runs until the level of that user's voice has changed for this reason, and it is known where.
static struct phone_quality changed(struct town_user *u, enum phone_quality_why why)
{
	for (unsigned i = 0; i < 150; i++) {
		const struct phone_quality now = quality(u);
		if (now.why == why && now.where != PHONE_QUALITY_PENDING)
			return now;
		town_run(&t, 100);
	}
	fail_msg("it did not change: level %u, why %d, where %d", quality(u).level,
		(int)quality(u).why, (int)quality(u).where);
	return (struct phone_quality){0};
}

static void test_names_where_frames_get_lost(void **state)
{
	(void)state;
	static const enum phone_quality_where is[] = {PHONE_QUALITY_UPLINK, PHONE_QUALITY_THEIRS};
	static const char *const words[] = {" with copies: your uplink loses ",
		" with copies: the other side's downlink loses "};
	char line[QUALITY_WORDS_SIZE];
	for (unsigned part = A_UP; part <= B_DOWN; part++)
		for (uint64_t seed = 1; seed <= 5; seed++) {
			begin(seed, false);
			parts[part].loss = 10;
			const struct phone_quality q = changed(alice, PHONE_QUALITY_LOSS);
			assert_true(q.copies);
			assert_int_equal(q.where, is[part]);
			assert_in_range(q.where_percent, 2, 25);
			assert_non_null(strstr(quality_words_line(&q, line), words[part]));
			assert_int_equal(quality(bob).where, PHONE_QUALITY_SOMEWHERE);
			town_end(&t);
		}
	begin(9, false);
}

// A lossy uplink also loses the questions to the relay, and may lose several in a row.
static void test_lost_questions(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 10; i++) {
		if (i > 0)
			town_end(&t);
		begin(70 + i, false);
		town_run(&t, 100 * i);
		parts[A_UP].loss = 20;
		parts[A_UP].lost_requests = 5;
		assert_int_equal(changed(alice, PHONE_QUALITY_LOSS).where, PHONE_QUALITY_UPLINK);
	}
}

static void test_names_where_frames_wait(void **state)
{
	(void)state;
	static const enum phone_quality_where is[] = {PHONE_QUALITY_UPLINK, PHONE_QUALITY_THEIRS};
	for (unsigned part = A_UP; part <= B_DOWN; part++) {
		begin(11 + part, false);
		parts[part].kbit = 45;
		const struct phone_quality q = changed(alice, PHONE_QUALITY_NARROW);
		assert_true(q.level < 4);
		assert_int_equal(q.where, is[part]);
		town_end(&t);
	}
	begin(9, false);
}

// A relay that has answered before is asked again soon after an interruption.
static void test_interruption(void **state)
{
	(void)state;
	begin(25, false);
	for (unsigned i = 0; i < PARTS; i++)
		parts[i].loss = 100;
	town_run(&t, 4000);
	for (unsigned i = 0; i < PARTS; i++)
		parts[i].loss = 0;
	town_run(&t, 5000);
	const unsigned asked = t.relays[0].relay.measures;
	town_run(&t, 5000);
	assert_in_range(t.relays[0].relay.measures - asked, 8, 50);
}

// Bob's frames, and so his reports, are two seconds late when alice's uplink becomes narrow.
static uint64_t falls_after(bool old_relay)
{
	begin(31, old_relay);
	parts[B_UP].late = 2000;
	town_run(&t, 20000);
	const unsigned level = quality(alice).level;
	const uint64_t since = t.now_ms;
	parts[A_UP].kbit = 45;
	while (quality(alice).level >= level && t.now_ms < since + 10000)
		town_run(&t, 50);
	return t.now_ms - since;
}

static void test_late_reports(void **state)
{
	(void)state;
	const uint64_t without = falls_after(true);
	town_end(&t);
	const uint64_t with = falls_after(false);
	print_message("falls after %u ms, by reports alone after %u ms\n", (unsigned)with,
		(unsigned)without);
	assert_true(with + 500 < without);
}

// Alice's uplink becomes much narrower, 100 ms from bob.
static void test_cut(void **state)
{
	(void)state;
	begin(33, false);
	for (unsigned i = 0; i < PARTS; i++)
		parts[i].late = 30;
	parts[A_UP].kbit = 200;
	town_run(&t, 100000);
	assert_int_equal(quality(alice).level, 5);
	parts[A_UP].kbit = 40;
	unsigned queued_ms = 0;
	for (unsigned i = 0; i < 4000; i++) {
		town_run(&t, 10);
		queued_ms += parts[A_UP].busy > (t.now_ms + 100) * 1000 ? 10 : 0;
	}
	print_message("a queue above 100 ms for %u ms\n", queued_ms);
	assert_true(queued_ms <= 2000);
	assert_in_range(quality(alice).level, 1, 2);
}

// On a long way all reports are late. A question that jitter has delayed is no queue.
static void test_jitter_on_a_long_way(void **state)
{
	(void)state;
	begin(32, false);
	parts[B_DOWN].late = parts[B_UP].late = 200;
	town_run(&t, 30000);
	const unsigned level = quality(alice).level;
	parts[A_UP].jitter = 60;
	for (unsigned i = 0; i < 1200; i++) {
		town_run(&t, 100);
		assert_true(quality(alice).level >= level);
	}
}

// ---- liars ----

static void nothing_came(struct native_measured *m, unsigned side)
{
	(void)side;
	m->in = 0;
	m->out *= 3;
	m->time *= 2;
}

static void anything(struct native_measured *m, unsigned side)
{
	static uint64_t random = 7;
	(void)side;
	m->in = (uint32_t)town_random(&random);
	m->out = (uint32_t)town_random(&random);
	m->time = (uint32_t)town_random(&random);
}

// Reports that come in time overrule all that the relay says.
static void test_lying_relay(void **state)
{
	(void)state;
	static void (*const lies[])(struct native_measured *, unsigned) = {nothing_came, anything};
	for (unsigned i = 0; i < 2; i++) {
		begin(41 + i, false);
		t.relays[0].relay.lie = lies[i];
		const unsigned told = alice->event_count;
		const uint32_t first = alice->next_frame;
		town_run(&t, 30000);
		assert_true(quality(alice).level >= 4);
		assert_false(quality(alice).copies);
		assert_int_equal(town_lost(alice, bob, first + 1) > 10, 0);
		for (unsigned e = told; e < alice->event_count; e++)
			if (alice->events[e].event.type == PHONE_LEVEL)
				assert_true(alice->events[e].event.level.number >= 4);
		town_end(&t);
	}
	begin(9, false);
}

static struct talk *talk_of(const struct town_user *u)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++)
		if (u->phone->talks[i] != NULL)
			return u->phone->talks[i];
	fail_msg("no call");
	return NULL;
}

// Bob says that nothing arrives. What he hears is poorer for it; alice hears him as before.
static void test_lying_peer(void **state)
{
	(void)state;
	begin(51, false);
	struct levels *liar = &talk_of(bob)->levels;
	const uint32_t first = bob->next_frame;
	for (unsigned i = 0; i < 3000; i++) {
		memset(liar->meter.came, 0, sizeof(liar->meter.came));
		town_run(&t, 10);
	}
	const struct phone_quality to_liar = quality(alice);
	assert_true(to_liar.copies || to_liar.level < 4);
	assert_int_equal(to_liar.uplink_percent, 0); // the relay has seen all of it
	assert_int_not_equal(to_liar.where, PHONE_QUALITY_UPLINK);
	assert_true(quality(bob).level >= 4);
	assert_false(quality(bob).copies);
	assert_true(town_lost(bob, alice, first) <= 10);
}

// Bob wants alice to rise all the time, though her uplink does not carry more. She rarely tries it,
// and hears him as before.
static void test_false_proposals(void **state)
{
	(void)state;
	begin(61, false);
	parts[A_UP].kbit = 75;
	assert_in_range(changed(alice, PHONE_QUALITY_NARROW).level, 0, LEVELS - 2);
	const uint32_t first = bob->next_frame;
	const struct law *law = &talk_of(alice)->levels.law;
	unsigned tries = 0;
	for (unsigned i = 0; i < 300; i++) {
		const uint64_t at = bob->phone->now.monotonic_ms + 1500;
		const uint8_t body[AGREE_PROPOSE_SIZE] = {
			(uint8_t)i, LEVELS - 1, (uint8_t)(at >> 8), (uint8_t)at};
		const bool before = law->rise_at != 0;
		words_say(talk_of(bob), WORD_PROPOSE, body, sizeof(body));
		town_run(&t, 200);
		tries += !before && law->rise_at != 0;
		assert_true(law->level < LEVELS - 1);
	}
	print_message("tried %u times in a minute\n", tries);
	assert_in_range(tries, 1, 6);
	assert_true(town_lost(bob, alice, first) <= 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(test_names_where_frames_get_lost, end),
		cmocka_unit_test_teardown(test_lost_questions, end),
		cmocka_unit_test_teardown(test_names_where_frames_wait, end),
		cmocka_unit_test_teardown(test_interruption, end),
		cmocka_unit_test_teardown(test_late_reports, end),
		cmocka_unit_test_teardown(test_cut, end),
		cmocka_unit_test_teardown(test_jitter_on_a_long_way, end),
		cmocka_unit_test_teardown(test_lying_relay, end),
		cmocka_unit_test_teardown(test_lying_peer, end),
		cmocka_unit_test_teardown(test_false_proposals, end),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
