// SPDX-License-Identifier: BSD-3-Clause
// A NIC fills a buffer while the worker wipes it. The packet arrives whole, wherever the two meet.
#include "dataplane/port/ring_wipe.h"

#include <rte_mbuf.h>

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { ROOM = 2176, OLD = 0xEE, WORD = 8, XDP_HEADROOM = 256 };

static struct ring_wipe wipe;
static struct {
	struct rte_mbuf mbuf;
	uint8_t room[ROOM];
} buffer;

static struct rte_mbuf *dirty_buffer(void)
{
	ring_wipe_forget(&wipe);
	buffer.mbuf = (struct rte_mbuf){.buf_addr = buffer.room, .buf_len = ROOM};
	memset(buffer.room, OLD, ROOM);
	return &buffer.mbuf;
}

static void receive(struct rte_mbuf *mbuf, unsigned offset, const uint8_t *packet, unsigned size)
{
	mbuf->data_off = (uint16_t)offset;
	mbuf->data_len = (uint16_t)size;
	ring_wipe_restore(&wipe, &mbuf, 1);
	assert_memory_equal(buffer.room + offset, packet, size);
}

// The NIC writes the first `early` bytes before the wipe, and the others after it.
static void meet(unsigned offset, unsigned size, unsigned early)
{
	static const uint8_t seed[randombytes_SEEDBYTES] = {1};
	uint8_t packet[ROOM];
	randombytes_buf_deterministic(packet, size, seed);
	memset(packet + 2 * WORD, OLD, 2 * WORD); // as in the old packet
	memset(packet + 4 * WORD, 0, 2 * WORD);
	struct rte_mbuf *mbuf = dirty_buffer();
	memcpy(buffer.room + offset, packet, early);
	ring_wipe_buffer(&wipe, mbuf);
	memcpy(buffer.room + offset + early, packet + early, size - early);
	receive(mbuf, offset, packet, size);
}

static void a_packet_arrives_whole(void **state)
{
	static const unsigned offsets[] = {
		RTE_PKTMBUF_HEADROOM, RTE_PKTMBUF_HEADROOM + XDP_HEADROOM};
	(void)state;
	for (unsigned i = 0; i < RTE_DIM(offsets); i++)
		for (unsigned size = 60; size <= 1518; size += 27) {
			for (unsigned early = 0; early + 2 * WORD <= size; early += WORD)
				meet(offsets[i], size, early);
			meet(offsets[i], size, size);
		}
}

static void a_last_byte_may_equal_the_mark(void **state)
{
	uint8_t packet[8 * WORD + 1] = {0};
	(void)state;
	struct rte_mbuf *mbuf = dirty_buffer();
	ring_wipe_buffer(&wipe, mbuf);
	memcpy(&packet[sizeof(packet) - 1], &wipe.mark, 1);
	memcpy(buffer.room + RTE_PKTMBUF_HEADROOM, packet, sizeof(packet));
	receive(mbuf, RTE_PKTMBUF_HEADROOM, packet, sizeof(packet));
}

static void nothing_of_the_old_packet_stays(void **state)
{
	(void)state;
	ring_wipe_buffer(&wipe, dirty_buffer());
	const uint64_t mark = wipe.mark;
	assert_true(sodium_is_zero(buffer.room, RTE_PKTMBUF_HEADROOM));
	for (unsigned at = RTE_PKTMBUF_HEADROOM; at < ROOM; at += WORD)
		assert_memory_equal(buffer.room + at, &mark, WORD);
	ring_wipe_forget(&wipe);
	assert_true(sodium_is_zero((const uint8_t *)wipe.saved, sizeof(wipe.saved)));
	ring_wipe_buffer(&wipe, dirty_buffer());
	assert_int_not_equal(wipe.mark, mark);
}

static void the_largest_buffer_fits_once(void **state)
{
	static uint64_t room[UINT16_MAX / WORD + 1];
	struct rte_mbuf mbuf = {.buf_addr = room, .buf_len = UINT16_MAX};
	(void)state;
	ring_wipe_forget(&wipe);
	assert_true(ring_wipe_has_room(&wipe, &mbuf));
	ring_wipe_buffer(&wipe, &mbuf);
	assert_false(ring_wipe_has_room(&wipe, &mbuf));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_packet_arrives_whole),
		cmocka_unit_test(a_last_byte_may_equal_the_mark),
		cmocka_unit_test(nothing_of_the_old_packet_stays),
		cmocka_unit_test(the_largest_buffer_fits_once),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
