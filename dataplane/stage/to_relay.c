// SPDX-License-Identifier: BSD-3-Clause
// Data by address for a device at another relay (lib/wire/far_data.h): from a client into a frame
// of the trunk to that relay. The same is asked of the sender as for data within this relay: form,
// cookie, budget. If there is no trunk, the control plane makes one. Owner worker.
//
// The data keeps its place in the buffer:
//
//    received   05 02 .. .. | cookie 12 | address 32          | relay id 16 | data
//    frame                    header 16 | 05 02 .. .. | address 32           | data | tag 16
#include "dataplane/stage/datagram.h"
#include "dataplane/stage/native_answer.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/byte_budget.h"
#include "dataplane/table/guard_budgets.h"
#include "lib/wire/far_data.h"

enum { MOVED = FAR_DATA_HEADER - FAR_DATA_INNER_HEADER };
static_assert(MOVED >= (int)TRUNK_FRAME_HEADER, "the frame's header fits behind the UDP header");

// For our own devices: as if version 1 had come. What stands before the relay id moves over it, and
// the datagram becomes that much shorter.
static __attribute__((noinline)) void as_own(struct pass *pass, unsigned at)
{
	struct headers *h = &pass->burst.headers[at];
	struct rte_mbuf *mbuf = pass->burst.mbufs[at];
	uint8_t *frame = pass_frame(pass, at), *payload = frame + h->payload_offset;
	const unsigned kept = h->payload_offset + (unsigned)FAR_DATA_RELAY;
	const uint16_t length = (uint16_t)(h->l4_length - TRUNK_ID_SIZE);
	uint16_t checksum;
	const enum datagram_checksum kind = datagram_checksum_kind(frame, h, &checksum);
	// Both the pseudo-header and the UDP header have the length.
	const uint64_t goes = checksum_sum16(payload + FAR_DATA_RELAY) + checksum_sum4(payload) +
			      2u * datagram_be16(h->l4_length);
	payload[1] = NATIVE_VERSION;
	const uint64_t comes = checksum_sum4(payload) + 2u * datagram_be16(length);
	if (kind == DATAGRAM_WHOLE)
		checksum = checksum_update(checksum, goes, comes);
	else if (kind == DATAGRAM_PARTIAL)
		checksum = checksum_fold(
			datagram_pseudo_sum(h->source, h->destination, h->family, length));
	if (checksum == 0 && kind != DATAGRAM_ABSENT)
		checksum = 0xFFFF;
	memcpy(frame + h->l4_offset + 6, &checksum, sizeof(checksum));
	const uint16_t stored = datagram_be16(length);
	memcpy(frame + h->l4_offset + 4, &stored, sizeof(stored));
	memmove(frame + TRUNK_ID_SIZE, frame, kept);
	rte_pktmbuf_adj(mbuf, TRUNK_ID_SIZE);
	h->source += TRUNK_ID_SIZE;
	h->destination += TRUNK_ID_SIZE;
	h->l4_length = length;
	h->payload_length = (uint16_t)(h->payload_length - TRUNK_ID_SIZE);
	pass_list_add(&pass->native[PASS_BY_ADDRESS], at);
}

static void wanted(struct pass *pass, unsigned at)
{
	struct api_trunk_punt punt = {.slot = API_TRUNK_NEW, .kind = API_TRUNK_WANTED};
	if (datagram_checksum_right(pass_frame(pass, at), &pass->burst.headers[at]))
		trunk_punt(pass, at, &punt);
	else
		pass_drop(pass, at, DROP_bad_checksum);
}

static inline void into_frame(struct pass *pass, unsigned at, uint32_t slot)
{
	struct headers *h = &pass->burst.headers[at];
	uint8_t *received = pass_frame(pass, at) + h->payload_offset, *inner = received + MOVED;
	const uint8_t first[4] = {
		NATIVE_FIRST_ADDRESS, FAR_DATA_VERSION, (uint8_t)(received[2] - 1), 0};
	uint8_t address[NATIVE_ADDRESS_SIZE]; // memmove would be a call
	memcpy(address, received + FAR_DATA_ADDRESS, sizeof(address));
	memcpy(inner + FAR_DATA_INNER_ADDRESS, address, sizeof(address));
	memcpy(inner, first, sizeof(first));
	h->payload_offset = (uint16_t)(h->payload_offset + MOVED);
	h->payload_length = (uint16_t)(h->payload_length - MOVED);
	trunk_seal_later(pass, at, slot);
}

// What is well formed, has a good cookie, and is for another relay.
struct to_relay {
	unsigned count;
	uint8_t at[BURST_MAX];
	uint64_t sender[BURST_MAX]; // hash
};

// First pass. The budget of the sender is sent for.
static inline void admit(struct pass *pass, unsigned at, const struct cookie_mac *mac,
	uint32_t oldest, struct byte_budget *senders, struct to_relay *all)
{
	const struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	const struct cookie_holder holder = native_holder(h);
	struct far_data data;
	if (far_data_parse(pass_frame(pass, at) + h->payload_offset, h->payload_length, &data) <
		0) {
		pass_drop(pass, at, DROP_native_malformed);
	} else if (memcmp(data.relay, worker->native->relay_id, TRUNK_ID_SIZE) == 0) {
		as_own(pass, at);
	} else if (data.hops < 2) {
		// The home relay takes one as well.
		pass_drop(pass, at, DROP_native_hops);
	} else if (!cookie_check_by(
			   mac, worker->native, &holder, pass->burst.now, oldest, data.cookie)) {
		native_answer_challenge(pass, at, data.cookie + 4);
	} else {
		all->at[all->count] = (uint8_t)at;
		all->sender[all->count] = byte_budget_sender(senders, h->source, h->family);
		byte_budget_prefetch(senders, all->sender[all->count++]);
	}
}

// Second pass.
static inline void one(struct pass *pass, unsigned at, uint64_t sender, struct byte_budget *senders)
{
	struct worker *worker = pass->burst.worker;
	const struct trunks *trunks = trunks_of(worker);
	const struct headers *h = &pass->burst.headers[at];
	const unsigned bytes = (unsigned)(h->l4_offset - h->l3_offset) + h->l4_length;
	const uint8_t *relay = pass_frame(pass, at) + h->payload_offset + FAR_DATA_RELAY;
	if (!byte_budget_spend(senders, sender, bytes, worker->native->sender_bytes, pass->tick)) {
		pass_drop(pass, at, DROP_sender_budget);
		return;
	}
	const uint32_t slot = trunks_find(trunks, worker->id, relay);
	const struct trunk_line *line =
		slot == API_TRUNK_NEW ? NULL : trunks_line(trunks, worker->id, slot);
	if (__builtin_expect(line != NULL && line->key != NULL, 1)) {
		into_frame(pass, at, slot);
	} else if (line == NULL || !trunk_hand_off(pass, at, line)) {
		wanted(pass, at);
	}
}

void stage_to_relay(struct pass *pass)
{
	const struct worker *worker = pass->burst.worker;
	const uint32_t oldest = cookie_ticks(NATIVE_DATA_COOKIE_S, worker->mappings->hz);
	struct byte_budget *senders = guard_senders(worker->guard);
	struct to_relay all;
	struct cookie_mac mac;
	all.count = 0;
	cookie_mac_expand_key(&mac, worker->native->cookie_key);
	for (unsigned i = 0; i < pass->to_relay.count; i++)
		admit(pass, pass->to_relay.at[i], &mac, oldest, senders, &all);
	for (unsigned i = 0; i < all.count; i++)
		one(pass, all.at[i], all.sender[i], senders);
}
