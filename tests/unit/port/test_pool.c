// SPDX-License-Identifier: BSD-3-Clause
// The pool of packet buffers, as an AF_XDP socket uses it. A driver without copies is played after
// Linux's xsk_buff_pool.c: it takes frames out of the fill ring long before it receives into them,
// and drops those that cross a page.
#include "dataplane/port/scrub.h"
#include "dataplane/server/pool.h"
#include "dataplane/stage/burst.h"
#include "lib/config/footprint.h"
#include "tests/unit/fixtures/dpdk_env.h"

#include <sodium.h>

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { COUNT = 5000, PAGE = 4096, XDP_HEADROOM = 256, FRAMES = 3840, CARD_RING = 2048 };

static const uint16_t rooms[] = {2176, 2432, PAGE - FOOTPRINT_BUFFER_HEAD};
static void *buffers[COUNT];

// Returns what the AF_XDP driver tells the kernel of a frame's size.
static uint32_t chunk_of(const struct rte_mempool *pool)
{
	return rte_mempool_calc_obj_size(pool->elt_size, pool->flags, NULL);
}

static bool is_clean(struct rte_mbuf *mbuf)
{
	return sodium_is_zero(rte_mbuf_to_priv(mbuf), (size_t)PACKET_PRIVATE_SIZE + mbuf->buf_len);
}

// The driver by itself registers the buffers' number times their size with the kernel.
static void plain_buffers_lie_side_by_side(void **state)
{
	(void)state;
	for (unsigned r = 0; r < sizeof(rooms) / sizeof(*rooms); r++) {
		struct rte_mempool *pool;
		assert_int_equal(pool_create(COUNT, rooms[r], POOL_ONE_PIECE, &pool), 0);
		uintptr_t begin = (uintptr_t)STAILQ_FIRST(&pool->mem_list)->addr;
		assert_int_equal(pool->populated_size, COUNT);
		assert_int_equal(rte_mempool_get_bulk(pool, buffers, COUNT), 0);
		for (unsigned i = 0; i < COUNT; i++) {
			uintptr_t at = (uintptr_t)buffers[i] - pool->header_size;
			assert_in_range(at, begin, begin + (uintptr_t)(COUNT - 1) * chunk_of(pool));
		}
		rte_mempool_put_bulk(pool, buffers, COUNT);
		rte_mempool_free(pool);
	}
}

// xp_check_unaligned, where no two pages are neighbours for the card.
static void the_kernel_takes_every_paged_buffer(void **state)
{
	(void)state;
	for (unsigned r = 0; r < sizeof(rooms) / sizeof(*rooms); r++) {
		struct rte_mempool *pool;
		const unsigned flags = POOL_ONE_PIECE | POOL_SCRUBBED | POOL_PAGED;
		assert_int_equal(pool_create(COUNT, rooms[r], flags, &pool), 0);
		assert_true(scrub_is_paged(pool));
		assert_int_equal(chunk_of(pool), FOOTPRINT_BUFFER_HEAD + rooms[r]);
		const struct rte_mempool_memhdr *memory = STAILQ_FIRST(&pool->mem_list);
		assert_int_equal(rte_mempool_avail_count(pool), COUNT);
		assert_int_equal(rte_mempool_get_bulk(pool, buffers, COUNT), 0);
		for (unsigned i = 0; i < COUNT; i++) {
			uintptr_t at = (uintptr_t)buffers[i] - pool->header_size;
			assert_true(at % PAGE + chunk_of(pool) <= PAGE);
			assert_in_range(at, (uintptr_t)memory->addr,
				(uintptr_t)memory->addr + memory->len - chunk_of(pool));
		}
		rte_mempool_put_bulk(pool, buffers, COUNT);
		rte_mempool_free(pool);
	}
}

// Writes a packet as a card does. Half of the packets are zeros but for their two ends.
static void receive_into(struct rte_mbuf *mbuf)
{
	const uint16_t size = (uint16_t)(42 + randombytes_uniform(1473));
	mbuf->data_off = RTE_PKTMBUF_HEADROOM + XDP_HEADROOM;
	mbuf->pkt_len = mbuf->data_len = size;
	uint8_t *packet = rte_pktmbuf_mtod(mbuf, uint8_t *);
	memset(packet, randombytes_uniform(2) ? 0xAA : 0, size);
	packet[0] = packet[size - 1] = 0xAA;
	scrub_note(&mbuf, 1);
}

// Takes a buffer as a driver does when it refills its receive ring.
static struct rte_mbuf *post(struct rte_mempool *pool, unsigned worker, unsigned port, bool busy)
{
	scrub_poll_begin(worker, port, busy);
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(pool);
	scrub_poll_end();
	return mbuf;
}

// Changes a packet as stages do: headers and trailers come and go, and answers are shorter.
static void relay(struct rte_mbuf *mbuf)
{
	memset(rte_mbuf_to_priv(mbuf), 0xBB, PACKET_PRIVATE_SIZE);
	for (unsigned steps = randombytes_uniform(4); steps > 0; steps--) {
		const uint16_t more = (uint16_t)(1 + randombytes_uniform(90));
		switch (randombytes_uniform(3)) {
		case 0:
			memset(rte_pktmbuf_prepend(mbuf, more), 0xCC, more);
			break;
		case 1:
			memset(rte_pktmbuf_append(mbuf, more), 0xDD, more);
			break;
		default:
			rte_pktmbuf_adj(
				mbuf, (uint16_t)randombytes_uniform(mbuf->data_len / 2u + 1));
			rte_pktmbuf_trim(mbuf, (uint16_t)randombytes_uniform(mbuf->data_len));
			return;
		}
	}
}

// Traffic ends without an idle moment before. The frames that the kernel has then are clean, and
// nothing has written to them.
static void a_slow_queue_gets_only_clean_buffers(void **state)
{
	(void)state;
	static struct rte_mbuf *frames[FRAMES]; // the card's ring, then the fill ring
	static const unsigned layouts[] = {POOL_SCRUBBED, POOL_SCRUBBED | POOL_PAGED};
	for (unsigned l = 0; l < 2; l++) {
		struct rte_mempool *pool;
		assert_int_equal(pool_create(COUNT, rooms[0], layouts[l], &pool), 0);
		assert_int_equal(rte_pktmbuf_alloc_bulk(pool, frames, FRAMES), 0);
		scrub_set_period(0);
		for (unsigned n = 0; n < 5 * FRAMES; n++) {
			struct rte_mbuf *mbuf = frames[n % FRAMES];
			assert_true(is_clean(mbuf));
			receive_into(mbuf);
			frames[n % FRAMES] = post(pool, 0, 0, false);
			relay(mbuf);
			rte_pktmbuf_free(mbuf);
		}
		for (unsigned i = 0; i < FRAMES; i++) {
			assert_true(is_clean(frames[i]));
			if (i < CARD_RING) // the card receives, and has not told yet
				memset(frames[i]->buf_addr, 0xEE, frames[i]->buf_len);
		}
		// A worker's walk over the free buffers meets none of the kernel's.
		const unsigned free = rte_mempool_avail_count(pool);
		assert_int_equal(free, COUNT - FRAMES);
		assert_int_equal(rte_mempool_get_bulk(scrub_store(pool), buffers, free), 0);
		for (unsigned i = 0; i < free; i++) {
			scrub_finish(buffers[i]);
			assert_true(is_clean(buffers[i]));
		}
		rte_mempool_free(pool);
	}
}

static void a_buffer_in_use_is_scrubbed_once_in_a_period(void **state)
{
	(void)state;
	struct rte_mempool *pool;
	assert_int_equal(pool_create(COUNT, rooms[0], POOL_SCRUBBED, &pool), 0);
	scrub_set_period(7);
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(pool);
	memset(mbuf->buf_addr, 0xEE, mbuf->buf_len);
	rte_pktmbuf_free(mbuf);
	assert_ptr_equal(post(pool, 0, 0, true), mbuf);
	assert_false(is_clean(mbuf));
	rte_pktmbuf_free(mbuf);
	scrub_set_period(8);
	assert_ptr_equal(post(pool, 0, 0, true), mbuf);
	assert_true(is_clean(mbuf));
	rte_mempool_free(pool);
}

static void *free_and_take(void *argument)
{
	struct rte_mbuf **mbufs = argument;
	struct rte_mempool *pool = mbufs[0]->pool;
	rte_pktmbuf_free(mbufs[0]);
	mbufs[1] = rte_pktmbuf_alloc(pool);
	return NULL;
}

static void another_thread_leaves_and_gets_clean_buffers(void **state)
{
	(void)state;
	struct rte_mempool *pool;
	pthread_t thread;
	assert_int_equal(pool_create(COUNT, rooms[0], POOL_SCRUBBED, &pool), 0);
	scrub_set_period(0);
	assert_int_equal(rte_pktmbuf_alloc_bulk(pool, (struct rte_mbuf **)buffers, COUNT), 0);
	for (unsigned i = 0; i < COUNT; i++)
		receive_into(buffers[i]);
	rte_mempool_put_bulk(pool, buffers + 1, COUNT - 1);
	struct rte_mbuf *mbufs[2] = {buffers[0]};
	assert_int_equal(pthread_create(&thread, NULL, free_and_take, mbufs), 0);
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_ptr_not_equal(mbufs[0], mbufs[1]);
	assert_true(is_clean(mbufs[0]) && is_clean(mbufs[1]));
	rte_mempool_free(pool);
}

static void lies_in_one_hugepage(struct rte_mempool *pool, void *context, void *object, unsigned n)
{
	(void)pool;
	(void)context;
	(void)n;
	const struct rte_mbuf *mbuf = object;
	const uintptr_t first = (uintptr_t)mbuf->buf_addr;
	assert_int_equal(first >> 21, (first + mbuf->buf_len - 1) >> 21);
}

static void no_buffer_of_a_nic_crosses_a_hugepage(void **state)
{
	(void)state;
	struct rte_mempool *pool;
	assert_int_equal(pool_create(1023, 9344, POOL_PHYSICAL | POOL_SCRUBBED, &pool), 0);
	assert_int_equal(rte_mempool_obj_iter(pool, lies_in_one_hugepage, NULL), 1023);
	assert_int_equal(pool->nb_mem_chunks, 1);
	rte_mempool_free(pool);
}

static unsigned sweep_all(struct rte_mempool *pool)
{
	struct scrub_sweep sweep = {.transmit_ports = 1 << 15,
		.receive_ports = 1 << 15,
		.zero_copy_ports = 1 << 15,
		.left = pool->size};
	unsigned wiped = 0;
	while (sweep.left > 0)
		wiped += scrub_sweep(pool, &sweep, COUNT, COUNT);
	return wiped;
}

static void a_worker_scrubs_only_what_rests_in_its_rings(void **state)
{
	(void)state;
	enum { OWN, FOREIGN, AWAY, LEFT, ALL }; // LEFT: it leaves the ring between two sweeps
	struct rte_mempool *pool;
	struct rte_mbuf *sent[ALL], *posted[ALL];
	assert_int_equal(pool_create(COUNT, rooms[0], POOL_PHYSICAL | POOL_SCRUBBED, &pool), 0);
	scrub_set_period(0);
	for (unsigned i = 0; i < ALL; i++) {
		const unsigned worker = i == FOREIGN, port = i == AWAY ? 0 : 15;
		sent[i] = rte_pktmbuf_alloc(pool);
		receive_into(sent[i]);
		scrub_note_sent(&sent[i], 1, worker, port);
		posted[i] = rte_pktmbuf_alloc(pool);
		receive_into(posted[i]);
		rte_pktmbuf_free(posted[i]);
		assert_ptr_equal(post(pool, worker, port, true), posted[i]);
	}
	assert_int_equal(sweep_all(pool), 0); // the NIC may still be sending
	rte_pktmbuf_free(sent[LEFT]);
	receive_into(posted[LEFT]);
	assert_int_equal(sweep_all(pool), 2);
	for (unsigned i = 0; i < ALL; i++) {
		assert_int_equal(is_clean(sent[i]), i == OWN);
		assert_int_equal(is_clean(posted[i]), i == OWN);
	}
	// A clean buffer in a ring is never written to again.
	memset(posted[OWN]->buf_addr, 0xEE, posted[OWN]->buf_len);
	assert_int_equal(sweep_all(pool) + sweep_all(pool), 0);
	rte_mempool_free(pool);
}

static void a_packet_moves_to_another_pool(void **state)
{
	(void)state;
	enum { MOVED = 3, FIRST = RTE_PKTMBUF_HEADROOM, HEADERS = 42, LENGTH = 300 };
	struct rte_mempool *pools[3];
	struct rte_mbuf *mbufs[MOVED], *before[MOVED];
	uint8_t packet[LENGTH];
	scrub_set_period(0);
	for (unsigned i = 0; i < LENGTH; i++)
		packet[i] = (uint8_t)(i | 1);
	for (unsigned i = 0; i < MOVED; i++) {
		assert_int_equal(pool_create(COUNT, rooms[0], POOL_SCRUBBED, &pools[i]), 0);
		before[i] = mbufs[i] = rte_pktmbuf_alloc(pools[i]);
		memcpy(rte_pktmbuf_append(mbufs[i], LENGTH), packet, LENGTH);
		scrub_note(&mbufs[i], 1);
		rte_pktmbuf_adj(mbufs[i], HEADERS);
		((struct packet_private *)rte_mbuf_to_priv(mbufs[i]))->flow = 7 + i;
	}
	assert_int_equal(scrub_move(pools[1], mbufs, MOVED), MOVED);
	assert_ptr_equal(mbufs[1], before[1]);
	for (unsigned i = 0; i < MOVED; i++) {
		assert_ptr_equal(mbufs[i]->pool, pools[1]);
		assert_int_equal(mbufs[i]->data_off, FIRST + HEADERS);
		assert_int_equal(mbufs[i]->pkt_len, LENGTH - HEADERS);
		assert_memory_equal((uint8_t *)mbufs[i]->buf_addr + FIRST, packet, LENGTH);
		assert_int_equal(
			((struct packet_private *)rte_mbuf_to_priv(mbufs[i]))->flow, 7 + i);
		rte_pktmbuf_free(mbufs[i]);
		assert_true(scrub_finish(mbufs[i]) && (i == 1 || scrub_finish(before[i])));
		assert_true(is_clean(mbufs[i]) && is_clean(before[i]));
	}
	// An empty pool takes no packet, and the original is freed all the same.
	while (rte_pktmbuf_alloc(pools[1]) != NULL)
		;
	mbufs[0] = rte_pktmbuf_alloc(pools[0]);
	assert_int_equal(scrub_move(pools[1], mbufs, 1), 0);
	assert_true(rte_mempool_full(pools[0]) && rte_mempool_full(pools[2]));
	for (unsigned i = 0; i < MOVED; i++)
		rte_mempool_free(pools[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(plain_buffers_lie_side_by_side),
		cmocka_unit_test(the_kernel_takes_every_paged_buffer),
		cmocka_unit_test(a_slow_queue_gets_only_clean_buffers),
		cmocka_unit_test(no_buffer_of_a_nic_crosses_a_hugepage),
		cmocka_unit_test(a_worker_scrubs_only_what_rests_in_its_rings),
		cmocka_unit_test(a_packet_moves_to_another_pool),
		cmocka_unit_test(a_buffer_in_use_is_scrubbed_once_in_a_period),
		cmocka_unit_test(another_thread_leaves_and_gets_clean_buffers),
	};
	dpdk_env_start();
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
