// SPDX-License-Identifier: BSD-3-Clause
#include "perf/generator/turn_session.h"

#include "lib/net/socket_endpoint.h"
#include "lib/wire/turn_client.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
	ANSWER_WAIT_MS = 500,
	TRIES = 6,
};

struct exchange {
	const struct turn_session *session;
	const struct turn_login *login;
	char realm[TURN_REALM_SIZE];
	struct turn_credentials credentials;
	uint8_t answer[1500];
	struct stun_message message;
};

static ssize_t put(const struct turn_session *session, const void *bytes, size_t length)
{
	return session->tls ? gnutls_record_send(session->tls, bytes, length)
			    : send(session->socket, bytes, length, 0);
}

static ssize_t get(const struct turn_session *session, void *bytes, size_t room)
{
	ssize_t result;
	if (!session->tls)
		return recv(session->socket, bytes, room, 0);
	do { // it also tells of records without data, such as session tickets
		result = gnutls_record_recv(session->tls, bytes, room);
	} while (result == GNUTLS_E_AGAIN || result == GNUTLS_E_INTERRUPTED);
	return result;
}

// Sends until an answer to this transaction arrives. 0 or -ETIMEDOUT.
static int transact(struct exchange *x, const uint8_t *request, size_t length)
{
	for (int attempt = 0; attempt < TRIES; attempt++) {
		if (put(x->session, request, length) < 0 && errno != ECONNREFUSED)
			return -errno;
		struct pollfd wait = {.fd = x->session->socket, .events = POLLIN};
		while (poll(&wait, 1, ANSWER_WAIT_MS) > 0) {
			ssize_t n = get(x->session, x->answer, sizeof(x->answer));
			if (n > 0 && stun_parse(x->answer, (size_t)n, &x->message) == 0 &&
				memcmp(stun_transaction(&x->message), request + 8,
					STUN_TRANSACTION_LENGTH) == 0)
				return 0;
		}
	}
	return -ETIMEDOUT;
}

// Runs one request, and answers challenges. Returns 0, -EACCES with *code, or another errno.
static int request(struct exchange *x, struct turn_request what, unsigned *code)
{
	uint8_t buffer[1024], transaction[STUN_TRANSACTION_LENGTH];
	what.transaction = transaction;
	for (int round = 0; round < 3; round++) {
		randombytes_buf(transaction, sizeof(transaction));
		int error = transact(x, buffer,
			turn_request_write(buffer, sizeof(buffer), &what, &x->credentials));
		if (error || x->message.class == STUN_SUCCESS)
			return error;
		*code = turn_request_error(&x->message);
		if (*code != 401 && *code != 438)
			return -EACCES;
		if (!turn_request_take_challenge(
			    &x->credentials, x->login->password, x->realm, &x->message))
			return -EBADMSG;
	}
	return -EACCES;
}

int turn_session_begin(struct turn_session *session, const struct turn_login *login,
	const struct net_endpoint *peer, uint16_t channel, unsigned *code)
{
	struct exchange x = {.session = session, .login = login, .credentials.user = login->user};
	struct stun_attribute a;
	session->channel = channel;
	int error = request(&x, (struct turn_request){.step = TURN_STEP_ALLOCATE}, code);
	if (error)
		return error;
	if (!stun_find(&x.message, STUN_XOR_RELAYED_ADDRESS, &a) ||
		stun_read_xor_address(&x.message, &a, &session->relayed))
		return -EBADMSG;
	const struct turn_request binding = {
		.step = TURN_STEP_BIND, .peer = peer, .channel = channel};
	return request(&x, binding, code);
}

int turn_session_open(struct turn_session *session, const struct turn_login *login,
	const struct net_address *client, const struct net_endpoint *server,
	const struct net_endpoint *peer, uint16_t channel, unsigned *code)
{
	struct sockaddr_storage storage;
	struct net_endpoint local = {.address = *client};
	int error;

	*session = (struct turn_session){0};
	session->socket = socket(
		client->family == NET_IPV4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (session->socket < 0)
		return -errno;
	socklen_t length = socket_endpoint_write(&local, &storage);
	if (bind(session->socket, (struct sockaddr *)&storage, length) < 0)
		goto failed;
	length = socket_endpoint_write(server, &storage);
	if (connect(session->socket, (struct sockaddr *)&storage, length) < 0)
		goto failed;
	length = sizeof(storage);
	if (getsockname(session->socket, (struct sockaddr *)&storage, &length) < 0)
		goto failed;
	socket_endpoint_read(&storage, &session->local);

	error = turn_session_begin(session, login, peer, channel, code);
	if (error)
		goto close_socket;
	return 0;
failed:
	error = -errno;
close_socket:
	close(session->socket);
	session->socket = -1;
	return error;
}

void turn_session_close(struct turn_session *session)
{
	if (session->socket >= 0)
		close(session->socket);
	session->socket = -1;
}
