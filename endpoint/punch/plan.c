// SPDX-License-Identifier: BSD-3-Clause
// Which method two NATs need, and each end's part in it. Both ends come to the same method, since
// both know the same of each other.
//
// Numbers. K sockets towards one port and M probes at N ports meet with P = 1 - exp(-K M / N); two
// ends that both probe, n times each, with P = 1 - exp(-n^2 / (N1 N2)). SURE_PERCENT and
// LIKELY_PERCENT are -100 ln(1 - P) for P = 0.98 and 0.95.
#include "endpoint/punch/private.h"

enum {
	ALL_LOW = 1024, // of a range that is not known
	ALL_HIGH = 65535,
	WALK_PROBES = 128, // past bursts of others' flows
	WALK_DOUBLED = 2,
	WALK_PAUSE_MS = 1,  // as long as the agent lets it go faster than its rate
	WALK_SEQUENCE = 64, // ports that a second try looks for a sequence in
	WALK_REPEATED = 4,
	WALK_REPEATED_MS = 30,
	FRESH_PROBES = 12,
	FRESH_PAUSE_MS = 40,
	SOCKETS_MIN = 32,     // BIRTHDAY, in a small range
	SOCKETS_SHARE = 8,    // one socket for so many ports
	BLOCKS_PROBES = 4800, // of each end at most: two ranges of 2,700 ports, 10 s
	SURE_PERCENT = 392,
	LIKELY_PERCENT = 300,  // less is not begun
	SEQUENCE_PROBES = 128, // BLOCKS, of the end that has a sequence
	PERCENT_WIDER = 150,   // its ports may be further on, by flows of others
};

enum kind {
	KIND_NONE,       // nothing known
	KIND_EASY,       // one port for all destinations
	KIND_SEQUENTIAL, // the next port is known
	KIND_RANGE,      // any port of a range
};

static enum kind kind_of(const struct behaviour *b)
{
	if (b->mapped.family != 4 || b->mapping == BEHAVIOUR_UNKNOWN)
		return KIND_NONE;
	if (b->mapping == BEHAVIOUR_ENDPOINT_INDEPENDENT)
		return KIND_EASY;
	// Also where only a socket's first mapping has the local port: those behind it go on.
	return b->step != 0 ? KIND_SEQUENTIAL : KIND_RANGE;
}

// Each port of the peer's sees another one of ours.
static bool port_dependent(const struct behaviour *b)
{
	return b->mapping == BEHAVIOUR_ADDRESS_AND_PORT_DEPENDENT;
}

static bool range_known(const struct behaviour *b)
{
	return b->low >= ALL_LOW / 2 && b->high > b->low;
}

static uint32_t range_size(const struct behaviour *b)
{
	return range_known(b) ? (uint32_t)(b->high - b->low) + 1 : ALL_HIGH - ALL_LOW + 1;
}

// Of the ports that an end may get during BLOCKS.
static uint32_t blocks_size(const struct behaviour *b)
{
	return kind_of(b) == KIND_SEQUENTIAL ? SEQUENCE_PROBES * PERCENT_WIDER / 100
					     : range_size(b);
}

// Probes that an end sends, so that they meet with that chance; more than BLOCKS_PROBES: it would
// be too many.
static unsigned blocks_probes(
	const struct behaviour *own, const struct behaviour *peer, unsigned percent)
{
	uint64_t product = (uint64_t)blocks_size(own) * blocks_size(peer) * percent / 100;
	uint64_t probes = 0;
	if (kind_of(own) == KIND_SEQUENTIAL)
		return SEQUENCE_PROBES;
	if (kind_of(peer) == KIND_SEQUENTIAL)
		product = product / SEQUENCE_PROBES * (product / SEQUENCE_PROBES);
	for (unsigned bit = 1U << 13; bit > 0; bit /= 2) // a square root
		if ((probes + bit) * (probes + bit) < product)
			probes += bit;
	return (unsigned)probes + 1;
}

static unsigned blocks_sure(const struct behaviour *own, const struct behaviour *peer)
{
	unsigned probes = blocks_probes(own, peer, SURE_PERCENT);
	return probes < BLOCKS_PROBES ? probes : BLOCKS_PROBES;
}

enum punch_method punch_plan_method(
	const struct behaviour *own, const struct behaviour *peer, unsigned tries)
{
	enum kind a = kind_of(own), b = kind_of(peer);
	if (a == KIND_NONE || b == KIND_NONE)
		return PUNCH_NOTHING;
	if (a != KIND_RANGE && b != KIND_RANGE) {
		if (tries >= PUNCH_TRIES && (a == KIND_EASY || b == KIND_EASY))
			return PUNCH_BIRTHDAY;
		return a == KIND_EASY && b == KIND_EASY ? PUNCH_FRESH_PORT : PUNCH_WALK;
	}
	if (a == KIND_EASY || b == KIND_EASY)
		return PUNCH_BIRTHDAY;
	bool affordable = blocks_probes(own, peer, LIKELY_PERCENT) <= BLOCKS_PROBES &&
			  blocks_probes(peer, own, LIKELY_PERCENT) <= BLOCKS_PROBES;
	return affordable ? PUNCH_BLOCKS : PUNCH_NOTHING;
}

static unsigned birthday_sockets(const struct behaviour *hard)
{
	uint32_t wanted = kind_of(hard) == KIND_SEQUENTIAL ? 0 : range_size(hard) / SOCKETS_SHARE;
	if (wanted < SOCKETS_MIN)
		return SOCKETS_MIN;
	return wanted > PUNCH_SOCKETS_MAX ? PUNCH_SOCKETS_MAX : wanted;
}

bool punch_plan_possible(
	const struct behaviour *own, const struct behaviour *peer, enum punch_method method)
{
	return method == punch_plan_method(own, peer, 0) ||
	       method == punch_plan_method(own, peer, PUNCH_TRIES);
}

// Twice through a small range: what came too early for a socket the first time is not lost.
static unsigned birthday_probes(const struct behaviour *hard)
{
	uint32_t ports = kind_of(hard) == KIND_SEQUENTIAL ? WALK_SEQUENCE : range_size(hard);
	return 2 * ports < PUNCH_PROBES_MAX ? 2 * ports : PUNCH_PROBES_MAX;
}

// Further each second time: many flows of others, or a long way between us.
static unsigned walk_probes(unsigned number)
{
	unsigned doubled = (number - 1) / 2;
	return (unsigned)WALK_PROBES << (doubled < WALK_DOUBLED ? doubled : WALK_DOUBLED);
}

// The side that has the sockets in BIRTHDAY. Where both seem to have one port and nothing helps,
// one of them has another one for the peer that relays have not seen: each in turn.
static bool has_sockets(const struct punch *punch, unsigned number)
{
	if (kind_of(&punch->peer.behaviour) != KIND_EASY)
		return false;
	return kind_of(&punch->own.behaviour) != KIND_EASY ||
	       punch->config.leading == (number / 2 % 2 == 0);
}

struct punch_plan punch_plan_make(
	const struct punch *punch, enum punch_method method, unsigned number)
{
	const struct behaviour *own = &punch->own.behaviour, *peer = &punch->peer.behaviour;
	bool quiet = number % 2 == 0, sequential = kind_of(own) == KIND_SEQUENTIAL;
	struct punch_plan plan = {.method = method, .quiet = quiet};
	// One port for all is open already.
	plan.fresh = quiet && kind_of(own) == KIND_EASY;
	plan.opens = quiet && kind_of(own) != KIND_EASY;
	plan.waits = quiet && kind_of(peer) != KIND_EASY;
	switch (method) {
	case PUNCH_WALK:
		plan.scouts = sequential;
		plan.probes = walk_probes(number);
		plan.peer_probes = quiet ? plan.probes : 0;
		plan.pause_ms = WALK_PAUSE_MS;
		if (kind_of(peer) == KIND_EASY) {
			// One opens our NAT; the others are for what gets lost.
			plan.probes = WALK_REPEATED;
			plan.pause_ms = WALK_REPEATED_MS;
		}
		break;
	case PUNCH_FRESH_PORT:
		plan.opens = plan.waits = false; // it has its own way
		plan.fresh = true;
		plan.probes = FRESH_PROBES;
		plan.pause_ms = FRESH_PAUSE_MS;
		break;
	case PUNCH_BIRTHDAY:
		plan.opens = has_sockets(punch, number);
		plan.waits = !plan.opens;
		plan.fresh = quiet && plan.waits;
		plan.scouts = sequential;
		plan.probes = plan.opens ? birthday_sockets(own) : birthday_probes(peer);
		plan.peer_probes = plan.opens ? birthday_probes(own) : 0;
		break;
	case PUNCH_BLOCKS:
		plan.scouts = sequential;
		plan.probes = blocks_sure(own, peer);
		plan.peer_probes = blocks_sure(peer, own);
		// One of both is enough, and who has a sequence sends few.
		plan.waits &= plan.probes <= plan.peer_probes;
		break;
	default:
		break;
	}
	return plan;
}

// ---- where ----

static uint32_t common_divisor(uint32_t a, uint32_t b)
{
	while (b != 0) {
		uint32_t rest = a % b;
		a = b;
		b = rest;
	}
	return a;
}

// All ports of a range, each once, in an order that nobody else has.
static struct punch_aim aim_range(struct punch *punch, uint32_t low, uint32_t count)
{
	struct punch_aim aim = {.low = (uint16_t)low, .apart = 1, .count = count};
	aim.start = punch_random_below(punch, count);
	do
		aim.step = 1 + punch_random_below(punch, count);
	while (common_divisor(aim.step, count) != 1);
	return aim;
}

// The ports of a sequence behind `last`: every `each`-th step, the first one a step further.
static struct punch_aim aim_sequence(const struct behaviour *b, uint16_t last, int each)
{
	struct punch_aim aim = {
		.low = range_known(b) ? b->low : ALL_LOW, .apart = 1, .count = range_size(b)};
	int64_t count = aim.count, first = (int64_t)last - aim.low + b->step;
	int64_t step = (int64_t)b->step * each;
	aim.start = (uint32_t)((first % count + count) % count);
	aim.step = (uint32_t)((step % count + count) % count);
	return aim;
}

// Those that a sequence will come to soon, in any order; up to the end of its range.
static struct punch_aim aim_window(
	struct punch *punch, const struct behaviour *b, uint16_t last, uint32_t steps)
{
	int32_t lowest = range_known(b) ? b->low : ALL_LOW;
	int32_t highest = range_known(b) ? b->high : ALL_HIGH;
	int32_t apart = b->step < 0 ? -b->step : b->step, next = last + b->step;
	if (next > highest || next < lowest)
		next = b->step > 0 ? lowest : highest;
	uint32_t room = (uint32_t)((b->step > 0 ? highest - next : next - lowest) / apart) + 1;
	steps = steps < room ? steps : room;
	int32_t low = b->step > 0 ? next : next - (int32_t)(steps - 1) * apart;
	struct punch_aim aim = aim_range(punch, (uint32_t)low, steps);
	aim.apart = (uint16_t)apart;
	return aim;
}

static struct punch_aim aim_all(struct punch *punch, const struct behaviour *b)
{
	return aim_range(punch, range_known(b) ? b->low : ALL_LOW, range_size(b));
}

// The one port of the peer's, unless it has taken another one for this round.
static struct punch_aim aim_one(const struct behaviour *b, uint16_t fresh)
{
	return (struct punch_aim){
		.low = fresh != 0 ? fresh : b->mapped.port, .apart = 1, .count = 1};
}

struct punch_aim punch_plan_aim(struct punch *punch, const struct punch_round *round)
{
	const struct behaviour *peer = &punch->peer.behaviour;
	enum kind kind = kind_of(peer);
	switch (round->plan.method) {
	case PUNCH_FRESH_PORT:
		return aim_one(peer, round->peer_port);
	case PUNCH_WALK:
		if (kind == KIND_EASY)
			return aim_one(peer, round->peer_port);
		// The one who leads takes each port, the other one each second: whatever flows of
		// others take ports between, the two come past each other by single steps and must
		// meet. Where one has the same port for all of ours there is nobody to come past,
		// so each port.
		return aim_sequence(peer, round->peer_port,
			punch->config.leading || !port_dependent(&punch->own.behaviour) ||
					!port_dependent(peer)
				? 1
				: 2);
	case PUNCH_BIRTHDAY:
		if (round->plan.opens)
			return aim_one(peer, round->peer_port);
		if (kind == KIND_SEQUENTIAL)
			return aim_window(punch, peer, round->peer_port, WALK_SEQUENCE);
		return aim_all(punch, peer);
	default:
		if (kind == KIND_SEQUENTIAL)
			return aim_window(punch, peer, round->peer_port,
				SEQUENCE_PROBES * PERCENT_WIDER / 100);
		return aim_all(punch, peer);
	}
}

uint16_t punch_aim_port(const struct punch_aim *aim, uint32_t turn)
{
	uint64_t which = (aim->start + (uint64_t)turn * aim->step) % aim->count;
	return (uint16_t)(aim->low + which * aim->apart);
}
