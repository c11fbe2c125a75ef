// SPDX-License-Identifier: BSD-3-Clause
// Cutting IPv6 packets: put together again as RFC 8200 4.5 says, the fragments are the packet.
#include "tests/unit/fixtures/dpdk_env.h"

#include "dataplane/stage/fragment.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { HEADER = 40, FRAGMENT = 8, LEAST_MTU = 1280, LONGEST = 9216 + 8 };

static struct rte_mempool *large, *small;

static int pools_make(void **state)
{
	(void)state;
	dpdk_env_start();
	large = rte_pktmbuf_pool_create("large", 3, 0, 64, LONGEST + 512, SOCKET_ID_ANY);
	small = rte_pktmbuf_pool_create("small", 31, 0, 64, 2048, SOCKET_ID_ANY);
	return large && small ? 0 : -1;
}

// length: behind the IPv6 header.
static struct rte_mbuf *packet_make(unsigned length, uint8_t copy[static HEADER + LONGEST])
{
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(large);
	uint8_t *p = (uint8_t *)rte_pktmbuf_append(mbuf, (uint16_t)(HEADER + length));
	for (unsigned i = 0; i < HEADER + length; i++)
		p[i] = (uint8_t)(i * 13 + i / 256);
	p[4] = (uint8_t)(length >> 8);
	p[5] = (uint8_t)length;
	p[6] = 17;
	memcpy(copy, p, HEADER + length);
	return mbuf;
}

static void fragments_are_the_packet(void **state)
{
	(void)state;
	static uint8_t packet[HEADER + LONGEST], again[HEADER + LONGEST];
	const unsigned lengths[] = {1241, 1460, 2464, 2465, 4000, LONGEST};
	for (unsigned n = 0; n < sizeof(lengths) / sizeof(lengths[0]); n++) {
		struct rte_mbuf *out[FRAGMENTS_MAX], *mbuf = packet_make(lengths[n], packet);
		int count = fragment_ipv6(mbuf, 1500, 0x12345678, small, out);
		assert_true(count >= 2);
		unsigned have = 0;
		memcpy(again, packet, HEADER);
		for (int i = 0; i < count; i++) {
			const uint8_t *p = rte_pktmbuf_mtod(out[i], const uint8_t *);
			unsigned length = rte_pktmbuf_data_len(out[i]) - (unsigned)HEADER;
			unsigned field = (unsigned)p[HEADER + 2] << 8 | p[HEADER + 3];
			uint32_t identification;
			assert_in_range(HEADER + length, HEADER + FRAGMENT + 1, LEAST_MTU);
			assert_int_equal(p[4] << 8 | p[5], length);
			assert_int_equal(p[6], 44);
			assert_memory_equal(p + 7, packet + 7, HEADER - 7);
			assert_int_equal(p[HEADER], 17);
			assert_int_equal(field & 6, 0);
			assert_int_equal(field & 1, i < count - 1); // more of them
			assert_int_equal(field & ~7u, have);
			memcpy(&identification, p + HEADER + 4, 4);
			assert_int_equal(identification, 0x12345678);
			memcpy(again + HEADER + have, p + HEADER + FRAGMENT, length - FRAGMENT);
			have += length - FRAGMENT;
			rte_pktmbuf_free(out[i]);
		}
		assert_int_equal(have, lengths[n]);
		assert_memory_equal(again, packet, HEADER + have);
		assert_int_equal(rte_mempool_in_use_count(large), 0);
		assert_int_equal(rte_mempool_in_use_count(small), 0);
	}
}

static void without_room_the_packet_stays_the_callers(void **state)
{
	(void)state;
	static uint8_t packet[HEADER + LONGEST];
	struct rte_mbuf *out[FRAGMENTS_MAX], *taken[31], *mbuf = packet_make(4000, packet);
	assert_int_equal(fragment_ipv6(mbuf, 1279, 1, small, out), -EINVAL);
	assert_int_equal(rte_pktmbuf_alloc_bulk(small, taken, 29), 0);
	assert_int_equal(fragment_ipv6(mbuf, 1500, 1, small, out), -ENOMEM);
	assert_int_equal(rte_mempool_in_use_count(small), 29);
	rte_pktmbuf_free_bulk(taken, 29);
	assert_memory_equal(rte_pktmbuf_mtod(mbuf, void *), packet, HEADER + 4000);
	rte_pktmbuf_free(mbuf);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(fragments_are_the_packet),
		cmocka_unit_test(without_room_the_packet_stays_the_callers),
	};
	return cmocka_run_group_tests(tests, pools_make, NULL);
}
