// SPDX-License-Identifier: BSD-3-Clause
// What happens each day. After the last day, faults end and people go on fetching until each
// message has had its time.
#include "tests/sim/messages_sim.h"

#include <stdlib.h>

enum { AFTERMATH_DAYS = 70, NEIGHBOURS = 2, WITH_DEVICE = 5 };

static struct person forger, thief, further_devices[PEOPLE_MAX / WITH_DEVICE + 1];

static unsigned days_on(unsigned most)
{
	const unsigned day = sim.day + (unsigned)dice_between(&sim.dice, 1, most);

	return day < sim.days ? day : sim.days;
}

static int32_t draw_skew(void)
{
	static const int32_t sizes[] = {600, 7200, 3 * DAY, 40 * DAY, 365 * DAY};

	const int32_t size = sizes[dice_below(&sim.dice, sizeof(sizes) / sizeof(sizes[0]))];
	return one_in(2) ? size : -size;
}

// ---- faults ----

static bool strikes(struct person *p, unsigned every_days, const char *what)
{
	if (!one_in(every_days))
		return false;
	follow("person %u %s", p->number, what);
	p->disturbed = sim.day;
	sim.faults++;
	return true;
}

// Returns true if the mailbox was tampered with.
static bool disturb_person(struct person *p)
{
	if (one_in(10))
		disk_copy(&p->backup, &p->disk);
	if (strikes(p, 150, "restores a backup"))
		disk_copy(&p->disk, &p->backup);
	if (strikes(p, 150, "restores a part of a backup"))
		person_restore_part(p);
	if (strikes(p, 300, "reinstalls"))
		disk_copy(&p->disk, &p->installed);
	if (strikes(p, 200, "goes away"))
		p->away_until = days_on(70);
	if (strikes(p, 300, "has a full disk"))
		p->full_until = days_on(3);
	if (strikes(p, 200, "has a wrong clock")) {
		p->skew = draw_skew();
		p->has_lost_keys |= p->skew == 365 * DAY;
		p->skewed_until = days_on(10);
		follow("person %u is off by %d s until day %u", p->number, p->skew,
			p->skewed_until);
	}
	if (!strikes(p, 60, "has a letter tampered with"))
		return false;
	mailbox_tamper(p);
	return true;
}

static void disturb_relay(unsigned number)
{
	struct site *relay = &sim.relays[number];
	const bool backs_up = one_in(10), loses = one_in(120), restores = one_in(120);

	for (unsigned i = number; i < sim.people_count; i += RELAYS) {
		struct person *p = &sim.people[i];
		if (backs_up)
			mailbox_back_up(p);
		if (loses && strikes(p, 1, "has a relay that loses its store"))
			mailbox_lose(p);
		if (restores && strikes(p, 1, "has a relay that is rolled back"))
			mailbox_restore(p);
		waking_disturb(p, backs_up, loses, restores);
	}
	names_disturb(number, backs_up, loses, restores);
	relay->withholds_items = one_in(3);
	if (one_in(150))
		relay->full_until = days_on(3);
	if (one_in(100)) {
		const bool stands = one_in(4);
		relay->stands_at = stands ? sim.now : 0;
		relay->skew = stands ? 0 : draw_skew();
		relay->skewed_until = days_on(stands ? 60 : 5);
		follow("relay %u is off by %d s (0: stands) until day %u", number, relay->skew,
			relay->skewed_until);
	}
}

// A message's id expires if the person's clock and a reached relay's agree on a later year.
static void forget_expired_ids(struct person *p)
{
	for (unsigned i = 0; i < RELAYS; i++)
		if (p->skew == 365 * DAY && sim.relays[i].skew == p->skew)
			for (unsigned n = 0; n < sim.message_count; n++)
				if (p->disk.holds[n] == HOLDS_TAKEN)
					p->disk.holds[n] = HOLDS_NOTHING;
}

static void end_faults(struct person *p)
{
	struct site *relay = &sim.relays[p->number % RELAYS];

	if (sim.day >= p->skewed_until)
		p->skew = 0;
	if (sim.day >= relay->skewed_until) {
		relay->skew = 0;
		relay->stands_at = 0;
	}
	forget_expired_ids(p);
	if (sim.day < p->skewed_until || sim.day < p->away_until || sim.day < p->full_until ||
		sim.day < relay->skewed_until || sim.day < relay->full_until)
		p->disturbed = sim.day;
}

// ---- messages ----

static struct person *other(const struct person *p, unsigned most_steps)
{
	const unsigned steps = (unsigned)dice_between(&sim.dice, 1, most_steps);

	return &sim.people[(p->number + (one_in(2) ? steps : sim.people_count - steps)) %
			   sim.people_count];
}

// Writes only to neighbours, so that each person has contacts whom no packet may reach.
static enum outcome write_message(struct person *p, unsigned flags)
{
	struct person *to = other(p, NEIGHBOURS);

	while (p->blocks[to->number])
		to = other(p, NEIGHBOURS);
	sim.people[p->number].in_touch[to->number] = to->in_touch[p->number] = true;
	const unsigned number = ledger_add(p, to);
	struct message *m = &sim.messages[number];
	if (!m->is_file)
		m->flags = flags;
	m->finds_listener = flags != BR_LATER && sim.day >= to->away_until && one_in(2);
	const enum outcome outcome = person_send(p, number);
	// Only a text that follows a hidden session soon goes in a box, and only a box is repeated.
	if (outcome == DELIVERED && p->privacy == PRIVACY_HIDDEN) {
		const unsigned next = ledger_add(p, to);
		sim.messages[next].finds_listener = true;
		if (!sim.messages[next].is_file)
			sim.messages[next].flags = 0;
		(void)person_send(p, next);
	}
	return outcome;
}

static unsigned draw_flags(void)
{
	static const unsigned flags[] = {
		0, 0, 0, BR_NOW, BR_LATER, BR_LATER, BR_QUEUE, BR_QUEUE | BR_LATER};

	return flags[dice_below(&sim.dice, sizeof(flags) / sizeof(flags[0]))];
}

static void write_messages(struct person *p)
{
	if (strikes(p, 150, "goes back to a snapshot between two messages")) {
		disk_copy(&p->backup, &p->disk);
		write_message(p, draw_flags());
		disk_copy(&p->disk, &p->backup);
		write_message(p, draw_flags());
	}
	p->stays_open = one_in(2); // until its fetch
	while (one_in(4))
		write_message(p, draw_flags());
}

// Sends a live text with a contact's delivery key, and another identity key.
static void impersonate(struct person *victim, struct person *to)
{
	static const char key[] = "identity-seed = ";
	const struct memory_record *stolen = memory_find(&victim->disk.memory, "identity");
	const unsigned number = ledger_add(victim, to);

	thief.number = victim->number;
	memory_clear(&thief.disk.memory);
	memory_write(&thief.disk.memory, "identity", stolen->data, stolen->size);
	char *line = memmem(
		memory_find(&thief.disk.memory, "identity")->data, stolen->size, key, strlen(key));
	memset(line + strlen(key), 'A', 8);
	sim.messages[number] = (struct message){
		.from = victim, .to = to, .flags = BR_NOW, .forged = true, .finds_listener = true};
	person_send(&thief, number);
}

static void attack(struct person *p)
{
	if (one_in(80))
		impersonate(other(p, NEIGHBOURS), p);
	if (one_in(40)) {
		const unsigned number = ledger_add(other(p, sim.people_count - 1), p);
		sim.messages[number].forged = true;
		disk_copy(&forger.disk, &forger.installed);
		person_send(&forger, number);
	}
	if (one_in(80)) {
		mailbox_forge_bundles(&forger);
		const enum outcome outcome = write_message(p, BR_LATER);
		require(outcome == REFUSED || outcome == CRASHED,
			"identity: a message is sealed for the forger's keys");
		mailbox_forge_bundles(NULL);
	}
	if (one_in(20))
		probe_break_x25519(p);
}

static void play_further(struct person *p, bool eventful)
{
	struct person *first = &sim.people[p->number];

	if (eventful && disturb_person(p))
		first->disturbed = sim.day;
	end_faults(p);
	if (first->disturbed > p->disturbed) // faults of the mailbox are noted there
		p->disturbed = first->disturbed;
	if (sim.day < p->away_until)
		return;
	if (eventful)
		write_messages(p);
	while (!person_fetch(p) && sim.day >= p->full_until)
		follow("person %u starts the program again on the further device", p->number);
}

static void play_day(void)
{
	const bool eventful = sim.day > 0 && sim.day < sim.days;

	for (unsigned i = 0; eventful && i < RELAYS; i++)
		disturb_relay(i);
	for (unsigned i = 0; i < sim.people_count; i++) {
		if (eventful)
			disturb_person(&sim.people[i]);
		end_faults(&sim.people[i]);
	}
	for (unsigned i = 0; i < sim.people_count; i++) {
		struct person *p = &sim.people[i];
		if (p->further != NULL)
			play_further(p->further, eventful);
		if (sim.day < p->away_until) {
			if (one_in(4)) // without a network
				write_message(p, BR_QUEUE);
			continue;
		}
		if (eventful) {
			attack(p);
			write_messages(p);
		}
		waking_play(p);
		while (!person_fetch(p) && sim.day >= p->full_until)
			follow("person %u starts the program again", i);
	}
}

static void install(struct person *p)
{
	static const enum privacy settings[] = {PRIVACY_DIRECT, PRIVACY_RELAY, PRIVACY_DIRECT,
		PRIVACY_HIDDEN, PRIVACY_DIRECT, PRIVACY_RELAY, PRIVACY_DIRECT};

	p->privacy = settings[p->number % (sizeof(settings) / sizeof(settings[0]))];
	for (unsigned steps = 1; steps < sim.people_count; steps++)
		if (steps <= 2 * NEIGHBOURS || sim.people_count - steps <= 2 * NEIGHBOURS)
			person_add_contact(p, &sim.people[(p->number + steps) % sim.people_count]);
	if (p->number % WITH_DEVICE == 0 && !sim.letters_only) {
		person_add_device(p, &further_devices[p->number / WITH_DEVICE]);
		person_end_installing(p->further);
	}
	person_end_installing(p);
}

void scenario_play(void)
{
	const uint64_t begin = sim.now;

	person_make(&forger, sim.people_count, false);
	person_end_installing(&forger);
	for (unsigned i = 0; i < sim.people_count; i++)
		person_make(&sim.people[i], i, i + 1 == sim.people_count);
	sim.people[0].blocks[1] = true;
	for (unsigned i = 0; i < sim.people_count; i++)
		install(&sim.people[i]);
	for (; sim.day <= sim.days + AFTERMATH_DAYS; sim.day += sim.day < sim.days ? 1 : 14) {
		host_move_clock((begin + sim.day * DAY) * 1000);
		play_day();
		names_play_day();
		if (sim.day <= sim.days)
			ledger_check_day();
	}
	ledger_check_end();
	mailbox_free_all();
}
