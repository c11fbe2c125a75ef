// SPDX-License-Identifier: BSD-3-Clause
// Scenario trunk: cycles per packet by address and by handle across a trunk, of the workers' own
// stage functions over packets in memory, as perf/path.c has them:
//   near                within one relay
//   to                  at the sender's relay: from the client's datagram to the frame
//   from                at the other relay: from the frame to the client's datagram
//   seal, open          AES-256-GCM of as many bytes by IPsec-MB alone, after each such burst
// and of the other parts that the protocol makes unavoidable:
//   hop                 a second relay parses the packet and writes its headers: a packet by handle
//                       whose line is in the cache
//   checksum            it sums the bytes for the client's UDP checksum
//   window              it asks the replay window, and marks it
// One relay plays both: its trunks lead to itself, and what leaves is turned round.
//
// Two workers take turns in slices of 2 ms: the first alone, both, the second alone, both. So a
// change in the speed of a core meets both sides of the ratio. The clock alone tells the turn.
#include "dataplane/stage/pipeline.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/handles_far.h"
#include "lib/wire/far_data.h"
#include "lib/wire/headers_plain.h"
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

enum {
	SIZE = 160,
	POOL = 8191,
	TRUNKS = 16,
	INSIDE = FAR_DATA_INNER_HEADER + SIZE,
	WORKERS = 2,
	SLICES_A_SECOND = 500,
};

enum way { BY_ADDRESS, BY_HANDLE, WAYS };
static const char *const way_names[WAYS] = {"address", "handle"};

enum part { NEAR, TO, FROM, SEAL, OPEN, HOP, CHECKSUM, WINDOW, PARTS };
static const char *const part_names[PARTS] = {
	"near", "to", "from", "seal", "open", "hop", "checksum", "window"};

enum turn { ALONE, TOGETHER, TURNS, RESTING = TURNS };

// Cycles per packet of each burst.
struct samples {
	unsigned count;
	double *cycles[PARTS];
};

struct runner {
	alignas(64) struct mapping_world *world;
	struct worker *worker;
	struct rte_mbuf *mbufs[BURST_MAX];
	uint64_t random;
	unsigned rounds;
	struct samples samples[WAYS][TURNS];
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
			.sequence_spaces = TRUNK_SPACES_MAX,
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

static uint32_t any(struct runner *runner, uint32_t count)
{
	return (uint32_t)(random_next(&runner->random) % count);
}

// A client's datagram by address; across a trunk the relay's id stands where data would begin.
static void make_by_address(struct runner *runner, bool far, uint32_t clients)
{
	for (unsigned i = 0; i < BURST_MAX; i++) {
		const uint32_t at = any(runner, clients);
		world_frame(runner->world, 0, at, WORLD_ADDRESS,
			far ? SIZE + (unsigned)TRUNK_ID_SIZE : SIZE, runner->mbufs[i]);
		if (!far)
			continue;
		uint8_t *payload = payload_of(runner->mbufs[i]);
		payload[1] = FAR_DATA_VERSION;
		payload[2] = 2;
		id_of(at % TRUNKS, payload + FAR_DATA_RELAY);
	}
}

// A client's datagram by handle.
static void make_by_handle(struct runner *runner, bool far, uint32_t clients)
{
	for (unsigned i = 0; i < BURST_MAX; i++) {
		const uint32_t at = any(runner, clients);
		world_frame(runner->world, 0, at, WORLD_HANDLE, SIZE, runner->mbufs[i]);
		if (far)
			native_handle_write(payload_of(runner->mbufs[i]), &far_callers[at]);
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

static double per_packet(uint64_t start)
{
	return (double)(rte_rdtsc_precise() - start) / BURST_MAX;
}

static double timed(struct runner *runner)
{
	finished = 0;
	const uint64_t start = rte_rdtsc_precise();
	pipeline_run(runner->worker, 0, runner->mbufs, BURST_MAX, runner->world->now);
	const double cycles = per_packet(start);
	if (finished != BURST_MAX)
		lost("lost");
	memcpy(runner->mbufs, out, sizeof(out));
	return cycles;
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

static double timed_checksum(struct rte_mbuf **mbufs)
{
	uint64_t sum = 0;
	const uint64_t start = rte_rdtsc_precise();
	for (unsigned i = 0; i < BURST_MAX; i++)
		sum += checksum_sum(
			payload_of(mbufs[i]), mbufs[i]->data_len - (unsigned)HEADERS_PLAIN_IPV4);
	const double cycles = per_packet(start);
	return sum == 0 ? 0 : cycles;
}

static double timed_window(void)
{
	static struct trunk_window window;
	static uint64_t next;
	unsigned good = 0;
	const uint64_t start = rte_rdtsc_precise();
	for (unsigned i = 0; i < BURST_MAX; i++)
		good += !trunk_window_has(&window, next + i);
	for (unsigned i = 0; i < BURST_MAX; i++)
		good += trunk_window_take(&window, next + i);
	const double cycles = per_packet(start);
	if (good != 2 * BURST_MAX)
		lost("taken for a repetition");
	next += BURST_MAX;
	return cycles;
}

// Relays one burst within the relay and one across trunks, and runs the cipher alone.
static void run_round(struct runner *runner, enum way way, double cycles[static PARTS])
{
	typeof(make_by_handle) *make = way == BY_HANDLE ? make_by_handle : make_by_address;
	make(runner, false, runner->world->mappings);
	cycles[NEAR] = timed(runner);
	make(runner, true, runner->world->mappings);
	cycles[TO] = timed(runner);
	turn_round(runner->mbufs);
	cycles[FROM] = timed(runner);
	timed_alone(runner->worker->id, runner->mbufs, &cycles[SEAL], &cycles[OPEN]);
}

// Follows run_round, whose packets it sums.
static void run_apart(struct runner *runner, double cycles[static PARTS])
{
	cycles[CHECKSUM] = timed_checksum(runner->mbufs);
	cycles[WINDOW] = timed_window();
	// The first burst brings code and line into the cache.
	for (unsigned i = 0; i < 2; i++) {
		make_by_handle(runner, false, 1);
		cycles[HOP] = timed(runner);
	}
}

// Meets nearly every device once, so that its next hop is known.
static void warm_up(struct runner *runner, enum way way)
{
	double cycles[PARTS];
	for (unsigned r = 0; r < runner->world->mappings / BURST_MAX * 8; r++)
		run_round(runner, way, cycles);
}

static void keep(
	const struct runner *runner, struct samples *samples, const double cycles[static PARTS])
{
	if (samples->count == runner->rounds)
		return;
	for (unsigned p = 0; p < PARTS; p++)
		samples->cycles[p][samples->count] = cycles[p];
	samples->count++;
}

static int compare(const void *a, const void *b)
{
	double x = *(const double *)a, y = *(const double *)b;
	return (x > y) - (x < y);
}

static double median(const struct samples *samples, enum part part)
{
	qsort(samples->cycles[part], samples->count, sizeof(double), compare);
	return samples->cycles[part][samples->count / 2];
}

// ---- one worker ----

static void run_one(struct runner *runner, enum way way)
{
	struct samples *samples = &runner->samples[way][ALONE];
	double cycles[PARTS];
	warm_up(runner, way);
	while (samples->count < runner->rounds) {
		run_round(runner, way, cycles);
		run_apart(runner, cycles);
		keep(runner, samples, cycles);
	}
	for (unsigned p = 0; p < PARTS; p++)
		printf(",\"%s_%s\":%.1f", way_names[way], part_names[p], median(samples, p));
}

// ---- two workers ----

static enum way shared_way;
static _Atomic unsigned unfinished; // workers that need more samples

static enum turn turn_of(const struct runner *runner)
{
	const uint64_t slice = rte_rdtsc() / (rte_get_tsc_hz() / SLICES_A_SECOND);
	if (slice % 2 == 1)
		return TOGETHER;
	return slice / 2 % WORKERS == runner->worker->id ? ALONE : RESTING;
}

// Goes on until the other worker has its samples, too. A round counts if it ends in its turn.
static int take_turns(void *argument)
{
	struct runner *runner = argument;
	struct samples *samples = runner->samples[shared_way];
	double cycles[PARTS] = {0};
	bool done = false;
	while (atomic_load(&unfinished) > 0) {
		const enum turn turn = turn_of(runner);
		if (turn == RESTING) {
			rte_pause();
			continue;
		}
		run_round(runner, shared_way, cycles);
		// Both turns keep samples of the same time, though TOGETHER comes twice as often.
		if (done || turn_of(runner) != turn)
			continue;
		keep(runner, &samples[turn], cycles);
		done = samples[TOGETHER].count == runner->rounds;
		if (done)
			atomic_fetch_sub(&unfinished, 1);
	}
	return 0;
}

// Returns the packets a second of two parts in a row: with both workers, or the mean of each alone.
static double rate(const struct runner *runners, enum way way, enum turn turn, enum part first,
	enum part second)
{
	double sum = 0;
	for (unsigned w = 0; w < WORKERS; w++) {
		const struct samples *samples = &runners[w].samples[way][turn];
		sum += (double)rte_get_tsc_hz() /
		       (median(samples, first) + median(samples, second));
	}
	return turn == TOGETHER ? sum : sum / WORKERS;
}

static void run_two(struct runner *runners, enum way way)
{
	warm_up(&runners[0], way);
	shared_way = way;
	unfinished = WORKERS;
	if (rte_eal_remote_launch(
		    take_turns, &runners[1], rte_get_next_lcore(rte_get_main_lcore(), 1, 1)) != 0)
		lost("without a second worker");
	take_turns(&runners[0]);
	rte_eal_mp_wait_lcore();
	for (enum turn turn = ALONE; turn < TURNS; turn++) {
		const char *name = turn == ALONE ? "one" : "two";
		printf(",\"%s_%s\":%.0f,\"%s_cipher_%s\":%.0f", way_names[way], name,
			rate(runners, way, turn, TO, FROM), way_names[way], name,
			rate(runners, way, turn, SEAL, OPEN));
	}
}

// ---- the program ----

static void runner_open(struct runner *runner, struct mapping_world *world, unsigned worker,
	struct rte_mempool *pool, unsigned rounds)
{
	*runner = (struct runner){.world = world,
		.worker = world->workers[worker],
		.random = 88172645463325252u + worker,
		.rounds = rounds};
	runner->worker->leases = world->native->leases;
	runner->worker->handles = world->native->handles;
	runner->worker->native = &world->native->settings;
	if (rte_pktmbuf_alloc_bulk(pool, runner->mbufs, BURST_MAX))
		lost("without a buffer");
	for (unsigned way = 0; way < WAYS; way++)
		for (unsigned turn = 0; turn < TURNS; turn++)
			for (unsigned p = 0; p < PARTS; p++)
				if ((runner->samples[way][turn].cycles[p] =
						    calloc(rounds, sizeof(double))) == NULL)
					lost("without memory");
}

int main(int argc, char **argv)
{
	static struct mapping_world world;
	static struct native_world native;
	static struct runner runners[WORKERS];
	int used = rte_eal_init(argc, argv);
	if (used < 0)
		return 1;
	argc -= used;
	argv += used;
	const unsigned workers = argc == 4 ? (unsigned)strtoul(argv[1], NULL, 10) : 0;
	const uint32_t mappings = argc == 4 ? (uint32_t)strtoul(argv[2], NULL, 10) : 0;
	const unsigned rounds = argc == 4 ? (unsigned)strtoul(argv[3], NULL, 10) : 0;
	if (workers == 0 || workers > WORKERS || workers > rte_lcore_count() || mappings < TRUNKS ||
		rounds == 0) {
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
	for (unsigned w = 0; w < workers; w++)
		runner_open(&runners[w], &world, w, pool, rounds);
	printf("{\"workers\":%u", workers);
	// One way after the other, so that neither's tables push the other's out of the caches.
	for (enum way way = BY_ADDRESS; way < WAYS; way++)
		if (workers == 1)
			run_one(&runners[0], way);
		else
			run_two(runners, way);
	printf("}\n");
	trunks_free(trunks);
	free(far_callers);
	native_world_close(&native);
	world_close(&world);
	rte_mempool_free(pool);
	rte_eal_cleanup();
	return 0;
}
