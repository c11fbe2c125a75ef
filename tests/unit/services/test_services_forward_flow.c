// SPDX-License-Identifier: BSD-3-Clause
// A request and its answer cross a seeded trunk that loses, repeats and reorders, on a virtual
// clock.
#include "services/forward_flow.h"

#include "lib/crypto/mix.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

enum { WAY_MS = 25, FLYING_MAX = 1024, ANSWER = 3900 };

static uint8_t bytes[SERVICES_FORWARD_MAX];

struct link {
	uint64_t seed;
	unsigned loss, jitter_ms; // loss: percent, and as many are repeated
	uint64_t restart_ms;      // the target forgets everything then; 0: never
	uint64_t now_ms;
	unsigned count, requests;
	struct {
		uint64_t at_ms;
		struct trunk_forward message;
	} flying[FLYING_MAX];
	struct forward_flow flow;
	struct forward_assembly target;
};

static void put(struct link *link, struct trunk_forward message)
{
	const uint64_t dice = mix64(link->seed++) % 100;
	const unsigned copies = dice < link->loss ? 0 : dice < 2 * link->loss ? 2 : 1;
	for (unsigned i = 0; i < copies; i++) {
		assert_true(link->count < FLYING_MAX);
		link->flying[link->count].at_ms =
			link->now_ms + WAY_MS + mix64(link->seed++) % (link->jitter_ms + 1);
		link->flying[link->count++].message = message;
	}
}

static void deliver(struct link *link, const struct trunk_forward *message)
{
	if (message->kind != FORWARD_REQUEST) {
		forward_flow_take(&link->flow, message, link->now_ms);
		return;
	}
	assert_true(forward_assembly_add(&link->target, message, SERVICES_FORWARD_MAX));
	put(link, (struct trunk_forward){.kind = FORWARD_ACK,
			  .number = message->number,
			  .total = link->target.count});
	for (uint16_t i = 0; forward_assembly_is_whole(&link->target) && i * FORWARD_PIECE < ANSWER;
		i++)
		put(link, (struct trunk_forward){.kind = FORWARD_ANSWER,
				  .number = i,
				  .total = ANSWER,
				  .bytes = bytes + (size_t)i * FORWARD_PIECE});
}

// Returns the reason of the failure, or 0 after both ends have got the right bytes.
static unsigned run(struct link *link, size_t size)
{
	struct trunk_forward message;
	randombytes_buf_deterministic(bytes, size > ANSWER ? size : ANSWER, (const uint8_t[32]){1});
	forward_flow_begin(&link->flow, bytes, size, 0);
	while (link->flow.reason == 0 && !forward_assembly_is_whole(&link->flow.answer)) {
		for (; forward_flow_next(&link->flow, link->now_ms, &message); link->requests++)
			put(link, message);
		assert_true(++link->now_ms < 60000);
		if (link->now_ms == link->restart_ms)
			link->target = (struct forward_assembly){.bytes = link->target.bytes};
		unsigned kept = 0;
		for (unsigned i = 0; i < link->count; i++) {
			if (link->flying[i].at_ms <= link->now_ms)
				deliver(link, &link->flying[i].message);
			else
				link->flying[kept++] = link->flying[i];
		}
		link->count = kept;
	}
	if (link->flow.reason == 0) {
		assert_memory_equal(link->target.bytes, bytes, size);
		assert_memory_equal(link->flow.answer.bytes, bytes, ANSWER);
	}
	free(link->target.bytes);
	free(link->flow.answer.bytes);
	return link->flow.reason;
}

static void the_largest_letter_takes_one_round_trip(void **state)
{
	struct link link = {0};
	(void)state;
	assert_int_equal(run(&link, SERVICES_LETTER_MAX + 1024), 0);
	assert_int_equal(link.now_ms, 2 * WAY_MS);
}

static void a_clean_link_repeats_nothing(void **state)
{
	struct link link = {0};
	(void)state;
	assert_int_equal(run(&link, SERVICES_FORWARD_MAX), 0);
	assert_int_equal(link.requests, SERVICES_FORWARD_MAX / FORWARD_PIECE + 1);
	assert_true(link.now_ms <= (link.requests / FORWARD_WINDOW_MAX + 3) * 2 * WAY_MS);
}

static void a_bad_link_delivers(void **state)
{
	(void)state;
	for (unsigned seed = 0; seed < 200; seed++) {
		struct link link = {
			.seed = mix64(seed), .loss = seed % 16, .jitter_ms = seed % 7 * 10};
		assert_int_equal(run(&link, seed % 2 ? seed * FORWARD_PIECE : 1 + seed * 701), 0);
	}
}

static void a_dead_or_restarted_target_fails_in_time(void **state)
{
	struct link dead = {.loss = 100}, restarted = {.restart_ms = 100};
	(void)state;
	assert_int_equal(run(&dead, 1 << 20), NATIVE_REFUSED_RELAY_SILENT);
	assert_true(dead.now_ms <= FORWARD_SILENT_MS + 1 && dead.requests < FORWARD_WINDOW_MAX);
	assert_int_equal(run(&restarted, 1 << 18), NATIVE_REFUSED_RELAY_SILENT);
	assert_true(restarted.now_ms < FORWARD_SILENT_MS + 1000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_largest_letter_takes_one_round_trip),
		cmocka_unit_test(a_clean_link_repeats_nothing),
		cmocka_unit_test(a_bad_link_delivers),
		cmocka_unit_test(a_dead_or_restarted_target_fails_in_time),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
