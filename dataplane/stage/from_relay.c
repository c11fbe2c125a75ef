// SPDX-License-Identifier: BSD-3-Clause
// Data by address out of a frame: to all devices that hold a lease of the address here, within the
// address's budget. The far relay has asked for the sender's cookie. Nothing is sent on to another
// relay, so nothing can go in circles. Owner worker.
#include "dataplane/stage/deliver.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/byte_budget.h"
#include "dataplane/table/guard_budgets.h"
#include "dataplane/table/leases.h"
#include "lib/wire/far_data.h"

static_assert((int)NATIVE_DELIVERED_HEADER == (int)FAR_DATA_INNER_HEADER &&
		      (int)NATIVE_DELIVERED_ADDRESS == (int)FAR_DATA_INNER_ADDRESS,
	"only the first bytes change");

static inline uint8_t *payload_of(const struct pass *pass, unsigned at)
{
	return pass_frame(pass, at) + pass->burst.headers[at].payload_offset;
}

static inline bool to_device_usual(struct pass *pass, unsigned at, const struct lease_line *line)
{
	const struct deliver_to to = {
		.client = (const uint8_t *)line->client,
		.port = (uint16_t)line->way,
		.server = (uint8_t)(line->way >> 16),
		.family = (uint8_t)(line->way >> 24),
		.hop = (uint16_t)(line->way >> 32),
		.epoch = line->hop_epoch,
	};
	return deliver_usual(pass, at, &to);
}

// To any device. Takes the mbuf, which is as packet `at`.
static void to_device(struct pass *pass, unsigned at, const struct lease_view *device)
{
	struct deliver_to to = {
		.client = device->client,
		.port = device->client_port,
		.server = device->server,
		.family = device->family,
		.hop = device->hop,
		.epoch = device->hop_epoch,
	};
	deliver(pass, at, &to);
	if (to.hop != device->hop || to.epoch != device->hop_epoch)
		leases_hop_set(pass->burst.worker->leases, device, to.hop, to.epoch);
}

static void deliver_copy(struct pass *pass, unsigned at, const struct lease_view *device)
{
	struct worker *worker = pass->burst.worker;
	struct rte_mbuf *packet = pass->burst.mbufs[at], *copy = rte_pktmbuf_alloc(worker->pool);
	if (copy == NULL || packet->data_off + packet->data_len > copy->buf_len) {
		worker->stats.drop[DROP_no_mbuf]++;
		rte_pktmbuf_free(copy);
		return;
	}
	copy->data_off = packet->data_off;
	copy->data_len = packet->data_len;
	copy->pkt_len = packet->data_len;
	memcpy(rte_pktmbuf_mtod(copy, void *), pass_frame(pass, at), packet->data_len);
	pass->burst.mbufs[at] = copy;
	to_device(pass, at, device);
	pass->burst.mbufs[at] = packet;
	worker->stats.event[EVENT_by_address_copies]++;
}

// No device or several, one over IPv6, a lease that is being written, no next hop yet.
static __attribute__((noinline)) bool one_unusual(
	struct pass *pass, unsigned at, const struct lease_place *place)
{
	struct worker *worker = pass->burst.worker;
	struct lease_view devices[NATIVE_DEVICES_MAX];
	const uint8_t *address = payload_of(pass, at) + FAR_DATA_INNER_ADDRESS;
	const int count = leases_devices(worker->leases, address, place, pass->tick, devices);
	if (count <= 0) {
		pass_drop(pass, at, count == 0 ? DROP_address_unknown : DROP_address_busy);
		return false;
	}
	// The first gets the packet itself, so the copies for the others come before.
	for (int d = 1; d < count; d++)
		deliver_copy(pass, at, &devices[d]);
	to_device(pass, at, &devices[0]);
	return true;
}

static inline void one(struct pass *pass, unsigned at, const struct lease_place *place,
	struct byte_budget *addresses, struct relay_tally *tally)
{
	const struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	const unsigned bytes = h->payload_length + (unsigned)HEADERS_UDP_LENGTH,
		       data = h->payload_length - (unsigned)FAR_DATA_INNER_HEADER;
	uint8_t *payload = payload_of(pass, at);
	struct lease_line line;
	if (!byte_budget_spend(
		    addresses, place->hash, bytes, worker->native->address_bytes, pass->tick)) {
		pass_drop(pass, at, DROP_address_budget);
		return;
	}
	payload[1] = NATIVE_VERSION | NATIVE_DELIVERED;
	payload[2]--;
	if ((leases_one_device(
		     worker->leases, payload + FAR_DATA_INNER_ADDRESS, place, pass->tick, &line) &&
		    to_device_usual(pass, at, &line)) ||
		one_unusual(pass, at, place)) {
		tally->packets++;
		tally->bytes += data;
	}
}

// trunk_open has found the place of each address (trunk_prefetch.h).
void stage_from_relay(struct pass *pass)
{
	struct worker *worker = pass->burst.worker;
	const struct pass_list *list = &pass->from_relay;
	struct byte_budget *addresses = guard_addresses(worker->guard);
	struct relay_tally tally = {0};
	for (unsigned i = 0; i < list->count; i++)
		one(pass, list->at[i], &pass->place[list->at[i]], addresses, &tally);
	worker->stats.event[EVENT_from_relay_packets] += tally.packets;
	worker->stats.event[EVENT_from_relay_bytes] += tally.bytes;
}
