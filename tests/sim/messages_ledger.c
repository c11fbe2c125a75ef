// SPDX-License-Identifier: BSD-3-Clause
// Records what was sent and what has arrived, and checks the promises against that.
#include "tests/sim/messages_sim.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// A prekey is renewed within 8 days, the sender looks within 5, and the recipient fetches within 1.
enum { REPAIR_DAYS = 14, RESEND_DAYS = 29 };

void require(bool holds, const char *format, ...)
{
	va_list list;

	if (holds)
		return;
	printf("FAILED on day %u: ", sim.day);
	va_start(list, format);
	vprintf(format, list);
	va_end(list);
	printf("\nagain: make sim-messages SEED=%" PRIu64 " PEOPLE=%u DAYS=%u%s%s%s FOLLOW=1\n",
		sim.seed, sim.people_count, sim.days, sim.real_crypto ? " REAL=1" : "",
		sim.plays_absences   ? " ABSENCES=1"
		: sim.plays_accounts ? " ACCOUNTS=1"
				     : "",
		sim.plays_thief ? " THIEF=1" : "");
	exit(1);
}

void follow(const char *format, ...)
{
	va_list list;

	if (!sim.follows)
		return;
	printf("day %u: ", sim.day);
	va_start(list, format);
	vprintf(format, list);
	va_end(list);
	putchar('\n');
}

unsigned ledger_add(struct person *from, struct person *to)
{
	require(sim.message_count < MESSAGES_MAX, "the ledger is full: take fewer days");
	sim.messages[sim.message_count] = (struct message){
		.from = from, .to = to, .day = sim.day, .flags = BR_LATER, .is_file = one_in(12)};
	return sim.message_count++;
}

unsigned ledger_number(const char *id)
{
	unsigned after = sim.message_count;

	while (after > 0 && strcmp(sim.messages[after - 1].id, id) != 0)
		after--;
	require(after > 0, "identity: a message has an id that was never sent");
	return after - 1;
}

size_t ledger_body(unsigned number, char out[static BODY_MAX])
{
	return (size_t)snprintf(
		out, BODY_MAX, "message %u.%*s", number, number % 16 == 0 ? 5000 : 0, "");
}

unsigned ledger_arrived(const struct person *at, const struct br_event *event, const char *body)
{
	const size_t size = (size_t)br_event_number(event, "bytes");
	const unsigned number = (unsigned)strtoul(body + strcspn(body, " "), NULL, 10);
	require(number < sim.message_count, "identity: a message was never sent");
	struct message *m = &sim.messages[number];
	char sent[BODY_MAX];

	follow("person %u takes message %u", at->number, number);
	require(!m->forged && at->number == m->to->number &&
			event_has(event, "name", m->from->name),
		"identity: message %u is shown under a wrong name", number);
	require(!at->blocks[m->from->number], "identity: message %u of a blocked sender is shown",
		number);
	require(size == ledger_body(number, sent) && memcmp(body, sent, size) == 0 &&
			(m->id[0] == 0 || event_has(event, "id", m->id)),
		"identity: message %u was altered", number);
	require(m->outcome != REFUSED, "delivery: message %u arrives after its refusal", number);
	m->arrivals++;
	m->has_reached[at->is_further] = true;
	return number;
}

void ledger_receipt(const struct br_event *event)
{
	const unsigned number = ledger_number(br_event_text(event, "id"));

	follow("message %u is %s", number, br_event_text(event, "state"));
	if (event_has(event, "state", "expired"))
		sim.messages[number].told = true;
	else
		require(sim.messages[number].arrivals > 0,
			"delivery: message %u has a receipt, but has not arrived", number);
}

// A lost reply key costs the next letter, however late that comes. Another device's
// receipt may then be faster than this one's request.
void ledger_key_lost(const struct person *at)
{
	sim.requests_to_resend++;
	for (unsigned i = 0; i < sim.message_count; i++) {
		struct message *m = &sim.messages[i];
		m->may_lack_copies |= m->to->number == at->number &&
				      !m->has_reached[at->is_further] &&
				      (at->has_lost_keys || m->from->has_lost_keys);
	}
}

// Returns true if an accepted message is missing, and its sender's disk still knows it.
static bool is_owed(unsigned number)
{
	const struct message *m = &sim.messages[number];

	return m->arrivals == 0 && !m->forged && m->from->disk.holds[number] == HOLDS_SENT;
}

// Returns true if a message that has arrived is missing at a device. A confirmed message is not
// sent again, so the device must have had no fault that could cost its one letter.
static bool lacks_device(unsigned number)
{
	const struct message *m = &sim.messages[number];
	const struct person *further = m->to->further;

	return further != NULL && m->arrivals > 0 && !m->may_lack_copies &&
	       m->from->disk.holds[number] == HOLDS_SENT &&
	       ((!m->has_reached[0] && m->day > m->to->disturbed + 1) ||
		       (!m->has_reached[1] && m->day > further->disturbed + 1));
}

void ledger_check_day(void)
{
	for (unsigned i = 0; i < sim.message_count; i++) {
		struct message *m = &sim.messages[i];
		const unsigned age = sim.day - m->day;
		m->mistimed |= abs(m->from->skew) >= DAY;
		// The sender keeps no copy of a file's chunks.
		if (!(is_owed(i) || lacks_device(i)) || m->is_file || m->mistimed ||
			m->to->blocks[m->from->number] || age <= REPAIR_DAYS || age > RESEND_DAYS)
			continue;
		require(sim.day - m->from->disturbed <= REPAIR_DAYS ||
				sim.day - m->to->disturbed <= REPAIR_DAYS,
			"delivery: message %u is missing after %u days without a fault", i,
			(unsigned)REPAIR_DAYS);
	}
}

void ledger_check_end(void)
{
	unsigned outcomes[OUTCOMES] = {0}, arrived = 0, repeated = 0, told = 0, forgotten = 0;

	for (unsigned i = 0; i < sim.message_count; i++) {
		const struct message *m = &sim.messages[i];
		require(!is_owed(i) || m->told,
			"delivery: message %u is lost, and its sender is not told", i);
		if (m->forged)
			continue;
		outcomes[m->outcome]++;
		if (m->outcome == CRASHED || m->outcome == REFUSED)
			continue;
		arrived += m->arrivals > 0;
		repeated += m->arrivals > (unsigned)m->has_reached[0] + m->has_reached[1];
		told += m->arrivals == 0 && m->told;
		forgotten += m->arrivals == 0 && !m->told && m->outcome != UNSURE;
	}
	require(arrived > 0, "delivery: no message has arrived");
	printf("seed %" PRIu64
	       ": %u live, %u stored, %u unsure, %u queued, %u refused; %u arrived (%u again after "
	       "lost state), %u told as expired, %u lost with the sender's state; "
	       "%u faults, %u crashes, %u requests, %u changes of names, %u pushes\n",
		sim.seed, outcomes[DELIVERED], outcomes[STORED], outcomes[UNSURE], outcomes[QUEUED],
		outcomes[REFUSED], arrived, repeated, told, forgotten, sim.faults, sim.crashes,
		sim.requests_to_resend, sim.name_changes, sim.pushes);
}
