// SPDX-License-Identifier: BSD-3-Clause
// ICMP errors about datagrams that left from a relayed address: a Data indication with ICMP to the
// client (RFC 8656 11.5), if its allocation has API_ALLOCATION_ICMP_ERRORS. The router that sent
// the error needs no permission; the peer that the quoted datagram was sent to does. Owner worker.
#include "dataplane/stage/data_indication.h"
#include "dataplane/stage/kernel.h"
#include "dataplane/stage/path_mtu.h"
#include "dataplane/stage/peer_side.h"
#include "dataplane/stage/quoted.h"
#include "dataplane/table/own_addresses.h"

static void indicate(struct pass *pass, unsigned at, struct allocation *a, const struct quoted *q)
{
	struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	struct net_endpoint peer = {.port = q->destination_port};
	peer.address = h->family == NET_IPV4 ? net_address_v4(q->destination)
					     : net_address_v6(q->destination);
	uint64_t transaction[2];
	uint8_t message[DATA_INDICATION_ICMP_MAX];
	relay_unguessable(worker->mappings, transaction);
	unsigned length = data_indication_icmp(
		message, (const uint8_t *)transaction, &peer, q->type, q->code, q->error_data);
	struct relay_path path = {
		.packet = {.ttl = DATAGRAM_TTL},
		.cache = {&a->to_client, NULL, &a->hop_epoch},
		.payload_length = (uint16_t)length,
		.begins_here = true,
	};
	peer_side_to_client(worker, a, &path.packet);
	if (!relay_admit(pass, at, &path))
		return;
	// An error quotes at least 28 bytes behind its header, but may be shorter than this
	// message.
	struct rte_mbuf *mbuf = pass->burst.mbufs[at];
	datagram_cut(mbuf, 0, 0);
	uint8_t *p = (uint8_t *)rte_pktmbuf_append(mbuf, (uint16_t)length);
	if (p == NULL) {
		worker_drop(worker, mbuf, DROP_no_mbuf);
		return;
	}
	memcpy(p, message, length);
	worker->stats.event[EVENT_icmp_relayed]++;
	relay_send(pass, mbuf, &path, DATAGRAM_COMPUTE);
}

void stage_icmp_error(struct pass *pass, bool hand_off)
{
	struct worker *worker = pass->burst.worker;
	for (unsigned i = 0; i < pass->icmp.count; i++) {
		unsigned at = pass->icmp.at[i];
		const struct headers *h = &pass->burst.headers[at];
		const uint8_t *frame = pass_frame(pass, at);
		struct quoted q;
		unsigned own = OWN_ADDRESS_NONE;
		if (quoted_parse(frame, h, &q))
			own = own_address_find(worker->addresses, h->family, q.source);
		if (own == OWN_ADDRESS_NONE ||
			!relay_ports_contains(worker->relay_ports, own, q.source_port)) {
			if (own == OWN_ADDRESS_NONE ||
				!path_mtu_from_client_side(pass, at, own, &q))
				kernel_or_drop(pass, at, DROP_icmp_unmatched);
			continue;
		}
		if (!quoted_checksum_right(frame, h)) {
			pass_drop(pass, at, DROP_bad_checksum);
			continue;
		}
		uint32_t slot, handle;
		if (!peer_side_owner(pass, at, own, q.source_port, q.destination_port, hand_off,
			    &slot, &handle))
			continue;
		struct allocation *a = peer_side_allocation(pass, at, slot, handle);
		if (a == NULL)
			continue;
		if (!peer_side_permission(
			    worker->mappings, handle, q.destination, h->family, pass->tick)) {
			pass_drop(pass, at, DROP_no_permission);
			continue;
		}
		path_mtu_of_peer(pass, slot, h->family, &q);
		if (a->api_flags & API_ALLOCATION_ICMP_ERRORS)
			indicate(pass, at, a, &q);
		else
			pass_drop(pass, at, DROP_icmp_errors_off);
	}
}
