// SPDX-License-Identifier: BSD-3-Clause
// Cells over memif: how many does one core of a relay open and answer a second?
//
//   clients 11.64.0.0/10 == memif == relay-dataplane, relay-controlplane
//
// Each client builds a circuit that ends at the relay. Then come trials: empty cells of all
// clients, with a fixed number under way, each of which the relay answers by one. A circuit may
// send as many cells at once as in a second, so a trial ends before that, and then all rest. Cells
// are sealed before the clock starts. One in 64 answers is opened. One lcore.
//
// Prints a JSON line a trial: cells a second, and in which share of its time the generator waited
// for the relay.
#include "endpoint/mesh/circuit.h"
#include "perf/generator/fail.h"
#include "perf/generator/flow_frames.h"
#include "perf/generator/memif_port.h"

#include "lib/net/address_text.h"
#include "lib/wire/base64.h"

#include <rte_cycles.h>
#include <rte_ethdev.h>
#include <rte_ether.h>
#include <sodium.h>

enum {
	CLIENTS_MAX = 4096,
	EACH = 200, // cells of a circuit in a trial, of the CELL_SMALL_RATE that it may send at
		    // once
	UNDER_WAY = MEMIF_PORT_RING / 2,
	BURST = MEMIF_PORT_BURST,
	BUILD_MS = 8, // between the beginnings of two circuits: a relay makes 200 a second
	BUILT_S = 30,
	AGAIN_MS = 1000,
	LOST_MS = 500,
	OPENED = 64, // one answer in so many
	FRAME = FLOW_STAMP_PLAIN + CELL_SMALL_SIZE,
};
static_assert((int)EACH < (int)CELL_SMALL_RATE, "a trial is within the budgets");

struct bench;
struct client {
	struct bench *bench;
	struct hidden_output output;
	struct hidden_circuit circuit;
	struct net_endpoint at;
	uint64_t again_ms; // when it may begin once more
};

struct bench {
	struct memif_port port;
	struct flow_path path;
	struct net_endpoint server;
	struct client *clients;
	unsigned count;
	uint8_t (*cells)[FRAME]; // of a trial
	unsigned answered;
	bool built; // all circuits
	double hz;
};

static uint64_t now_ms(const struct bench *b)
{
	return (uint64_t)((double)rte_rdtsc() * 1000 / b->hz);
}

// ---- circuits ----

static void put(void *context, const struct endpoint_transport *to, const void *data, size_t size)
{
	struct client *client = context;
	struct bench *b = client->bench;
	uint8_t frame[FLOW_STAMP_PLAIN + NATIVE_MESSAGE_MAX];
	(void)to;
	flow_write_headers(frame, &b->path, &client->at, &b->server, size);
	memcpy(frame + FLOW_STAMP_PLAIN, data, size);
	// What does not fit is sent again.
	(void)memif_port_send(&b->port, 0, frame, (uint16_t)(FLOW_STAMP_PLAIN + size));
}

static void chance(void *context, void *out, size_t size)
{
	(void)context;
	randombytes_buf(out, size);
}

// Each in a /24 of its own, as clients of a relay are.
static void begin(struct bench *b, unsigned i, const uint8_t key[][NATIVE_KEY_SIZE])
{
	struct client *client = &b->clients[i];
	const struct endpoint_transport entry = {0};
	const uint8_t address[4] = {11, (uint8_t)(64 + (i >> 8)), (uint8_t)i, 2};
	client->bench = b;
	client->again_ms = now_ms(b) + AGAIN_MS;
	client->output = (struct hidden_output){client, put, chance, NULL};
	client->at = (struct net_endpoint){.address = net_address_v4(address), .port = 40000};
	hidden_circuit_begin(
		&client->circuit, &client->output, CELL_SMALL, &entry, key, 1, 0, now_ms(b));
}

static void take_answer(struct bench *b, const struct rte_mbuf *mbuf)
{
	const uint8_t *frame = rte_pktmbuf_mtod(mbuf, const uint8_t *);
	const uint8_t *to = frame + HEADERS_ETHERNET_LENGTH + 16;
	const unsigned i = (to[1] - 64u) << 8 | to[2];
	uint8_t out[CELL_LARGE_TEXT];
	if (mbuf->data_len <= FLOW_STAMP_PLAIN || to[0] != 11 || i >= b->count)
		return;
	const uint8_t *payload = frame + FLOW_STAMP_PLAIN;
	struct hidden_circuit *circuit = &b->clients[i].circuit;
	if (b->built) {
		if (mbuf->data_len != FRAME || payload[0] != CELL_FIRST)
			fail("what came back is no cell", NULL);
		if (b->answered++ % OPENED != 0)
			return;
	}
	if (hidden_circuit_receive(circuit, payload, mbuf->data_len - (size_t)FLOW_STAMP_PLAIN,
		    now_ms(b), out) != 0 &&
		b->built)
		fail("what came back is no empty cell", NULL);
}

static unsigned receive(struct bench *b)
{
	struct rte_mbuf *mbufs[BURST];
	const unsigned count = rte_eth_rx_burst(b->port.id, 0, mbufs, BURST);
	for (unsigned i = 0; i < count; i++)
		take_answer(b, mbufs[i]);
	if (count > 0)
		memif_port_free(b->port.receive_pool, mbufs, count);
	return count;
}

static void build(struct bench *b, const uint8_t key[][NATIVE_KEY_SIZE])
{
	const uint64_t start = now_ms(b);
	unsigned begun = 0, ready = 0;
	while (ready < b->count) {
		const uint64_t now = now_ms(b);
		if (now - start > BUILT_S * 1000)
			fail("the relay does not make all circuits", NULL);
		if (begun < b->count && now - start >= (uint64_t)begun * BUILD_MS)
			begin(b, begun++, key);
		while (receive(b) > 0)
			;
		ready = 0;
		// The control plane has the same core.
		rte_delay_us_sleep(1000);
		for (unsigned i = 0; i < begun; i++) {
			struct hidden_circuit *circuit = &b->clients[i].circuit;
			// Refused: a busy machine has made more than a second's share of one.
			if (circuit->state == HIDDEN_FAILED && now >= b->clients[i].again_ms)
				begin(b, i, key);
			if (circuit->state == HIDDEN_BUILDING && circuit->due <= now)
				hidden_circuit_tick(circuit, now);
			ready += circuit->state == HIDDEN_READY;
		}
	}
}

// ---- trials ----

// In an order that takes circuits from all over the table.
static void seal(struct bench *b)
{
	for (unsigned n = 0; n < b->count * EACH; n++) {
		struct client *client = &b->clients[(uint64_t)n * 617 % b->count];
		uint8_t *frame = b->cells[n];
		flow_write_headers(frame, &b->path, &client->at, &b->server, CELL_SMALL_SIZE);
		if (cell_seal(&client->circuit.path, NULL, 0, frame + FLOW_STAMP_PLAIN) !=
			CELL_SMALL_SIZE)
			fail("a cell cannot be sealed", NULL);
	}
}

static unsigned transmit(struct bench *b, unsigned from, unsigned count)
{
	struct rte_mbuf *mbufs[BURST];
	if (rte_pktmbuf_alloc_bulk(b->port.receive_pool, mbufs, count))
		return 0;
	for (unsigned i = 0; i < count; i++) {
		// Of the next burst, if there is one: a prefetch of what is not there does no harm.
		for (unsigned at = 0; at < FRAME; at += 64)
			rte_prefetch0(b->cells[from + i] + BURST * FRAME + at);
		memcpy(rte_pktmbuf_mtod(mbufs[i], uint8_t *), b->cells[from + i], FRAME);
		mbufs[i]->data_len = FRAME;
		mbufs[i]->pkt_len = FRAME;
	}
	const unsigned sent = rte_eth_tx_burst(b->port.id, 0, mbufs, (uint16_t)count);
	if (sent < count)
		rte_pktmbuf_free_bulk(mbufs + sent, count - sent);
	return sent;
}

static void trial(struct bench *b)
{
	const unsigned all = b->count * EACH;
	unsigned sent = 0;
	seal(b);
	while (receive(b) > 0)
		;
	b->answered = 0;
	const uint64_t start = rte_rdtsc();
	uint64_t heard = start, waited = 0, before = start;
	while (b->answered < all) {
		unsigned room = UNDER_WAY - (sent - b->answered), work = 0;
		if (room >= BURST && sent < all)
			sent += work = transmit(b, sent, RTE_MIN((unsigned)BURST, all - sent));
		const unsigned got = receive(b);
		const uint64_t now = rte_rdtsc();
		if (got > 0)
			heard = now;
		else if (work == 0)
			waited += now - before;
		if ((double)(now - heard) > b->hz * LOST_MS / 1000)
			fail("the relay has not answered every cell", NULL);
		before = now;
	}
	const double cycles = (double)(heard - start);
	printf("{\"rate\":%.0f,\"waited\":%.3f}\n", all * b->hz / cycles, (double)waited / cycles);
	fflush(stdout);
}

int main(int argc, char **argv)
{
	static struct bench b;
	static uint8_t key[1][NATIVE_KEY_SIZE];
	struct memif_port_options port = {.queues = 1, .memory = 256};
	const char *what;
	size_t size;
	b.count = argc == 7 ? (unsigned)strtoul(argv[5], NULL, 10) : 0;
	if (b.count == 0 || b.count > CLIENTS_MAX || b.count % 617 == 0 ||
		!base64_decode(argv[4], strlen(argv[4]), sodium_base64_VARIANT_ORIGINAL, key[0],
			sizeof(key[0]), &size) ||
		rte_ether_unformat_addr(argv[2], (struct rte_ether_addr *)b.path.relay_mac) != 0 ||
		net_endpoint_parse(argv[3], &b.server) != 0) {
		fputs("usage: cell_load SOCKET RELAY-MAC ADDRESS:PORT RELAY-KEY CIRCUITS TRIALS\n",
			stderr);
		return 2;
	}
	rte_ether_unformat_addr("02:00:00:00:00:02", (struct rte_ether_addr *)b.path.own_mac);
	port.socket = argv[1];
	if (sodium_init() < 0)
		fail("libsodium", NULL);
	const int error = memif_port_open(&b.port, &port, &what);
	if (error != 0)
		fail(what, strerror(-error));
	b.hz = (double)rte_get_tsc_hz();
	b.clients = take(b.count, sizeof(*b.clients));
	b.cells = take((size_t)b.count * EACH, sizeof(*b.cells));
	build(&b, key);
	b.built = true;
	for (unsigned i = (unsigned)strtoul(argv[6], NULL, 10); i > 0; i--) {
		rte_delay_us_sleep(1100 * 1000);
		trial(&b);
	}
	memif_port_close(&b.port);
	return 0;
}
