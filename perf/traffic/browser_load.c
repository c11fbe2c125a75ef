// SPDX-License-Identifier: BSD-3-Clause
// relayload's engine (relayload/engine.h) on AF_XDP, for call_search.py. One core with kernel
// sockets cannot fill a core of the relay.
//
//   browser_load NAMESPACE IPV4:PORT [IPV6]:PORT SECRET TENANTS PAIRED (INTERFACE RELAY-MAC)...
//
// PAIRED percent of the calls are between two clients. The calls share one or two uplinks.
// Each line of input, "CALLS SECONDS", runs so many calls at their true rate and prints a line of
// JSON. generator/call_ends.h has the addresses.
#include "lib/net/address_text.h"
#include "perf/generator/af_xdp_port.h"
#include "perf/generator/call_ends.h"
#include "perf/generator/fail.h"
#include "perf/relayload/engine.h"
#include "perf/relayload/verdict.h"

#include <rte_ethdev.h>
#include <sodium.h>
#include <time.h>

enum { BURST = 64, UPLINKS_MAX = 2 };

struct uplink {
	uint16_t port, queued;
	struct flow_path path;
	struct rte_mbuf *queue[BURST];
	struct rte_mbuf *buffers[2 * BURST]; // for sending
	unsigned next_buffer;
	uint64_t unsent;
};

struct wire {
	struct rte_mempool *pool;
	struct uplink uplinks[UPLINKS_MAX];
	unsigned uplink_count;
	struct call_ends ends;
};

static int open_port(void *context, unsigned end, bool ipv6, struct net_endpoint *local)
{
	struct wire *wire = context;
	*local = call_ends_open(&wire->ends, end, ipv6);
	return 0;
}

static void close_port(void *context, unsigned end)
{
	struct wire *wire = context;
	call_ends_close(&wire->ends, end);
}

static void flush(struct uplink *uplink)
{
	const unsigned sent = rte_eth_tx_burst(uplink->port, 0, uplink->queue, uplink->queued);
	rte_pktmbuf_free_bulk(uplink->queue + sent, uplink->queued - sent);
	uplink->unsent += uplink->queued - sent;
	uplink->queued = 0;
}

// Returns a buffer that is only ever sent. The server's core writes the received ones, so sharing
// them would move each cache line between the cores, and slow both down.
static struct rte_mbuf *take_buffer(struct uplink *uplink, struct rte_mempool *pool)
{
	struct rte_mbuf **kept = &uplink->buffers[uplink->next_buffer++ % RTE_DIM(uplink->buffers)];
	if (*kept == NULL)
		*kept = rte_pktmbuf_alloc(pool);
	if (*kept == NULL || rte_mbuf_refcnt_read(*kept) > 1) // the driver still has it
		return rte_pktmbuf_alloc(pool);
	rte_mbuf_refcnt_set(*kept, 2);
	return *kept;
}

static void send_datagram(void *context, unsigned end, const struct net_endpoint *to,
	const uint8_t *data, size_t length)
{
	struct wire *wire = context;
	struct uplink *uplink = &wire->uplinks[end / 2 % wire->uplink_count];
	const struct net_endpoint from =
		call_ends_address(&wire->ends, end, to->address.family == NET_IPV6);
	struct rte_mbuf *mbuf = take_buffer(uplink, wire->pool);
	if (mbuf == NULL) {
		uplink->unsent++;
		return;
	}
	mbuf->pkt_len = mbuf->data_len = flow_write_datagram(
		rte_pktmbuf_mtod(mbuf, uint8_t *), &uplink->path, &from, to, data, length);
	uplink->queue[uplink->queued++] = mbuf;
	if (uplink->queued == BURST)
		flush(uplink);
}

static bool poll_uplink(const struct wire *wire, struct uplink *uplink, struct engine *engine)
{
	struct rte_mbuf *mbufs[BURST];
	if (uplink->queued)
		flush(uplink);
	const uint16_t count = rte_eth_rx_burst(uplink->port, 0, mbufs, BURST);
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
		const int end = call_ends_find(&wire->ends, &h);
		if (end >= 0)
			engine_receive(engine, (unsigned)end, frame + h.payload_offset,
				h.payload_length, now);
	}
	rte_pktmbuf_free_bulk(mbufs, count);
	return count == BURST;
}

static bool poll_port(void *context, struct engine *engine, bool idle)
{
	struct wire *wire = context;
	bool more = false;
	(void)idle;
	for (unsigned i = 0; i < wire->uplink_count; i++)
		more |= poll_uplink(wire, &wire->uplinks[i], engine);
	return more;
}

static uint64_t count_dropped(void *context)
{
	const struct wire *wire = context;
	uint64_t dropped = 0;
	for (unsigned i = 0; i < wire->uplink_count; i++) {
		struct rte_eth_stats stats = {0};
		rte_eth_stats_get(wire->uplinks[i].port, &stats);
		dropped += wire->uplinks[i].unsent + stats.imissed;
	}
	return dropped;
}

static void open_uplink(
	struct wire *wire, const char *namespace, const char *interface, const char *relay_mac)
{
	struct uplink *uplink = &wire->uplinks[wire->uplink_count++];
	char device[32];
	snprintf(device, sizeof(device), "net_af_xdp%u", wire->uplink_count);
	uplink->port = af_xdp_open(wire->pool, namespace, interface, device);
	uplink->path = af_xdp_path(uplink->port, relay_mac);
}

static void run_trial(struct engine *engine, unsigned calls, double seconds)
{
	char failure[VERDICT_TEXT_SIZE];
	const struct engine_trial *t = engine_settle(engine, calls);
	if (!t->failure.kind)
		engine_run(engine, seconds, 0);
	printf("{\"calls\":%u,\"offered\":%.0f,\"received\":%lu,\"lost\":%lu,\"bytes\":%lu,"
	       "\"allocations\":%u,\"natural_rate\":%lu,\"replaced\":%u,\"p99_us\":%lu,"
	       "\"generator_limit\":%s,\"failure\":\"%s\"}\n",
		calls, (double)t->sent / seconds, t->received, verdict_lost(t), t->bytes,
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
	if ((argc != 9 && argc != 11) || net_endpoint_parse(argv[2], &plan.server[0]) ||
		net_endpoint_parse(argv[3], &plan.server[1]) ||
		sscanf(argv[5], "%u", &plan.tenants) != 1 ||
		sscanf(argv[6], "%u", &plan.mix.paired) != 1)
		fail("expected NAMESPACE IPV4:PORT [IPV6]:PORT SECRET TENANTS PAIRED (INTERFACE "
		     "RELAY-MAC)...",
			NULL);
	if (sodium_init() < 0)
		fail("libsodium does not start", NULL);
	plan.secret = argv[4];
	wire.pool = af_xdp_begin(0);
	for (int i = 7; i < argc; i += 2)
		open_uplink(&wire, argv[1], argv[i], argv[i + 1]);

	const struct engine_transport transport = {
		&wire, open_port, close_port, send_datagram, poll_port, count_dropped};
	struct engine *engine = engine_open(&plan, 0, CALL_ENDS_CALLS_MAX, &transport);
	unsigned calls;
	for (double seconds;
		scanf("%u %lf", &calls, &seconds) == 2 && calls <= CALL_ENDS_CALLS_MAX;)
		run_trial(engine, calls, seconds);
	engine_close(engine);
	for (unsigned i = 0; i < wire.uplink_count; i++)
		rte_eth_dev_stop(wire.uplinks[i].port);
	rte_eal_cleanup();
	return 0;
}
