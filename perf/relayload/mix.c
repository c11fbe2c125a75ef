// SPDX-License-Identifier: BSD-3-Clause
// The rates and sizes are the output of perf/relayload/browser_shapes.py for Chromium 156 and
// Firefox ESR 153.
#include "perf/relayload/mix.h"

enum { VOICE, VIDEO, CONTROL, STREAMS, SIZES = 4 };

// Chromium's, then Firefox's. CONTROL is RTCP and ICE. Most of it is feedback on video, so only
// video calls send it.
static const struct stream {
	unsigned rate;         // packets/s
	uint16_t sizes[SIZES]; // the middle of each quarter of the distribution
} streams[2][STREAMS] = {
	{{50, {41, 110, 119, 121}}, {172, {1075, 1097, 1108, 1130}}, {23, {42, 54, 58, 70}}},
	{{49, {201, 201, 201, 201}}, {124, {1098, 1115, 1137, 1157}}, {24, {44, 48, 60, 100}}},
};

// Tells if a number belongs to a share. `step` is the fraction of a prime's square root, times
// 2^32. Multiples of such steps spread evenly, and independently of each other (Weyl).
static bool in_share(uint32_t number, uint32_t step, unsigned percent)
{
	return (uint64_t)((number + 1) * step) * 100 >> 32 < percent;
}

static enum mix_transport transport_of(const struct mix *mix, uint32_t number, uint32_t step)
{
	if (in_share(number, step, mix->tls))
		return MIX_TLS;
	return in_share(number, step, mix->tls + mix->tcp) ? MIX_TCP : MIX_UDP;
}

struct mix_call mix_call(const struct mix *mix, unsigned number)
{
	const bool paired = in_share(number, 0xBB67AE85, mix->paired);
	return (struct mix_call){.video = in_share(number, 0x6A09E667, mix->video),
		.paired = paired,
		.ipv6 = in_share(number, 0x3C6EF372, mix->ipv6),
		.firefox = {in_share(number, 0xA54FF53A, mix->indications),
			in_share(number, 0x510E527F, mix->indications)},
		.by = {transport_of(mix, number, 0x9B05688C),
			paired ? transport_of(mix, number, 0x1F83D9AB) : MIX_UDP}};
}

unsigned mix_rate(bool firefox, bool video)
{
	const struct stream *its = streams[firefox];
	return its[VOICE].rate + (video ? its[VIDEO].rate + its[CONTROL].rate : 0);
}

uint16_t mix_size(bool firefox, unsigned packet)
{
	const struct stream *stream = streams[firefox];
	for (; packet >= stream->rate; stream++)
		packet -= stream->rate;
	return stream->sizes[packet % SIZES];
}
