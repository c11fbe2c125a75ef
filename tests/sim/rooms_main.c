// SPDX-License-Identifier: BSD-3-Clause
// sim-rooms [--seed N] [--members N]: the life of one room, with a check after each phase.
#include "tests/sim/number.h"
#include "tests/sim/rooms_world.h"

#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>

enum { LOUD = 70, TURN_MS = 3000, ALWAYS = 1000000 };

static struct person *const people = world.people;
static unsigned members;

static struct person *any_guest(void)
{
	return &people[dice_between(&world.dice, 1, members - 1)];
}

static bool is_in(const struct person *p)
{
	return p->seated && p->deaf_from == 0;
}

static bool agree(void)
{
	uint32_t in = 0, roster = 0;

	for (const struct person *p = people; p < people + PEOPLE; p++) {
		in |= (uint32_t)is_in(p) << p->seat;
		roster = is_in(p) ? listeners_check(&p->group->listeners, 0) : roster;
	}
	for (const struct person *p = people; p < people + PEOPLE; p++)
		if (is_in(p) && ((group_status(p->group).audible | 1u << p->seat) != in ||
					listeners_check(&p->group->listeners, 0) != roster))
			return false;
	return true;
}

// Returns the ms until all have each other's keys.
static unsigned settle(unsigned most_ms, const char *promise)
{
	unsigned ms = 0;

	do {
		world_require(ms < most_ms, promise);
		world_run(100);
		ms += 100;
	} while (!agree());
	return ms;
}

static void forget_heard(void)
{
	for (struct person *p = people; p < people + PEOPLE; p++)
		memset(p->heard_ms, 0, sizeof(p->heard_ms));
}

// Lets one speak. All must hear it whole, but a narrow receiver may miss the beginning.
static void take_turn(struct person *speaker, const struct person *narrow)
{
	world_run(1000);
	forget_heard();
	speaker->loudness = LOUD;
	world_run(TURN_MS);
	speaker->loudness = 0;
	for (const struct person *p = people; p < people + PEOPLE; p++) {
		const unsigned least =
			p == narrow || speaker == narrow ? TURN_MS / 3 : TURN_MS - 300;
		if (is_in(p) && p != speaker)
			world_require(p->heard_ms[speaker - people] >= least, "all hear a speaker");
	}
}

static unsigned gather(void)
{
	for (unsigned i = 0; i < members; i++) {
		world_join(&people[i]);
		world_run((unsigned)dice_below(&world.dice, 400));
	}
	const unsigned ms = settle(5000, "rosters agree after 5 s of calm");
	for (unsigned i = 0; i < members; i++)
		world_check_past(&people[i]);
	take_turn(any_guest(), NULL);
	world_run(13000);
	for (unsigned i = 0; i < members; i++)
		world_require(group_status(people[i].group).layer == 2 &&
				      people[i].events[GROUP_DIFFERS] == 0,
			"calm links rise, and nobody is warned");
	return ms;
}

static void all_speak(void)
{
	unsigned heard = 0;

	for (unsigned i = 1; i < members; i++)
		people[i].loudness = LOUD + i % 20;
	world_run(1000);
	forget_heard();
	world_run(1000);
	for (unsigned i = 1; i < members; i++) {
		heard += people[OWNER].heard_ms[i] > 0;
		people[i].loudness = 0;
	}
	world_require(heard == (members <= GROUP_SMALL ? members - 1 : GROUP_SPEAKERS),
		"the four loudest of a large room send");
}

static void cut_link(void)
{
	struct person *p = any_guest();

	p->up.quality.loss = p->down.quality.loss = ALWAYS;
	world_run((unsigned)dice_between(&world.dice, 1200, 12000));
	p->up.quality.loss = p->down.quality.loss = 0;
	world_run(2000);
	const struct group_status status = group_status(p->group);
	world_require(status.layer == 2 && status.sent_layer == 2 && status.want == status.audible,
		"a cut lowers no layer");
}

// Disturbs one or both directions for 2 s while four speak. With a rate, a full queue drops.
// Further bursts come while the link recovers.
static void lose_heavily(struct person *p, uint32_t loss, uint32_t rate_kbit, unsigned bursts)
{
	const unsigned speakers = members < GROUP_SPEAKERS ? members : GROUP_SPEAKERS;
	const uint64_t spared = dice_below(&world.dice, 4);
	const struct wire_quality calm = p->up.quality;
	struct wire_quality bad = calm;

	for (unsigned i = 0; i < speakers; i++)
		people[i].loudness = LOUD;
	world_run((unsigned)dice_between(&world.dice, 3000, 3500));
	bad.loss = loss;
	bad.rate_kbit = rate_kbit;
	while (bursts-- > 0) {
		p->up.quality = spared == 0 ? calm : bad;
		p->down.quality = spared == 1 ? calm : bad;
		world_run(2000);
		p->up.quality = p->down.quality = calm;
		world_run(bursts > 0 ? (unsigned)dice_between(&world.dice, 1000, 6000) : 5000);
	}
	const struct group_status status = group_status(p->group);
	world_require(p->want == status.audible && p->layer == 2 && status.sent_layer == 2,
		"all voices are back within 5 s after heavy loss");
	forget_heard();
	world_run(1000);
	for (unsigned i = 0; i < speakers; i++) {
		for (unsigned other = 0; other < members; other++)
			world_require(other == i || people[other].heard_ms[i] >= 960,
				"the voices stay after heavy loss");
		people[i].loudness = 0;
	}
}

static void heavy_loss(void)
{
	struct person *p = any_guest();

	world_run(10000);
	lose_heavily(p, 0, 28, 1);
	for (unsigned bursts = 1; bursts <= 3; bursts += 2)
		lose_heavily(p, (uint32_t)dice_between(&world.dice, 300000, 950000), 0, bursts);
}

// A short queue makes a narrow link look like a burst of loss.
static void lasting_bottleneck(void)
{
	struct person *p = any_guest();
	const struct wire_quality calm = p->down.quality;

	world_run(5000);
	p->down.quality.rate_kbit = 28;
	p->down.quality.queue_us = 100000;
	world_run(15000);
	for (unsigned second = 0; second < 8; second++) {
		world_run(1000);
		world_require(p->layer == 0, "a link that stays narrow is not retried again");
	}
	p->down.quality = calm;
}

static void require_no_suppression(const char *promise)
{
	forget_heard();
	world_run(2000);
	for (unsigned i = 1; i < members; i++)
		world_require(people[OWNER].heard_ms[i] >= 1800, promise);
}

// Fills a small room up to nine seats.
static void dead_seats(void)
{
	enum { MUTE, WAITING, CRASHED, KINDS };
	static const char *const promises[KINDS] = {"seats that never greet suppress no silence",
		"strangers that wait suppress no silence", "crashed members suppress no silence"};
	struct person *const first = people + PEOPLE - (GROUP_SMALL + 1 - members);

	for (unsigned kind = 0; kind < KINDS; kind++) {
		for (struct person *p = first; p < people + PEOPLE; p++) {
			world_join(p);
			p->crashed = kind == MUTE;
			p->stranger = kind == WAITING;
		}
		if (kind == CRASHED) {
			settle(5000, "further members get in");
			for (struct person *p = first; p < people + PEOPLE; p++)
				p->crashed = true;
		}
		world_run(3000);
		require_no_suppression(promises[kind]);
		for (struct person *p = first; p < people + PEOPLE; p++)
			world_leave(p);
		world_run(2000);
	}
}

static void leave(struct person *p)
{
	world_leave(p);
	p->deaf_from = world.now + 1000;
	world_run(2000);
}

static unsigned narrow_link(void)
{
	struct person *weak = any_guest();

	leave(weak);
	weak->up.quality.rate_kbit = weak->down.quality.rate_kbit = 28;
	world_join(weak);
	const unsigned ms = settle(20000 + 6000 * members, "a member on 28 kbit/s gets in");
	world_check_past(weak);
	take_turn(weak, weak);
	for (unsigned turn = 0; turn < 3; turn++)
		take_turn(any_guest(), weak);
	take_turn(&people[OWNER], weak);
	for (const struct person *p = people + 1; p < people + members; p++)
		world_require(p == weak || p->heard_layer[OWNER] == 2,
			"a weak link lowers no other layer");
	weak->up.quality.rate_kbit = weak->down.quality.rate_kbit = 0;
	leave(weak);
	world_join(weak);
	settle(5000, "a member comes back");
	return ms;
}

// Hands a listener a frame in the owner's name. Returns true if the listener takes it.
static bool forge(const struct person *listener, const struct sender_key *key, uint32_t number)
{
	enum { FORGED = LOUD + 1 };
	uint8_t frame[ROOM_PAYLOAD_MAX] = {
		ROOM_FIRST, ROOM_ALL_LAYERS, (uint8_t)people[OWNER].seat};
	uint8_t plain[ROOM_PAYLOAD_MAX - SENDER_OVERHEAD];
	const size_t size = group_frame_build(plain, sizeof(plain),
		(struct group_frame){.loudness = FORGED,
			.loudest = listener->group->hint,
			.roster = listeners_check(&listener->group->listeners, number)});

	group_receive(listener->group, frame, sender_key_seal(key, number, plain, size, frame),
		world.now);
	return listener->group->members[people[OWNER].seat]->loudness == FORGED;
}

// The outcast keeps the owner's key, and uses it with the relay's help.
static void exclude(struct person *outcast, const struct person *listener)
{
	struct person *owner = &people[OWNER];
	const struct sender_key kept = owner->group->key;
	const struct member *known = listener->group->members[owner->seat];

	group_decide(owner->group, outcast->identity, false, world.now);
	outcast->deaf_from = world.now + 1000;
	world_run(500);
	world_require(forge(listener, &kept, UINT32_MAX - 1), "a late frame opens");
	take_turn(owner, NULL);
	world_require(!forge(listener, &kept, UINT32_MAX), "a replaced key opens no frame");
	world_require(memmem(known, sizeof(*known), kept.secret, GROUP_KEY_SIZE) == NULL,
		"a replaced key is wiped");
}

static void stranger_and_removal(void)
{
	struct person *away = any_guest(), *stranger = &people[members], *owner = &people[OWNER];
	const struct person *guest = &people[away == &people[1] ? 2 : 1];

	leave(away);
	stranger->stranger = true;
	world_join(stranger);
	stranger->deaf_from = 1;
	world_run(5000);
	world_require(owner->events[GROUP_ASKS] == 1, "the owner is asked");
	stranger->deaf_from = 0;
	const unsigned warned = owner->events[GROUP_DIFFERS];
	group_decide(guest->group, stranger->identity, true, world.now);
	world_run(6000);
	world_require(owner->events[GROUP_DIFFERS] > warned, "a further listener is reported");
	group_decide(owner->group, stranger->identity, true, world.now);
	settle(5000, "all admit whom the owner admits");

	stranger->stranger = false;
	exclude(stranger, guest);
	world_require(stranger->events[GROUP_REFUSES_US] > 0, "a removed member is told");
	if (members == ROOM_MEMBERS)
		world_leave(stranger);
	world_join(away);
	settle(5000, "a newcomer learns of the removal");
	take_turn(away, NULL);
	if (stranger->seated)
		world_leave(stranger);
}

static void set_faults(uint32_t chance)
{
	for (struct person *p = people; p < people + PEOPLE; p++) {
		p->up.quality.loss = p->up.quality.duplicate = p->up.quality.reorder = chance;
		p->up.quality.reorder_us = 100000;
		p->down.quality = p->up.quality;
	}
	world.lies = chance != 0;
}

static void turmoil(void)
{
	set_faults((uint32_t)dice_between(&world.dice, 10000, 100000));
	for (unsigned i = 0; i < 8; i++) {
		struct person *p = any_guest();
		world_leave(p);
		world_run((unsigned)dice_below(&world.dice, 700));
		world_join(p);
		world_run((unsigned)dice_below(&world.dice, 2000));
	}
	set_faults(0);
	world_run(5000);
	settle(60000, "the room recovers from loss and a lying relay");
}

static void adjourn(void)
{
	for (struct person *p = people; p < people + PEOPLE; p++) {
		if (p->seated)
			world_leave(p);
		p->deaf_from = 0;
		memset(p->events, 0, sizeof(p->events));
	}
	world.now += 7 * UINT64_C(86400000);
}

// Begins the next meeting with the guests from `witness` on. `outcast` comes first, and is deaf.
static void convene(unsigned witness, struct person *outcast)
{
	adjourn();
	world_join(outcast);
	outcast->deaf_from = 1;
	for (unsigned i = 0; i < members - 1; i++) {
		struct person *p = &people[1 + (witness - 1 + i) % (members - 1)];
		if (p != outcast)
			world_join(p);
		world_run((unsigned)dice_below(&world.dice, 400));
	}
}

// Each meeting restarts all programs. Only the records remain.
static void later_meetings(void)
{
	struct person *owner = &people[OWNER], *witness = any_guest(), *outcast = &people[members];
	struct room_record backup = {.card = owner->record.card};

	convene(1, outcast);
	settle(12000, "admissions and a removal hold a week later, without the owner");
	world_run(3000);
	for (unsigned i = 1; i < members; i++)
		world_require(people[i].events[GROUP_ASKS] == 0, "nobody is asked again");

	group_decide(owner->group, outcast->identity, true, world.now);
	room_record_merge(&witness->record, &owner->record);
	outcast->deaf_from = 0;
	settle(12000, "one member passes an undone removal on");

	room_record_merge(&backup, &owner->record);
	group_decide(owner->group, outcast->identity, false, world.now);
	room_record_merge(&witness->record, &owner->record);
	convene((unsigned)(witness - people), outcast);
	settle(12000, "one member passes a removal on, before the others share keys");

	room_record_free(&owner->record);
	owner->record = backup;
	group_decide(owner->group, witness->identity, true, world.now);
	if (members == ROOM_MEMBERS)
		world_leave(outcast);
	world_join(owner);
	settle(12000, "an owner with an old backup undoes no removal");
	world_run(8000);
	for (unsigned i = 0; i < members; i++)
		world_require(room_record_weight(&people[i].record) ==
					      room_record_weight(&owner->record) &&
				      room_record_standing(&people[i].record, outcast->identity) ==
					      ROOM_EXCLUDED,
			"all records become equal");
}

int main(int argc, char **argv)
{
	static const struct option options[] = {{"seed", required_argument, NULL, 's'},
		{"members", required_argument, NULL, 'm'}, {0}};

	world.seed = 1;
	for (int option; (option = getopt_long(argc, argv, "", options, NULL)) != -1;) {
		if (option == 's')
			world.seed = option_number("seed", optarg, 0, UINT64_MAX);
		else if (option == 'm')
			members = (unsigned)option_number("members", optarg, 3, ROOM_MEMBERS);
		else
			return 2;
	}
	dice_seed(&world.dice, world.seed, 0);
	dice_replace_libsodium(world.seed);
	if (sodium_init() < 0)
		return 1;
	if (members == 0)
		members = world.seed % 10 == 0 ? ROOM_MEMBERS
					       : (unsigned)dice_between(&world.dice, 3, 12);
	world.now = 100000;
	for (unsigned i = 0; i < PEOPLE; i++) {
		struct person *p = &people[i];
		uint8_t secret[crypto_sign_SECRETKEYBYTES];
		dice_fill(&world.dice, p->seed, sizeof(p->seed));
		crypto_sign_seed_keypair(p->identity, secret, p->seed);
		wire_open(&p->up, world.seed, 100 + i);
		wire_open(&p->down, world.seed, 200 + i);
		p->up.quality = p->down.quality = (struct wire_quality){
			.delay_us = (uint32_t)dice_between(&world.dice, 2000, 60000),
			.jitter_us = 10000};
	}
	const unsigned gathered = gather();
	all_speak();
	cut_link();
	heavy_loss();
	const unsigned narrow = narrow_link();
	stranger_and_removal();
	if (members <= GROUP_SMALL) {
		dead_seats();
		lasting_bottleneck();
	}
	turmoil();
	later_meetings();
	printf("seed %" PRIu64
	       ": %u members; the last joined in %u ms, one on 28 kbit/s in %u ms; %" PRIu64
	       " frames heard, %" PRIu64 " stayed closed\n",
		world.seed, members, gathered, narrow, world.frames, world.tried);
	world_close();
	return 0;
}
