// SPDX-License-Identifier: BSD-3-Clause
// Scenario trunk: cycles per packet by address and by handle across a trunk, of the workers' own
// stage functions over packets in memory, as perf/path.c has them:
//   address, handle     within one relay
//   to, handle_to       at the sender's relay: from the client's datagram to the frame
//   from, handle_from   at the other relay: from the frame to the client's datagram
//   seal, open          AES-256-GCM of as many bytes by IPsec-MB alone, between the bursts by
//                       address; handle_seal and handle_open between those by handle
// One relay plays both: its trunks lead to itself, and what leaves is turned round. With two
// workers, both do it at the same time.
#include "dataplane/stage/pipeline.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/handles_far.h"
#include "lib/wire/far_data.h"
#include "perf/world/doors.h"
#include "perf/world/native_world.h"

#include <rte_cycles.h>
#include <rte_eal.h>
#include <rte_launch.h>
#include <rte_lcore.h>
#include <rte_mbuf.h>

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SIZE = 160, POOL = 8191, TRUNKS = 16, INSIDE = FAR_DATA_INNER_HEADER + SIZE };

enum part {
	ADDRESS,
	TO,
	FROM,
	HANDLE,
	HANDLE_TO,
	HANDLE_FROM,
	SEAL,
	OPEN,
	HANDLE_SEAL,
	HANDLE_OPEN,
	PARTS
};
static const char *const part_names[PARTS] = {"address", "to", "from", "handle", "handle_to",
	"handle_from", "seal", "open", "handle_seal", "handle_open"};

struct lane {
	struct mapping_world *world;
	struct rte_mempool *pool;
	struct worker *worker;
	unsigned rounds, lanes;
	double cycles[PARTS];                      // medians per packet
	uint64_t stages[PARTS][STATS_STAGE_COUNT]; // sums
	_Atomic unsigned *ready;
};

static struct trunks *trunks;
static struct native_handle
	*far_callers; // mapping -> its client's handle, of a call across a trunk

// ---- trunks ----

static void id_of(unsigned trunk, uint8_t id[static TRUNK_ID_SIZE])
{
	memset(id, 0x5A, TRUNK_ID_SIZE);
	id[0] = (uint8_t)trunk;
}

static void open_trunks(struct mapping_world *world, struct native_settings *settings)
{
	trunks = settings->trunks =
		trunks_create(TRUNKS_USUAL, world->worker_count, rte_get_tsc_hz());
	settings->trunk_bytes = settings->trunk_bytes_tick = 1 << 30;
	if (trunks == NULL)
		lost("without memory");
	for (unsigned i = 0; i < TRUNKS; i++) {
		struct net_endpoint peer;
		struct api_trunk_set set = {
			.slot = API_TRUNK_NEW,
			.lanes = TRUNK_LANES_MAX,
			.receive_index = i + 1,
			.send_index = i + 1,
			.receive_key = {(uint8_t)(i + 1)},
			.send_key = {(uint8_t)(i + 1)},
			.lifetime_ms = TRUNK_KEYS_MS,
			.room = TRUNK_ROOM_LARGE,
			.flags = API_TRUNK_ONE_PORT,
		};
		struct api_trunk_name name;
		struct trunk *changed;
		world_ends(world, 0, i, &set.remote, &peer);
		set.remote.port = 3478;
		id_of(i, set.relay_id);
		if (trunks_set(trunks, &set, 0, world->now, &name, &changed) != 0)
			lost("without a trunk");
		for (unsigned w = 0; w < world->worker_count; w++)
			trunks_adopt(trunks, w, name.slot, &world->addresses);
		trunks_settled(trunks, changed);
	}
}

// ---- calls ----

static struct api_handles_installed install(struct native_world *native,
	struct mapping_world *world, const struct api_handles_install *pair)
{
	struct api_handles_installed made;
	if (handles_install(native->handles, &world->addresses, pair, false, world->now, &made) !=
		0)
		lost("without a pair of handles");
	return made;
}

// For each mapping a call between its client and its peer through this relay, and one across a
// trunk. That has two pairs, because this relay is at both ends of the trunk.
static void open_calls(struct native_world *native, struct mapping_world *world)
{
	const struct net_endpoint server = {world->addresses.listen[0], world->addresses.port, 0};
	handles_free(native->handles);
	native->handles = handles_create(6 * world->mappings, -1);
	far_callers = calloc(world->mappings, sizeof(*far_callers));
	if (native->handles == NULL || far_callers == NULL ||
		!handles_far_open(native->handles, TRUNKS_USUAL))
		lost("without memory");
	for (uint32_t i = 0; i < world->mappings; i++) {
		struct net_endpoint client, peer, far = {.address.family = NET_TRUNK};
		struct api_trunk_place place = {.slot = i % TRUNKS, .generation = 1};
		world_ends(world, 0, i, &client, &peer);
		struct api_handles_install pair = {.open_id = "here",
			.lifetime_ms = TRUNK_KEYS_MS,
			.end = {{.client = client, .server = server},
				{.client = peer, .server = server}}};
		memcpy(pair.open_id + 8, &i, sizeof(i));
		struct api_handles_installed made = install(native, world, &pair);
		native->caller[i] = (struct native_handle){made.generation[0], made.index[0]};
		memcpy(far.address.bytes, &place, sizeof(place));
		memcpy(pair.open_id, "callee", 6);
		pair.end[0] = (struct api_handle_end){.client = far};
		made = install(native, world, &pair);
		native_handle_write(place.far_handle,
			&(struct native_handle){made.generation[0], made.index[0]});
		memcpy(far.address.bytes, &place, sizeof(place));
		memcpy(pair.open_id, "caller", 6);
		pair.end[0] = (struct api_handle_end){.client = client, .server = server};
		pair.end[1] = (struct api_handle_end){.client = far};
		made = install(native, world, &pair);
		far_callers[i] = (struct native_handle){made.generation[0], made.index[0]};
	}
}

// ---- frames ----

static uint64_t random_next(uint64_t *state)
{
	*state ^= *state << 13;
	*state ^= *state >> 7;
	*state ^= *state << 17;
	return *state;
}

static uint8_t *payload_of(struct rte_mbuf *mbuf)
{
	return rte_pktmbuf_mtod_offset(mbuf, uint8_t *,
		HEADERS_ETHERNET_LENGTH + HEADERS_IPV4_LENGTH + HEADERS_UDP_LENGTH);
}

// A client's datagram by address; across a trunk the relay's id stands where data would begin.
static void make(const struct lane *lane, struct rte_mbuf **mbufs, bool far, uint64_t *random)
{
	for (unsigned i = 0; i < BURST_MAX; i++) {
		const uint32_t at = (uint32_t)(random_next(random) % lane->world->mappings);
		world_frame(lane->world, 0, at, WORLD_ADDRESS,
			far ? SIZE + (unsigned)TRUNK_ID_SIZE : SIZE, mbufs[i]);
		if (!far)
			continue;
		uint8_t *payload = payload_of(mbufs[i]);
		payload[1] = FAR_DATA_VERSION;
		payload[2] = 2;
		id_of(at % TRUNKS, payload + FAR_DATA_RELAY);
	}
}

// A client's datagram by handle.
static void make_by_handle(
	const struct lane *lane, struct rte_mbuf **mbufs, bool far, uint64_t *random)
{
	for (unsigned i = 0; i < BURST_MAX; i++) {
		const uint32_t at = (uint32_t)(random_next(random) % lane->world->mappings);
		world_frame(lane->world, 0, at, WORLD_HANDLE, SIZE, mbufs[i]);
		if (far)
			native_handle_write(payload_of(mbufs[i]), &far_callers[at]);
	}
}

// What has left for another relay arrives there.
static void turn_round(struct rte_mbuf **mbufs)
{
	for (unsigned i = 0; i < BURST_MAX; i++) {
		uint8_t *frame = rte_pktmbuf_mtod(mbufs[i], uint8_t *), bytes[6];
		uint8_t *ip = frame + HEADERS_ETHERNET_LENGTH;
		memcpy(bytes, frame, 6);
		memcpy(frame, frame + 6, 6);
		memcpy(frame + 6, bytes, 6);
		memcpy(bytes, ip + 12, 4);
		memcpy(ip + 12, ip + 16, 4);
		memcpy(ip + 16, bytes, 4);
	}
}

// ---- measuring ----

static double timed(struct lane *lane, enum part part, struct rte_mbuf **mbufs)
{
	finished = 0;
	memset(lane->worker->stats.stage, 0, sizeof(lane->worker->stats.stage));
	const uint64_t start = rte_rdtsc_precise();
	pipeline_run(lane->worker, 0, mbufs, BURST_MAX, lane->world->now);
	const uint64_t end = rte_rdtsc_precise();
	if (finished != BURST_MAX)
		lost("lost");
	memcpy(mbufs, out, sizeof(out));
	for (unsigned s = 0; s < STATS_STAGE_COUNT; s++)
		lane->stages[part][s] += lane->worker->stats.stage[s].cycles;
	return (double)(end - start) / BURST_MAX;
}

static void timed_alone(unsigned worker, struct rte_mbuf **mbufs, double *seal, double *open)
{
	const struct cipher *cipher = cipher_of(worker);
	struct gcm_context_data context;
	uint8_t nonce[TRUNK_NONCE_SIZE] = {0}, header[TRUNK_FRAME_HEADER] = {0}, tag[16];
	const uint64_t start = rte_rdtsc_precise();
	for (unsigned i = 0; i < BURST_MAX; i++) {
		uint8_t *data = payload_of(mbufs[i]);
		cipher->encrypt(&trunks->send[i % TRUNKS * TRUNK_SETS], &context, data, data,
			INSIDE, nonce, header, sizeof(header), data + INSIDE, sizeof(tag));
	}
	const uint64_t middle = rte_rdtsc_precise();
	for (unsigned i = 0; i < BURST_MAX; i++) {
		uint8_t *data = payload_of(mbufs[i]);
		cipher->decrypt(&trunks->send[i % TRUNKS * TRUNK_SETS], &context, data, data,
			INSIDE, nonce, header, sizeof(header), tag, sizeof(tag));
	}
	const uint64_t end = rte_rdtsc_precise();
	*seal = (double)(middle - start) / BURST_MAX;
	*open = (double)(end - middle) / BURST_MAX;
}

static int compare(const void *a, const void *b)
{
	double x = *(const double *)a, y = *(const double *)b;
	return (x > y) - (x < y);
}

static int lane_run(void *argument)
{
	struct lane *lane = argument;
	struct rte_mbuf *mbufs[BURST_MAX];
	double *cycles[PARTS];
	uint64_t random = 88172645463325252u + lane->worker->id;
	// Each device once at least, so that its next hop is known.
	const unsigned warm = lane->world->mappings / BURST_MAX * 8;
	for (unsigned p = 0; p < PARTS; p++)
		if ((cycles[p] = calloc(warm + lane->rounds, sizeof(double))) == NULL)
			lost("without memory");
	if (rte_pktmbuf_alloc_bulk(lane->pool, mbufs, BURST_MAX))
		lost("without a buffer");
	atomic_fetch_add(lane->ready, 1);
	while (atomic_load(lane->ready) < lane->lanes)
		rte_pause();
	for (unsigned r = 0; r < warm + lane->rounds; r++) {
		make(lane, mbufs, false, &random);
		cycles[ADDRESS][r] = timed(lane, ADDRESS, mbufs);
		make(lane, mbufs, true, &random);
		cycles[TO][r] = timed(lane, TO, mbufs);
		turn_round(mbufs);
		cycles[FROM][r] = timed(lane, FROM, mbufs);
		timed_alone(lane->worker->id, mbufs, &cycles[SEAL][r], &cycles[OPEN][r]);
	}
	// Apart, so that neither way's tables push the other's out of the caches.
	for (unsigned r = 0; r < warm + lane->rounds; r++) {
		make_by_handle(lane, mbufs, false, &random);
		cycles[HANDLE][r] = timed(lane, HANDLE, mbufs);
		make_by_handle(lane, mbufs, true, &random);
		cycles[HANDLE_TO][r] = timed(lane, HANDLE_TO, mbufs);
		turn_round(mbufs);
		cycles[HANDLE_FROM][r] = timed(lane, HANDLE_FROM, mbufs);
		timed_alone(
			lane->worker->id, mbufs, &cycles[HANDLE_SEAL][r], &cycles[HANDLE_OPEN][r]);
	}
	for (unsigned p = 0; p < PARTS; p++) {
		qsort(cycles[p] + warm, lane->rounds, sizeof(double), compare);
		lane->cycles[p] = cycles[p][warm + lane->rounds / 2];
		free(cycles[p]);
	}
	rte_pktmbuf_free_bulk(mbufs, BURST_MAX);
	return 0;
}

// On stderr: means, which an interrupted burst moves, over all rounds.
static void print_stages(const struct lane *lane, unsigned rounds)
{
	const unsigned all = rounds + lane->world->mappings / BURST_MAX * 8;
	for (unsigned p = ADDRESS; p <= HANDLE_FROM; p++) {
		fprintf(stderr, "%s:", part_names[p]);
		for (unsigned s = 0; s < STATS_STAGE_COUNT; s++)
			if (lane->stages[p][s] != 0)
				fprintf(stderr, " %s %.0f", stats_stage_names[s],
					(double)lane->stages[p][s] / BURST_MAX / all);
		fprintf(stderr, "\n");
	}
}

int main(int argc, char **argv)
{
	static struct mapping_world world;
	static struct native_world native;
	static struct lane lanes[WORLD_WORKERS_MAX];
	_Atomic unsigned ready = 0;
	int used = rte_eal_init(argc, argv);
	if (used < 0)
		return 1;
	argc -= used;
	argv += used;
	const unsigned workers = argc == 4 ? (unsigned)strtoul(argv[1], NULL, 10) : 0;
	const uint32_t mappings = argc == 4 ? (uint32_t)strtoul(argv[2], NULL, 10) : 0;
	const unsigned rounds = argc == 4 ? (unsigned)strtoul(argv[3], NULL, 10) : 0;
	if (workers == 0 || workers > WORLD_WORKERS_MAX || workers > rte_lcore_count() ||
		mappings < TRUNKS || rounds == 0) {
		fprintf(stderr, "usage: trunk [EAL OPTIONS] -- WORKERS DEVICES ROUNDS\n");
		return 2;
	}
	struct rte_mempool *pool = rte_pktmbuf_pool_create(
		"packets", POOL, 0, PACKET_PRIVATE_SIZE, RTE_MBUF_DEFAULT_BUF_SIZE, SOCKET_ID_ANY);
	if (pool == NULL)
		return 1;
	world_open(&world, workers, mappings, pool);
	native_world_open(&native, &world, WORLD_ADDRESS);
	world.native = &native;
	open_trunks(&world, &native.settings);
	open_calls(&native, &world);
	unsigned lcore = rte_get_main_lcore();
	for (unsigned w = 0; w < workers; w++) {
		world.workers[w]->leases = native.leases;
		world.workers[w]->handles = native.handles;
		world.workers[w]->native = &native.settings;
		lanes[w] = (struct lane){.world = &world,
			.pool = pool,
			.worker = world.workers[w],
			.rounds = rounds,
			.lanes = workers,
			.ready = &ready};
	}
	for (unsigned w = 1; w < workers; w++) {
		lcore = rte_get_next_lcore(lcore, 1, 0);
		if (rte_eal_remote_launch(lane_run, &lanes[w], lcore))
			return 1;
	}
	lane_run(&lanes[0]);
	rte_eal_mp_wait_lcore();
	double rate = 0, handle_rate = 0;
	for (unsigned w = 0; w < workers; w++) {
		const double *cycles = lanes[w].cycles, hz = (double)rte_get_tsc_hz();
		rate += hz / (cycles[TO] + cycles[FROM]);
		handle_rate += hz / (cycles[HANDLE_TO] + cycles[HANDLE_FROM]);
	}
	printf("{\"workers\":%u,\"rate\":%.0f,\"handle_rate\":%.0f", workers, rate, handle_rate);
	for (unsigned p = 0; p < PARTS; p++)
		printf(",\"%s\":%.1f", part_names[p], lanes[0].cycles[p]);
	printf("}\n");
	print_stages(&lanes[0], rounds);
	trunks_free(trunks);
	free(far_callers);
	native_world_close(&native);
	world_close(&world);
	rte_mempool_free(pool);
	rte_eal_cleanup();
	return 0;
}
