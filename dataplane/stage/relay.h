// SPDX-License-Identifier: BSD-3-Clause
// What the relaying stages share: admitting a datagram to its way (hop limit, next hop, MTU) while
// it is still as received, and sending it once its payload is in place.
#pragma once

#include "dataplane/stage/datagram.h"
#include "dataplane/stage/transmit.h"

struct relay_path {
	struct datagram packet;
	struct hop_cache cache;
	uint8_t ours; // the destination is an address of this machine: PEER_*
	bool routed;  // relay_admit: view is known
	// Made here because of an ICMP error: its own hop limit says nothing, and there is no ICMP
	// about ICMP (RFC 1122 3.2.2).
	bool begins_here;
	uint16_t payload_offset; // of the application's bytes in the frame as received
	uint16_t payload_length; // UDP payload that goes out, headers of TURN included
	struct next_hop_view view;
};

// What a stage counts of a burst, added to the worker's counters at its end.
struct relay_tally {
	uint64_t packets, bytes; // relayed the usual way; application bytes
};

static inline void relay_count(struct worker *worker, const struct relay_tally *tally,
	enum stats_event packets, enum stats_event bytes)
{
	worker->stats.event[packets] += tally->packets;
	worker->stats.event[bytes] += tally->bytes;
	worker->stats.event[EVENT_checksum_incremental] += tally->packets;
}

// A hash of the outgoing 5-tuple: equal-cost choice and IPv6 flow label (RFC 6437 section 3; the
// label is never copied, RFC 8656 section 13.2, and under a random key tells nothing).
static inline uint32_t relay_flow(const struct mappings *m, const uint8_t source[static 16],
	const uint8_t destination[static 16], unsigned source_port, unsigned destination_port)
{
	// The ports share a block with the source. That is a listen address, so no sender can
	// choose it to make two flows collide.
	uint32_t __attribute__((vector_size(16))) own,
		ports = {__builtin_bswap32(source_port << 16 | destination_port)};
	uint64_t words[4];
	memcpy(&own, source, 16);
	own ^= ports;
	memcpy(words, &own, 16);
	memcpy(words + 2, destination, 16);
	return (uint32_t)keyed_hash(&m->label_key, words, 4);
}

// Returns what chooses a datagram's next hop among equal ones. Its low 20 bits are IPv6's flow
// label.
static inline uint32_t relay_packet_flow(const struct mappings *m, const struct datagram *packet)
{
	if (packet->family == NET_IPV6)
		return relay_flow(m, packet->source, packet->destination, packet->source_port,
			packet->destination_port);
	// The addresses count too, because trunks and many devices use one fixed port.
	const uint64_t golden = 0x9E3779B97F4A7C15u;
	uint64_t mixed =
		(checksum_sum4(packet->source) << 32 | checksum_sum4(packet->destination)) * golden;
	mixed ^= mixed >> 32 ^ ((uint32_t)packet->source_port << 16 | packet->destination_port);
	return (uint32_t)(mixed * golden >> 32);
}

// The next IPv4 identification of this worker. RFC 6864: unique per address pair while fragments
// live. An odd multiple of a counter visits all 65536 values before one comes back, and does not
// show how much is relayed as a counter would.
static inline uint16_t relay_identification(struct mappings *m)
{
	return (uint16_t)(++m->ipv4_identification * 0x9E37u);
}

// Draws 128 bits that cannot be guessed, as for a transaction id.
static inline void relay_unguessable(struct mappings *m, uint64_t bits[static 2])
{
	cookie_mac_draw(&m->transaction_key, ++m->transactions, bits);
}

// For what must not be guessed and need not be unique.
static inline uint32_t relay_random(struct mappings *m)
{
	uint64_t bits[2];
	relay_unguessable(m, bits);
	return (uint32_t)bits[0];
}

// Fills identification, flow label and next hop. False: the packet is gone, dropped and
// counted; where RFC 8656 section 13 asks for it the sender gets an ICMP error (budgeted).
bool relay_admit(struct pass *pass, unsigned at, struct relay_path *path);

// The outgoing UDP payload lies at payload_offset of the mbuf's data; headers are put before it,
// and it goes out, or around to ourselves, or waits for its neighbour. checksum: as datagram_wrap.
void relay_send(
	struct pass *pass, struct rte_mbuf *mbuf, const struct relay_path *path, uint32_t checksum);

// What the checksum of a rewritten datagram comes from, counted. True: the received one is whole
// and stays, but for what changes (relay_checksum_update). False: *instead, as datagram_wrap takes
// it: none, where the sender asked for none and the outgoing family allows it (RFC 8200 8.1), or
// all of it anew, where a local stack has left it to its card.
static inline bool relay_checksum_whole(struct worker *worker, const uint8_t *frame,
	const struct headers *h, unsigned family, uint16_t *received, uint32_t *instead)
{
	enum datagram_checksum kind = datagram_checksum_kind(frame, h, received);
	*instead = kind == DATAGRAM_PARTIAL || family == NET_IPV6 ? DATAGRAM_COMPUTE : 0;
	if (kind == DATAGRAM_PARTIAL)
		worker->stats.event[EVENT_checksum_completed]++;
	else if (kind == DATAGRAM_WHOLE)
		worker->stats.event[EVENT_checksum_incremental]++;
	return kind == DATAGRAM_WHOLE;
}

// RFC 1624, of the checksum itself instead of its complement: HC' = HC + m - m'. So the result is
// never 0, which would say that there is none (RFC 768). received: not 0. goes, comes: sums of what
// is no longer under the checksum, and of what is now.
static inline uint32_t relay_checksum_update(uint16_t received, uint64_t goes, uint64_t comes)
{
	// A multiple of 65535 above any sum of a packet: taking from it is one's complement.
	const uint64_t zero = 0xFFFFull << 32;
	return checksum_fold(received + goes + (zero - comes));
}

// Drops ChannelData that no live channel takes, by the right reason.
void relay_no_channel(struct pass *pass, unsigned at);

// Returns the checksum for relay_send. goes, comes: sums of what differs from the received
// datagram.
static inline uint32_t relay_checksum(
	const struct pass *pass, unsigned at, unsigned family, uint64_t goes, uint64_t comes)
{
	uint16_t received;
	uint32_t instead;
	if (!relay_checksum_whole(pass->burst.worker, pass_frame(pass, at),
		    &pass->burst.headers[at], family, &received, &instead))
		return instead;
	return relay_checksum_update(received, goes, comes);
}

// Sums what a rewrite changes in pseudo-header and UDP header. ports: their sum. length: of the
// payload.
static inline __attribute__((always_inline)) uint64_t relay_side_sum(const uint8_t *source,
	const uint8_t *destination, unsigned family, unsigned ports, unsigned length)
{
	// Modulo 65535, a shift by 8 bits swaps the bytes.
	const uint64_t numbers = (ports + 2 * length) << 8;
	return numbers + (family == NET_IPV4
					 ? checksum_sum4(source) + checksum_sum4(destination)
					 : checksum_sum16(source) + checksum_sum16(destination));
}

// Does the same for a received datagram.
static inline __attribute__((always_inline)) uint64_t relay_received_sum(const struct headers *h)
{
	return relay_side_sum(h->source, h->destination, h->family,
		(unsigned)h->source_port + h->destination_port, h->payload_length);
}
