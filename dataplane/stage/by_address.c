// SPDX-License-Identifier: BSD-3-Clause
// Data by address (docs/protocol/native.md, first byte 5): from anybody who has shown to receive at
// its source, to all devices that hold a lease of the address. Nothing is kept of either: the
// cookie is checked by computing it again. A burst goes in passes, so that its hashes overlap, and
// its cache misses. Owner worker.
#include "dataplane/stage/native_answer.h"
#include "dataplane/stage/native_punt.h"
#include "dataplane/stage/relay_usual.h"
#include "dataplane/table/byte_budget.h"
#include "dataplane/table/fetch.h"
#include "dataplane/table/guard_budgets.h"
#include "dataplane/table/leases_burst.h"
#include "dataplane/table/own_addresses.h"
#include "lib/wire/far_data.h"

// ---- to one device ----
//
// The address keeps its place in the buffer: of what stands before it, 16 bytes, 12 go (an even
// number, RFC 1071 2(B)), and 4 are written. The cookie does not travel: it is its sender's alone.

enum {
	SHORTER = NATIVE_BY_ADDRESS_HEADER - NATIVE_DELIVERED_HEADER,
	BEFORE_ADDRESS = NATIVE_BY_ADDRESS_ADDRESS,
};
static_assert(BEFORE_ADDRESS - SHORTER == NATIVE_DELIVERED_ADDRESS, "the address stays");

// What the delivered header begins with, as stored. payload: as received.
static inline uint32_t delivered_word(const uint8_t *payload)
{
	return NATIVE_FIRST_ADDRESS | (uint32_t)(NATIVE_VERSION | NATIVE_DELIVERED) << 8 |
	       (uint32_t)(payload[2] - 1) << 16;
}

// Where a device is, and where it talks to.
struct target {
	const uint8_t *client;
	uint16_t client_port;
	uint8_t server;
};

static inline const uint8_t *listen_address(const struct worker *worker, unsigned server)
{
	return worker->addresses->listen[server & SERVER_INDEX_MASK].bytes;
}

static inline uint64_t word_at(const uint8_t *p)
{
	uint64_t word;
	memcpy(&word, p, sizeof(word));
	return word;
}

// Sum of what goes under the checksum: both addresses, which are neighbours in the packet, ports,
// and what stands before the address. The datagram gets shorter, and its length is there twice.
static inline __attribute__((always_inline)) uint64_t goes_sum(
	const uint8_t *frame, const struct headers *h, unsigned family)
{
	const uint8_t *payload = frame + h->payload_offset;
	uint64_t words = checksum_add(word_at(payload), word_at(payload + 8));
	uint64_t sum = checksum_sum4(frame + h->l4_offset) + 2u * datagram_be16(SHORTER);
	if (family == NET_IPV4)
		words = checksum_add(words, word_at(h->source));
	else
		sum += checksum_sum16(h->source) + checksum_sum16(h->destination);
	return sum + (uint32_t)words + (words >> 32);
}
static_assert(BEFORE_ADDRESS == 16, "two words");

// Of what comes.
static inline __attribute__((always_inline)) uint64_t comes_sum(const struct worker *worker,
	const uint8_t *frame, const struct headers *h, const struct target *to, unsigned family)
{
	const uint8_t *source = listen_address(worker, to->server);
	const uint64_t sum = datagram_be16(own_server_port(worker->addresses, to->server)) +
			     (uint64_t)datagram_be16(to->client_port) +
			     delivered_word(frame + h->payload_offset);
	return family == NET_IPV4 ? sum + checksum_sum4(source) + checksum_sum4(to->client)
				  : sum + checksum_sum16(source) + checksum_sum16(to->client);
}

// Sends a packet to a device whose next hop is known. plain: the packet is plain IPv4, from: its
// family, to: the device's; all three are constants. False: nothing has changed.
static inline __attribute__((always_inline)) bool deliver_usual(struct pass *pass, unsigned at,
	const struct headers *h, const struct lease_line *line, bool plain, unsigned from,
	unsigned to)
{
	const struct worker *worker = pass->burst.worker;
	uint8_t *frame = pass_frame(pass, at), *payload = frame + h->payload_offset;
	const struct target target = {
		.client = (const uint8_t *)line->client,
		.client_port = (uint16_t)line->way,
		.server = (uint8_t)(line->way >> 16),
	};
	const uint32_t word = delivered_word(payload);
	uint64_t difference = goes_sum(frame, h, from) - comes_sum(worker, frame, h, &target, to);
	// Without this, gcc adds only after the next hop's checks, and spills all terms.
	__asm__ volatile("" : "+r"(difference));
	const struct relay_usual u = {
		.source = listen_address(worker, target.server),
		.destination = target.client,
		.source_port = own_server_port(worker->addresses, target.server),
		.destination_port = target.client_port,
		.hop = (uint16_t)(line->way >> 32),
		.epoch = line->hop_epoch,
		.offset = h->payload_offset + (unsigned)SHORTER,
		.length = h->payload_length - (unsigned)SHORTER,
		.goes = difference, // may wrap; relay_checksum_update adds a larger number
	};
	if (!(plain ? relay_usual_plain(pass, at, payload, &u) : relay_usual(pass, at, to, &u)))
		return false;
	relay_store32(payload + SHORTER, word);
	return true;
}

// Does the same for all but plain IPv4 to IPv4. noinline: that case has the loop for itself.
static __attribute__((noinline)) bool deliver_other(
	struct pass *pass, unsigned at, const struct lease_line *line)
{
	const struct headers *h = &pass->burst.headers[at];
	const bool to_ipv4 = (uint8_t)(line->way >> 24) == NET_IPV4;
	if (h->family == NET_IPV4)
		return to_ipv4 ? deliver_usual(pass, at, h, line, false, NET_IPV4, NET_IPV4)
			       : deliver_usual(pass, at, h, line, false, NET_IPV4, NET_IPV6);
	return to_ipv4 ? deliver_usual(pass, at, h, line, false, NET_IPV6, NET_IPV4)
		       : deliver_usual(pass, at, h, line, false, NET_IPV6, NET_IPV6);
}

static uint32_t outgoing_checksum(struct worker *worker, const struct headers *h,
	const uint8_t *frame, const struct lease_view *device)
{
	const struct target to = {device->client, device->client_port, device->server};
	uint16_t received;
	uint32_t instead;
	if (!relay_checksum_whole(worker, frame, h, device->family, &received, &instead))
		return instead;
	return relay_checksum_update(received, goes_sum(frame, h, h->family),
		comes_sum(worker, frame, h, &to, device->family));
}

static bool deliver_unusual(struct pass *pass, unsigned at, const struct lease_view *device)
{
	struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	uint8_t *frame = pass_frame(pass, at), *payload = frame + h->payload_offset;
	uint16_t hop = device->hop;
	uint32_t epoch = device->hop_epoch;
	struct relay_path path = {
		.packet =
			{
				.source = listen_address(worker, device->server),
				.destination = device->client,
				.source_port = own_server_port(worker->addresses, device->server),
				.destination_port = device->client_port,
				.family = device->family,
				.way = server_way(device->server),
			},
		.cache = {&hop, NULL, &epoch},
		.payload_offset = (uint16_t)(h->payload_offset + SHORTER),
		.payload_length = (uint16_t)(h->payload_length - SHORTER),
	};
	header_fields_set(&path.packet, h, path.payload_length);
	bool admitted = relay_admit(pass, at, &path);
	if (hop != device->hop || epoch != device->hop_epoch)
		leases_hop_set(worker->leases, device, hop, epoch);
	if (!admitted)
		return false;
	uint32_t checksum = outgoing_checksum(worker, h, frame, device);
	relay_store32(payload + SHORTER, delivered_word(payload));
	relay_send(pass, pass->burst.mbufs[at], &path, checksum);
	return true;
}

static void deliver_copy(struct pass *pass, unsigned at, const struct lease_view *device)
{
	struct worker *worker = pass->burst.worker;
	struct rte_mbuf *packet = pass->burst.mbufs[at], *copy = rte_pktmbuf_alloc(worker->pool);
	if (copy == NULL) {
		worker->stats.drop[DROP_no_mbuf]++;
		return;
	}
	if (packet->data_off + packet->data_len > copy->buf_len) {
		worker_drop(worker, copy, DROP_no_mbuf);
		return;
	}
	// headers[at] counts from where the data begins.
	copy->data_off = packet->data_off;
	copy->data_len = packet->data_len;
	copy->pkt_len = packet->data_len;
	memcpy(rte_pktmbuf_mtod(copy, void *), pass_frame(pass, at), packet->data_len);
	pass->burst.mbufs[at] = copy;
	if (deliver_unusual(pass, at, device))
		worker->stats.event[EVENT_by_address_copies]++;
	pass->burst.mbufs[at] = packet;
}

// ---- a burst ----

// The packets that have a good cookie, and what is known of them so far.
struct by_address {
	struct leases_burst leases; // has their count
	unsigned plain;             // so many come first that are plain IPv4, see struct pass
	uint64_t over;              // a bit for each one whose sender is over its budget
	uint8_t at[BURST_MAX];
	uint32_t bytes[BURST_MAX];                         // of the IP packet
	uint64_t *sender[BURST_MAX], *receiver[BURST_MAX]; // slots of their budgets
	struct byte_clock receivers;                       // of the addresses' budget
};

// Fills in the headers of a packet that leaves the fast path, if parse has not.
static inline void describe(struct pass *pass, unsigned at, bool plain)
{
	if (plain)
		pass_plain(pass, at, NET_IPV4, &pass->burst.headers[at]);
}

// What may be asked without keys. DROP_* or STATS_DROP_COUNT: well formed.
static inline enum stats_drop malformed(const struct headers *h, const uint8_t *payload)
{
	if (h->payload_length < NATIVE_BY_ADDRESS_HEADER)
		return DROP_native_malformed;
	if ((relay_load32(payload) & 0xFF00FF00) != NATIVE_VERSION << 8) // the fourth byte is 0
		return payload[1] != NATIVE_VERSION ? DROP_native_version : DROP_native_malformed;
	if ((uint8_t)(payload[2] - 1) >= NATIVE_HOPS_MAX)
		return DROP_native_hops;
	return STATS_DROP_COUNT;
}

// Takes a packet that is malformed or has no good cookie. Data for another relay looks malformed.
static __attribute__((noinline)) void refuse(struct pass *pass, unsigned at, enum stats_drop reason)
{
	const uint8_t *payload = pass_frame(pass, at) + pass->burst.headers[at].payload_offset;
	if (reason == STATS_DROP_COUNT)
		native_answer_challenge(pass, at, payload + NATIVE_BY_ADDRESS_COOKIE + 4);
	else if (pass->burst.worker->native->trunks != NULL && far_data_first_bytes(payload))
		pass_list_add(&pass->to_relay, at);
	else
		pass_drop(pass, at, reason);
}

// Checks form and cookie of the packets from `first` to before `end` of the stage's list. plain:
// they are plain IPv4, a constant.
static inline __attribute__((always_inline)) void admit(struct pass *pass, struct by_address *all,
	const struct cookie_mac *mac, unsigned first, unsigned end, bool plain)
{
	const struct native_settings *native = pass->burst.worker->native;
	const uint32_t oldest =
		cookie_ticks(NATIVE_DATA_COOKIE_S, pass->burst.worker->mappings->hz);
	const struct byte_budget *senders = guard_senders(pass->burst.worker->guard);
	const uint64_t now = pass->burst.now;
	unsigned count = all->leases.count;
	for (unsigned i = first; i < end; i++) {
		const unsigned at = pass->native[PASS_BY_ADDRESS].at[i];
		const uint8_t *frame = pass_frame(pass, at);
		struct headers fields;
		if (plain)
			pass_plain(pass, at, NET_IPV4, &fields);
		const struct headers *h = plain ? &fields : &pass->burst.headers[at];
		const uint8_t *payload = frame + h->payload_offset;
		const struct cookie_holder holder = native_holder(h);
		const enum stats_drop reason = malformed(h, payload);
		if (__builtin_expect(reason != STATS_DROP_COUNT ||
					     !cookie_check_by(mac, native, &holder, now, oldest,
						     payload + NATIVE_BY_ADDRESS_COOKIE),
			    0)) {
			describe(pass, at, plain);
			refuse(pass, at, reason);
			continue;
		}
		all->bytes[count] = (unsigned)(h->l4_offset - h->l3_offset) + h->l4_length;
		all->sender[count] = byte_budget_slot(
			senders, byte_budget_sender(senders, h->source, h->family));
		all->leases.address[count] = payload + NATIVE_BY_ADDRESS_ADDRESS;
		all->at[count++] = (uint8_t)at;
	}
	all->leases.count = count;
}

static void admit_all(struct pass *pass, struct by_address *all)
{
	struct cookie_mac mac;
	cookie_mac_expand_key(&mac, pass->burst.worker->native->cookie_key);
	all->leases.count = 0;
	admit(pass, all, &mac, 0, pass->plain_addresses, true);
	all->plain = all->leases.count;
	admit(pass, all, &mac, pass->plain_addresses, pass->native[PASS_BY_ADDRESS].count, false);
}

// Starts to fetch both budgets of each packet.
static void budgets_fetch(
	struct by_address *restrict all, const struct byte_budget *restrict addresses)
{
	for (unsigned i = 0; i < all->leases.count; i++) {
		fetch_start(all->sender[i]);
		fetch_start(
			all->receiver[i] = byte_budget_slot(addresses, all->leases.place[i].hash));
	}
}

// Charges the senders, and waits for the slots of the receivers.
static void senders_charge(struct by_address *all, struct byte_clock clock)
{
	const unsigned count = all->leases.count;
	all->over = 0;
	for (unsigned i = 0; i < count; i++) {
		fetch_wait((const void *[]){all->receiver[i]}, 1);
		if (!byte_slot_spend(all->sender[i], clock, all->bytes[i]))
			all->over |= 1ull << i;
	}
}

static void unknown(struct pass *pass, unsigned at)
{
	const struct headers *h = &pass->burst.headers[at];
	const uint8_t *frame = pass_frame(pass, at);
	if (!pass->burst.worker->native->tell_unknown)
		pass_drop(pass, at, DROP_address_unknown);
	else if (!datagram_checksum_right(frame, h))
		pass_drop(pass, at, DROP_bad_checksum);
	else
		punt_native(pass, at, API_NATIVE_PUNT_UNKNOWN,
			cookie_issued(frame + h->payload_offset + NATIVE_BY_ADDRESS_COOKIE), 0);
}

// Whatever is not usual: no device or several, a lease that is being written, no next hop yet.
static __attribute__((noinline)) void one_unusual(
	struct pass *pass, const struct by_address *all, unsigned i)
{
	struct worker *worker = pass->burst.worker;
	const struct lease_place *place = &all->leases.place[i];
	const unsigned at = all->at[i];
	struct lease_view devices[NATIVE_DEVICES_MAX];
	describe(pass, at, i < all->plain);
	unsigned length =
		pass->burst.headers[at].payload_length - (unsigned)NATIVE_BY_ADDRESS_HEADER;
	int count =
		leases_devices(worker->leases, all->leases.address[i], place, pass->tick, devices);
	if (count == 0) {
		unknown(pass, at);
	} else if (count < 0) {
		pass_drop(pass, at, DROP_address_busy);
	} else if (!byte_slot_spend(all->receiver[i], all->receivers, all->bytes[i])) {
		pass_drop(pass, at, DROP_address_budget);
	} else {
		// The first gets the packet itself, so the copies for the others come before.
		for (int d = 1; d < count; d++)
			deliver_copy(pass, at, &devices[d]);
		if (deliver_unusual(pass, at, &devices[0])) {
			worker->stats.event[EVENT_by_address_packets]++;
			worker->stats.event[EVENT_by_address_bytes] += length;
		}
	}
}

// Sends the i-th packet to the only device of its address, and charges the address. Returns the
// application's bytes, or -1: not usual, and nothing has changed.
static inline __attribute__((always_inline)) int one_usual(
	struct pass *pass, const struct by_address *all, unsigned i)
{
	const bool plain = i < all->plain;
	const uint64_t charged =
		byte_slot_charged(*all->receiver[i], all->receivers, all->bytes[i]);
	const struct lease_line *line = &all->leases.device[i];
	const unsigned at = all->at[i];
	int length;
	if (__builtin_expect(charged > all->receivers.limit, 0))
		return -1;
	if (__builtin_expect(plain && (uint8_t)(line->way >> 24) == NET_IPV4, 1)) {
		struct headers h;
		pass_plain(pass, at, NET_IPV4, &h);
		length = h.payload_length;
		if (!deliver_usual(pass, at, &h, line, true, NET_IPV4, NET_IPV4))
			return -1;
	} else {
		describe(pass, at, plain);
		length = pass->burst.headers[at].payload_length;
		if (!deliver_other(pass, at, line))
			return -1;
	}
	*all->receiver[i] = charged;
	return length - NATIVE_BY_ADDRESS_HEADER;
}

static __attribute__((noinline)) void deliver_all(struct pass *pass, const struct by_address *all)
{
	const uint64_t aside = all->over | all->leases.unusual;
	struct relay_tally tally = {.packets = all->leases.count};
	for (unsigned i = 0; i < all->leases.count; i++) {
		const int length =
			__builtin_expect(aside >> i & 1, 0) ? -1 : one_usual(pass, all, i);
		if (__builtin_expect(length >= 0, 1)) {
			tally.bytes += (unsigned)length;
			continue;
		}
		tally.packets--;
		if (all->over >> i & 1)
			pass_drop(pass, all->at[i], DROP_sender_budget);
		else
			one_unusual(pass, all, i);
	}
	relay_count(pass->burst.worker, &tally, EVENT_by_address_packets, EVENT_by_address_bytes);
}

// The work on budgets stands between the steps of the look-up, where it hides their waits.
void stage_by_address(struct pass *pass)
{
	struct worker *worker = pass->burst.worker;
	struct byte_budget *senders = guard_senders(worker->guard);
	struct byte_budget *addresses = guard_addresses(worker->guard);
	struct by_address all;
	all.receivers = byte_budget_clock(addresses, worker->native->address_bytes, pass->tick);
	admit_all(pass, &all);
	leases_burst_hash(worker->leases, &all.leases);
	budgets_fetch(&all, addresses);
	leases_burst_find(worker->leases, &all.leases);
	senders_charge(&all, byte_budget_clock(senders, worker->native->sender_bytes, pass->tick));
	leases_burst_read(&all.leases, pass->tick);
	deliver_all(pass, &all);
	worker->stats.stage[STAGE_guard].packets += all.leases.count;
}
