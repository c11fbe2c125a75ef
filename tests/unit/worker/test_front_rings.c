// SPDX-License-Identifier: BSD-3-Clause
// A worker's side of the rings to relay-front: the order of a client's packets, and each client's
// quota in a ring that fills up.
#include "dataplane/worker/front.h"

#include "dataplane/worker/worker_machine.h"
#include "tests/unit/fixtures/relay_world.h"

enum { WAY_TLS = 1, CHANNEL = 0x4001, PEER_PORT = 5000, OFFICE = 1000 };

static struct worker_front front;
static struct worker_machine machine;
static struct front_rings far_side; // of relay-front
static uint8_t message[1500];

static int open_rings(void **state)
{
	(void)state;
	world_open();
	world.workers[0].machine = &machine;
	front = (struct worker_front){.threads = 1,
		.large = rte_pktmbuf_pool_create("large", 63, 0, PACKET_PRIVATE_SIZE,
			2 * RTE_MBUF_DEFAULT_BUF_SIZE, SOCKET_ID_ANY)};
	const int fd = memfd_create("rings", 0);
	assert_non_null(front.large);
	assert_int_equal(ftruncate(fd, FRONT_MEMORY), 0);
	assert_int_equal(front_map(fd, &front.pairs[0].rings) | front_map(fd, &far_side), 0);
	return close(fd);
}

static int close_rings(void **state)
{
	(void)state;
	front_unmap(&front.pairs[0].rings);
	front_unmap(&far_side);
	world_close();
	rte_mempool_free(front.large);
	return 0;
}

static void client_sends(unsigned family, uint16_t channel, uint16_t length)
{
	struct front_ring *ring = &far_side.ring[FRONT_TO_WORKER];
	channel_data_write_header(front_next(ring), channel, length);
	front_put(ring, &(struct front_message){.client = address(world_client[family]),
				.client_port = 40000,
				.listen = (uint8_t)family,
				.way = WAY_TLS,
				.length = (uint16_t)(CHANNEL_DATA_HEADER_LENGTH + length)});
}

static void video_frames_leave_in_order_by_the_flow_cache(void **state)
{
	static const uint16_t lengths[] = {1400, 1400, 400, 1400, 20};
	(void)state;
	for (unsigned n = 0; n < 4; n++) {
		const unsigned family = n / 2, peer = n % 2;
		const uint16_t channel = (uint16_t)(CHANNEL + peer);
		struct api_allocation_install a = allocation_for(family, 1 + family);
		a.server.reserved = WAY_TLS;
		if (peer == 0)
			assert_int_equal(install(0, API_ALLOCATION_INSTALL, &a, sizeof(a)), 0);
		assert_int_equal(
			install_channel(0, 1 + family, channel, world_peer[peer], PEER_PORT), 0);
		for (unsigned round = 0; round < 2; round++) {
			world_clear();
			for (unsigned i = 0; i < RTE_DIM(lengths); i++)
				client_sends(family, channel, lengths[i]);
			front_receive(&world.workers[0], &front, world.now);
			assert_int_equal(world.frame_count, RTE_DIM(lengths));
			for (unsigned i = 0; i < RTE_DIM(lengths); i++) {
				assert_int_equal(seen_at(i).h.payload_length, lengths[i]);
				assert_false(peer == 0 && seen_at(i).h.dont_fragment);
			}
		}
		// Large packets alone make an entry, too.
		struct mappings *m = world.workers[0].mappings;
		for (unsigned slot = 0; slot <= family; slot++)
			flow_cache_forget(&m->flows, &m->allocations[slot].flows);
		client_sends(family, channel, lengths[0]);
		front_receive(&world.workers[0], &front, world.now);
		assert_int_equal(m->flows.table.used, 1);
	}
}

// Returns true if the ring takes a packet for the client.
static bool reaches(unsigned family, uint16_t port, uint16_t length)
{
	const uint64_t before = world.workers[0].stats.event[EVENT_front_sent];
	channel_data_write_header(message, CHANNEL, length);
	struct rte_mbuf *mbuf =
		frame_make(&(struct frame){.source = endpoint(world_server[family], 3478),
			.destination = endpoint(world_client[family], port),
			.payload = message,
			.length = (uint16_t)(CHANNEL_DATA_HEADER_LENGTH + length)});
	front_transmit(&world.workers[0], &front, &mbuf, 1, PORT_FRONT + WAY_TLS);
	return world.workers[0].stats.event[EVENT_front_sent] > before;
}

static void a_heavy_stream_takes_no_quota_of_its_neighbours(void **state)
{
	(void)state;
	for (unsigned family = 0; family < 2; family++) {
		while (reaches(family, 30000, 1100))
			;
		while (reaches(family, 30000, 20))
			;
		assert_true(
			front_room(&front.pairs[0].rings.ring[FRONT_TO_CLIENT]) > FRONT_RESERVE);
		for (unsigned n = 1; n <= OFFICE; n++)
			assert_true(reaches(family, (uint16_t)(30000 + 2 * n), 20));
		assert_false(reaches(family, 30000, 20));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			video_frames_leave_in_order_by_the_flow_cache, open_rings, close_rings),
		cmocka_unit_test_setup_teardown(
			a_heavy_stream_takes_no_quota_of_its_neighbours, open_rings, close_rings),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
