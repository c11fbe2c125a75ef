// SPDX-License-Identifier: BSD-3-Clause
// Sends and takes frames, and chooses who is heard. A narrow receiver takes only some members. It
// learns of other speakers from their frames, because each names the loudest that its sender hears.
#include "endpoint/group/private.h"

enum {
	FRESH_MS = 1000, // a loudness counts so long
	ONSET_MS = 300,  // a new speaker sends so long, however loud the others are
	QUIET_MS = 400,  // between frames without voice
	HOLD_MS = 2000,  // a narrow receiver keeps a speaker at least so long
	DIFFERS_MS = 5000,
	JOINING_MS = 30000,
	MISSED_MAX = 5,
	LOST_MS = 3000, // without any datagram
};

// Counts answers and not time, so that an outage of our own link makes no member look dead.
void speakers_measured(struct group *g)
{
	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m))
		m->missed += g->want >> m->seat & 1;
}

unsigned speakers_alive(const struct group *g)
{
	unsigned count = 0;

	for (const struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m))
		count += m->audible && m->missed < MISSED_MAX;
	return count;
}

bool speakers_speaks(const struct group *g, const struct member *m)
{
	return m->audible && m->loudness >= GROUP_SPEAKING && g->now < m->heard_at + FRESH_MS;
}

bool speakers_is_muted(const struct group *g, const struct member *m)
{
	return m->audible && m->muted && g->now < m->heard_at + LOST_MS;
}

bool speakers_is_lost(const struct group *g, const struct member *m)
{
	return m->audible && (m->missed >= MISSED_MAX || g->now >= g->layers.arrived_at + LOST_MS);
}

// Writes the seats of the loudest speakers, with our own.
static void rank(const struct group *g, uint8_t out[static GROUP_SPEAKERS])
{
	unsigned loudness[ROOM_MEMBERS] = {0};

	loudness[g->seat] = g->loudness;
	for (const struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m))
		if (speakers_speaks(g, m))
			loudness[m->seat] = m->loudness;
	for (unsigned place = 0; place < GROUP_SPEAKERS; place++) {
		unsigned best = 0;
		for (unsigned seat = 1; seat < ROOM_MEMBERS; seat++)
			best = loudness[seat] > loudness[best] ? seat : best;
		out[place] = loudness[best] >= GROUP_SPEAKING ? (uint8_t)best : GROUP_NOBODY;
		loudness[best] = 0;
	}
}

// ---- sending ----

static void send_frame(struct group *g, unsigned served, const uint8_t *voice, size_t size)
{
	uint8_t frame[ROOM_PAYLOAD_MAX] = {ROOM_FIRST, (uint8_t)served, (uint8_t)g->seat};
	uint8_t plain[ROOM_PAYLOAD_MAX - SENDER_OVERHEAD], loudest[GROUP_SPEAKERS];

	if (g->number == UINT32_MAX)
		return;
	rank(g, loudest);
	const size_t plain_size = group_frame_build(plain, sizeof(plain),
		(struct group_frame){
			.loudness = (uint8_t)g->loudness,
			.narrow = layers_senders(&g->layers) < group_others(g),
			.loudest = loudest,
			.roster = listeners_check(&g->listeners, g->number),
			.voice = voice,
			.voice_size = size,
		});
	const size_t sealed = sender_key_seal(&g->key, g->number++, plain, plain_size, frame);
	sodium_memzero(plain, plain_size);
	g->frame_at = g->now;
	if (sealed > 0)
		g->output.send(g->output.context, frame, sealed);
}

void group_voice(struct group *g, unsigned layer, const uint8_t *payload, size_t size)
{
	if (g->sending >> layer & 1)
		send_frame(g, layers_served(g->sending, layer), payload, size);
}

static bool has_floor(const struct group *g)
{
	uint8_t loudest[GROUP_SPEAKERS];

	// Silence shows the relay who speaks, and the relay can invent seats. So seats do not
	// count.
	if (speakers_alive(g) < GROUP_SMALL)
		return true;
	if (g->loudness < GROUP_SPEAKING)
		return false;
	rank(g, loudest);
	return g->now < g->quiet_at + ONSET_MS ||
	       memchr(loudest, (int)g->seat, sizeof(loudest)) != NULL;
}

static bool has_listener(const struct group *g)
{
	for (const struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m))
		if (m->standing == GROUP_IN)
			return true;
	return false;
}

void speakers_tick(struct group *g)
{
	if (g->sending == 0 && g->now >= g->frame_at + QUIET_MS && has_listener(g))
		send_frame(g, ROOM_ALL_LAYERS, NULL, 0);
}

unsigned group_speak(struct group *g, unsigned loudness)
{
	// Falls by 1 dB a frame, which bridges the pauses between words.
	g->loudness =
		loudness >= g->loudness || loudness == GROUP_MUTED ? loudness : g->loudness - 1;
	if (g->loudness < GROUP_SPEAKING)
		g->quiet_at = g->now;
	g->sending = has_listener(g) && has_floor(g) ? layers_to_send(&g->layers, g->taken) : 0;
	return g->sending;
}

// ---- receiving ----

static void compare_rosters(struct group *g, struct member *m, bool are_equal)
{
	// Rosters differ for a while if one member joins after the other.
	const unsigned patience_ms = g->now < g->admitted_at + DIFFERS_MS ? JOINING_MS : DIFFERS_MS;

	if (are_equal)
		m->differs = false;
	if (are_equal || g->now >= m->heard_at + DIFFERS_MS) {
		m->differs_since = g->now;
	} else if (!m->differs && g->now >= m->differs_since + patience_ms) {
		m->differs = true;
		group_emit(g, m, GROUP_DIFFERS);
	}
}

void speakers_frame(
	struct group *g, struct member *m, uint32_t number, const struct group_frame *frame)
{
	compare_rosters(g, m, frame->roster == listeners_check(&g->listeners, number));
	m->heard_at = g->now;
	m->missed = 0;
	m->muted = frame->loudness == GROUP_MUTED;
	m->loudness = frame->loudness;
	m->narrow = frame->narrow;
	if (!frame->narrow) {
		memcpy(g->hint, frame->loudest, GROUP_SPEAKERS);
		g->hint_at = g->now;
	}
	if (frame->voice_size > 0)
		g->output.voice(g->output.context, m->seat, frame->voice, frame->voice_size);
}

// Returns a member's claim to a place in a narrow downlink. Lower is better.
static uint64_t claim_of(const struct group *g, const struct member *m)
{
	enum { HELD, RANKED, SPEAKS = RANKED + GROUP_SPEAKERS, INFORMS, OTHER };
	const uint8_t *ranked = memchr(g->hint, (int)m->seat, GROUP_SPEAKERS);
	const bool taken = g->want >> m->seat & 1, speaks = taken && speakers_speaks(g, m);

	if (speaks && g->now < m->chosen_at + HOLD_MS)
		return HELD;
	if (ranked != NULL && g->now < g->hint_at + FRESH_MS)
		return RANKED + (uint64_t)(ranked - g->hint);
	if (speaks)
		return SPEAKS;
	if (taken && g->now < m->chosen_at + FRESH_MS)
		return INFORMS;
	if (taken && !m->narrow && g->now < m->heard_at + FRESH_MS)
		return INFORMS;
	return OTHER + m->chosen_at; // the others take turns
}

uint32_t speakers_choose(const struct group *g)
{
	const uint32_t audible = group_status(g).audible;
	const unsigned places = layers_senders(&g->layers);
	uint32_t want = 0;

	if ((unsigned)__builtin_popcount(audible) <= places)
		return audible;
	for (unsigned place = 0; place < places; place++) {
		uint64_t best = UINT64_MAX;
		unsigned seat = 0;
		for (const struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m)) {
			if (((audible & ~want) >> m->seat & 1) && claim_of(g, m) < best) {
				best = claim_of(g, m);
				seat = m->seat;
			}
		}
		want |= 1u << seat;
	}
	return want;
}
