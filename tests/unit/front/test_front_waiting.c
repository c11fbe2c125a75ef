// SPDX-License-Identifier: BSD-3-Clause
// Clients that wait for their turn to shake hands, by TCP over loopback. TLS and time are played.
// wrap: tls_begin
// wrap: tls_shake
// wrap: tls_wants_write
// wrap: tls_end
#include "controlplane/front/tls.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <errno.h>

#include "tests/unit/fixtures/front_world.h"

enum { PATIENCE_MS = 20000 }; // what the kernel has to tell comes much earlier

// A ClientHello without extensions.
static const uint8_t hello[] = {
	22, 3, 1, 0, 45, 1, 0, 0, 41, 3, 3, [11 + 32] = 0, 0, 2, 0x13, 1, 1, 0};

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
	((struct front *)*state)->tls = (struct tls_store *)&store; // not looked into
	return 0;
}

static void turn(struct front *front)
{
	struct epoll_event event;
	assert_int_equal(epoll_wait(front->epoll, &event, 1, PATIENCE_MS), 1);
	client_ready(front, (struct client *)(uintptr_t)event.data.u64, event.events);
}

// A client that has sent its ClientHello, and whose turn has not come. *end: its own socket.
static struct client *wait_in_line(struct front *front, int *end)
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
	from.port = 40000;
	close(listener);
	struct client *client = clients_add(front, &from);
	assert_non_null(client);
	assert_int_equal(send(*end, hello, sizeof(hello), 0), sizeof(hello));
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
	assert_null(front->waiting);
	assert_int_equal(front->limits->live, 0);
}

// Its turn comes after a minute. Browsers do not come again if the relay closes the connection.
static void test_has_its_time_when_its_turn_comes(void **state)
{
	struct front *front = *state;
	int end;
	const struct client *client = wait_in_line(front, &end);
	front->now_ms += SILENT_MS - 1;
	clients_tick(front); // lets some begin from now on
	clients_tick(front);
	assert_int_equal(client->state, CLIENT_HANDSHAKE);
	front->now_ms += FIRST_MS - 1;
	clients_tick(front);
	assert_int_equal(client->state, CLIENT_HANDSHAKE);
	front->now_ms++;
	clients_tick(front);
	assert_int_equal(client->state, CLIENT_CLOSED);
	close(end);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_leaves_the_line, with_store, front_tear_down),
		cmocka_unit_test_setup_teardown(
			test_has_its_time_when_its_turn_comes, with_store, front_tear_down),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
