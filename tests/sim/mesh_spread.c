// SPDX-License-Identifier: BSD-3-Clause
// sim-mesh --spread N: how a record gets around among N relays, and what that costs. Only the
// gossip of each relay runs, because N whole address books do not fit into one machine: a relay
// knows its own record and the new ones. Each has chosen eight neighbours by chance, a fiftieth of
// all messages is lost, and a fifth of the relays passes nothing on if --silent is given.
#include "tests/sim/mesh_spread.h"

#include "tests/sim/mesh_sim.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	CHOSEN = 8,
	RECORDS = 5, // one after the other
	LOSS = 20000,
	DELAY_US = 10000,
	SPREAD_US = 60000,
	TICK_MS = 1000,
	APART_S = 20,
	SILENT_SHARE = 200000,
	MESSAGE_HEAD = 60, // of a frame, UDP and IPv4
};

struct talker {
	struct mesh_book *book;
	struct mesh_gossip gossip;
	bool silent, knows;
};

// One end of a trunk; link->relay is the other one.
struct end {
	struct talker *here;
	struct mesh_link *link;
	struct end *there;
};

struct letter {
	struct end *to;
	uint16_t size;
	uint8_t bytes[];
};

static struct talker *talkers;
static unsigned talker_count, knowing, honest;
static uint64_t bytes_sent, last_us;

static void tell_time(struct talker *talker)
{
	mesh_book_time(talker->book, clock_monotonic_ms(), 1800000000000 + clock_monotonic_ms());
}

static void arrive(void *object, uint64_t argument)
{
	struct letter *letter = object;
	struct end *to = letter->to;
	(void)argument;
	tell_time(to->here);
	mesh_gossip_receive(&to->here->gossip, to->link, letter->bytes, letter->size);
	free(letter);
}

static void send_letter(
	void *context, const struct mesh_link *link, const uint8_t *message, size_t size)
{
	const struct talker *talker = context;
	struct end *end = link->relay;
	if (talker->silent)
		return;
	bytes_sent += size + MESSAGE_HEAD;
	if (dice_chance(&chance, LOSS))
		return;
	struct letter *letter = malloc(sizeof(*letter) + size);
	letter->to = end->there;
	letter->size = (uint16_t)size;
	memcpy(letter->bytes, message, size);
	clock_after(DELAY_US + dice_below(&chance, SPREAD_US), arrive, letter, 0);
}

static void taken(void *context, const struct mesh_entry *entry)
{
	struct talker *talker = context;
	(void)entry;
	if (talker->knows)
		return;
	talker->knows = true;
	knowing += !talker->silent;
	last_us = clock_now();
}

static void tick(void *object, uint64_t argument)
{
	struct talker *talker = object;
	(void)argument;
	tell_time(talker);
	mesh_gossip_tick(&talker->gossip);
	clock_after(TICK_MS * CLOCK_MS, tick, talker, 0);
}

static bool admits(void *context, const uint8_t *id)
{
	(void)context, (void)id;
	return true;
}

static void connect(struct talker *a, struct talker *b)
{
	struct end *one = calloc(1, sizeof(*one)), *other = calloc(1, sizeof(*other));
	*one = (struct end){a, mesh_gossip_join(&a->gossip, one, true, false), other};
	*other = (struct end){b, mesh_gossip_join(&b->gossip, other, true, false), one};
}

static void make_talkers(bool some_silent)
{
	talkers = calloc(talker_count, sizeof(*talkers));
	for (unsigned i = 0; i < talker_count; i++) {
		struct talker *talker = &talkers[i];
		const struct mesh_judge judge = {.admits = admits};
		const struct mesh_gossip_output output = {talker, send_letter, taken};
		talker->book = mesh_book_create();
		talker->silent = some_silent && i > 0 && dice_chance(&chance, SILENT_SHARE);
		honest += !talker->silent;
		mesh_gossip_begin(&talker->gossip, talker->book, &judge, &output);
		// Books are compared each minute; this is about updates.
		talker->gossip.ask.next_ms = UINT64_MAX;
		clock_after(dice_below(&chance, TICK_MS * (uint64_t)CLOCK_MS), tick, talker, 0);
	}
	for (unsigned i = 0; i < talker_count; i++)
		for (unsigned k = 0; k < CHOSEN; k++) {
			unsigned other = (unsigned)dice_below(&chance, talker_count - 1);
			connect(&talkers[i], &talkers[other < i ? other : other + 1]);
		}
}

static void publish(void)
{
	uint8_t secret[32], bytes[RECORD_MAX];
	struct record_signer signer;
	struct mesh_entry *entry;
	struct mesh_judge judge = {.admits = admits, .own = true};
	const struct record record = {.flags = RECORD_PUBLIC,
		.made_ms = 1800000000000 + clock_monotonic_ms(),
		.life = 48,
		.address_count = 1,
		.addresses = {{.address = net_address_v4((uint8_t[]){9, 9, 9, 9}), .port = 3478}},
		.name = (const uint8_t *)"relay",
		.name_size = 5};
	dice_fill(&chance, secret, sizeof(secret));
	record_signer_make(&signer, secret);
	size_t size = record_build(bytes, sizeof(bytes), &record, &signer);
	for (unsigned i = 0; i < talker_count; i++)
		talkers[i].knows = false;
	tell_time(&talkers[0]);
	if (mesh_book_take(talkers[0].book, bytes, size, &judge, &entry) != MESH_TAKEN)
		mesh_fail("a record is not taken by its own relay");
	talkers[0].knows = true;
	knowing = 1;
	mesh_gossip_tell(&talkers[0].gossip, entry, NULL);
}

void spread_run(unsigned relays, bool some_silent)
{
	double seconds = 0, worst = 0;
	dice_seed(&chance, mesh_options.seed, 1);
	talker_count = relays;
	make_talkers(some_silent);
	clock_run(clock_now() + 2 * CLOCK_S);
	bytes_sent = 0;
	for (unsigned i = 0; i < RECORDS; i++) {
		uint64_t begin = clock_now();
		publish();
		clock_run(begin + APART_S * (uint64_t)CLOCK_S);
		if (knowing < honest)
			mesh_fail("%u of %u relays lack a record after %d s", honest - knowing,
				honest, APART_S);
		double taken_s = (double)(last_us - begin) / CLOCK_S;
		seconds += taken_s / RECORDS;
		worst = taken_s > worst ? taken_s : worst;
	}
	// A trunk has two ends, and a relay two trunks for each that it has chosen.
	printf("{\"relays\":%u,\"seconds\":%.2f,\"worst\":%.2f,\"bytes_per_neighbour\":%.1f}\n",
		relays, seconds, worst,
		(double)bytes_sent / RECORDS / ((double)relays * CHOSEN * 2));
}
