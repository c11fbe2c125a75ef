// SPDX-License-Identifier: BSD-3-Clause
// See rooms_world.h.
#include "tests/sim/rooms_world.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { STEP_MS = 5, AROUND = 36, MEASURE_SIZE = 40, RECORDED = 64 };

struct datagram {
	bool up, measures;
	uint64_t sent_at;
	struct judge_reading reading;
	uint32_t seats; // want or present
	unsigned layers;
	size_t size;
	uint8_t data[ROOM_PAYLOAD_MAX];
};

struct rooms_world world;
static struct wire_heap heap;
static struct person *seats[ROOM_MEMBERS];
static struct datagram recent[RECORDED], past[PEOPLE][RECORDED];
static unsigned next_seat, recorded;
static struct person *named[PEOPLE][ROOM_MEMBERS]; // whom each person was told of in a seat

void world_require(bool condition, const char *promise)
{
	if (condition)
		return;
	printf("seed %" PRIu64 " at %" PRIu64 " ms: not kept: %s\n", world.seed, world.now,
		promise);
	for (unsigned seat = 0; seat < ROOM_MEMBERS; seat++) {
		if (seats[seat] == NULL)
			continue;
		const struct group_status s = group_status(seats[seat]->group);
		printf("person %td, seat %u: present %x, audible %x, want %x, layer %u, sends %u\n",
			seats[seat] - world.people, seat, s.present, s.audible, s.want, s.layer,
			s.sent_layer);
	}
	exit(1);
}

static void put(struct person *p, const struct datagram *d)
{
	uint64_t due[2];
	const unsigned count =
		wire_put(d->up ? &p->up : &p->down, AROUND + d->size, world.now * 1000, due);

	for (unsigned i = 0; i < count; i++)
		world_require(wire_heap_push(&heap, due[i], p, d,
				      offsetof(struct datagram, data) + d->size),
			"memory");
}

// ---- the relay ----

// Tries a person's keys, whatever its own program would do with the frame.
static bool opens(const struct person *p, const struct datagram *d)
{
	const struct member *m = p->group->members[d->data[ROOM_AT_FROM]];
	uint8_t plain[ROOM_PAYLOAD_MAX];

	if (m == NULL)
		return false;
	struct sender_keys keys = m->keys;
	for (unsigned i = 0; i < TOLD_KEYS; i++)
		keys.told[i].window = (struct replay_window){0};
	world.tried++;
	return sender_keys_open(&keys, d->data, d->size, plain);
}

void world_check_past(const struct person *p)
{
	for (unsigned i = 0; i < RECORDED; i++)
		world_require(
			!opens(p, &past[p - world.people][i]), "a newcomer opens no earlier frame");
}

static void answer(struct person *p, struct datagram *d)
{
	p->want = d->seats;
	p->layer = d->layers;
	d->seats = d->layers = 0;
	for (unsigned seat = 0; seat < ROOM_MEMBERS; seat++) {
		d->seats |= (uint32_t)(seats[seat] != NULL) << seat;
		if (seats[seat] != NULL && seats[seat] != p)
			d->layers |= 1u << seats[seat]->layer & ROOM_ALL_LAYERS;
	}
	d->reading.relay_ms = (uint32_t)world.now;
	d->reading.received = p->counts.received;
	d->reading.passed = p->counts.passed;
	if (world.lies && dice_chance(&world.dice, 50000)) {
		d->seats ^= 1u << dice_below(&world.dice, 8);
		d->reading.passed = (uint32_t)dice_throw(&world.dice);
	}
	put(p, d);
}

static void lie(struct person *to, struct datagram d)
{
	const uint64_t later = (world.now + dice_below(&world.dice, 5000)) * 1000;

	if (dice_chance(&world.dice, 300000))
		d.data[ROOM_AT_FROM] = (uint8_t)dice_below(&world.dice, 8);
	if (dice_chance(&world.dice, 300000))
		d.data[dice_below(&world.dice, d.size)] ^= 1;
	world_require(wire_heap_push(&heap, later, to, &d, sizeof(d)), "memory");
}

static void copy(struct person *from, const struct datagram *d)
{
	const unsigned to = d->data[ROOM_AT_TO];

	world_require(room_payload_valid(d->data, d->size), "the relay takes each datagram");
	from->counts.received++;
	if (to == 0)
		recent[recorded++ % RECORDED] = *d;
	for (struct person *p = world.people; p < world.people + PEOPLE; p++) {
		if (to == 0 && p->deaf_from != 0 && d->sent_at >= p->deaf_from &&
			from->deaf_from == 0)
			world_require(!opens(p, d), "who is out opens no later frame");
		const bool takes = p->want >> from->seat & d->data[ROOM_AT_LAYERS] >> p->layer & 1;
		if (!p->seated || p == from || !(takes || to == p->seat + 1))
			continue;
		p->counts.passed++;
		put(p, d);
		if (world.lies && dice_chance(&world.dice, 300000))
			lie(p, *d);
	}
}

// ---- members ----

static void on_send(void *context, const uint8_t *data, size_t size)
{
	struct datagram d = {.up = true, .sent_at = world.now, .size = size};
	struct person *p = context;

	memcpy(d.data, data, size);
	p->counts.sent++;
	put(p, &d);
}

static void on_measure(void *context, uint32_t want, unsigned layer)
{
	struct person *p = context;

	put(p, &(struct datagram){.up = true,
		       .measures = true,
		       .seats = want,
		       .layers = layer,
		       .size = MEASURE_SIZE,
		       .reading = {.asked_ms = world.now, .sent = p->counts.sent}});
}

static struct person *person_of(const uint8_t *identity)
{
	struct person *p = world.people;

	while (memcmp(p->identity, identity, GROUP_KEY_SIZE) != 0)
		world_require(++p < world.people + PEOPLE, "a proven identity exists");
	return p;
}

// The owner knows everybody but strangers. The others know every second person.
static enum group_standing on_trust(void *context, const uint8_t *identity)
{
	const struct person *p = context, *other = person_of(identity);
	const bool knows = p == &world.people[OWNER] || (other - p) % 2 == 0;

	return knows && !other->stranger ? GROUP_IN : GROUP_UNDECIDED;
}

static void on_event(void *context, enum group_event event, unsigned seat, const uint8_t *identity)
{
	struct person *p = context;

	p->events[event]++;
	named[p - world.people][seat] = person_of(identity);
}

struct voice {
	uint64_t at;
	unsigned person, layer;
};

static void on_voice(void *context, unsigned seat, const uint8_t *payload, size_t size)
{
	static uint64_t seen[PEOPLE][PEOPLE][64];
	struct person *p = context;
	struct voice v;

	memcpy(&v, payload, sizeof(v));
	world_require(named[p - world.people][seat] == &world.people[v.person],
		"a voice is its sender's");
	uint64_t *slot = &seen[p - world.people][v.person][v.at / 20 % 64];
	world_require(*slot != v.at + v.layer, "no frame comes twice");
	*slot = v.at + v.layer;
	p->heard_ms[v.person] += group_level(v.layer).ms;
	p->heard_layer[v.person] = v.layer;
	world.frames += size > 0;
}

static bool on_sign(void *context, const uint8_t *identity, bool in, bool by_user)
{
	struct person *p = context;

	return room_record_decide(&p->record, identity, in ? ROOM_ADMITTED : ROOM_EXCLUDED,
		"colleague", by_user ? (uint32_t)(world.now / 1000) : 0, p->seed);
}

void world_join(struct person *p)
{
	group_free(p->group);
	memcpy(p->record.card.identity_key, world.people[OWNER].identity, GROUP_KEY_SIZE);
	p->group = group_create(&(struct group_config){p->seed, &p->record},
		&(struct group_output){
			p, on_send, on_measure, on_trust, on_event, on_voice, on_sign});
	world_require(p->group != NULL, "memory");
	do
		p->seat = next_seat++ % ROOM_MEMBERS;
	while (seats[p->seat] != NULL);
	seats[p->seat] = p;
	p->seated = true;
	p->crashed = false;
	p->deaf_from = p->want = 0;
	p->layer = ROOM_LAYERS;
	memcpy(past[p - world.people], recent, sizeof(recent));
	group_seat(p->group, p->seat, false, world.now);
}

void world_leave(struct person *p)
{
	seats[p->seat] = NULL;
	p->seated = false;
	wire_heap_clear(&heap, p);
}

static void speak(struct person *p)
{
	group_tick(p->group, world.now);
	const unsigned layers = group_speak(p->group, p->loudness);

	for (unsigned layer = 0; layer < ROOM_LAYERS; layer++) {
		const struct voice v = {world.now, (unsigned)(p - world.people), layer};
		uint8_t payload[GROUP_VOICE_MAX] = {0};
		memcpy(payload, &v, sizeof(v));
		if ((layers >> layer & 1) &&
			(world.now + 20ull * p->seat) % group_level(layer).ms == 0)
			group_voice(p->group, layer, payload, 4u + group_level(layer).bytes);
	}
}

static void arrive(const struct wire_packet *packet)
{
	struct person *p = packet->to;
	struct datagram d;

	if (p->crashed)
		return;
	memcpy(&d, packet->bytes, packet->size);
	if (d.up) {
		d.up = false;
		if (d.measures)
			answer(p, &d);
		else
			copy(p, &d);
	} else if (d.measures) {
		d.reading.answered_ms = world.now;
		d.reading.got = p->counts.got;
		group_measured(p->group, &d.reading, d.seats, d.layers);
	} else {
		p->counts.got++;
		group_receive(p->group, d.data, d.size, world.now);
	}
}

void world_run(unsigned ms)
{
	for (const uint64_t end = world.now + ms; world.now < end; world.now += STEP_MS) {
		for (struct wire_packet *packet;
			(packet = wire_heap_pop(&heap, world.now * 1000)) != NULL;) {
			arrive(packet);
			free(packet);
		}
		for (unsigned seat = 0; world.now % 20 == 0 && seat < ROOM_MEMBERS; seat++)
			if (seats[seat] != NULL && !seats[seat]->crashed)
				speak(seats[seat]);
	}
}

void world_close(void)
{
	wire_heap_clear(&heap, NULL);
	for (unsigned i = 0; i < PEOPLE; i++) {
		group_free(world.people[i].group);
		room_record_free(&world.people[i].record);
	}
}
