// SPDX-License-Identifier: BSD-3-Clause
// An AF_XDP socket of relayload whose buffers for sending run out. Needs root.
//
//     xdp_queue [near] ==veth== [far] packet socket
#include "perf/relayload/xdp_queue.h"

#include <arpa/inet.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

enum { RX = 64, FRAMES = 5 * XDP_QUEUE_TX_BUFFERS, LENGTH = 60, TYPE = 0x88B5 };
enum { SIZE = (RX + XDP_QUEUE_TX_BUFFERS) * XDP_QUEUE_BUFFER_SIZE };

static struct xdp_queue queue;

static int open_queue(void **state)
{
	*state = mmap(NULL, SIZE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	return unshare(CLONE_NEWNET) ||
	       system("ip link add near type veth peer name far && ip link set far up && "
		      "ip link set near up") ||
	       xdp_queue_open(&queue, "near", 0, *state, RX, true);
}

static int close_queue(void **state)
{
	xdp_queue_close(&queue);
	return munmap(*state, SIZE);
}

// Sends numbered frames without a flush between them. Returns how many have found a buffer.
static unsigned send_frames(void)
{
	unsigned taken = 0;
	for (uint32_t number = 0; number < FRAMES; number++) {
		const uint8_t frame[LENGTH] = {[12] = TYPE >> 8, TYPE & 0xFF};
		uint8_t *buffer = xdp_queue_take_buffer(&queue);
		if (buffer == NULL)
			continue;
		memcpy(buffer, frame, LENGTH);
		memcpy(buffer + 14, &number, sizeof(number));
		xdp_queue_send(&queue, buffer, LENGTH);
		taken++;
	}
	return taken;
}

static void a_sender_that_outruns_the_nic_waits_and_loses_nothing(void **state)
{
	const struct sockaddr_ll far = {.sll_family = AF_PACKET,
		.sll_protocol = htons(TYPE),
		.sll_ifindex = (int)if_nametoindex("far")};
	const int fd = socket(AF_PACKET, SOCK_DGRAM, 0), room = 1 << 26;
	const struct timeval patience = {.tv_sec = 10};
	(void)state;
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof(room)), 0);
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)), 0);
	assert_int_equal(bind(fd, (const struct sockaddr *)&far, sizeof(far)), 0);
	assert_int_equal(send_frames(), FRAMES);
	for (unsigned i = 0; i < XDP_QUEUE_TX_BUFFERS; i++)
		xdp_queue_flush(&queue);
	assert_int_equal(queue.unsent, 0);
	static bool seen[FRAMES];
	for (uint32_t i = 0, number; i < FRAMES; i++) {
		assert_int_equal(recv(fd, &number, sizeof(number), 0), sizeof(number));
		assert_true(number < FRAMES && !seen[number]);
		seen[number] = true;
	}
	close(fd);
}

static void frames_for_an_interface_that_is_down_are_counted(void **state)
{
	(void)state;
	assert_int_equal(system("ip link set near down"), 0);
	assert_int_equal(send_frames(), XDP_QUEUE_TX_BUFFERS);
	assert_int_equal(queue.unsent, FRAMES - XDP_QUEUE_TX_BUFFERS);
}

static void frames_that_the_driver_drops_are_counted(void **state)
{
	(void)state;
	assert_int_equal(system("ip link set far down"), 0);
	send_frames();
	for (unsigned i = 0; i < XDP_QUEUE_TX_BUFFERS; i++)
		xdp_queue_flush(&queue);
	assert_int_equal(queue.unsent, FRAMES);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_queue, close_queue)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_sender_that_outruns_the_nic_waits_and_loses_nothing),
		TEST(frames_for_an_interface_that_is_down_are_counted),
		TEST(frames_that_the_driver_drops_are_counted),
	};
	if (geteuid() != 0) {
		puts("needs root for network namespaces and AF_XDP");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
