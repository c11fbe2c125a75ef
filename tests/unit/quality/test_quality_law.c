// SPDX-License-Identifier: BSD-3-Clause
// The control law on a model of a link: a queue with a rate, a size and a delay, and losses by
// chance. A sender that follows the law, the receiver's meter, and reports that come back after the
// delay. FOLLOW=1 prints each change.
#include "endpoint/quality/law.h"
#include "endpoint/quality/meter.h"
#include "endpoint/quality/report.h"
#include "tests/unit/fixtures/sized.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WAY = 4096, CHANGES = 256 };

struct link {
	// Of the link, for the test to change.
	unsigned rate_kbit; // 0: unlimited
	unsigned queue_ms;  // of what it holds; more is dropped
	unsigned delay_ms;
	unsigned loss;              // percent by chance
	unsigned burst, burst_left; // packets lost in a row with each loss
	unsigned jitter_ms;
	unsigned spike_every_ms, spike_ms;
	bool twice; // frames go by another path, too, through the same queue

	uint64_t now_ms;
	uint64_t busy_until_us; // the queue is empty then
	uint64_t last_ms;       // the last one out
	uint64_t random;
	struct law law;
	struct meter meter;
	uint32_t number;
	uint64_t next_frame, next_step;
	unsigned frame_level; // of the frame that is being said
	struct {
		uint64_t at;
		struct meter_frame frame;
	} way[WAY];
	unsigned first, end;
	struct {
		uint64_t at;
		uint8_t missing, queue;
	} reports[WAY];
	unsigned report_first, report_end;
	struct law_input input;

	// What came of it.
	unsigned changes, falls;
	uint64_t changed_at[CHANGES];
	uint64_t at_level[LEVELS]; // ms
	uint64_t queued_ms;        // with a queue above 100 ms
	uint64_t sent, dropped, lost;
};

static unsigned chance(struct link *l, unsigned below)
{
	l->random = l->random * 6364136223846793005u + 1442695040888963407u;
	return (unsigned)(l->random >> 33) % below;
}

static struct link open_link(unsigned rate_kbit)
{
	struct link l = {.rate_kbit = rate_kbit,
		.queue_ms = 1000,
		.delay_ms = 30,
		.now_ms = 1000,
		.next_frame = 1000,
		.next_step = 1000,
		.random = 42,
		.input = {.queue_ms = LAW_QUEUE_UNKNOWN, .highest = LEVELS - 1, .rtt_ms = 60}};
	law_start(&l.law, LEVELS_START, l.now_ms);
	l.frame_level = l.law.level;
	return l;
}

static uint64_t waits_ms(const struct link *l)
{
	return l->busy_until_us > l->now_ms * 1000 ? l->busy_until_us / 1000 - l->now_ms : 0;
}

static bool is_lost(struct link *l)
{
	if (l->burst_left > 0) {
		l->burst_left--;
		return true;
	}
	unsigned length = l->burst > 0 ? l->burst : 1;
	if (l->loss == 0 || chance(l, 1000) >= l->loss * 10 / length)
		return false;
	l->burst_left = length - 1;
	return true;
}

static void send(struct link *l)
{
	const struct level is = levels_get(l->frame_level);
	unsigned bytes = LEVELS_OVERHEAD + is.bytes * (l->law.copies ? 2U : 1U) +
			 law_padding_bytes(&l->law, l->now_ms);
	uint64_t out = l->now_ms;

	l->sent++;
	if (l->rate_kbit > 0) {
		if (waits_ms(l) >= l->queue_ms) {
			l->dropped++;
			return;
		}
		if (l->busy_until_us < l->now_ms * 1000)
			l->busy_until_us = l->now_ms * 1000;
		l->busy_until_us += bytes * 8000u / l->rate_kbit;
		out = l->busy_until_us / 1000;
		if (l->twice)
			l->busy_until_us += bytes * 8000u / l->rate_kbit;
	}
	if (is_lost(l)) {
		l->lost++;
		return;
	}
	out += l->delay_ms + (l->jitter_ms > 0 ? chance(l, l->jitter_ms + 1) : 0);
	// A Wi-Fi that is away for a moment.
	if (l->spike_every_ms > 0 && out % l->spike_every_ms < l->spike_ms)
		out += l->spike_ms - out % l->spike_every_ms;
	if (out < l->last_ms)
		out = l->last_ms;
	l->last_ms = out;
	l->way[l->end % WAY].at = out;
	l->way[l->end++ % WAY].frame = (struct meter_frame){
		.path = 2,
		.number = l->number,
		.numbers = is.ms / LEVELS_FRAME_MS,
		.size = (uint16_t)(is.bytes * (l->law.copies ? 2 : 1)),
		.clock_ms = (uint16_t)l->now_ms,
	};
}

static void receive(struct link *l)
{
	for (; l->first < l->end && l->way[l->first % WAY].at <= l->now_ms; l->first++)
		meter_heard(&l->meter, &l->way[l->first % WAY].frame, l->now_ms);
	if (l->meter.begun && l->now_ms % LEVELS_FRAME_MS == 0) { // the other end's frames
		l->reports[l->report_end % WAY].at = l->now_ms + l->delay_ms;
		l->reports[l->report_end % WAY].missing = meter_missing(&l->meter);
		l->reports[l->report_end++ % WAY].queue = meter_queue(&l->meter, l->now_ms);
	}
	for (; l->report_first < l->report_end && l->reports[l->report_first % WAY].at <= l->now_ms;
		l->report_first++) {
		uint8_t queue = l->reports[l->report_first % WAY].queue;
		l->input.missing = l->reports[l->report_first % WAY].missing;
		l->input.queue_ms =
			queue == REPORT_UNKNOWN ? LAW_QUEUE_UNKNOWN : queue * REPORT_QUEUE_UNIT;
	}
}

static void step(struct link *l)
{
	static const char *const words[] = {
		"", "queued", "dropped", "lossy", "clean", "rose", "asked"};
	unsigned before = l->law.level;
	enum law_change change = law_step(&l->law, &l->input, l->now_ms);

	if (l->law.level != before && l->changes < CHANGES)
		l->changed_at[l->changes++] = l->now_ms;
	l->falls += l->law.level < before;
	if (change != LAW_SAME && getenv("FOLLOW") != NULL)
		printf("%7.1f s  %-8s level %u%s, queue %u ms, missing %u %%\n",
			(double)l->now_ms / 1000, words[change], l->law.level,
			l->law.copies ? " with copies" : "", l->input.queue_ms,
			l->input.missing / 2);
	if (l->law.ready)
		law_rise(&l->law, l->now_ms + LAW_PROBE_MS);
}

static void run(struct link *l, uint64_t ms)
{
	for (uint64_t end = l->now_ms + ms; l->now_ms < end; l->now_ms++) {
		receive(l);
		if (l->now_ms >= l->next_step) {
			step(l);
			l->next_step += LAW_EVERY_MS;
		}
		if (l->now_ms >= l->next_frame) {
			send(l);
			l->number += levels_get(l->frame_level).ms / LEVELS_FRAME_MS;
			l->frame_level = l->law.level;
			l->next_frame += levels_get(l->frame_level).ms;
		}
		l->at_level[l->law.level]++;
		l->queued_ms += waits_ms(l) > 100;
	}
}

static void forget(struct link *l)
{
	memset(l->at_level, 0, sizeof(l->at_level));
	l->changes = l->falls = 0;
	l->sent = l->dropped = l->lost = l->queued_ms = 0;
}

// The most changes of level within a minute.
static unsigned changes_a_minute(const struct link *l)
{
	unsigned most = 0;
	for (unsigned i = 0; i < l->changes; i++) {
		unsigned n = 0;
		while (i + n < l->changes && l->changed_at[i + n] < l->changed_at[i] + 60000)
			n++;
		most = n > most ? n : most;
	}
	return most;
}

static void test_cut_and_back(void **state)
{
	(void)state;
	struct link l = open_link(200);
	run(&l, 20000);
	assert_true(l.law.level >= LEVELS_START);
	forget(&l);
	l.rate_kbit = 40;
	uint64_t cut = l.now_ms;
	run(&l, 40000);
	assert_true(l.changed_at[0] <= cut + 700);
	assert_true(l.queued_ms <= 2000);
	assert_true(levels_rate(l.law.level, l.law.copies) < 40000);
	l.rate_kbit = 200;
	run(&l, 60000);
	assert_true(l.law.level >= LEVELS_START);
}

// The first report of a queue comes late from far away. Until then much is queued, and the lowest
// level empties the queue before the one that fits begins.
static void test_cut_far_away(void **state)
{
	(void)state;
	for (unsigned delay_ms = 10; delay_ms <= 90; delay_ms += 20) {
		struct link l = open_link(200);
		l.delay_ms = delay_ms;
		l.input.rtt_ms = 2 * delay_ms;
		run(&l, 30000);
		assert_int_equal(l.law.level, 5);
		forget(&l);
		l.rate_kbit = 40;
		run(&l, 40000);
		assert_true(l.queued_ms <= 1500);
		assert_true(l.at_level[0] <= 3000);
		assert_int_equal(l.law.level, 2);
	}
}

static void show(const struct link *l)
{
	if (getenv("FOLLOW") == NULL)
		return;
	printf("%u kbit/s: %u changes, %u falls, %llu dropped, %.1f s with a queue above 100 ms; "
	       "at levels",
		l->rate_kbit, l->changes, l->falls, (unsigned long long)l->dropped,
		(double)l->queued_ms / 1000);
	for (unsigned i = 0; i < LEVELS; i++)
		printf(" %llu", (unsigned long long)l->at_level[i] / 1000);
	printf(" s\n");
}

// Whatever a path carries: after half a minute no frame is lost, and the level does not swing.
static void test_every_rate(void **state)
{
	(void)state;
	for (unsigned rate = 20; rate <= 100; rate += sized(10, 1)) {
		struct link l = open_link(rate);
		run(&l, 30000);
		forget(&l);
		run(&l, 300000);
		show(&l);
		assert_int_equal(l.dropped, 0);
		assert_true(changes_a_minute(&l) <= 3);
		assert_true(l.changes <= 7);
		// Levels that are clearly below the rate are left for a probe's queue at most.
		if (rate == 28 || rate == 50)
			assert_int_equal(l.changes, 0);
		if (rate == 50)
			assert_int_equal(l.law.level, 3);
	}
}

static void test_loss_brings_copies(void **state)
{
	(void)state;
	for (unsigned loss = 0; loss <= 30; loss += 5)
		for (unsigned burst = 1; burst <= 3; burst += 2) {
			struct link l = open_link(0);
			l.loss = loss;
			l.burst = burst;
			run(&l, 120000);
			show(&l);
			assert_int_equal(l.law.copies, loss > 0);
			assert_true(l.law.level >= LEVELS_START);
			l.loss = 0;
			run(&l, 25000);
			assert_false(l.law.copies);
		}
}

// Where the rate is known to be narrow, copies cost levels.
static void test_loss_on_a_narrow_path(void **state)
{
	(void)state;
	struct link l = open_link(50);
	run(&l, 60000);
	assert_int_equal(l.law.level, 3);
	l.loss = 10;
	run(&l, 60000);
	assert_true(l.law.copies);
	assert_true(levels_rate(l.law.level, true) < 50000);
	assert_true(l.law.level >= 1);
}

// No queue that could be seen: what is too much is dropped. The rate does not run away from it, and
// copies make up for the rest.
static void test_shallow_queue(void **state)
{
	(void)state;
	for (unsigned rate = 30; rate <= 80; rate += 10) {
		struct link l = open_link(rate);
		l.queue_ms = 15;
		run(&l, 60000);
		forget(&l);
		run(&l, 240000);
		show(&l);
		assert_true(l.dropped * 100 <= l.sent * 30);
		assert_true(l.changes <= 12);
	}
}

// A longer route looks like a queue for a moment only.
static void test_longer_route(void **state)
{
	(void)state;
	for (unsigned longer_ms = 100; longer_ms <= 300; longer_ms += 100) {
		struct link l = open_link(0);
		run(&l, 20000);
		forget(&l);
		l.delay_ms += longer_ms;
		run(&l, 20000);
		assert_true(l.law.level >= LEVELS_START);
		assert_true(l.changes <= 3);
		run(&l, 120000);
		assert_true(l.law.level >= LEVELS_START);
		assert_true(l.changes <= 4);
	}
}

// For a moment each frame goes by two paths. The queue that comes of it is no reason to fall, if
// the law knows of the second copy.
static void test_copies_on_another_path(void **state)
{
	(void)state;
	for (unsigned known = 0; known < 2; known++) {
		struct link l = open_link(85);
		run(&l, 40000);
		assert_int_equal(l.law.level, 4);
		forget(&l);
		l.twice = true;
		l.input.others = known * levels_rate(4, false) * LAW_EVERY_MS / 1000;
		run(&l, 400);
		l.twice = false;
		l.input.others = 0;
		run(&l, 3000);
		assert_int_equal(l.changes == 0, known);
	}
}

// The same while a tenth of all is lost by chance, which is no sign of a full queue. The copies in
// the frames leave room until the queue has passed, and the level stays.
static void test_copies_on_another_path_and_loss(void **state)
{
	(void)state;
	struct link l = open_link(169);
	l.loss = 11;
	run(&l, 60000);
	assert_int_equal(l.law.level, 5);
	assert_true(l.law.copies);
	forget(&l);
	for (unsigned i = 0; i < 20; i++) {
		l.twice = true;
		l.input.others = levels_rate(5, true) * LAW_EVERY_MS / 1000;
		run(&l, 220);
		l.twice = false;
		l.input.others = 0;
		run(&l, 10000);
	}
	show(&l);
	assert_int_equal(l.falls, 0);
	assert_true(l.queued_ms <= 20 * 1500);
}

// A level just fits, and the next one does not. Its probes leave a queue, for which the level is
// not to blame.
static void test_queue_of_a_probe(void **state)
{
	(void)state;
	for (unsigned loss = 0; loss <= 12; loss += 4) {
		struct link l = open_link(97);
		l.loss = loss;
		run(&l, 30000);
		forget(&l);
		run(&l, 240000);
		show(&l);
		assert_true(l.falls <= 1);
	}
}

// A lower level has shown that frames are lost by chance. A moment without losses is no reason to
// try that again.
static void test_chance_is_remembered(void **state)
{
	(void)state;
	unsigned falls = 0;
	for (unsigned i = 0; i < 5; i++) {
		struct link l = open_link(27);
		l.random += i;
		run(&l, 60000);
		l.loss = 3;
		run(&l, 30000);
		forget(&l);
		run(&l, 600000);
		show(&l);
		falls += l.falls;
	}
	assert_true(falls <= 8);
}

// A level that was too much fits after all. That says nothing of copies of its packets, which take
// twice as much.
static void test_copies_after_a_rise(void **state)
{
	(void)state;
	struct link l = open_link(40);
	run(&l, 60000);
	assert_int_equal(l.law.level, 2);
	l.rate_kbit = 48;
	for (unsigned i = 0; i < 1800 && l.law.level < 3; i++)
		run(&l, 100);
	assert_int_equal(l.law.level, 3);
	l.loss = 12;
	for (unsigned i = 0; i < 600; i++) {
		run(&l, 100);
		assert_true(levels_rate(l.law.level, l.law.copies) <= 48000);
	}
	assert_true(l.law.copies);
}

// The next level is 5 % too much. A probe hardly shows that, so it is tried, but not again and
// again.
static void test_hardly_too_much(void **state)
{
	(void)state;
	static const unsigned rates[] = {29, 44, 73, 88};
	unsigned falls = 0;
	for (unsigned i = 0; i < sizeof(rates) / sizeof(rates[0]); i++) {
		struct link l = open_link(rates[i]);
		l.loss = 5;
		run(&l, 60000);
		forget(&l);
		run(&l, 600000);
		show(&l);
		falls += l.falls;
	}
	assert_true(falls <= 3);
}

// A jam that ends by itself: for a second when a call begins, because its hosts have much else to
// do, and for a third of one later.
static void test_short_jam(void **state)
{
	(void)state;
	static const unsigned cases[][3] = {{1000, 20, 1000}, {20000, 40, 300}};
	for (unsigned i = 0; i < 2; i++) {
		struct link l = open_link(0);
		run(&l, cases[i][0]);
		l.rate_kbit = cases[i][1];
		run(&l, cases[i][2]);
		l.rate_kbit = 0;
		run(&l, 40000);
		assert_in_range(l.falls, 1, 2);
		assert_in_range(l.law.level, LEVELS_START, LEVELS - 1);
	}
}

// The queue holds three frames of the level that is a little too much, so it never seems long. What
// it drops shows the level.
static void test_few_are_dropped(void **state)
{
	(void)state;
	struct link l = open_link(29);
	l.queue_ms = 110;
	run(&l, 60000);
	forget(&l);
	run(&l, 240000);
	show(&l);
	assert_true(l.dropped * 100 <= l.sent * 2);
}

// The same with a level that was never known to be too much.
static void test_few_are_dropped_after_a_rise(void **state)
{
	(void)state;
	struct link l = open_link(0);
	run(&l, 20000);
	l.rate_kbit = 24;
	l.queue_ms = 108;
	run(&l, 30000);
	forget(&l);
	run(&l, 180000);
	show(&l);
	assert_true(l.dropped * 100 <= l.sent * 2);
}

// All levels were too much once, and the path is wide now.
static void test_each_level_waits_less(void **state)
{
	(void)state;
	struct link l = open_link(0);
	l.law.level = 2;
	for (unsigned i = 0; i < LEVELS; i++)
		l.law.wait_ms[i] = 160000;
	run(&l, 350000);
	assert_int_equal(l.law.level, LEVELS - 1);
}

// The peer wants no more while a probe is on its way.
static void test_less_is_wanted(void **state)
{
	struct link l = open_link(0);

	(void)state;
	while (l.law.rise_at == 0 && l.now_ms < 60000)
		run(&l, 1);
	assert_int_not_equal(l.law.rise_at, 0);
	l.input.highest = LEVELS_START;
	run(&l, 10000);
	assert_int_equal(l.at_level[LEVELS_START + 1], 0);
}

// Another pair of addresses has the same access lines, so what was too much is tried no sooner. A
// way by another relay may be wide.
static void test_another_path(void **state)
{
	(void)state;
	for (unsigned same_line = 0; same_line < 2; same_line++) {
		struct link l = open_link(50);
		run(&l, 120000);
		assert_int_equal(l.law.level, 3);
		forget(&l);
		law_moved(&l.law, same_line, l.now_ms);
		assert_int_equal(l.law.ceiling != 0, same_line);
		l.rate_kbit = 0;
		run(&l, 12000);
		assert_int_equal(l.law.level > 3, !same_line);
	}
}

static void test_jitter(void **state)
{
	(void)state;
	struct link l = open_link(1000);
	l.jitter_ms = 60;
	run(&l, 300000);
	assert_true(l.at_level[0] + l.at_level[1] + l.at_level[2] + l.at_level[3] == 0);
	l = open_link(1000);
	l.spike_every_ms = 1500;
	l.spike_ms = 150;
	run(&l, 300000);
	assert_true(l.at_level[0] + l.at_level[1] + l.at_level[2] + l.at_level[3] == 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_cut_and_back),
		cmocka_unit_test(test_cut_far_away),
		cmocka_unit_test(test_every_rate),
		cmocka_unit_test(test_loss_brings_copies),
		cmocka_unit_test(test_loss_on_a_narrow_path),
		cmocka_unit_test(test_shallow_queue),
		cmocka_unit_test(test_longer_route),
		cmocka_unit_test(test_copies_on_another_path),
		cmocka_unit_test(test_copies_on_another_path_and_loss),
		cmocka_unit_test(test_queue_of_a_probe),
		cmocka_unit_test(test_chance_is_remembered),
		cmocka_unit_test(test_copies_after_a_rise),
		cmocka_unit_test(test_hardly_too_much),
		cmocka_unit_test(test_short_jam),
		cmocka_unit_test(test_few_are_dropped),
		cmocka_unit_test(test_few_are_dropped_after_a_rise),
		cmocka_unit_test(test_each_level_waits_less),
		cmocka_unit_test(test_less_is_wanted),
		cmocka_unit_test(test_another_path),
		cmocka_unit_test(test_jitter),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
