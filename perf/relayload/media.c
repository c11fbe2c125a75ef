// SPDX-License-Identifier: BSD-3-Clause
// Sends the packets of calls as browsers frame them, and counts those that arrive.
#include "lib/wire/channel_data.h"
#include "lib/wire/headers.h"
#include "perf/relayload/private.h"

// What Ethernet needs beside a frame's header: preamble, checksum and the gap to the next frame.
enum { ETHERNET_OVERHEAD = 8 + 4 + 12 };

// Bytes of UDP's header, of TCP's with time stamps, and of that and a record of TLS 1.3.
static const unsigned transport_bytes[] = {
	[MIX_UDP] = HEADERS_UDP_LENGTH, [MIX_TCP] = 32, [MIX_TLS] = 32 + 22};

// Returns the next number of xorshift64*.
static uint64_t draw(struct engine *engine)
{
	engine->random ^= engine->random >> 12;
	engine->random ^= engine->random << 25;
	engine->random ^= engine->random >> 27;
	return engine->random * 0x2545F4914F6CDD1D;
}

// Sends a datagram, and returns the bytes that it takes on the wire.
static size_t send_datagram(struct engine *engine, unsigned end, const struct net_endpoint *to,
	const uint8_t *data, size_t length)
{
	const bool ipv6 = to->address.family == NET_IPV6;
	end_write(engine, end, to, data, length);
	return length + transport_bytes[end_transport(engine, end)] +
	       (ipv6 ? HEADERS_IPV6_LENGTH : HEADERS_IPV4_LENGTH) +
	       (engine->plan->tagged[ipv6] ? HEADERS_VLAN_LENGTH : 0) + HEADERS_ETHERNET_LENGTH +
	       ETHERNET_OVERHEAD;
}

static size_t send_indication(struct engine *engine, unsigned end, const struct net_endpoint *peer,
	const uint8_t *payload, size_t length)
{
	const uint64_t transaction[2] = {draw(engine), draw(engine)};
	uint8_t datagram[DATAGRAM_MAX];
	struct stun_builder b = stun_begin(datagram, sizeof(datagram), STUN_SEND, STUN_INDICATION,
		(const uint8_t *)transaction);
	stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, peer);
	stun_add(&b, STUN_DATA_ATTRIBUTE, payload, length);
	stun_add_fingerprint(&b);
	return send_datagram(engine, end, end_server(engine, end), datagram, stun_finish(&b));
}

static size_t send_stamped(struct engine *engine, unsigned end, struct stamp stamp)
{
	static thread_local uint8_t datagram[CHANNEL_DATA_HEADER_LENGTH + MIX_PAYLOAD_MAX];
	uint8_t *payload = datagram + CHANNEL_DATA_HEADER_LENGTH;
	const struct call *call = &engine->calls[end / 2];
	const unsigned other = 1 - end % 2;
	stamp.rtp[0] = 0x80;
	stamp.tag = call->tag[other];
	memcpy(payload, &stamp, sizeof(stamp));
	if (!end_is_client(engine, end))
		return send_datagram(engine, end, &call->address[other], payload, stamp.length);
	if (call->kind.firefox[end % 2])
		return send_indication(engine, end, &call->address[other], payload, stamp.length);
	channel_data_write_header(datagram, CALL_CHANNEL, stamp.length);
	return send_datagram(engine, end, end_server(engine, end), datagram,
		CHANNEL_DATA_HEADER_LENGTH + (size_t)stamp.length);
}

void media_send_probe(struct engine *engine, unsigned end)
{
	send_stamped(engine, end, (struct stamp){.probe = true, .length = sizeof(struct stamp)});
}

static uint64_t *awaited_word(const struct engine *engine, uint64_t number)
{
	return &engine->awaited[number % AWAITED_BITS / 64];
}

static void send_packet(struct engine *engine, unsigned end, uint16_t length, uint64_t now)
{
	struct call *call = &engine->calls[end / 2];
	call->in_flight++;
	const uint64_t number = engine->trial.sent++;
	*awaited_word(engine, number) |= UINT64_C(1) << number % 64;
	engine->trial.bytes += length;
	engine->trial.wire_bytes += send_stamped(engine, end,
		(struct stamp){.trial = engine->trial_number,
			.length = length,
			.time = now,
			.number = number});
}

// A fixed order would let the server's caches predict the next call. Rejection sampling gives each
// end its share of the packets. The packets of a video frame follow each other only where that
// matters, which is in a call with a connection.
unsigned media_send(struct engine *engine, uint64_t now)
{
	for (;;) {
		const uint64_t random = draw(engine);
		const unsigned end = (unsigned)((random >> 32) * 2 * engine->wanted >> 32);
		const unsigned packet = (unsigned)(random >> 16 & 0xFFFF) % MIX_RATE_MAX;
		if (packet >= engine->rates[end])
			continue;
		const struct mix_call *kind = &engine->calls[end / 2].kind;
		const uint16_t length = mix_size(kind->firefox[end % 2], packet);
		const bool is_frame = (kind->by[0] != MIX_UDP || kind->by[1] != MIX_UDP) &&
				      length >= MIX_VIDEO_MIN;
		const unsigned count = is_frame ? MIX_FRAME_PACKETS : 1;
		if (is_frame && (random & 0xFFFF) % MIX_FRAME_PACKETS != 0)
			continue;
		for (unsigned i = 0; i < count; i++)
			send_packet(engine, end, length, now);
		return count;
	}
}

static void count_arrival(
	struct engine *engine, struct call *call, const struct stamp *stamp, uint64_t now)
{
	struct engine_trial *trial = &engine->trial;
	uint64_t *word = awaited_word(engine, stamp->number);
	const uint64_t bit = UINT64_C(1) << stamp->number % 64;
	if (stamp->number >= trial->sent || trial->sent - stamp->number > AWAITED_BITS)
		return;
	if (!(*word & bit)) {
		trial->duplicates++;
	} else if (call->in_flight) {
		*word &= ~bit;
		call->in_flight--;
		trial->received++;
		histogram_add(&trial->latency, now - stamp->time);
	}
}

bool media_take(
	struct engine *engine, unsigned end, const uint8_t *payload, size_t length, uint64_t now)
{
	struct call *call = &engine->calls[end / 2];
	struct stamp stamp;
	if (length < sizeof(stamp))
		return false;
	memcpy(&stamp, payload, sizeof(stamp));
	if (stamp.tag != call->tag[end % 2] || stamp.length != length)
		return false;
	if (!stamp.probe && stamp.trial == engine->trial_number)
		count_arrival(engine, call, &stamp, now);
	return stamp.probe;
}
