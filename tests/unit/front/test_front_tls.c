// SPDX-License-Identifier: BSD-3-Clause
// A client by TLS, with GnuTLS at both ends of a pair of sockets.
#include "front/tls.h"

#include "controlplane/front_control/own_certificate.h"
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
		struct client *client = event.data.ptr;
		if (event.data.u64 == TAG_WAITING)
			handshakes_ready(front);
		else if (event.events == EPOLLIN)
			batches_read(front, &client, 1);
		else
			client_ready(front, client, event.events);
		handshakes_work(front);
	}
}

struct caller {
	gnutls_session_t session;
	gnutls_certificate_credentials_t credentials;
	int fd;
};

// Both ciphers of records.c, and sessions that stay with GnuTLS.
static const char *const priorities[] = {"NORMAL:-CIPHER-ALL:+AES-128-GCM",
	"NORMAL:-CIPHER-ALL:+AES-256-GCM", "NORMAL:-CIPHER-ALL:+CHACHA20-POLY1305",
	"NORMAL:-VERS-TLS1.3"};
static const char *priority;
static size_t record_limit; // that the client asks for; 0: none

static const uint8_t binding[20] = {0, 1, 0, 0, 0x21, 0x12, 0xA4, 0x42};

static struct client *shake_hands(struct front *front, struct caller *caller)
{
	int fds[2], result;
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
	struct client *client = clients_add(front, &(struct client){.fd = fds[0], .port = 40000});
	assert_non_null(client);
	caller->fd = fds[1];
	front->handshakes.left_ns = 1;
	gnutls_certificate_allocate_credentials(&caller->credentials);
	gnutls_init(&caller->session, GNUTLS_CLIENT | GNUTLS_NONBLOCK);
	assert_int_equal(gnutls_priority_set_direct(caller->session, priority, NULL), 0);
	if (record_limit)
		assert_int_equal(gnutls_record_set_max_recv_size(caller->session, record_limit), 0);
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

static bool has_key_updates(const struct caller *caller)
{
	return gnutls_protocol_get_version(caller->session) == GNUTLS_TLS1_3;
}

static void send_binding(const struct caller *caller)
{
	assert_int_equal(
		gnutls_record_send(caller->session, binding, sizeof(binding)), sizeof(binding));
}

// Epoll reports several records once, and a key update among them has no data.
static void test_records_of_one_read(void **state)
{
	struct front *front = *state;
	struct caller caller;
	shake_hands(front, &caller);
	for (unsigned i = 0; i < 3; i++) {
		send_binding(&caller);
		if (i == 1 && has_key_updates(&caller))
			assert_int_equal(gnutls_session_key_update(caller.session, 0), 0);
	}
	run(front);
	assert_int_equal(front->counters[FRONT_COUNT_received], 3);
	hang_up(&caller);
}

static struct client *open_client(struct front *front, struct caller *caller)
{
	struct client *client = shake_hands(front, caller);
	send_binding(caller);
	run(front);
	assert_int_equal(client->state, CLIENT_OPEN);
	return client;
}

// Hands the front ChannelData of 1,000 bytes for a client.
static void give(struct front *front, struct client *client, unsigned count)
{
	uint8_t datagram[1000] = {0x40, 0, 996 >> 8, 996 & 0xFF};
	for (unsigned i = 0; i < count; i++)
		client_take(front, client, datagram, sizeof(datagram));
	batches_flush(front);
}

// Returns the bytes of the next record with data, or an error of GnuTLS.
static ssize_t next_record(const struct caller *caller)
{
	static uint8_t bytes[1 << 15];
	const ssize_t length = gnutls_record_recv(caller->session, bytes, sizeof(bytes));
	return length == GNUTLS_E_AGAIN ? gnutls_record_recv(caller->session, bytes, sizeof(bytes))
					: length;
}

static void test_waiting_datagrams_share_a_record(void **state)
{
	struct caller caller;
	give(*state, open_client(*state, &caller), 7);
	assert_int_equal(next_record(&caller), 7000);
	hang_up(&caller);
}

static uint8_t read_sequence(const struct caller *caller)
{
	uint8_t sequence[8];
	assert_int_equal(
		gnutls_record_get_state(caller->session, 1, NULL, NULL, NULL, sequence), 0);
	return sequence[7];
}

static void test_requested_key_update(void **state)
{
	struct front *front = *state;
	struct caller caller;
	struct client *client = open_client(front, &caller);
	for (unsigned i = 1; i <= 3; i++) {
		if (has_key_updates(&caller))
			assert_int_equal(
				gnutls_session_key_update(caller.session, GNUTLS_KU_PEER), 0);
		send_binding(&caller);
		run(front);
		assert_int_equal(front->counters[FRONT_COUNT_received], 1 + i);
		give(front, client, 1);
		assert_int_equal(next_record(&caller), 1000);
		assert_int_equal(read_sequence(&caller), has_key_updates(&caller) ? 1 : 1 + i);
	}
	hang_up(&caller);
}

static ssize_t push_bytewise(gnutls_transport_ptr_t pointer, const void *bytes, size_t length)
{
	void **ends = pointer;
	const struct caller *caller = ends[1];
	for (size_t i = 0; i < length; i++) {
		assert_int_equal(write(caller->fd, (const uint8_t *)bytes + i, 1), 1);
		run(ends[0]);
	}
	return (ssize_t)length;
}

static void test_padded_record_byte_by_byte(void **state)
{
	struct front *front = *state;
	struct caller caller;
	void *ends[] = {front, &caller};
	open_client(front, &caller);
	gnutls_transport_set_ptr(caller.session, ends);
	gnutls_transport_set_push_function(caller.session, push_bytewise);
	const size_t padding = has_key_updates(&caller) ? 300 : 0;
	assert_true(gnutls_record_send2(caller.session, binding, sizeof(binding), padding, 0) > 0);
	assert_int_equal(front->counters[FRONT_COUNT_received], 2);
	hang_up(&caller);
}

// The socket takes only parts of records, and the client has asked for small ones (RFC 8449).
static void test_full_socket_and_small_records(void **state)
{
	struct front *front = *state;
	for (record_limit = 0; record_limit <= 512; record_limit += 512) {
		const int size = 4096;
		struct caller caller;
		struct client *client = open_client(front, &caller);
		setsockopt(client->fd, SOL_SOCKET, SO_SNDBUF, &size, sizeof(size));
		give(front, client, 15);
		assert_true(client->blocked);
		give(front, client, 45);
		size_t all = 0;
		for (unsigned turns = 0; all < 60000 && turns < 1000; turns++) {
			const ssize_t length = next_record(&caller);
			assert_true(length > 0 || length == GNUTLS_E_AGAIN);
			assert_true(!record_limit || length <= (ssize_t)record_limit);
			all += length > 0 ? (size_t)length : 0;
			run(front);
		}
		assert_int_equal(all, 60000);
		assert_false(client->blocked);
		hang_up(&caller);
		run(front);
	}
	record_limit = 0;
}

static void test_forged_record_gets_an_alert(void **state)
{
	static const uint8_t forged[5 + 40] = {23, 3, 3, 0, 40};
	struct caller caller;
	const struct client *client = open_client(*state, &caller);
	assert_int_equal(write(caller.fd, forged, sizeof(forged)), sizeof(forged));
	run(*state);
	assert_int_equal(client->state, CLIENT_CLOSED);
	assert_int_equal(next_record(&caller), GNUTLS_E_FATAL_ALERT_RECEIVED);
	assert_int_equal(gnutls_alert_get(caller.session), GNUTLS_A_BAD_RECORD_MAC);
	hang_up(&caller);
}

static void test_fatal_alert_gets_no_answer(void **state)
{
	struct caller caller;
	char byte;
	open_client(*state, &caller);
	gnutls_alert_send(caller.session, GNUTLS_AL_FATAL, GNUTLS_A_INTERNAL_ERROR);
	run(*state);
	assert_int_equal(read(caller.fd, &byte, 1), 0);
	hang_up(&caller);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, with_certificate, without)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_records_of_one_read),
		TEST(test_goodbye_with_the_last_message),
		TEST(test_waiting_datagrams_share_a_record),
		TEST(test_requested_key_update),
		TEST(test_padded_record_byte_by_byte),
		TEST(test_full_socket_and_small_records),
		TEST(test_forged_record_gets_an_alert),
		TEST(test_fatal_alert_gets_no_answer),
	};
	int failed = 0;
	for (size_t i = 0; i < sizeof(priorities) / sizeof(*priorities); i++) {
		priority = priorities[i];
		failed += cmocka_run_group_tests_name(priority, tests, NULL, NULL);
	}
	return failed;
}
