// SPDX-License-Identifier: BSD-3-Clause
// A client by TLS, with GnuTLS at both ends of a pair of sockets.
#include "controlplane/front/tls.h"

#include "controlplane/front_desk/own_certificate.h"
#include "lib/wire/stun.h"

#include <gnutls/gnutls.h>
#include <sys/socket.h>

#include "tests/unit/fixtures/front_world.h"

static int with_certificate(void **state)
{
	static struct config config = {.node = {.name = "lab", .state = "/nonexistent"}};
	static struct own_certificate made;
	struct certificate own = {0};
	front_set_up(state);
	struct front *front = *state;
	front->tls = tls_store_new(false);
	front->handshakes.left_ns = 1;
	assert_int_equal(certificate_own(&config, &made, &own), 0);
	assert_int_equal(
		tls_store_add(front->tls, own.chain, own.chain_length, own.key, own.key_length), 0);
	certificate_clear(&own);
	return 0;
}

static int without(void **state)
{
	struct tls_store *store = ((struct front *)*state)->tls;
	front_tear_down(state);
	tls_store_release(store);
	return 0;
}

// All that there is to do for the front.
static void run(struct front *front)
{
	struct epoll_event event;
	while (epoll_wait(front->epoll, &event, 1, 0) > 0) {
		if (event.data.u64 == TAG_WAITING)
			handshakes_ready(front);
		else
			client_ready(front, event.data.ptr, event.events);
		handshakes_work(front);
	}
}

struct caller {
	gnutls_session_t session;
	gnutls_certificate_credentials_t credentials;
	int fd;
};

static struct client *shake_hands(struct front *front, struct caller *caller)
{
	int fds[2], result;
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
	struct client *client = clients_add(front, &(struct client){.fd = fds[0], .port = 40000});
	assert_non_null(client);
	caller->fd = fds[1];
	gnutls_certificate_allocate_credentials(&caller->credentials);
	gnutls_init(&caller->session, GNUTLS_CLIENT | GNUTLS_NONBLOCK);
	gnutls_set_default_priority(caller->session);
	gnutls_credentials_set(caller->session, GNUTLS_CRD_CERTIFICATE, caller->credentials);
	gnutls_transport_set_int(caller->session, caller->fd);
	while ((result = gnutls_handshake(caller->session)) == GNUTLS_E_AGAIN)
		run(front);
	assert_int_equal(result, 0);
	run(front);
	assert_int_equal(client->state, CLIENT_SECRET);
	return client;
}

static void hang_up(struct caller *caller)
{
	gnutls_deinit(caller->session);
	gnutls_certificate_free_credentials(caller->credentials);
	close(caller->fd);
}

// Its goodbye comes in one piece with its last message. Many libraries wait for the answer before
// they close the connection.
static void test_goodbye_with_the_last_message(void **state)
{
	struct front *front = *state;
	uint8_t request[64];
	static const uint8_t transaction[STUN_TRANSACTION_LENGTH] = {1};
	struct caller caller;
	const struct client *client = shake_hands(front, &caller);
	struct stun_builder b =
		stun_begin(request, sizeof(request), STUN_BINDING, STUN_REQUEST, transaction);
	const size_t length = stun_finish(&b);
	assert_int_equal(gnutls_record_send(caller.session, request, length), length);
	assert_int_equal(gnutls_bye(caller.session, GNUTLS_SHUT_WR), 0);
	run(front);
	assert_int_equal(front->counters[FRONT_COUNT_received], 1);
	assert_int_equal(client->state, CLIENT_CLOSED);
	assert_int_equal(gnutls_record_recv(caller.session, request, sizeof(request)), 0);
	hang_up(&caller);
}

// Epoll reports several records once, and a key update among them has no data.
static void test_records_of_one_read(void **state)
{
	static const uint8_t request[20] = {0, 1, 0, 0, 0x21, 0x12, 0xA4, 0x42};
	struct front *front = *state;
	struct caller caller;
	shake_hands(front, &caller);
	for (unsigned i = 0; i < 3; i++) {
		assert_int_equal(gnutls_record_send(caller.session, request, sizeof(request)),
			sizeof(request));
		if (i == 1)
			assert_int_equal(gnutls_session_key_update(caller.session, 0), 0);
	}
	run(front);
	assert_int_equal(front->counters[FRONT_COUNT_received], 3);
	hang_up(&caller);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			test_records_of_one_read, with_certificate, without),
		cmocka_unit_test_setup_teardown(
			test_goodbye_with_the_last_message, with_certificate, without),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
