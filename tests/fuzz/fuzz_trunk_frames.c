// SPDX-License-Identifier: BSD-3-Clause
// Whatever another relay, somebody in its place, or a client for a device at another relay may
// send: datagrams of first byte 8, frames that open and have any bytes inside, data by address,
// data by handle of a call across the trunk. Invariants beyond memory safety: every mbuf comes
// back, what leaves is a whole datagram, a frame that comes again does nothing, and what is not
// sealed never makes more bytes than it has.
//
// topic: mesh
#include "dataplane/stage/datagram.h"
#include "dataplane/stage/pipeline.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/guard_budgets.h"
#include "dataplane/table/handles_far.h"
#include "dataplane/table/leases.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/table/relay_ports.h"
#include "dataplane/stage/cookies.h"
#include "dataplane/table/tsc.h"
#include "lib/wire/far_data.h"

#include <rte_eal.h>
#include <rte_mbuf.h>

#include <errno.h>
#include <stdlib.h>

#define MUST(condition)                                                                            \
	do {                                                                                       \
		if (!(condition))                                                                  \
			abort();                                                                   \
	} while (0)

static struct node_addresses addresses;
static struct native_settings native;
static struct worker worker;
static struct api_trunk_name trunk;
static struct api_handles_installed call; // [0] our client, [1] the trunk
static uint64_t now;
static unsigned transmitted, left; // bytes, datagrams and events

void worker_transmit(struct worker *w, struct rte_mbuf **mbufs, unsigned count, uint16_t port)
{
	(void)w, (void)port;
	for (unsigned i = 0; i < count; i++) {
		struct headers h;
		MUST(mbufs[i]->nb_segs == 1);
		MUST(headers_parse(rte_pktmbuf_mtod(mbufs[i], uint8_t *), mbufs[i]->data_len, &h) ==
			HEADERS_UDP);
		transmitted += mbufs[i]->pkt_len;
		left++;
		rte_pktmbuf_free(mbufs[i]);
	}
}

void worker_punt_trunk(struct worker *w, struct rte_mbuf *mbuf, const struct headers *headers,
	const struct api_trunk_punt *punt)
{
	(void)w;
	MUST(headers->payload_offset + headers->payload_length <= mbuf->data_len);
	MUST(punt->kind >= API_TRUNK_HANDSHAKE && punt->kind <= API_TRUNK_TRANSIT);
	left++;
	rte_pktmbuf_free(mbuf);
}

void worker_trunk_event(struct worker *w, const struct trunk_event *event)
{
	(void)w;
	MUST(event->slot == trunk.slot && event->generation == trunk.generation);
	left++;
}

void worker_punt(struct worker *w, struct rte_mbuf *mbuf, const struct headers *headers,
	uint16_t port, const struct api_allocation_context *context)
{
	(void)w, (void)headers, (void)port, (void)context;
	rte_pktmbuf_free(mbuf);
}

void worker_punt_native(struct worker *w, struct rte_mbuf *mbuf, const struct headers *headers,
	uint16_t port, const struct api_native_punt *punt)
{
	(void)w, (void)headers, (void)port, (void)punt;
	rte_pktmbuf_free(mbuf);
}

void worker_to_kernel(struct worker *w, struct rte_mbuf *mbuf, uint16_t port)
{
	(void)w, (void)port;
	rte_pktmbuf_free(mbuf);
}

void worker_hand_off(struct worker *w, uint16_t owner, struct rte_mbuf *mbuf, uint16_t port)
{
	(void)w, (void)owner, (void)port;
	rte_pktmbuf_free(mbuf);
}

void worker_want_neighbour(struct worker *w, const struct api_neighbour_wanted *wanted)
{
	(void)w, (void)wanted;
}

int worker_open_port(struct worker *w, unsigned own, uint16_t port)
{
	(void)w, (void)own, (void)port;
	return 0;
}

void worker_close_port(struct worker *w, unsigned own, uint16_t port)
{
	(void)w, (void)own, (void)port;
}

void worker_expired(struct worker *w, uint64_t allocation_id)
{
	(void)w, (void)allocation_id;
}

void worker_drop(struct worker *w, struct rte_mbuf *mbuf, enum stats_drop reason)
{
	w->stats.drop[reason]++;
	rte_pktmbuf_free(mbuf);
}

static const uint8_t own[4] = {192, 0, 2, 1}, far_relay[4] = {192, 0, 2, 9},
		     device[4] = {203, 0, 113, 20}, gateway[4] = {192, 0, 2, 254};

static struct net_endpoint at(const uint8_t *address, uint16_t port)
{
	return (struct net_endpoint){.address = net_address_v4(address), .port = port};
}

static void open_routes(void)
{
	struct api_link_set link = {.ifindex = 5, .port_interface = "x", .mtu = 1500, .up = 1};
	struct api_route route = {.count = 1, .hops = {{5, net_address_v4(gateway)}}};
	struct api_neighbour neighbour = {
		.ifindex = 5, .address = net_address_v4(gateway), .mac = {2}};
	route.prefix.address.family = NET_IPV4;
	MUST(next_hops_port(worker.next_hops, 0, "x") == 0);
	MUST(next_hops_link_set(worker.next_hops, &link) == 0);
	MUST(next_hops_route_set(worker.next_hops, &route) == 0);
	MUST(next_hops_neighbour_set(worker.next_hops, &neighbour) == 0);
}

// Both ways have one key and one index, so that the harness can seal what the relay opens.
static void open_trunk(void)
{
	struct api_trunk_set set = {
		.slot = API_TRUNK_NEW,
		.sequence_spaces = 1,
		.relay_id = {9},
		.remote = at(far_relay, 3478),
		.server = at(own, 3478),
		.receive_index = 7,
		.send_index = 7,
		.lifetime_ms = TRUNK_KEYS_MS,
		.room = TRUNK_ROOM_LARGE,
	};
	struct trunk *changed;
	MUST(trunks_set(native.trunks, &set, 0, now, &trunk, &changed) == 0);
	trunks_adopt(native.trunks, 0, trunk.slot, &addresses);
	trunks_settled(native.trunks, changed);
}

// Whatever ended the last one, there is a call across the trunk.
static void open_call(void)
{
	struct api_trunk_place place = {.slot = trunk.slot, .generation = trunk.generation};
	struct api_handles_install install = {.open_id = "call", .lifetime_ms = 60000};
	struct handles_ended ended;
	unsigned budget = 4;
	while (handles_expire(worker.handles, now, &budget, &ended))
		;
	native_handle_write(place.far_handle, &(struct native_handle){1, 1});
	install.end[0].client = at(device, 5000);
	install.end[0].server = at(own, 3478);
	install.end[1].client.address.family = NET_TRUNK;
	memcpy(install.end[1].client.address.bytes, &place, sizeof(place));
	const int result = handles_install(worker.handles, &addresses, &install, false, now, &call);
	MUST(result == 0 || result == -EEXIST); // closed lately
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc, (void)argv;
	char *arguments[] = {(char *)"fuzz", (char *)"--no-huge", (char *)"--no-pci",
		(char *)"--no-shconf", (char *)"-m", (char *)"64", (char *)"--no-telemetry",
		(char *)"-l", (char *)"0", (char *)"--log-level=lib.eal:error"};
	MUST(rte_eal_init((int)RTE_DIM(arguments), arguments) >= 0);
	now = tsc_hz() * 1000;
	addresses = (struct node_addresses){.port = 3478,
		.relay_first = 50000,
		.relay_last = 50015,
		.channel_last = 0x4FFF,
		.listen = {net_address_v4(own)},
		.listen_count = 1};
	native = (struct native_settings){
		.served = true,
		.sender_bytes = 1 << 20,
		.address_bytes = 1 << 20,
		.trunk_bytes = 1 << 20,
		.trunk_bytes_tick = 1 << 10,
		.transit_bytes = 1 << 20,
		.transit_bytes_tick = 1 << 10,
		.cookie_key = {1},
		.relay_id = {1},
		.trunks = trunks_create(2, 1, tsc_hz()),
	};
	worker = (struct worker){
		.addresses = &addresses,
		.native = &native,
		.mappings = mappings_create(8, 32, -1),
		.relay_ports = relay_ports_create(&addresses),
		.next_hops = next_hops_create_for(FIB_ROUTES),
		.guard = guard_create(1, -1),
		.leases = leases_create(16, -1),
		.handles = handles_create(8, -1),
		.pool = rte_pktmbuf_pool_create(
			"fuzz", 255, 0, PACKET_PRIVATE_SIZE, RTE_MBUF_DEFAULT_BUF_SIZE, -1),
	};
	MUST(native.trunks && worker.mappings && worker.relay_ports && worker.next_hops &&
		worker.guard && worker.leases && worker.handles && worker.pool);
	open_routes();
	open_trunk();
	struct api_lease lease = {.client = at(device, 5000),
		.server = at(own, 3478),
		.lifetime_ms = 3600000,
		.issued = ticks_of(now)};
	MUST(leases_set(worker.leases, &addresses, &lease, false, now) == 0);
	MUST(handles_far_open(worker.handles, 2));
	open_call();
	return 0;
}

static void run(const uint8_t *from, uint16_t port, const uint8_t *payload, size_t size)
{
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(worker.pool);
	MUST(mbuf != NULL);
	memcpy(rte_pktmbuf_append(mbuf, (uint16_t)size), payload, size);
	const struct datagram d = {.source = from,
		.destination = own,
		.source_port = port,
		.destination_port = 3478,
		.family = NET_IPV4,
		.ttl = 64};
	MUST(datagram_wrap(mbuf, &d, DATAGRAM_COMPUTE));
	uint8_t *ethernet = (uint8_t *)rte_pktmbuf_prepend(mbuf, HEADERS_ETHERNET_LENGTH);
	memset(ethernet, 0, HEADERS_ETHERNET_LENGTH);
	ethernet[12] = 8;
	transmitted = left = 0;
	pipeline_run(&worker, 0, &mbuf, 1, now);
}

// A frame with these bytes inside, and then the same frame once more.
static void frame(const uint8_t *bytes, size_t size)
{
	uint8_t sealed[TRUNK_FRAME_OVERHEAD + 1500];
	struct trunk_line *line = trunks_line(native.trunks, 0, trunk.slot);
	memcpy(sealed + TRUNK_FRAME_HEADER, bytes, size);
	const size_t length =
		trunk_seal_bytes(&worker, line, sealed + TRUNK_FRAME_HEADER, size, ticks_of(now));
	MUST(length == size + TRUNK_FRAME_OVERHEAD);
	run(far_relay, 3478, sealed, length);
	run(far_relay, 3478, sealed, length);
	MUST(left == 0);
}

// From a client; address 0 has a lease, relay 9 a trunk, and we are relay 1.
static void client(unsigned choice, const uint8_t *bytes, size_t size)
{
	uint8_t message[1500] = {NATIVE_FIRST_ADDRESS, FAR_DATA_VERSION, 8};
	const struct cookie_holder holder = {device, 5000, NET_IPV4};
	const size_t header = choice & 1 ? 3 : FAR_DATA_HEADER;
	cookie_make(&native, &holder, now, message + FAR_DATA_COOKIE);
	message[FAR_DATA_RELAY] = choice & 2 ? 9 : choice & 4 ? 1 : 5;
	memcpy(message + header, bytes, size);
	run(device, 5000, message, header + size);
}

// Bytes of which the first name the message: about the call, from its client or from the far relay.
static void about_call(unsigned choice, const uint8_t *bytes, size_t size)
{
	uint8_t message[1500] = {0};
	const unsigned side = choice & 1;
	struct native_handle handle = {call.generation[side], call.index[side]};
	open_call();
	if (choice & 2) {
		native_handle_write(message, &handle);
		memcpy(message + NATIVE_BY_HANDLE_HEADER, bytes, size);
		size += NATIVE_BY_HANDLE_HEADER;
	} else {
		static const struct {
			uint8_t type, handle_at, size;
		} kinds[] = {{NATIVE_KEEPALIVE, 24, 48}, {NATIVE_CLOSE, 12, 40},
			{NATIVE_CLOSED, 12, 40}, {NATIVE_MEASURE, 24, 48},
			{NATIVE_MEASURED, 32, 40}};
		const unsigned type = (choice >> 2) % 5;
		message[0] = NATIVE_FIRST_CONTROL;
		message[1] = NATIVE_VERSION;
		message[2] = kinds[type].type;
		native_handle_write(message + kinds[type].handle_at, &handle);
		for (size_t i = 0; i < size && i < 48; i++)
			message[i] ^= bytes[i];
		size = kinds[type].size;
	}
	if (side)
		frame(message, size);
	else
		run(device, 5000, message, size);
}

// Input: choice 1, size 2, bytes; and so on.
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	while (size >= 3) {
		const unsigned choice = data[0];
		size_t length = (size_t)(data[1] << 8 | data[2]) % 1400;
		data += 3;
		size -= 3;
		if (length > size)
			length = size;
		if (choice % 4 == 0) {
			uint8_t message[1401] = {TRUNK_FIRST};
			memcpy(message + 1, data, length);
			run(choice & 4 ? far_relay : device, 3478, message, length + 1);
			MUST(transmitted <= length + 1 + 42);
		} else if (choice % 4 == 1) {
			frame(data, length);
		} else if (choice % 4 == 2 && choice & 0x80) {
			about_call(choice >> 2, data, length);
		} else if (choice % 4 == 2) {
			client(choice >> 2, data, length);
		} else {
			now += length * (tsc_hz() / 1000000);
		}
		data += length;
		size -= length;
	}
	MUST(rte_mempool_in_use_count(worker.pool) == 0);
	return 0;
}
