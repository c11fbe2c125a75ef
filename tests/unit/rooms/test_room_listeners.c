// SPDX-License-Identifier: BSD-3-Clause
// Secret listeners are reported, and a member whose program lacks that check is refused.
#include "endpoint/group/private.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SPEAKER, HEARER, SPY, SEATS, FRAME_MS = 400 };

static struct member members[2][SEATS];
static struct group groups[2];
static unsigned warnings, outdated;

static void on_event(void *context, enum group_event event, unsigned seat, const uint8_t *identity)
{
	(void)context, (void)seat, (void)identity;
	warnings += event == GROUP_DIFFERS;
	outdated += event == GROUP_OUTDATED;
}

static void let_in(unsigned host, unsigned seat, uint32_t number)
{
	struct member *m = groups[host].members[seat] = &members[host][seat];

	*m = (struct member){
		.seat = seat, .standing = GROUP_IN, .their_version = GROUP_FIRST_VERSION};
	memcpy(m->identity, &number, sizeof(number));
	admit_review(&groups[host]);
}

// Seats the speaker and the hearer, whose identities are zeros.
static void meet(void)
{
	for (unsigned seat = SPEAKER; seat <= HEARER; seat++) {
		groups[seat] = (struct group){.seat = seat, .output.event = on_event, .now = 60000};
		let_in(seat, !seat, 0);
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

static void a_secret_listener_is_reported(void **state)
{
	(void)state;
	meet();
	assert_int_equal(speak(), 0);
	let_in(SPEAKER, SPY, 7);
	assert_int_equal(speak(), 1);
}

static void the_check_changes_with_each_frame(void **state)
{
	(void)state;
	meet();
	assert_int_not_equal(listeners_check(&groups[SPEAKER].listeners, 1),
		listeners_check(&groups[SPEAKER].listeners, 2));
}

static void discard(void *context, const uint8_t *data, size_t size)
{
	(void)context, (void)data, (void)size;
}

static void an_outdated_member_is_refused_and_loses_the_key(void **state)
{
	static const uint32_t versions[] = {1, (1 << 30) + 1, GROUP_FIRST_VERSION + 1};
	static struct room_record record = {.card.identity_key = {9}};
	struct group *g = &groups[SPEAKER];
	struct member *m = &members[SPEAKER][SPY];

	(void)state;
	for (size_t i = 0; i < sizeof(versions) / sizeof(versions[0]); i++) {
		const bool is_outdated = versions[i] < GROUP_FIRST_VERSION;
		meet();
		let_in(SPEAKER, SPY, 7);
		g->record = &record;
		g->output.send = discard;
		g->briefed = true;
		m->state = MEMBER_PROVEN;
		m->trust = GROUP_IN;
		m->their_version = outdated = 0;
		key_exchange_word(
			g, m, &(struct group_word){.kind = GROUP_STATE, .version = versions[i]});
		assert_int_equal(m->standing, is_outdated ? GROUP_OUT : GROUP_IN);
		assert_int_equal(outdated, is_outdated);
		assert_int_equal(g->next_key.valid, is_outdated);
		assert_int_equal(speak(), !is_outdated); // only the speaker has let it in
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_secret_listener_is_reported),
		cmocka_unit_test(the_check_changes_with_each_frame),
		cmocka_unit_test(an_outdated_member_is_refused_and_loses_the_key),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
