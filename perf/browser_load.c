// SPDX-License-Identifier: BSD-3-Clause
// relayload's engine (load/engine.h) on AF_XDP, for the scenario `browsers`. One core with kernel
// sockets cannot fill a core of the relay.
//
//   browser_load NAMESPACE INTERFACE RELAY-MAC IPV4:PORT [IPV6]:PORT SECRET CALLS
//
// Each line of input, "RATE SECONDS", runs a trial and prints a line of JSON. End n has the address
// 11.64.x.y or 2a00:b10c:64:x00::y, with x = n % 256 and y = n / 256 + 1.
#include "lib/net/address_text.h"
#include "perf/generator/af_xdp_port.h"
#include "perf/generator/fail.h"
#include "perf/load/engine.h"
#include "perf/load/verdict.h"

#include <rte_ethdev.h>
#include <sodium.h>
#include <time.h>

enum { BURST = 64, CALLS_MAX = 30000, PORT_FIRST = 10000, PORTS = 30000 };

struct wire {
	struct rte_mempool *pool;
	uint16_t port;
	struct flow_path path;
	unsigned calls, opened;
	uint16_t ports[2 * CALLS_MAX]; // of each end; 0: closed
	struct rte_mbuf *queue[BURST];
	uint16_t queued;
	uint64_t unsent;
};

static struct net_endpoint address_of(const struct wire *wire, unsigned end, bool ipv6)
{
	const uint8_t x = (uint8_t)end, y = (uint8_t)(end / 256 + 1);
	const uint8_t four[4] = {11, 64, x, y},
		      six[16] = {0x2a, 0, 0xb1, 0x0c, 0, 0x64, x, [15] = y};
	return (struct net_endpoint){.address = ipv6 ? net_address_v6(six) : net_address_v4(four),
		.port = wire->ports[end]};
}

static unsigned end_of(const struct headers *h)
{
	const uint8_t *to = h->destination;
	return h->family == NET_IPV6 ? to[6] + (to[15] - 1u) * 256 : to[2] + (to[3] - 1u) * 256;
}

static int open_port(void *context, unsigned end, bool ipv6, struct net_endpoint *local)
{
	struct wire *wire = context;
	wire->ports[end] = (uint16_t)(PORT_FIRST + wire->opened++ % PORTS);
	*local = address_of(wire, end, ipv6);
	return 0;
}

static void close_port(void *context, unsigned end)
{
	struct wire *wire = context;
	wire->ports[end] = 0;
}

static void flush(struct wire *wire)
{
	const unsigned sent = rte_eth_tx_burst(wire->port, 0, wire->queue, wire->queued);
	rte_pktmbuf_free_bulk(wire->queue + sent, wire->queued - sent);
	wire->unsent += wire->queued - sent;
	wire->queued = 0;
}

static void send_datagram(void *context, unsigned end, const struct net_endpoint *to,
	const uint8_t *data, size_t length)
{
	struct wire *wire = context;
	const struct net_endpoint from = address_of(wire, end, to->address.family == NET_IPV6);
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(wire->pool);
	if (mbuf == NULL) {
		wire->unsent++;
		return;
	}
	mbuf->pkt_len = mbuf->data_len = flow_write_datagram(
		rte_pktmbuf_mtod(mbuf, uint8_t *), &wire->path, &from, to, data, length);
	wire->queue[wire->queued++] = mbuf;
	if (wire->queued == BURST)
		flush(wire);
}

static bool poll_port(void *context, struct engine *engine, bool idle)
{
	struct wire *wire = context;
	struct rte_mbuf *mbufs[BURST];
	(void)idle;
	if (wire->queued)
		flush(wire);
	const uint16_t count = rte_eth_rx_burst(wire->port, 0, mbufs, BURST);
	const uint64_t now = engine_now();
	for (uint16_t i = 0; i < count; i++) {
		rte_prefetch0(rte_pktmbuf_mtod(mbufs[i], void *));
		rte_prefetch0(rte_pktmbuf_mtod_offset(mbufs[i], void *, RTE_CACHE_LINE_SIZE));
	}
	for (uint16_t i = 0; i < count; i++) {
		const uint8_t *frame = rte_pktmbuf_mtod(mbufs[i], const uint8_t *);
		struct headers h;
		if (headers_parse(frame, mbufs[i]->data_len, &h) != HEADERS_UDP)
			continue;
		const unsigned end = end_of(&h);
		if (end < 2 * wire->calls && wire->ports[end] == h.destination_port)
			engine_receive(
				engine, end, frame + h.payload_offset, h.payload_length, now);
	}
	rte_pktmbuf_free_bulk(mbufs, count);
	return count == BURST;
}

static uint64_t count_dropped(void *context)
{
	const struct wire *wire = context;
	struct rte_eth_stats stats = {0};
	rte_eth_stats_get(wire->port, &stats);
	return wire->unsent + stats.imissed;
}

static void run_trial(struct engine *engine, unsigned calls, double rate, double seconds)
{
	char failure[VERDICT_TEXT_SIZE];
	const struct engine_trial *t = engine_settle(engine, calls);
	if (!t->failure.kind)
		engine_run(engine, seconds, rate);
	printf("{\"rate\":%.0f,\"offered\":%.0f,\"received\":%lu,\"lost\":%lu,\"bytes\":%lu,"
	       "\"allocations\":%u,\"natural_rate\":%lu,\"replaced\":%u,\"p99_us\":%lu,"
	       "\"generator_limit\":%s,\"failure\":\"%s\"}\n",
		rate, (double)t->sent / seconds, t->received, verdict_lost(t), t->bytes,
		t->allocations, t->natural_rate, t->replaced,
		histogram_quantile(&t->latency, 0.99) / 1000,
		engine_was_limit(t) ? "true" : "false", verdict_explain(&t->failure, failure));
	fflush(stdout);
}

int main(int argc, char **argv)
{
	static struct wire wire;
	struct engine_plan plan = {.user = "bench",
		.expiry = time(NULL) + 86400,
		.mix = MIX_BROWSERS,
		.engines = 1,
		.setup_rate = 3000,
		.call_seconds = MIX_CALL_SECONDS,
		.late_ms = 50};
	if (argc != 8 || net_endpoint_parse(argv[4], &plan.server[0]) ||
		net_endpoint_parse(argv[5], &plan.server[1]) ||
		sscanf(argv[7], "%u", &wire.calls) != 1 || wire.calls > CALLS_MAX)
		fail("expected NAMESPACE INTERFACE RELAY-MAC IPV4:PORT [IPV6]:PORT SECRET CALLS",
			NULL);
	if (sodium_init() < 0)
		fail("libsodium does not start", NULL);
	plan.secret = argv[6];
	wire.pool = af_xdp_begin(0);
	wire.port = af_xdp_open(wire.pool, argv[1], argv[2], "net_af_xdp_browsers");
	wire.path = af_xdp_path(wire.port, argv[3]);

	const struct engine_transport transport = {
		&wire, open_port, close_port, send_datagram, poll_port, count_dropped};
	struct engine *engine = engine_open(&plan, 0, wire.calls, &transport);
	for (double rate, seconds; scanf("%lf %lf", &rate, &seconds) == 2;)
		run_trial(engine, wire.calls, rate, seconds);
	engine_close(engine);
	rte_eth_dev_stop(wire.port);
	rte_eal_cleanup();
	return 0;
}
