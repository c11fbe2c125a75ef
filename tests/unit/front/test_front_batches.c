// SPDX-License-Identifier: BSD-3-Clause
// Batches of reads and writes, with an io_uring and without, and what the kernel lets that ring do.
#include "front/uring.c" // NOLINT(bugprone-suspicious-include): forges requests

#include "tests/unit/fixtures/front_world.h"

enum { CLIENTS = URING_BATCH + 6, SIZE = 1000 };

static struct client *clients[CLIENTS];
static int ends[CLIENTS];

static int without_ring(void **state)
{
	front_set_up(state);
	struct front *front = *state;
	front->control.settings.connections = front->control.settings.prefix_connections = CLIENTS;
	for (unsigned i = 0; i < CLIENTS; i++) {
		int fds[2];
		assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
		clients[i] = clients_add(front,
			&(struct client){
				.fd = fds[0], .port = (uint16_t)(i + 1), .state = CLIENT_OPEN});
		ends[i] = fds[1];
	}
	const int memory = memfd_create("rings", 0);
	assert_int_equal(ftruncate(memory, FRONT_MEMORY), 0);
	assert_int_equal(front_map(memory, &front->links.worker[0].rings), 0);
	front->links.workers = 1;
	return close(memory);
}

// Where the kernel refuses a ring, the front goes on without one, too.
static int with_ring(void **state)
{
	without_ring(state);
	uring_prepare();
	((struct front *)*state)->uring = uring_enable(uring_take());
	uring_close_spares();
	return 0;
}

static int tear_down(void **state)
{
	struct front *front = *state;
	for (unsigned i = 0; i < CLIENTS; i++)
		close(ends[i]);
	uring_close(front->uring);
	front_unmap(&front->links.worker[0].rings);
	front->links.workers = 0;
	return front_tear_down(state);
}

static const uint8_t *datagram(unsigned mark)
{
	static uint8_t bytes[SIZE] = {0x40, 0, (SIZE - 4) >> 8, (SIZE - 4) & 0xFF};
	memset(bytes + 4, (int)mark, SIZE - 4);
	return bytes;
}

static void expect_datagram(unsigned client, unsigned mark)
{
	uint8_t bytes[SIZE];
	assert_int_equal(read(ends[client], bytes, SIZE), SIZE);
	assert_memory_equal(bytes, datagram(mark), SIZE);
}

// Client 1 does not read, client 2 has gone, and client 3 takes only a part.
static void test_writes(void **state)
{
	struct front *front = *state;
	const int small = 1;
	uint8_t byte = 0;
	unsigned stuffed = 0;
	while (write(clients[1]->fd, &byte, 1) == 1)
		stuffed++;
	shutdown(ends[2], SHUT_RDWR);
	setsockopt(clients[3]->fd, SOL_SOCKET, SO_SNDBUF, &small, sizeof(small));
	for (unsigned i = 0; i < CLIENTS; i++)
		for (unsigned n = 0; n < (i == 3 ? 16 : 1 + i % 2); n++)
			client_take(front, clients[i], datagram(i + n), SIZE);
	batches_flush(front);
	assert_true(clients[1]->blocked && clients[3]->blocked);
	assert_int_equal(clients[2]->state, CLIENT_CLOSED);
	for (unsigned i = 4; i < CLIENTS; i++) {
		for (unsigned n = 0; n <= i % 2; n++)
			expect_datagram(i, i + n);
		assert_int_equal(read(ends[i], &byte, 1), -1);
	}
	while (stuffed-- > 0)
		assert_int_equal(read(ends[1], &byte, 1), 1);
	client_ready(front, clients[1], EPOLLOUT);
	expect_datagram(1, 1);
	expect_datagram(1, 2);
	for (unsigned n = 0; n < 16; n++) {
		client_ready(front, clients[3], EPOLLOUT);
		expect_datagram(3, 3 + n);
	}
}

// Client i has sent i % 5 datagrams, and client 5 has gone.
static void test_reads(void **state)
{
	struct front *front = *state;
	struct front_ring ring = front->links.worker[0].rings.ring[FRONT_TO_WORKER];
	struct front_message message;
	const uint8_t *bytes;
	unsigned came[CLIENTS] = {0};
	for (unsigned i = 0; i < CLIENTS; i++)
		for (unsigned n = 0; n < i % 5; n++)
			assert_int_equal(write(ends[i], datagram(i + n), SIZE), SIZE);
	shutdown(ends[5], SHUT_RDWR);
	batches_read(front, clients, CLIENTS);
	for (; front_peek(&ring, &message, &bytes) > 0; front_release(&ring, &message)) {
		const unsigned i = message.client_port - 1u;
		if (message.kind == FRONT_DATAGRAM)
			assert_memory_equal(bytes, datagram(i + came[i]++), SIZE);
	}
	for (unsigned i = 0; i < CLIENTS; i++) {
		assert_int_equal(came[i], i % 5);
		assert_int_equal(clients[i]->state, i == 5 ? CLIENT_CLOSED : CLIENT_OPEN);
	}
}

// The shortest datagrams take 16 times their size in the ring. What does not fit waits in sockets.
static void test_reads_overflow_no_ring(void **state)
{
	struct front *front = *state;
	uint8_t bytes[2044] = {0};
	for (size_t at = 0; at < sizeof(bytes); at += 4)
		bytes[at] = 0x40;
	for (unsigned i = 0; i < CLIENTS; i++)
		assert_int_equal(write(ends[i], bytes, sizeof(bytes)), sizeof(bytes));
	batches_read(front, clients, CLIENTS);
	assert_true(front->links.full);
	assert_int_equal(front->counters[FRONT_COUNT_ring_full], 0);
}

static int forge(struct uring *uring, struct io_uring_sqe request)
{
	uring->requests[0] = request;
	uring->sq_array[(*uring->sq_tail)++ % URING_BATCH] = 0;
	syscall(SYS_io_uring_enter, uring->fd, 1, 1, IORING_ENTER_GETEVENTS, NULL, (size_t)0);
	return uring->completions[(*uring->cq_head)++ % COMPLETIONS].res;
}

static void test_ring_does_nothing_else(void **state)
{
	static const uint8_t others[] = {IORING_OP_NOP, IORING_OP_OPENAT, IORING_OP_OPENAT2,
		IORING_OP_UNLINKAT, IORING_OP_RENAMEAT, IORING_OP_MKDIRAT, IORING_OP_SOCKET,
		IORING_OP_MSG_RING};
	const struct io_uring_restriction more = {
		.opcode = IORING_RESTRICTION_SQE_OP, .sqe_op = IORING_OP_OPENAT};
	struct uring *uring = ((struct front *)*state)->uring;
	if (!uring) {
		skip();
		return;
	}
	assert_false(tell(uring, IORING_REGISTER_RESTRICTIONS, &more, 1));
	assert_false(tell(uring, IORING_REGISTER_PERSONALITY, NULL, 0));
	assert_int_equal(errno, EACCES);
	for (size_t i = 0; i < sizeof(others); i++)
		assert_int_equal(forge(uring, (struct io_uring_sqe){.opcode = others[i]}), -EACCES);
	assert_int_equal(forge(uring,
				 (struct io_uring_sqe){
					 .opcode = IORING_OP_SEND, .flags = IOSQE_ASYNC, .fd = -1}),
		-EACCES);
	assert_int_equal(
		forge(uring, (struct io_uring_sqe){.opcode = IORING_OP_SEND, .fd = -1}), -EBADF);
}

#define TEST(name, set_up) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_writes, with_ring),
		TEST(test_writes, without_ring),
		TEST(test_reads, with_ring),
		TEST(test_reads, without_ring),
		TEST(test_reads_overflow_no_ring, with_ring),
		TEST(test_ring_does_nothing_else, with_ring),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
