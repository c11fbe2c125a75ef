// SPDX-License-Identifier: BSD-3-Clause
// See tls.h.
#include "controlplane/front/tls.h"

#include <gnutls/gnutls.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { INPUT_SIZE = 32 * 1024, RECORD_ALERT = 21 };

struct tls_session {
	gnutls_session_t gnutls;
	struct tls_store *store;
	int fd;
	bool shaking;  // what goes out waits for the rest of the flight
	bool pending;  // a record that the socket has not taken whole
	bool ended;    // by the other side, with a goodbye or without one
	bool gone;     // it has closed its end or the session has failed: no goodbye follows
	uint8_t *kept; // came behind the handshake's last message
	size_t kept_length;
	size_t sent; // bytes of the handshake, for tls_take_sent
};

// What was taken from a socket at once. Empty between two calls.
static _Thread_local struct {
	size_t at, length;
	uint8_t bytes[INPUT_SIZE];
} input;

// Like recv, but what was kept comes first.
static ssize_t take(struct tls_session *session)
{
	ssize_t length = (ssize_t)session->kept_length;
	if (length > 0)
		memcpy(input.bytes, session->kept, session->kept_length);
	else
		length = recv(session->fd, input.bytes, sizeof(input.bytes), MSG_DONTWAIT);
	free(session->kept);
	session->kept = NULL;
	session->kept_length = 0;
	input.at = 0;
	input.length = length > 0 ? (size_t)length : 0;
	return length;
}

// False: no memory.
static bool keep_rest(struct tls_session *session)
{
	const size_t length = input.length - input.at;
	session->kept = length > 0 ? malloc(length) : NULL;
	if (session->kept) {
		memcpy(session->kept, input.bytes + input.at, length);
		session->kept_length = length;
	}
	input.at = input.length = 0;
	return session->kept || length == 0;
}

static ssize_t pull(gnutls_transport_ptr_t pointer, void *out, size_t room)
{
	(void)pointer;
	if (input.at == input.length) {
		errno = EAGAIN;
		return -1;
	}
	if (room > input.length - input.at)
		room = input.length - input.at;
	memcpy(out, input.bytes + input.at, room);
	input.at += room;
	return (ssize_t)room;
}

static ssize_t push(gnutls_transport_ptr_t pointer, const giovec_t *parts, int count)
{
	struct tls_session *session = pointer;
	const struct msghdr message = {
		.msg_iov = (struct iovec *)(uintptr_t)parts, .msg_iovlen = (size_t)count};
	const ssize_t sent = sendmsg(session->fd, &message,
		MSG_DONTWAIT | MSG_NOSIGNAL | (session->shaking ? MSG_MORE : 0));
	if (session->shaking && sent > 0)
		session->sent += (size_t)sent;
	return sent;
}

// Runs when GnuTLS has read the server name, and before it chooses a cipher suite.
static int choose_certificates(gnutls_session_t gnutls)
{
	const struct tls_session *session = gnutls_transport_get_ptr(gnutls);
	char name[TLS_NAME_SIZE];
	size_t length = sizeof(name);
	unsigned type;
	// GnuTLS would refuse it later, with an alert that does not name the version.
	if (!tls_store_allows(session->store, gnutls_protocol_get_version(gnutls)))
		return GNUTLS_E_UNSUPPORTED_VERSION_PACKET;
	if (gnutls_server_name_get(gnutls, name, &length, &type, 0) != 0)
		length = 0;
	if (length > 0 && name[length - 1] == '.')
		length--;
	name[length] = '\0';
	gnutls_certificate_credentials_t chosen = tls_store_choose(session->store, name);
	return chosen ? gnutls_credentials_set(gnutls, GNUTLS_CRD_CERTIFICATE, chosen)
		      : GNUTLS_E_MEMORY_ERROR;
}

// Answers ALPN with the names of RFC 7443 first. The answer binds nothing: the first byte inside
// TLS decides what a connection speaks.
static int offer_protocols(gnutls_session_t session)
{
	static unsigned char turn[] = "stun.turn", stun[] = "stun.nat-discovery",
			     http[] = "http/1.1";
	const gnutls_datum_t names[] = {
		{turn, sizeof(turn) - 1}, {stun, sizeof(stun) - 1}, {http, sizeof(http) - 1}};
	return gnutls_alpn_set_protocols(
		session, names, sizeof(names) / sizeof(*names), GNUTLS_ALPN_SERVER_PRECEDENCE);
}

struct tls_session *tls_begin(struct tls_store *store, int fd)
{
	struct tls_session *session = calloc(1, sizeof(*session));
	if (!session)
		return NULL;
	session->store = store;
	session->fd = fd;
	tls_store_hold(store);
	if (gnutls_init(&session->gnutls, GNUTLS_SERVER | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL) !=
			0 ||
		gnutls_priority_set(session->gnutls, tls_store_priorities(store)) != 0 ||
		offer_protocols(session->gnutls) != 0) {
		tls_end(session);
		return NULL;
	}
	gnutls_certificate_server_set_request(session->gnutls, GNUTLS_CERT_IGNORE);
	gnutls_handshake_set_post_client_hello_function(session->gnutls, choose_certificates);
	// The front's own deadline is shorter than that of the library.
	gnutls_handshake_set_timeout(session->gnutls, GNUTLS_INDEFINITE_TIMEOUT);
	gnutls_transport_set_ptr(session->gnutls, session);
	gnutls_transport_set_pull_function(session->gnutls, pull);
	gnutls_transport_set_vec_push_function(session->gnutls, push);
	return session;
}

static int code(ssize_t result)
{
	return result == GNUTLS_E_AGAIN || result == GNUTLS_E_INTERRUPTED ? -EAGAIN : -EPROTO;
}

// Tells the client why the session ends (RFC 8446 6.2). A fatal alert of the client gets no answer.
static void fail(struct tls_session *session, int error)
{
	if (error != GNUTLS_E_FATAL_ALERT_RECEIVED && !session->pending)
		gnutls_alert_send_appropriate(session->gnutls, error);
	session->ended = session->gone = true;
}

void tls_refuse(int fd, enum tls_alert alert)
{
	const uint8_t record[] = {RECORD_ALERT, 3, 3, 0, 2, GNUTLS_AL_FATAL, (uint8_t)alert};
	// Closing a socket with unread bytes sends a reset, which may make the client lose the
	// alert.
	recv(fd, input.bytes, sizeof(input.bytes), MSG_DONTWAIT | MSG_TRUNC);
	send(fd, record, sizeof(record), MSG_DONTWAIT | MSG_NOSIGNAL);
}

int tls_shake(struct tls_session *session)
{
	const int yes = 1;
	const ssize_t taken = take(session);
	if (taken == 0 || (taken < 0 && errno != EAGAIN))
		return -EPROTO;
	session->shaking = true;
	int result;
	do {
		result = gnutls_handshake(session->gnutls);
	} while (result < 0 && result != GNUTLS_E_AGAIN && !gnutls_error_is_fatal(result));
	session->shaking = false;
	if (result < 0 && code(result) != -EAGAIN)
		fail(session, result);
	// Sends what the flight has gathered, in one segment instead of two.
	setsockopt(session->fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
	if (!keep_rest(session))
		return -ENOMEM;
	return result == 0 ? 0 : code(result);
}

size_t tls_take_sent(struct tls_session *session)
{
	const size_t sent = session->sent;
	session->sent = 0;
	return sent;
}

bool tls_holds(const struct tls_session *session)
{
	return session->kept_length > 0 || session->ended;
}

bool tls_wants_write(const struct tls_session *session)
{
	return gnutls_record_get_direction(session->gnutls) == 1;
}

ssize_t tls_read(struct tls_session *session, uint8_t *bytes, size_t room)
{
	size_t taken = 0;
	if (session->ended)
		return 0;
	ssize_t result = take(session);
	session->gone = result == 0;
	if (result <= 0)
		return result < 0 ? -errno : 0;
	// GnuTLS returns EAGAIN also after a record without data. A call without input would
	// allocate and free 16 KiB for nothing.
	do {
		result = gnutls_record_recv(session->gnutls, bytes + taken, room - taken);
		if (result > 0)
			taken += (size_t)result;
	} while ((result > 0 || code(result) == -EAGAIN) && input.at < input.length);
	input.at = input.length = 0;
	session->ended = result == 0;
	if (result < 0 && gnutls_error_is_fatal((int)result))
		fail(session, (int)result);
	if (taken > 0)
		return (ssize_t)taken;
	return result == 0 ? 0 : code(result);
}

bool tls_pending(const struct tls_session *session)
{
	return session->pending;
}

ssize_t tls_write(struct tls_session *session, const uint8_t *bytes, size_t length)
{
	ssize_t result = 0;
	if (session->pending) {
		result = gnutls_record_send(session->gnutls, NULL, 0);
		if (result < 0)
			return code(result);
		session->pending = false;
	}
	if (length == 0)
		return 0;
	const size_t most = gnutls_record_get_max_size(session->gnutls);
	if (length > most)
		length = most;
	result = gnutls_record_send(session->gnutls, bytes, length);
	if (result >= 0)
		return result;
	// The library keeps the record, and sends the rest of it with the next call.
	session->pending = code(result) == -EAGAIN;
	return session->pending ? (ssize_t)length : -EPROTO;
}

void tls_end(struct tls_session *session)
{
	if (!session)
		return;
	if (session->gnutls) {
		if (!session->pending && !session->gone)
			gnutls_bye(session->gnutls, GNUTLS_SHUT_WR);
		gnutls_deinit(session->gnutls);
	}
	tls_store_release(session->store);
	free(session->kept);
	free(session);
}
