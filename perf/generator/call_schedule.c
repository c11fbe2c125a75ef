// SPDX-License-Identifier: BSD-3-Clause
// See call_schedule.h.
#include "perf/generator/call_schedule.h"

#include "perf/generator/fail.h"
#include "perf/relayload/mix.h"

#include <stdlib.h>

enum {
	VOICE = 172, // 20 ms of G.711 with its RTP header
	VOICE_RATE = 50,
	FRAME_RATE = 30,
};

// Adds a packet at one of `beats` equal intervals. phase: a share of an interval, times 2^32.
static void add(struct call_schedule *schedule, struct call_packet packet, unsigned beat,
	unsigned beats, uint32_t phase)
{
	const uint64_t interval = CALL_SCHEDULE_NS / beats;
	packet.at_ns = (uint32_t)(beat * interval + (phase * interval >> 32));
	schedule->packets[schedule->count++] = packet;
}

static void add_browser(struct call_schedule *schedule, unsigned call, uint32_t phase)
{
	const struct mix_call kind = mix_call(&MIX_BROWSERS, call);
	const bool firefox = kind.firefox[0];
	const unsigned voice = mix_rate(firefox, false), all = mix_rate(firefox, kind.video);
	unsigned video = 0;
	while (voice + video < all && mix_size(firefox, voice + video) >= MIX_VIDEO_MIN)
		video++;
	// Odd factors give each stream a phase of its own.
	for (unsigned i = 0; i < all; i++) {
		const struct call_packet packet = {.call = call, .length = mix_size(firefox, i)};
		if (i < voice)
			add(schedule, packet, i, voice, phase);
		else if (i < voice + video)
			add(schedule, packet, (i - voice) * FRAME_RATE / video, FRAME_RATE,
				phase * 7);
		else
			add(schedule, packet, i - voice - video, all - voice - video, phase * 13);
	}
}

static int compare(const void *first, const void *second)
{
	const struct call_packet *a = first, *b = second;
	return (a->at_ns > b->at_ns) - (a->at_ns < b->at_ns);
}

struct call_schedule call_schedule_make(unsigned calls, bool is_mix)
{
	struct call_schedule schedule = {
		.packets = take((size_t)calls * MIX_RATE_MAX, sizeof(struct call_packet))};
	for (unsigned call = 0; call < calls; call++) {
		const uint32_t phase = (uint32_t)(((uint64_t)call << 32) / calls);
		if (is_mix)
			add_browser(&schedule, call, phase);
		for (unsigned i = 0; !is_mix && i < VOICE_RATE; i++)
			add(&schedule, (struct call_packet){.call = call, .length = VOICE}, i,
				VOICE_RATE, phase);
	}
	qsort(schedule.packets, schedule.count, sizeof(*schedule.packets), compare);
	return schedule;
}
