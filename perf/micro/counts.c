// SPDX-License-Identifier: BSD-3-Clause
// Scenario counts: instructions that one worker's stages take for a relayed packet, in the lab and
// on a carrier's server (world/carrier.h) with 16 workers. The processor's trap flag counts them,
// so a busy machine gives the same figures. The tables' random keys move them by a few
// instructions.
#include "dataplane/stage/pipeline.h"
#include "dataplane/table/ciphers.h"
#include "perf/world/browser_world.h"
#include "perf/world/carrier.h"
#include "perf/world/ring_ports.h"
#include "perf/generator/fail.h"
#include "dataplane/worker/worker_machine.h"
#include "tests/unit/fixtures/single_step.h"

#include <rte_cycles.h>
#include <rte_eal.h>
#include <rte_mbuf.h>

// A worker of 16 has about so many of 750,000 mappings. STRIDE is a prime, so it reaches them all.
enum { MAPPINGS = 48000, STRIDE = 7919, SEED = 1, BURSTS = 4, PACKETS_PER_SECOND = 100000 };
enum { VOICE = 160, VIDEO = 1200 }; // application bytes

// What is counted. Zeros mean voice on channels, both ways, in full bursts from a port.
struct subject {
	const char *name;
	enum world_kind kind;
	enum world_way way; // with WORLD_PERMISSIONS
	bool is_video, is_handed, is_alone, follows_route_change;
	bool from_kernel; // as on af_xdp, where a checksum may be left to an offload
	bool is_turn;     // the whole turn of the loop, with the port and the rings of all other
			  // workers
	// Browsers' calls instead, over so many workers. The turns of all of them count.
	unsigned browser_workers;
	bool only_pairs; // calls between two clients
};

static const struct subject subjects[] = {
	{.name = "channel"},
	{.name = "kernel-port", .from_kernel = true},
	{.name = "handed", .is_handed = true},
	{.name = "alone", .is_alone = true},
	{.name = "handed-alone", .is_handed = true, .is_alone = true},
	{.name = "route-change", .follows_route_change = true},
	{.name = "kernel-port-route-change", .from_kernel = true, .follows_route_change = true},
	{.name = "handed-route-change", .is_handed = true, .follows_route_change = true},
	{.name = "turn", .is_turn = true},
	{.name = "handed-turn", .is_handed = true, .is_turn = true},
	{.name = "turn-alone", .is_turn = true, .is_alone = true},
	{.name = "handed-turn-alone", .is_handed = true, .is_turn = true, .is_alone = true},
	{.name = "firefox-video",
		.kind = WORLD_PERMISSIONS,
		.way = WORLD_SEND_FINGERPRINT,
		.is_video = true},
	{.name = "data", .kind = WORLD_PERMISSIONS, .way = WORLD_PEER_TO_CLIENT},
	{.name = "handed-data",
		.kind = WORLD_PERMISSIONS,
		.way = WORLD_PEER_TO_CLIENT,
		.is_handed = true},
	{.name = "browsers", .kind = WORLD_EMPTY, .browser_workers = 1},
	{.name = "pairs", .kind = WORLD_EMPTY, .browser_workers = 1, .only_pairs = true},
	{.name = "pairs-32", .kind = WORLD_EMPTY, .browser_workers = 32, .only_pairs = true},
};

static struct mapping_world world;
static struct rte_mbuf *burst[BURST_MAX];
static uint16_t burst_size;

static void run_local(void)
{
	pipeline_run(world.workers[0], 0, burst, burst_size, world.now);
}

static void run_handed(void)
{
	pipeline_handed(world.workers[0], burst, burst_size, world.now);
}

static void turn(struct worker *worker)
{
	uint64_t next_expiry = UINT64_MAX;
	worker_turn(worker, world.now, &next_expiry);
}

static void run_turn(void)
{
	turn(world.workers[0]);
}

// Spreads the burst over the queues of the other workers, which hand it over.
static void hand_over(void)
{
	if (world.worker_count < 2)
		fail("this subject needs a carrier's server", NULL);
	for (unsigned i = 0; i < burst_size; i++)
		ring_ports_offer(world.workers[1 + i % (world.worker_count - 1)], &burst[i], 1);
	for (unsigned w = 1; w < world.worker_count; w++)
		turn(world.workers[w]);
}

static void check_sent(void)
{
	machine_flush(world.workers[0]);
	if (ring_ports_drain(world.workers[0]) != burst_size)
		fail("a packet was lost", NULL);
}

// Makes the n-th burst. Each of its packets has another mapping.
static void fill_burst(const struct subject *subject, unsigned n)
{
	if (rte_pktmbuf_alloc_bulk(world.workers[0]->pool, burst, burst_size))
		fail("no packet buffers", NULL);
	for (unsigned i = 0; i < burst_size; i++) {
		const unsigned packet = n * burst_size + i;
		const enum world_way either =
			packet % 2 ? WORLD_PEER_TO_CLIENT : WORLD_CLIENT_TO_PEER;
		world_frame(&world, 0, packet * STRIDE % world.mappings,
			subject->kind == WORLD_CHANNELS ? either : subject->way,
			subject->is_video ? VIDEO : VOICE, burst[i]);
		*(struct packet_private *)rte_mbuf_to_priv(burst[i]) = (struct packet_private){
			.kind = subject->is_handed ? PACKET_HANDED_TO_OWNER : PACKET_RECEIVED};
	}
	if (subject->is_turn && subject->is_handed)
		hand_over();
	else if (subject->is_turn)
		ring_ports_offer(world.workers[0], burst, burst_size);
	world.now += burst_size * rte_get_tsc_hz() / PACKETS_PER_SECOND;
}

// Returns the instructions for a packet. An uncounted run takes each mapping's one-time work.
static double count(const struct subject *subject)
{
	void (*run)(void) = subject->is_handed ? run_handed : run_local;
	if (subject->is_turn)
		run = run_turn;
	const unsigned bursts = subject->is_alone ? 8 * BURSTS : BURSTS;
	double instructions = 0;
	world.workers[0]->port_checksums_whole[0] = !subject->from_kernel;
	burst_size = subject->is_alone ? 1 : BURST_MAX;
	for (unsigned n = 0; n < bursts; n++) {
		fill_burst(subject, n);
		run();
		check_sent();
	}
	if (subject->follows_route_change &&
		(world.carrier == NULL || !carrier_change_route(world.carrier, world.next_hops)))
		fail("this subject needs a carrier's server", NULL);
	for (unsigned n = 0; n < bursts; n++) {
		fill_burst(subject, n);
		instructions += step_through(run, NULL, 0);
		check_sent();
	}
	return instructions / bursts / burst_size;
}

// ---- browsers' calls ----

enum { CALLS = 2048, WARM_PACKETS = 1 << 18, COUNTED_PACKETS = 2048 };

static struct browser_senders senders[WORLD_WORKERS_MAX];

static void turn_all(void)
{
	world.now = rte_rdtsc(); // a worker reads the clock itself when it has received a burst
	for (unsigned w = 0; w < world.worker_count; w++)
		turn(world.workers[w]);
}

// Gives each worker a burst, and returns how many packets that are. A packet that changes worker
// may stay in its ring until the next round.
static unsigned offer_calls(uint64_t *random)
{
	for (unsigned w = 0; w < world.worker_count; w++) {
		ring_ports_drain(world.workers[w]);
		if (rte_pktmbuf_alloc_bulk(world.workers[w]->pool, burst, BURST_MAX))
			fail("no packet buffers", NULL);
		for (unsigned i = 0; i < BURST_MAX;) {
			*random = *random * 6364136223846793005u + 1442695040888963407u;
			i += browser_world_frame(&world, &senders[w], *random >> 20, burst[i]);
		}
		ring_ports_offer(world.workers[w], burst, BURST_MAX);
	}
	return world.worker_count * BURST_MAX;
}

static double count_calls(const struct subject *subject)
{
	uint64_t random = SEED;
	double instructions = 0;
	unsigned packets = 0;
	browser_world_install(&world, CALLS, senders);
	for (unsigned w = 0; w < world.worker_count && subject->only_pairs; w++)
		browser_world_keep_pairs(&senders[w]);
	if (!carrier_change_route(world.carrier, world.next_hops))
		fail("routes refused", NULL);
	for (unsigned warm = 0; warm < WARM_PACKETS; turn_all())
		warm += offer_calls(&random);
	while (packets < COUNTED_PACKETS) {
		packets += offer_calls(&random);
		instructions += step_through(turn_all, NULL, 0);
	}
	turn_all();
	for (unsigned w = 0; w < world.worker_count; w++) {
		ring_ports_drain(world.workers[w]);
		free(senders[w].all);
	}
	return instructions / packets;
}

static int usage(void)
{
	fprintf(stderr, "usage: counts [EAL OPTIONS] -- lab|ipv4[-tenth]|ipv6[-tenth] SUBJECT\n"
			"subjects:");
	for (unsigned i = 0; i < RTE_DIM(subjects); i++)
		fprintf(stderr, " %s", subjects[i].name);
	fprintf(stderr, "\n");
	return 2;
}

int main(int argc, char **argv)
{
	const int used = rte_eal_init(argc, argv);
	if (used < 0 || argc - used != 3)
		return usage();
	const char *server = argv[used + 1];
	const struct subject *subject = NULL;
	for (unsigned i = 0; i < RTE_DIM(subjects); i++)
		if (strcmp(subjects[i].name, argv[used + 2]) == 0)
			subject = &subjects[i];
	const bool is_lab = strcmp(server, "lab") == 0, is_ipv6 = strncmp(server, "ipv6", 4) == 0;
	if (subject == NULL || (is_lab && subject->browser_workers) ||
		!(is_lab || is_ipv6 || strncmp(server, "ipv4", 4) == 0))
		return usage();
	struct rte_mempool *pool = rte_pktmbuf_pool_create(
		"packets", 8191, 0, PACKET_PRIVATE_SIZE, RTE_MBUF_DEFAULT_BUF_SIZE, SOCKET_ID_ANY);
	if (pool == NULL)
		fail("no packet buffers", NULL);
	(void)ciphers_open(WORLD_WORKERS_MAX);
	struct carrier carrier = {.seed = SEED,
		.family = is_ipv6 ? NET_IPV6 : NET_IPV4,
		.divisor = strstr(server, "-tenth") ? 10 : 1};
	if (is_lab)
		world_open_kind(&world, subject->kind, 1, MAPPINGS, pool);
	else if (subject->browser_workers)
		world_open_carrier(
			&world, subject->kind, &carrier, subject->browser_workers, 2 * CALLS, pool);
	else
		world_open_carrier(&world, subject->kind, &carrier, CARRIER_WORKERS,
			MAPPINGS / carrier.divisor, pool);
	ring_ports_open(&world, pool);
	printf("%.1f\n", subject->browser_workers ? count_calls(subject) : count(subject));
	ring_ports_close(&world);
	world_close(&world);
	rte_mempool_free(pool);
	rte_eal_cleanup();
	return 0;
}
