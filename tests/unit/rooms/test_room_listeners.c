// SPDX-License-Identifier: BSD-3-Clause
// Secret listeners cannot choose identities that hide them, and members of release 0.4 get the
// check that they know.
#include "endpoint/group/private.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SPEAKER, HEARER, SPY, OTHER_SPY, SEATS, TRIED = 1 << 17, FRAME_MS = 400 };

static struct member members[2][SEATS];
static struct group groups[2];
static unsigned warnings;

static void on_event(void *context, enum group_event event, unsigned seat, const uint8_t *identity)
{
	(void)context, (void)seat, (void)identity;
	warnings += event == GROUP_DIFFERS;
}

// Returns the term of release 0.4 for an identity that begins with this number.
static uint32_t term(unsigned seat, uint32_t number)
{
	uint8_t in[1 + GROUP_KEY_SIZE] = {(uint8_t)seat}, hash[GROUP_KEY_SIZE];

	memcpy(in + 1, &number, sizeof(number));
	group_derive("Blindrelay 2026-12 room roster", in, sizeof(in), hash);
	return (uint32_t)hash[0] << 24 | (uint32_t)hash[1] << 16 | (uint32_t)hash[2] << 8 | hash[3];
}

static void let_in(unsigned host, unsigned seat, uint32_t number, uint32_t version)
{
	struct member *m = groups[host].members[seat] = &members[host][seat];

	*m = (struct member){.seat = seat, .standing = GROUP_IN, .their_version = version};
	memcpy(m->identity, &number, sizeof(number));
	admit_review(&groups[host]);
}

// Seats the speaker and the hearer, whose identities are zeros.
static void meet(void)
{
	for (unsigned seat = SPEAKER; seat <= HEARER; seat++) {
		groups[seat] = (struct group){.seat = seat, .output.event = on_event, .now = 60000};
		let_in(seat, !seat, 0, GROUP_HASHING_VERSION);
	}
	warnings = 0;
}

// Lets the hearer take the speaker's frames for ten seconds. Returns its warnings.
static unsigned speak(void)
{
	for (uint32_t number = 0; number < 10000 / FRAME_MS; number++) {
		groups[HEARER].now += FRAME_MS;
		speakers_frame(&groups[HEARER], &members[HEARER][SPEAKER], number,
			&(struct group_frame){.narrow = true,
				.roster = listeners_check(&groups[SPEAKER].listeners, number)});
	}
	return warnings;
}

static int compare_terms(const void *a, const void *b)
{
	const uint32_t one = *(const uint32_t *)a, other = *(const uint32_t *)b;

	return (one > other) - (one < other);
}

// Finds two identities whose terms cancel, by the birthday attack.
static void find_spies(uint32_t out[static 2])
{
	static uint32_t tried[TRIED][2];

	for (uint32_t number = 0; number < TRIED; number++) {
		tried[number][0] = -term(SPY, number);
		tried[number][1] = number;
	}
	qsort(tried, TRIED, sizeof(tried[0]), compare_terms);
	for (out[1] = 0;; out[1]++) {
		const uint32_t *found = bsearch(&(uint32_t){term(OTHER_SPY, out[1])}, tried, TRIED,
			sizeof(tried[0]), compare_terms);
		if (found != NULL) {
			out[0] = found[1];
			return;
		}
	}
}

static void two_listeners_whose_terms_cancel_are_reported(void **state)
{
	uint32_t spies[2];

	(void)state;
	find_spies(spies);
	for (unsigned claims_old = 0; claims_old < 2; claims_old++) {
		meet();
		assert_int_equal(speak(), 0);
		for (unsigned i = 0; i < 2; i++)
			let_in(SPEAKER, SPY + i, spies[i],
				claims_old ? GROUP_FIRST_VERSION : GROUP_HASHING_VERSION);
		assert_int_equal(groups[SPEAKER].listeners.sum, groups[HEARER].listeners.sum);
		assert_int_equal(speak(), 1);
	}
}

static void the_check_changes_with_each_frame(void **state)
{
	(void)state;
	meet();
	assert_int_not_equal(listeners_check(&groups[SPEAKER].listeners, 1),
		listeners_check(&groups[SPEAKER].listeners, 2));
}

static void a_room_with_an_earlier_release_uses_the_sum(void **state)
{
	enum { EARLIER = SPY };

	(void)state;
	meet();
	for (unsigned host = SPEAKER; host <= HEARER; host++)
		let_in(host, EARLIER, 7, GROUP_FIRST_VERSION + 1);
	assert_int_equal(listeners_check(&groups[SPEAKER].listeners, 5),
		(uint32_t)(term(SPEAKER, 0) + term(HEARER, 0) + term(EARLIER, 7)));
	assert_int_equal(speak(), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(two_listeners_whose_terms_cancel_are_reported),
		cmocka_unit_test(the_check_changes_with_each_frame),
		cmocka_unit_test(a_room_with_an_earlier_release_uses_the_sum),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
