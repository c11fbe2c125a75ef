// SPDX-License-Identifier: BSD-3-Clause
// Third decision: which stage a whole UDP datagram or ICMP error belongs to, by own address, port
// and first byte (RFC 7983, RFC 9443). Reads no table. Owner worker.
#include "dataplane/stage/cell.h"
#include "dataplane/stage/datagram.h"
#include "dataplane/stage/kernel.h"
#include "dataplane/stage/pass.h"
#include "dataplane/stage/source.h"
#include "dataplane/table/native_settings.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/relay_ports.h"
#include "lib/wire/headers_plain.h"
#include "lib/wire/native.h"
#include "lib/wire/site_datagram.h"
#include "lib/wire/stun.h"
#include "lib/wire/stun_ports.h"
#include "lib/wire/trunk.h"

enum {
	FIRST_BYTE_STUN_LAST = 3,
	FIRST_BYTE_CHANNEL_FIRST = 64,
	STUN_CLASS_MASK = 0x0110,
};

// At an unlisted address, only programs on this machine get an answer.
static void add_request(struct pass *pass, struct pass_list *list, unsigned at)
{
	const struct node_addresses *addresses = pass->burst.worker->addresses;
	const struct headers *h = &pass->burst.headers[at];
	if (addresses->unlisted >> pass->own[at] & 1 &&
		own_address_find(addresses, h->family, h->source) == OWN_ADDRESS_NONE)
		pass_drop(pass, at, DROP_not_ours);
	else
		pass_list_add(list, at);
}

static void classify_stun(struct pass *pass, unsigned at, const uint8_t *payload)
{
	unsigned type = (unsigned)payload[0] << 8 | payload[1];
	switch (type & STUN_CLASS_MASK) {
	case 0x0000:
		add_request(pass, type == STUN_BINDING ? &pass->binding : &pass->punt, at);
		return;
	case 0x0010:
		if (type == (STUN_SEND | 0x0010)) {
			pass_add_send(pass, at, &pass->burst.headers[at], pass->server[at]);
			return;
		}
		if (type == (STUN_BINDING | 0x0010))
			pass->burst.worker->stats.event[EVENT_keepalive]++;
	}
	// Binding indications keep NAT bindings open and are answered by nobody (RFC 8489 6.3.2);
	// other indications and every response have no business here.
	pass_drop(pass, at, DROP_stun_unexpected);
}

// First bytes 4 to 6, on the primary port only: what a client is told of its handle names that one.
static void classify_native(struct pass *pass, unsigned at, const uint8_t *payload)
{
	const struct native_settings *native = pass->burst.worker->native;
	if (native == NULL || !native->served)
		pass_drop(pass, at, DROP_native_off);
	else
		pass_add_native(pass, at, payload[0] - NATIVE_FIRST_CONTROL, payload);
}

// What another worker has handed over may have come by the kernel's door, and was looked at there.
static inline bool bad_source(const struct pass *pass, const struct headers *h, bool is_peer)
{
	const struct worker *worker = pass->burst.worker;
	if (__builtin_expect(pass->from_host | pass->handed, 0))
		return source_bad_here(worker, h->family, h->source, h->source_port, is_peer);
	return source_bad(worker->addresses, h->family, h->source, h->source_port);
}

// Whether a client can have sent it; else it is dropped.
static inline bool accept_client(struct pass *pass, unsigned at)
{
	const struct headers *h = &pass->burst.headers[at];
	if (bad_source(pass, h, false)) {
		pass_drop(pass, at, DROP_bad_relayed_source);
		return false;
	}
	if (h->payload_length < 4) {
		pass_drop(pass, at, DROP_truncated);
		return false;
	}
	// RFC 8200 8.1: over IPv6 there is no UDP without a checksum.
	if (h->family == NET_IPV6 && datagram_udp_checksum(pass_frame(pass, at), h) == 0) {
		pass_drop(pass, at, DROP_bad_checksum);
		return false;
	}
	return true;
}

// Binding requests alone. Not in line: none of what is relayed comes here.
static __attribute__((noinline)) void classify_stun_port(struct pass *pass, unsigned at)
{
	const uint8_t *payload = pass_frame(pass, at) + pass->burst.headers[at].payload_offset;
	if (!accept_client(pass, at))
		return;
	if (payload[0] > FIRST_BYTE_STUN_LAST)
		pass_drop(pass, at, DROP_first_byte_unknown);
	else if (((unsigned)payload[0] << 8 | payload[1]) == STUN_BINDING)
		add_request(pass, &pass->binding, at);
	else
		pass_drop(pass, at, DROP_stun_unexpected);
}

static void classify_client(struct pass *pass, unsigned at)
{
	const struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	const uint8_t *payload = pass_frame(pass, at) + h->payload_offset;
	if (!accept_client(pass, at))
		return;
	if (payload[0] >= FIRST_BYTE_CHANNEL_FIRST &&
		payload[0] <= worker->addresses->channel_last >> 8)
		pass_add_channel_data(
			pass, at, h, (unsigned)payload[0] << 8 | payload[1], pass->server[at]);
	else if (payload[0] <= FIRST_BYTE_STUN_LAST)
		classify_stun(pass, at, payload);
	else if (payload[0] <= TRUNK_FIRST && worker->addresses->turn_only >> pass->own[at] & 1)
		pass_drop(pass, at, DROP_native_off);
	else if (payload[0] <= NATIVE_FIRST_HANDLE && !(pass->server[at] & SERVER_ALTERNATE_PORT))
		classify_native(pass, at, payload);
	else if (payload[0] == TRUNK_FIRST && worker->native != NULL &&
		 worker->native->trunks != NULL && pass->server[at] <= SERVER_INDEX_MASK)
		pass_list_add(&pass->trunk, at);
	else if (payload[0] == CELL_FIRST && circuits_of(worker) != NULL &&
		 !(pass->server[at] & SERVER_ALTERNATE_PORT))
		pass_add_cell(pass, at, API_TRUNK_NEW);
	else if (payload[0] == SITE_DATAGRAM_FIRST && worker->addresses->shared_count > 0 &&
		 pass->server[at] <= SERVER_INDEX_MASK && !pass->handed)
		pass_list_add(&pass->site, at);
	else
		pass_drop(pass, at, DROP_first_byte_unknown);
}

void stage_classify(struct pass *pass)
{
	struct worker *worker = pass->burst.worker;
	const struct node_addresses *addresses = worker->addresses;
	for (unsigned n = 0; n < pass->later.count; n++) {
		unsigned i = pass->later.at[n];
		const struct headers *h = &pass->burst.headers[i];
		unsigned own = own_address_find(addresses, h->family, h->destination);
		// A unicast IP address behind a group MAC: not sent to us (RFC 1122 3.3.6).
		if (own == OWN_ADDRESS_NONE || pass_frame(pass, i)[0] & 1) {
			kernel_or_drop(pass, i, DROP_not_ours);
			continue;
		}
		pass->own[i] = (uint8_t)own;
		if (pass->burst.verdict[i] == HEADERS_ICMP_ERROR) {
			pass_list_add(&pass->icmp, i);
			continue;
		}
		uint16_t port = h->destination_port;
		if (port == addresses->port) {
			pass->server[i] = (uint8_t)(own | pass->way);
			classify_client(pass, i);
		} else if (relay_ports_contains(worker->relay_ports, own, port)) {
			if (bad_source(pass, h, true))
				pass_drop(pass, i, DROP_bad_relayed_source);
			else if (h->family == NET_IPV6 &&
				 datagram_udp_checksum(pass_frame(pass, i), h) == 0)
				pass_drop(pass, i, DROP_bad_checksum); // RFC 8200 8.1
			else
				pass_add_peer(pass, i, h, own);
		} else if (own_has_alternate(addresses) && port == addresses->alternate_port) {
			pass->server[i] = (uint8_t)(own | SERVER_ALTERNATE_PORT);
			classify_client(pass, i);
		} else if (stun_ports_contain(addresses->port, addresses->stun_ports, port)) {
			classify_stun_port(pass, i);
		} else {
			kernel_or_drop(pass, i, DROP_not_ours);
		}
	}
}

void stage_classify_handed(struct pass *pass)
{
	struct worker *worker = pass->burst.worker;
	const struct node_addresses *addresses = worker->addresses;
	for (unsigned n = 0; n < pass->later.count; n++) {
		unsigned i = pass->later.at[n];
		const struct headers *h = &pass->burst.headers[i];
		unsigned own = own_address_find(addresses, h->family, h->destination);
		uint16_t port = h->destination_port;
		bool alternate = own_has_alternate(addresses) && port == addresses->alternate_port;
		pass->own[i] = (uint8_t)own;
		if (own == OWN_ADDRESS_NONE) {
			pass_drop(pass, i, DROP_not_ours);
		} else if (pass->burst.verdict[i] == HEADERS_ICMP_ERROR) {
			pass_list_add(&pass->icmp, i);
		} else if (relay_ports_contains(worker->relay_ports, own, port)) {
			pass_add_peer(pass, i, h, own);
		} else if (port == addresses->port || alternate) {
			pass->server[i] = (uint8_t)(own | (alternate ? SERVER_ALTERNATE_PORT : 0));
			classify_client(pass, i);
		} else {
			// The ranges changed on the way.
			pass_drop(pass, i, DROP_not_ours);
		}
	}
}

// Adds a hairpinned frame as a peer's. A client must not reach the relay's other ports this way.
static void classify_hairpin(struct pass *pass, unsigned at, const struct headers *h)
{
	const struct worker *worker = pass->burst.worker;
	const unsigned own = own_address_find(worker->addresses, h->family, h->destination);
	if (relay_ports_contains(worker->relay_ports, own, h->destination_port))
		pass_add_peer(pass, at, h, own);
	else
		pass_drop(pass, at, DROP_own_port);
}

// The worker has written these frames itself, so they are plain.
void stage_classify_hairpins(struct pass *pass, struct rte_mbuf *const *mbufs, unsigned count)
{
	pass->burst.count = (uint16_t)count;
	memcpy(pass->burst.mbufs, mbufs, count * sizeof(void *));
	for (unsigned at = 0; at < count; at++) {
		pass->burst.verdict[at] = HEADERS_UDP;
		if (headers_parse_plain(
			    pass_frame(pass, at), mbufs[at]->data_len, &pass->burst.headers[at]))
			classify_hairpin(pass, at, &pass->burst.headers[at]);
		else
			pass_drop(pass, at, DROP_bad_length);
	}
}
