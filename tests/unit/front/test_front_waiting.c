// SPDX-License-Identifier: BSD-3-Clause
// Clients that wait for their turn to shake hands, by TCP over loopback. TLS and time are played.
// wrap: tls_begin
// wrap: tls_shake
// wrap: tls_wants_write
// wrap: tls_end
// wrap: front_watch
// wrap: recv
// wrap: clock_gettime
#include "front/tls.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <errno.h>
#include <time.h>

#include "tests/unit/fixtures/front_world.h"

#include "tests/unit/fixtures/cost.h"

enum { PATIENCE_MS = 20000 }; // what the kernel has to tell comes much earlier

// A ClientHello without extensions.
static const uint8_t hello[] = {
	22, 3, 1, 0, 45, 1, 0, 0, 41, 3, 3, [11 + 32] = 0, 0, 2, 0x13, 1, 1, 0};

// The clients of a crowd have no sockets, so their number needs no descriptors.
static struct {
	struct front *front;
	unsigned count, handshakes;
	long step_ns, used_ns; // CPU time: of a handshake's step, and of all
} crowd;

int __real_clock_gettime(clockid_t clock, struct timespec *out);
int __wrap_clock_gettime(clockid_t clock, struct timespec *out);
int __wrap_clock_gettime(clockid_t clock, struct timespec *out)
{
	if (clock != CLOCK_THREAD_CPUTIME_ID)
		return __real_clock_gettime(clock, out);
	*out = (struct timespec){crowd.used_ns / 1000000000, crowd.used_ns % 1000000000};
	return 0;
}

int __real_front_watch(const struct front *front, int fd, uint64_t tag, uint32_t events, bool anew);
int __wrap_front_watch(const struct front *front, int fd, uint64_t tag, uint32_t events, bool anew);
int __wrap_front_watch(const struct front *front, int fd, uint64_t tag, uint32_t events, bool anew)
{
	return fd < 0 ? 0 : __real_front_watch(front, fd, tag, events, anew);
}

ssize_t __wrap_recv(int fd, void *out, size_t room, int flags);
ssize_t __wrap_recv(int fd, void *out, size_t room, int flags)
{
	if (fd >= 0)
		return recvfrom(fd, out, room, flags, NULL, NULL);
	memcpy(out, hello, sizeof(hello));
	return sizeof(hello);
}

struct tls_session *__wrap_tls_begin(struct tls_store *store, int fd);
struct tls_session *__wrap_tls_begin(struct tls_store *store, int fd)
{
	(void)fd;
	return (struct tls_session *)store;
}

int __wrap_tls_shake(struct tls_session *session);
int __wrap_tls_shake(struct tls_session *session)
{
	(void)session;
	crowd.handshakes++;
	crowd.used_ns += crowd.step_ns;
	return -EAGAIN;
}

bool __wrap_tls_wants_write(const struct tls_session *session);
bool __wrap_tls_wants_write(const struct tls_session *session)
{
	(void)session;
	return false;
}

void __wrap_tls_end(struct tls_session *session);
void __wrap_tls_end(struct tls_session *session)
{
	(void)session;
}

static int with_store(void **state)
{
	static int store;
	front_set_up(state);
	crowd.front = *state;
	crowd.count = crowd.handshakes = 0;
	crowd.step_ns = 625000; // 80 in a tick
	crowd.front->control.settings.connections = 100000;
	crowd.front->control.settings.prefix_connections = 4096;
	crowd.front->tls = (struct tls_store *)&store; // not looked into
	return 0;
}

static void tick(struct front *front)
{
	clients_tick(front);
	while (clients_work(front))
		continue;
}

static void dispatch(struct front *front, const struct epoll_event *event)
{
	if (event->data.u64 == TAG_WAITING)
		handshakes_ready(front);
	else
		client_ready(front, event->data.ptr, event->events);
}

static void turn(struct front *front)
{
	struct epoll_event event;
	assert_int_equal(epoll_wait(front->epoll, &event, 1, PATIENCE_MS), 1);
	dispatch(front, &event);
}

// Returns a client whose ClientHello is on its way. *end: its own socket.
static struct client *say_hello(struct front *front, int *end)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof(at);
	const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(listener, (const struct sockaddr *)&at, size), 0);
	assert_int_equal(listen(listener, 1), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &size), 0);
	*end = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(connect(*end, (const struct sockaddr *)&at, size), 0);
	struct client from = {.fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC)};
	from.address = net_address_v4(&at.sin_addr);
	from.port = (uint16_t)++crowd.count;
	close(listener);
	struct client *client = clients_add(front, &from);
	assert_non_null(client);
	assert_int_equal(send(*end, hello, sizeof(hello), 0), sizeof(hello));
	return client;
}

// Returns a client that has sent its ClientHello, and whose turn has not come.
static struct client *wait_in_line(struct front *front, int *end)
{
	struct client *client = say_hello(front, end);
	while (client->state == CLIENT_NEW)
		turn(front);
	assert_int_equal(client->state, CLIENT_WAITS);
	return client;
}

// It closes as programs do, without a reset. A handshake with it would take another one's turn.
static void test_leaves_the_line(void **state)
{
	struct front *front = *state;
	int end;
	const struct client *client = wait_in_line(front, &end);
	close(end);
	turn(front);
	assert_int_equal(client->state, CLIENT_CLOSED);
	tick(front);
	assert_int_equal(crowd.handshakes, 0);
	assert_int_equal(front->limits->live, 0);
}

// So the event of a running call has only one event before it.
static void test_all_that_give_up_are_one_event(void **state)
{
	enum { MANY = 100 };
	struct front *front = *state;
	struct epoll_event events[MANY];
	int ends[MANY];
	for (unsigned i = 0; i < MANY; i++)
		wait_in_line(front, &ends[i]);
	for (unsigned i = 0; i < MANY; i++)
		close(ends[i]);
	assert_int_equal(epoll_wait(front->epoll, events, MANY, PATIENCE_MS), 1);
	turn(front);
	assert_in_range(front->limits->live, 1, MANY - 1);
	while (front->limits->live > 0)
		turn(front);
}

// Its turn comes after a minute. Browsers do not come again if the relay closes the connection.
static void test_has_its_time_when_its_turn_comes(void **state)
{
	struct front *front = *state;
	int end;
	const struct client *client = wait_in_line(front, &end);
	front->now_ms += SILENT_MS - 1;
	tick(front); // lets some begin from now on
	tick(front);
	assert_int_equal(client->state, CLIENT_HANDSHAKE);
	front->now_ms += FIRST_MS - 1;
	tick(front);
	assert_int_equal(client->state, CLIENT_HANDSHAKE);
	front->now_ms++;
	tick(front);
	assert_int_equal(client->state, CLIENT_CLOSED);
	close(end);
}

// The played handshakes read nothing, so each of them has input in every turn.
static void test_a_burst_shakes_hands_in_parts(void **state)
{
	enum { MANY = 90 };
	struct front *front = *state;
	struct epoll_event events[LOOP_BATCH];
	int ends[MANY];
	tick(front);
	for (unsigned i = 0; i < MANY; i++)
		say_hello(front, &ends[i]);
	while (crowd.handshakes < 3 * MANY) {
		const unsigned before = crowd.handshakes;
		const int ready = epoll_wait(front->epoll, events, LOOP_BATCH, PATIENCE_MS);
		assert_true(ready > 0);
		for (int i = 0; i < ready; i++)
			dispatch(front, &events[i]);
		clients_work(front);
		assert_in_range(crowd.handshakes - before, 0, 8);
	}
	for (unsigned i = 0; i < MANY; i++)
		close(ends[i]);
}

static struct client *join_crowd(unsigned network)
{
	const struct client from = {.fd = -1,
		.address = net_address_v4((const uint8_t[4]){198, 18, (uint8_t)network, 1}),
		.port = (uint16_t)++crowd.count};
	struct client *client = clients_add(crowd.front, &from);
	assert_non_null(client);
	client_ready(crowd.front, client, EPOLLIN);
	return client;
}

static void fill_five_networks(unsigned count)
{
	while (crowd.count < count)
		assert_int_equal(join_crowd(crowd.count % 5)->state, CLIENT_WAITS);
}

static void end_last(void)
{
	clients_end(crowd.front, crowd.front->slots[--crowd.count], FRONT_COUNT_none);
}

static void test_one_of_a_crowd_gives_up(void **state)
{
	(void)state;
	cost_is_flat(fill_five_networks, end_last, 18000);
	assert_int_equal(crowd.front->limits->live, crowd.count);
}

static void test_a_crowd_times_out_in_parts(void **state)
{
	struct front *front = *state;
	fill_five_networks(18000);
	front->now_ms += SILENT_MS;
	clients_tick(front);
	clients_work(front);
	assert_int_equal(front->limits->live, 18000 - LOOP_BATCH);
	assert_in_range(crowd.handshakes, 1, 8);
	for (unsigned i = 1; i < 10; i++)
		tick(front);
	assert_int_equal(front->limits->live, crowd.handshakes);
}

static void test_networks_take_turns_within_their_rates(void **state)
{
	struct front *front = *state;
	fill_five_networks(2000);
	const struct client *other = join_crowd(5);
	tick(front);
	assert_int_equal(crowd.handshakes, 80);
	assert_int_equal(other->state, CLIENT_HANDSHAKE);
	for (unsigned i = 1; i < 20; i++) {
		front->now_ms += TICK_MS;
		tick(front);
	}
	for (unsigned i = 0; i < 2000; i++)
		assert_int_equal(
			front->slots[i]->state, i < 1000 ? CLIENT_HANDSHAKE : CLIENT_WAITS);
	assert_int_equal(join_crowd(6)->state, CLIENT_HANDSHAKE);
}

static void test_each_thread_gives_half_of_its_time(void **state)
{
	struct front *front = *state;
	while (crowd.count < 4000)
		join_crowd(crowd.count % 200);
	for (front->threads = 1; front->threads <= FRONT_THREADS_MAX; front->threads *= 4)
		for (crowd.step_ns = 125000; crowd.step_ns < 5000000; crowd.step_ns *= 5) {
			crowd.used_ns = 0;
			tick(front);
			assert_int_equal(crowd.used_ns, TICK_MS * 1000000 / 2);
		}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			test_each_thread_gives_half_of_its_time, with_store, front_tear_down),
		cmocka_unit_test_setup_teardown(
			test_a_burst_shakes_hands_in_parts, with_store, front_tear_down),
		cmocka_unit_test_setup_teardown(test_leaves_the_line, with_store, front_tear_down),
		cmocka_unit_test_setup_teardown(
			test_has_its_time_when_its_turn_comes, with_store, front_tear_down),
		cmocka_unit_test_setup_teardown(
			test_one_of_a_crowd_gives_up, with_store, front_tear_down),
		cmocka_unit_test_setup_teardown(
			test_a_crowd_times_out_in_parts, with_store, front_tear_down),
		cmocka_unit_test_setup_teardown(
			test_networks_take_turns_within_their_rates, with_store, front_tear_down),
		cmocka_unit_test_setup_teardown(
			test_all_that_give_up_are_one_event, with_store, front_tear_down),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
