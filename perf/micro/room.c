// SPDX-License-Identifier: BSD-3-Clause
// Scenario room: cycles of a copy in a room, beside a packet by handle among as many clients. A
// copy pays for its buffer and for its share of the frame that came. Both alternate in slices.
// The pool is that of an af_xdp port, so both pay for the wipe of each buffer.
//
// wrap: worker_transmit
#include "dataplane/port/scrub.h"
#include "dataplane/server/pool.h"
#include "dataplane/stage/pipeline.h"
#include "dataplane/table/rooms.h"
#include "lib/wire/headers_plain.h"
#include "perf/world/doors.h"
#include "perf/world/native_world.h"

#include <rte_eal.h>
#include <rte_random.h>

enum { SIZE = 121, POOL = 8191, BURSTS = 2000, SLICE = 50 };
enum { BUFFER_ROOM = 128 + 2048 }; // as with an MTU of 1,500 (lib/config/footprint.c)

// Frees the buffers one by one, as the AF_XDP driver does.
void __wrap_worker_transmit(
	struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint16_t port)
{
	(void)worker, (void)port;
	finished += count;
	for (unsigned i = 0; i < count; i++)
		rte_pktmbuf_free(mbufs[i]);
}

static void shuffle(uint32_t order[static ROOMS_MAX])
{
	for (uint32_t i = 0; i < ROOMS_MAX; i++) {
		const uint64_t other = rte_rand_max(i + 1);
		order[i] = order[other];
		order[other] = i;
	}
}

// Seats the client of each mapping. The handles of one room lie all over the table.
static void fill_rooms(struct native_world *rooms, struct mapping_world *world, unsigned members)
{
	uint32_t order[ROOMS_MAX] = {0};
	rooms->handles = handles_create(2 * world->mappings, -1);
	rooms->caller = calloc(world->mappings, sizeof(*rooms->caller));
	if (rooms->handles == NULL || rooms->caller == NULL)
		lost("without memory");
	for (uint32_t i = 0; i < world->mappings; i++) {
		if (i % ROOMS_MAX == 0)
			shuffle(order);
		struct api_room_enter in = {.lifetime_ms = 3600000,
			.rooms_max = UINT16_MAX,
			.member.server = {.address = world->addresses.listen[0],
				.port = world->addresses.port}};
		const uint32_t room = order[i % ROOMS_MAX];
		struct api_room_entered entered;
		struct room_measured measured;
		struct net_endpoint peer;
		memcpy(in.open_id, &i, sizeof(i));
		for (unsigned key = 0; key < ROOM_KEYS; key++)
			memcpy(in.key[key], &room, sizeof(room));
		world_ends(world, 0, i, &in.member.client, &peer);
		if (rooms_enter(rooms->handles, &world->addresses,
			    &(struct api_room_seat){.enter = in}, false, world->now,
			    &entered) != 0 ||
			entered.seat >= members)
			lost("refused");
		rooms->caller[i] = (struct native_handle){entered.generation, entered.index};
		rooms_measure(rooms->handles, &rooms->handles->lines[entered.index].fields,
			&(struct room_measure){.want = UINT32_MAX}, world->now, &measured);
	}
}

// Returns the cycles for each packet that leaves.
static double time_burst(
	struct mapping_world *world, const struct native_world *native, unsigned copies)
{
	struct worker *worker = world->workers[0];
	struct rte_mbuf *mbufs[BURST_MAX];
	world->native = native;
	worker->handles = native->handles;
	if (rte_pktmbuf_alloc_bulk(worker->pool, mbufs, BURST_MAX) != 0)
		lost("without a buffer");
	for (unsigned i = 0; i < BURST_MAX; i++) {
		world_frame(world, 0, (uint32_t)rte_rand_max(world->mappings), WORLD_HANDLE, SIZE,
			mbufs[i]);
		uint8_t *payload = rte_pktmbuf_mtod_offset(
			mbufs[i], uint8_t *, HEADERS_PLAIN_IPV4 + NATIVE_BY_HANDLE_HEADER);
		memcpy(payload, (uint8_t[]){ROOM_FIRST, 1, 0, 0}, ROOM_HEADER);
	}
	finished = 0;
	const uint64_t start = rte_rdtsc_precise();
	scrub_note(mbufs, BURST_MAX);
	pipeline_run(worker, 0, mbufs, BURST_MAX, world->now);
	const uint64_t cycles = rte_rdtsc_precise() - start;
	if (finished != copies * BURST_MAX)
		lost("lost");
	world->now += cycles;
	return (double)cycles / finished;
}

static int compare(const void *a, const void *b)
{
	const double x = *(const double *)a, y = *(const double *)b;
	return (x > y) - (x < y);
}

static void measure(struct rte_mempool *pool, unsigned members, unsigned long repeats)
{
	static double copy[BURSTS], handle[BURSTS];
	struct native_world calls, rooms = {0};
	struct mapping_world world;
	world_open(&world, 1, members * ROOMS_MAX, pool);
	native_world_open(&calls, &world, WORLD_HANDLE);
	fill_rooms(&rooms, &world, members);
	// Lets nearly each handle find its next hop.
	for (unsigned i = 0; i < 12 * world.mappings / BURST_MAX; i++)
		time_burst(&world, &calls, 1);
	while (repeats-- > 0) {
		for (unsigned first = 0; first < BURSTS; first += SLICE) {
			for (unsigned i = first; i < first + SLICE; i++)
				copy[i] = time_burst(&world, &rooms, members - 1);
			for (unsigned i = first; i < first + SLICE; i++)
				handle[i] = time_burst(&world, &calls, 1);
		}
		qsort(copy, BURSTS, sizeof(*copy), compare);
		qsort(handle, BURSTS, sizeof(*handle), compare);
		printf("{\"members\":%u,\"copy\":%.1f,\"handle\":%.1f}\n", members,
			copy[BURSTS / 2], handle[BURSTS / 2]);
	}
	native_world_close(&rooms);
	native_world_close(&calls);
	world_close(&world);
}

int main(int argc, char **argv)
{
	const int used = rte_eal_init(argc, argv);
	if (used < 0 || argc != used + 2) {
		fprintf(stderr, "usage: room [EAL OPTIONS] -- REPEATS\n");
		return 2;
	}
	struct rte_mempool *pool;
	if (pool_create(POOL, BUFFER_ROOM, POOL_ONE_PIECE | POOL_SCRUBBED | POOL_PAGED, &pool) != 0)
		return 1;
	scrub_set_period(0); // as a worker does; scenario nic counts the scrubbing
	measure(pool, 8, strtoul(argv[used + 1], NULL, 10));
	measure(pool, ROOM_MEMBERS, strtoul(argv[used + 1], NULL, 10));
	rte_mempool_free(pool);
	rte_eal_cleanup();
	return 0;
}
