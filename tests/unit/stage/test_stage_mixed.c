// SPDX-License-Identifier: BSD-3-Clause
// Seeded bursts that mix every form of TURN data: channels and indications, both families, calls
// between two clients, and two workers. The general STUN parser reads what leaves.
#include "dataplane/table/ciphers.h"
#include "tests/unit/fixtures/relay_world.h"

#include <sodium.h>

enum { CLIENTS = 32, BURSTS = 100, CHANNEL = 0x4001, SIZE = 1100, PEER_PORT = 5000 };

static struct client {
	struct api_allocation_install install;
	struct net_endpoint relayed, peer;
	const struct client *partner; // NULL: the peer is a stranger
	bool bound;
} clients[CLIENTS];

// Each packet of a burst has its position as TOS.
static struct packet {
	const struct client *from, *to; // NULL: a stranger
	uint8_t data[SIZE];
	uint16_t length;
	bool due;
	enum frame_checksum checksum;
} packets[BURST_MAX];

static unsigned draw(unsigned below)
{
	return randombytes_uniform(below);
}

static void open_clients(void)
{
	world_open();
	for (unsigned i = 0; i < CLIENTS; i++) {
		struct client *c = &clients[i];
		const unsigned side = i / 2 % 3 == 0, worker = draw(4) == 0, id = i + 1;
		c->install = allocation_for(draw(3) == 0, id);
		c->install.client.port = (uint16_t)(40000 + i);
		c->install.worker = (uint16_t)worker;
		c->partner = i < CLIENTS / 2 ? &clients[i ^ 1] : NULL;
		c->relayed = relayed_of_id(side, id);
		c->peer = c->partner ? relayed_of_id(side, (i ^ 1) + 1)
				     : endpoint(world_peer[side], PEER_PORT);
		c->bound = draw(2);
		const char *peer = c->partner ? world_server[side] : world_peer[side];
		assert_int_equal(
			install(worker, API_ALLOCATION_INSTALL, &c->install, sizeof(c->install)),
			0);
		assert_int_equal(c->bound ? install_channel(worker, id, CHANNEL, peer, c->peer.port)
					  : install_permission(worker, id, peer),
			0);
		if (draw(4) == 0)
			assert_int_equal(
				install_channel(worker, id, CHANNEL + 1, world_peer[side], 9), 0);
	}
}

static uint16_t send_make(struct packet *p, uint8_t message[static 2 * SIZE])
{
	uint8_t transaction[STUN_TRANSACTION_LENGTH];
	randombytes_buf(transaction, sizeof(transaction));
	struct stun_builder b =
		stun_begin(message, (size_t)2 * SIZE, STUN_SEND, STUN_INDICATION, transaction);
	struct net_endpoint peer = p->from->peer;
	const bool peer_first = draw(4), fingerprint = draw(2), is_unusual = draw(10) == 0;
	p->due = draw(10);
	// Only the general path verifies a FINGERPRINT, and it takes the packets of unusual forms.
	const bool is_damaged = !p->due && fingerprint && is_unusual;
	peer.address.bytes[3] ^= p->due || is_damaged ? 0 : 0x40; // no permission
	if (peer_first)
		stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &peer);
	stun_add(&b, STUN_DATA_ATTRIBUTE, p->data, p->length);
	randombytes_buf(message + b.length - (-p->length & 3), -p->length & 3);
	if (!peer_first)
		stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &peer);
	if (is_unusual)
		stun_add(&b, STUN_SOFTWARE, "other", 5);
	if (fingerprint) {
		stun_add_fingerprint(&b);
		message[b.length - 1] ^= is_damaged;
	}
	return (uint16_t)stun_finish(&b);
}

static struct rte_mbuf *packet_make(unsigned at)
{
	static const enum frame_checksum checksums[8] = {FRAME_PARTIAL, FRAME_WRONG};
	const struct client *c = &clients[draw(CLIENTS)];
	struct packet *p = &packets[at];
	uint8_t message[2 * SIZE];
	*p = (struct packet){.from = c,
		.to = c->partner,
		.length = (uint16_t)draw(draw(2) ? 9 : SIZE),
		.due = true,
		.checksum = checksums[draw(8)]};
	randombytes_buf(p->data, p->length);
	struct frame f = {.source = c->install.client,
		.destination = c->install.server,
		.payload = message,
		.tos = (uint8_t)at,
		.checksum = p->checksum};
	if (!c->partner && draw(2)) {
		p->from = NULL;
		p->to = c;
		p->due = draw(10);
		f.source = c->peer;
		f.source.address.bytes[3] ^= p->due ? 0 : 0x40;
		f.destination = c->relayed;
		f.payload = p->data;
		f.length = p->length;
	} else if (c->bound && draw(4)) {
		channel_data_write_header(message, CHANNEL, p->length);
		memcpy(message + 4, p->data, p->length);
		f.length = (uint16_t)(p->length + 4);
	} else {
		f.length = send_make(p, message);
	}
	f.vlan = draw(10) == 0;
	return frame_make(&f);
}

// Returns the application's bytes of a frame to a client.
static struct stun_attribute unwrap(const struct seen *s, const struct client *to)
{
	static uint8_t last_transaction[STUN_TRANSACTION_LENGTH];
	struct channel_data data;
	struct stun_message m;
	struct stun_attribute a;
	struct net_endpoint peer;
	if (to->bound) {
		assert_int_equal(
			channel_data_parse(s->payload, s->h.payload_length, CHANNEL, &data), 0);
		return (struct stun_attribute){.value = data.payload, .length = data.length};
	}
	assert_int_equal(stun_parse(s->payload, s->h.payload_length, &m), 0);
	assert_true(m.method == STUN_DATA && m.class == STUN_INDICATION);
	assert_true(memcmp(last_transaction, stun_transaction(&m), sizeof(last_transaction)) != 0);
	memcpy(last_transaction, stun_transaction(&m), sizeof(last_transaction));
	assert_true(stun_find(&m, STUN_XOR_PEER_ADDRESS, &a));
	assert_int_equal(stun_read_xor_address(&m, &a, &peer), 0);
	assert_endpoint(&peer, &to->peer);
	assert_true(stun_find(&m, STUN_DATA_ATTRIBUTE, &a));
	return a;
}

static void check_frame(const struct seen *s)
{
	struct packet *p = &packets[s->h.tos];
	struct stun_attribute data = {.value = s->payload, .length = s->h.payload_length};
	assert_true(p->due);
	p->due = false;
	if (p->to)
		data = unwrap(s, p->to);
	assert_endpoint(&s->source, p->to ? &p->to->install.server : &p->from->relayed);
	assert_endpoint(&s->destination, p->to ? &p->to->install.client : &p->from->peer);
	assert_int_equal(data.length, p->length);
	assert_memory_equal(data.value, p->data, p->length);
	assert_int_equal(s->checksum, p->checksum == FRAME_WRONG ? SEEN_WRONG : SEEN_RIGHT);
	assert_int_equal(s->h.ttl, p->from && p->to ? 62 : 63);
}

static uint64_t events(enum stats_event event)
{
	return world.workers[0].stats.event[event] + world.workers[1].stats.event[event];
}

static void one_burst(void)
{
	struct rte_mbuf *mbufs[BURST_MAX];
	unsigned due = 0, to_peers = 0, to_clients = 0, hairpins = 0;
	world_clear();
	for (unsigned at = 0; at < BURST_MAX; at++) {
		const struct packet *p = &packets[at];
		mbufs[at] = packet_make(at);
		due += p->due;
		to_peers += p->due && p->from ? p->length : 0;
		to_clients += p->due && p->to ? p->length : 0;
		hairpins += p->due && p->from && p->to;
	}
	pipeline_run(&world.workers[0], 0, mbufs, BURST_MAX, world.now);
	while (world.handed_count) {
		const uint16_t count = (uint16_t)world.handed_count;
		memcpy(mbufs, world.handed, sizeof(mbufs));
		world.handed_count = 0;
		pipeline_handed(&world.workers[world.handed_to], mbufs, count, world.now);
	}
	assert_int_equal(world.frame_count, due);
	assert_int_equal(world.dropped, BURST_MAX - due);
	for (unsigned i = 0; i < due; i++) {
		const struct seen s = seen_at(i);
		check_frame(&s);
	}
	assert_int_equal(events(EVENT_relayed_to_peer_bytes), to_peers);
	assert_int_equal(events(EVENT_relayed_to_client_bytes), to_clients);
	assert_int_equal(events(EVENT_hairpin), hairpins);
}

static void with_the_portable_crc(void **state)
{
	(void)state;
	open_clients();
	for (unsigned i = 0; i < BURSTS; i++)
		one_burst();
	world_close();
}

static void with_the_vector_crc(void **state)
{
	assert_true(ciphers_open(WORLD_WORKERS));
	with_the_portable_crc(state);
}

// Returns how many of a Send indication to this peer and a datagram from it are relayed.
static unsigned relayed_with(const char *address)
{
	const struct net_endpoint peer = endpoint(address, PEER_PORT);
	const struct api_allocation_install a = allocation_for(0, 1);
	uint8_t message[64];
	struct stun_builder b =
		stun_begin(message, sizeof(message), STUN_SEND, STUN_INDICATION, a.transaction);
	stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &peer);
	stun_add(&b, STUN_DATA_ATTRIBUTE, "voice", 5);
	world_clear();
	run(&(struct frame){.source = a.client,
		.destination = a.server,
		.payload = message,
		.length = (uint16_t)stun_finish(&b)});
	run(&(struct frame){
		.source = peer, .destination = a.relayed[0], .payload = "voice", .length = 5});
	return world.frame_count;
}

static void each_permission_ends_at_its_own_time(void **state)
{
	(void)state;
	const char *first = "203.0.113.1", *second = "203.0.113.2";
	world_open();
	assert_int_equal(install_allocation_for(0, 0, 1), 0);
	assert_int_equal(install_permission(0, 1, first), 0);
	world.now += seconds(100);
	assert_int_equal(install_permission(0, 1, second), 0);
	assert_int_equal(relayed_with(first), 2);
	world.now += seconds(250);
	assert_int_equal(relayed_with(first), 0);
	assert_int_equal(relayed_with(second), 2);
	assert_int_equal(install_permission(0, 1, first), 0);
	world.now += seconds(100);
	assert_int_equal(relayed_with(first), 2);
	assert_int_equal(relayed_with(second), 0);
	world.now += seconds(160); // the allocation has ended, the permission has not
	assert_int_equal(relayed_with(first), 0);
	world_close();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(with_the_portable_crc),
		cmocka_unit_test(with_the_vector_crc),
		cmocka_unit_test(each_permission_ends_at_its_own_time),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
