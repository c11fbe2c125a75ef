// SPDX-License-Identifier: BSD-3-Clause
// The chat that the thief listens to: three people on five devices write in bursts and across each
// other. The relays withhold one-time items, and drop and replay letters.
//
// The promise begins when all devices have heard from each other. A restored backup brings secrets
// back, so the promise begins anew after it.
#include "tests/sim/messages_sim.h"

#include <inttypes.h>
#include <stdio.h>

enum { CHATTERS = 3, DEVICES = 5, BURST_MAX = 4, ABSENCE_MAX = 20, GENEROUS_DAYS = 70 };
enum { PAUSE_MS = 2000, TRIES_MAX = 10 };

static struct person further_devices[DEVICES - CHATTERS], *devices[DEVICES];
static struct {
	bool has_crashes;
	unsigned thefts, unread, restores;
} chat;

static bool is_there(const struct person *p)
{
	return sim.day >= p->away_until;
}

// Returns true if the relay has the letter.
static bool write_to(struct person *p, struct person *to)
{
	const enum outcome outcome = person_send(p, ledger_add(p, to));

	thief_end_program(p);
	return outcome == STORED;
}

// Returns true if the device has read all that waits, and has answered.
static bool fetch(struct person *p)
{
	const bool has_ended = person_fetch(p);

	thief_end_program(p);
	return has_ended && p->is_spared && !p->run.has_declined;
}

static void fetch_and_rob(struct person *p)
{
	const unsigned requests = sim.requests_to_resend;

	p->is_spared = !chat.has_crashes || one_in(2);
	if (one_in(4)) { // the thief's reader has to open what is unread
		probe_break_x25519(p);
		chat.unread += thief_steal_unread(p);
	}
	if (fetch(p)) {
		thief_steal(p);
		chat.thefts++;
	}
	require(chat.has_crashes || chat.restores > 0 || requests == sim.requests_to_resend,
		"delivery: person %u cannot open a letter, though no disk has failed", p->number);
}

// ---- beginning anew ----

static void fetch_all(unsigned rounds)
{
	for (unsigned i = 0; i < rounds * DEVICES; i++)
		while (!fetch(devices[i % DEVICES]))
			continue;
}

static void write_all(void)
{
	for (unsigned i = 0; i < DEVICES; i++)
		for (unsigned to = 0; to < CHATTERS; to++)
			if (to != devices[i]->number)
				(void)write_to(devices[i], &sim.people[to]);
}

// Tries again if a disk is full.
static void write_surely(struct person *p, struct person *to)
{
	for (unsigned tries = 1; !write_to(p, to); tries++)
		require(tries < TRIES_MAX, "delivery: person %u cannot write to person %u",
			p->number, to->number);
}

static void calm_down(void)
{
	thief_set_promise(false);
	for (unsigned i = 0; i < DEVICES; i++) {
		devices[i]->is_spared = true;
		devices[i]->away_until = 0;
	}
	fetch_all(2);
}

// Lets all devices hear from each other. The first letters get lost.
static void greet(void)
{
	write_all();
	for (unsigned i = 0; i < CHATTERS; i++)
		mailbox_drop(&sim.people[i], 1);
	for (unsigned i = 0; i < DEVICES; i++)
		for (unsigned to = 0; to < CHATTERS; to++)
			if (to != devices[i]->number)
				write_surely(devices[i], &sim.people[to]);
	fetch_all(3);
	thief_set_promise(true);
}

static void withhold_items(void)
{
	for (unsigned i = 0; i < RELAYS; i++)
		sim.relays[i].withholds_items = true;
}

// A backup with the current prekeys opens the letters that wait, and writes letters that open.
static void restore_todays_backup(struct person *p)
{
	calm_down();
	withhold_items();
	disk_copy(&p->backup, &p->disk);
	const unsigned requests = sim.requests_to_resend, uploads = sim.prekey_uploads;
	write_all();
	fetch_all(2);
	write_all();
	fetch_all(2);
	write_all();
	const bool has_prekeys = uploads == sim.prekey_uploads;
	host_move_clock(sim.now_ms + PAUSE_MS);
	follow("person %u restores today's backup", p->number);
	disk_copy(&p->disk, &p->backup);
	disk_copy(&p->backup, &p->installed);
	chat.restores++;
	p->skew = one_in(2) ? -2 * DAY : 0; // a snapshot brings its clock back
	write_all();
	p->skew = 0;
	fetch_all(2);
	require(!has_prekeys || requests == sim.requests_to_resend,
		"delivery: a letter does not open after today's backup was restored");
	greet();
}

// An older backup costs its contacts one more round of fetches, and a new installation none.
static void restore(struct person *p)
{
	const bool reinstalls = one_in(3);

	calm_down();
	follow("person %u %s", p->number, reinstalls ? "reinstalls" : "restores a backup");
	disk_copy(&p->disk, reinstalls ? &p->installed : &p->backup);
	disk_copy(&p->backup, &p->installed);
	chat.restores++;
	fetch_all(1);
	const unsigned first = sim.message_count, requests = sim.requests_to_resend;
	withhold_items();
	write_all();
	fetch_all(3);
	require(!reinstalls || requests == sim.requests_to_resend,
		"delivery: a letter is sealed for a former installation");
	for (unsigned i = first; i < sim.message_count; i++)
		require(sim.messages[i].arrivals > 0 || sim.messages[i].outcome != STORED,
			"delivery: message %u is missing after a restore", i);
	greet();
}

// ---- the days ----

static void act(struct person *p)
{
	struct person *to = &sim.people[(p->number + 1 + one_in(2)) % CHATTERS];

	p->is_spared = !chat.has_crashes;
	if (one_in(2)) {
		fetch_and_rob(p);
		return;
	}
	if (mailbox_count(to) > 60) // one of its devices is away
		return;
	for (uint64_t left = dice_between(&sim.dice, 1, BURST_MAX); left > 0; left--)
		(void)write_to(p, to);
}

static void play_day(bool is_generous, bool has_restores)
{
	for (unsigned i = 0; i < RELAYS; i++)
		sim.relays[i].withholds_items = !is_generous && !one_in(3);
	for (unsigned i = 0; i < 2 * DEVICES; i++) {
		struct person *p = devices[dice_below(&sim.dice, DEVICES)];
		if (is_there(p))
			act(p);
		if (one_in(5))
			mailbox_drop(&sim.people[p->number], 4);
		if (one_in(5))
			thief_replay_receipt(&sim.people[p->number]);
		if (one_in(200))
			p->away_until = sim.day + (unsigned)dice_between(&sim.dice, 1, ABSENCE_MAX);
		if (one_in(20))
			disk_copy(&p->backup, &p->disk);
		if (has_restores && one_in(150))
			restore(p);
		if (has_restores && one_in(300))
			restore_todays_backup(p);
	}
}

static void install(void)
{
	for (unsigned i = 0; i < CHATTERS; i++) {
		devices[i] = &sim.people[i];
		person_make(devices[i], i, false);
	}
	for (unsigned i = 0; i < CHATTERS; i++)
		for (unsigned k = 0; k < CHATTERS; k++)
			if (k != i) {
				person_add_contact(devices[i], devices[k]);
				devices[i]->in_touch[k] = true;
			}
	for (unsigned i = CHATTERS; i < DEVICES; i++) {
		devices[i] = &further_devices[i - CHATTERS];
		person_add_device(devices[i - CHATTERS], devices[i]);
	}
	for (unsigned i = 0; i < DEVICES; i++)
		person_end_installing(devices[i]);
}

void chat_play(void)
{
	const uint64_t begin = sim.now;
	const bool begins_generous = sim.seed % 4 == 0, has_restores = sim.seed % 4 >= 2;

	chat.has_crashes = sim.seed % 2 == 1;
	sim.people_count = CHATTERS;
	install();
	if (has_restores) // that backup is older than all reply keys
		restore_todays_backup(devices[dice_below(&sim.dice, DEVICES)]);
	calm_down();
	greet();
	for (sim.day = 1; sim.day <= sim.days; sim.day++) {
		host_move_clock((begin + sim.day * DAY) * 1000);
		play_day(begins_generous && sim.day < GENEROUS_DAYS, has_restores);
	}
	require(chat.thefts > 0 && chat.unread > 0, "the thief opens no letter at all");
	printf("seed %" PRIu64 ": %u messages; %u thefts open no answered one, and other thefts "
	       "%u unread letters; %u crashes, %u restores, %u requests\n",
		sim.seed, sim.message_count, chat.thefts, chat.unread, sim.crashes, chat.restores,
		sim.requests_to_resend);
	thief_free();
	mailbox_free_all();
}
