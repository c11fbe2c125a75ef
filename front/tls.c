// SPDX-License-Identifier: BSD-3-Clause
// See tls.h.
#include "front/tls.h"

#include "front/records.h"
#include "front/unsent.h"
#include "lib/net/number.h"

#include <gnutls/gnutls.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
	INPUT_SIZE = 32 * 1024,
	LINE = 64,
	RECORD_ALERT = 21,
	RECORD_SIZE_LIMIT = 28,
	RECORD_SIZE_LEAST = 512 // GnuTLS does not agree to a lower limit
};

struct tls_session {
	gnutls_session_t gnutls; // NULL: `records` has taken over
	uint8_t *kept;           // came behind the handshake's last message, or is part of a record
	uint8_t *unsent;         // the rest of a pending record of `records`
	uint16_t kept_length, unsent_length;
	uint16_t content_max; // of a record to this client
	int fd;
	bool shaking;  // what goes out waits for the rest of the flight
	bool pending;  // a record that the socket has not taken whole
	bool ended;    // by the other side, with a goodbye or without one
	bool gone;     // it has closed its end or the session has failed: no goodbye follows
	bool is_short; // what is kept is less than a record
	struct records records;
	uint8_t secrets; // how many of the two traffic secrets are known
	struct tls_store *store;
	size_t sent; // bytes of the handshake, for tls_take_sent
};

// What was taken from a socket at once. Empty between two calls.
static thread_local struct {
	size_t at, length;
	uint8_t bytes[INPUT_SIZE];
} input;

// Like recv, but what was kept comes first. The socket is read unless that may be a whole record.
static ssize_t take(struct tls_session *session)
{
	const size_t kept = session->kept_length;
	ssize_t length = 0;
	if (kept == 0 || session->is_short) {
		length = recv(session->fd, input.bytes + kept, INPUT_SIZE - kept, MSG_DONTWAIT);
		if (length <= 0)
			return length;
	}
	if (kept > 0) {
		memcpy(input.bytes, session->kept, kept);
		free(session->kept);
		session->kept = NULL;
		session->kept_length = 0;
	}
	input.at = 0;
	input.length = kept + (size_t)length;
	return (ssize_t)input.length;
}

// False: no memory.
static bool keep_rest(struct tls_session *session)
{
	const size_t length = input.length - input.at;
	uint8_t *rest = length > 0 ? malloc(length) : NULL;
	if (rest) {
		session->kept = memcpy(rest, input.bytes + input.at, length);
		session->kept_length = (uint16_t)length;
	}
	input.at = input.length = 0;
	return rest || length == 0;
}

// ---- the handshake ----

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
		session->shaking ? MSG_DONTWAIT | MSG_NOSIGNAL | MSG_MORE : UNSENT_FLAGS);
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

static int note_extension(void *pointer, unsigned type, const unsigned char *bytes, unsigned size)
{
	struct tls_session *session = pointer;
	const uint64_t limit = type == RECORD_SIZE_LIMIT && size == 2 ? number_read(bytes, 2) : 0;
	if (limit >= RECORD_SIZE_LEAST) // it includes the content type
		session->content_max = (uint16_t)number_min(limit - 1, RECORDS_CONTENT_MAX);
	return 0;
}

// GnuTLS accepts a client's limit for records (RFC 8449), but has no function that tells it.
static int note_limit(gnutls_session_t gnutls, unsigned type, unsigned when, unsigned is_in,
	const gnutls_datum_t *hello)
{
	(void)type, (void)when, (void)is_in;
	gnutls_ext_raw_parse(gnutls_transport_get_ptr(gnutls), note_extension, hello,
		GNUTLS_EXT_RAW_FLAG_TLS_CLIENT_HELLO);
	return 0;
}

// GnuTLS has no other way to tell the traffic secrets, which key updates need.
static int note_secret(gnutls_session_t gnutls, const char *label, const gnutls_datum_t *secret)
{
	struct tls_session *session = gnutls_transport_get_ptr(gnutls);
	const bool is_in = strcmp(label, "CLIENT_TRAFFIC_SECRET_0") == 0;
	if ((is_in || strcmp(label, "SERVER_TRAFFIC_SECRET_0") == 0) &&
		secret->size <= RECORDS_SECRET_MAX) {
		memcpy(is_in ? session->records.in_secret : session->records.out_secret,
			secret->data, secret->size);
		session->secrets++;
	}
	return 0;
}

struct tls_session *tls_begin(struct tls_store *store, int fd)
{
	struct tls_session *session = calloc(1, sizeof(*session));
	if (!session)
		return NULL;
	session->store = store;
	session->fd = fd;
	session->content_max = RECORDS_CONTENT_MAX;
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
	gnutls_handshake_set_hook_function(
		session->gnutls, GNUTLS_HANDSHAKE_CLIENT_HELLO, GNUTLS_HOOK_PRE, note_limit);
	gnutls_session_set_keylog_function(session->gnutls, note_secret);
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

static bool read_sequence(gnutls_session_t gnutls, bool is_in, uint64_t *sequence)
{
	uint8_t bytes[8];
	if (gnutls_record_get_state(gnutls, is_in, NULL, NULL, NULL, bytes) != 0)
		return false;
	*sequence = number_read(bytes, sizeof(bytes));
	return true;
}

// Goes on with `records` if it serves this session, and frees the session of GnuTLS.
static void finish_handshake(struct tls_session *session)
{
	const gnutls_session_t gnutls = session->gnutls;
	struct records *records = &session->records;
	// The library's figure follows only the older max_fragment_length (RFC 6066).
	session->content_max =
		(uint16_t)number_min(session->content_max, gnutls_record_get_max_size(gnutls));
	if (gnutls_protocol_get_version(gnutls) != GNUTLS_TLS1_3 || session->secrets != 2 ||
		gnutls_record_check_pending(gnutls) > 0 ||
		records_begin(records, gnutls_cipher_get(gnutls)) != 0 ||
		!read_sequence(gnutls, true, &records->in.sequence) ||
		!read_sequence(gnutls, false, &records->out.sequence)) {
		records_end(records);
		return;
	}
	gnutls_deinit(gnutls);
	session->gnutls = NULL;
	tls_store_release(session->store);
	session->store = NULL;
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
	if (result == 0)
		finish_handshake(session);
	return result == 0 ? 0 : code(result);
}

size_t tls_take_sent(struct tls_session *session)
{
	const size_t sent = session->sent;
	session->sent = 0;
	return sent;
}

bool tls_wants_write(const struct tls_session *session)
{
	return gnutls_record_get_direction(session->gnutls) == 1;
}

// ---- records by GnuTLS ----

static ssize_t read_by_library(struct tls_session *session, uint8_t *bytes, size_t room)
{
	size_t taken = 0;
	ssize_t result;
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

static ssize_t write_by_library(struct tls_session *session, const uint8_t *bytes, size_t length)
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
	result = gnutls_record_send(session->gnutls, bytes, length);
	if (result >= 0)
		return result;
	// The library keeps the record, and sends the rest of it with the next call.
	session->pending = code(result) == -EAGAIN;
	return session->pending ? (ssize_t)length : -EPROTO;
}

// ---- records by records.c ----

size_t tls_seal_room(const struct tls_session *session)
{
	return session->gnutls || session->pending || session->gone ? 0 : session->content_max;
}

ssize_t tls_seal(struct tls_session *session, const uint8_t *bytes, size_t length, uint8_t *out)
{
	static_assert((int)TLS_SEAL_ADDS == (int)RECORDS_ADDED_MAX, "the same");
	return records_seal(&session->records, bytes, length, out);
}

int tls_sent(struct tls_session *session, const uint8_t *sealed, size_t size, ssize_t sent)
{
	const int error = sent < 0 && sent != -EAGAIN ? (int)sent : 0;
	const size_t left = size - (sent > 0 ? (size_t)sent : 0);
	uint8_t *rest = left > 0 && !error ? malloc(left) : NULL;
	if (rest)
		memcpy(rest, sealed + size - left, left);
	free(session->unsent); // `sealed` may be this
	session->unsent = rest;
	session->unsent_length = (uint16_t)left;
	session->pending = rest != NULL;
	if (left == 0 || rest)
		return 0;
	session->gone = true;
	return error ? error : -ENOMEM;
}

static int send_sealed(struct tls_session *session, const uint8_t *sealed, size_t size)
{
	const ssize_t sent = send(session->fd, sealed, size, UNSENT_FLAGS);
	return tls_sent(session, sealed, size, sent < 0 ? -errno : sent);
}

static void send_alert(struct tls_session *session, uint8_t alert)
{
	uint8_t sealed[RECORDS_ADDED_MAX];
	const ssize_t size = records_seal_alert(&session->records, alert, sealed);
	if (size > 0 && !session->pending)
		send(session->fd, sealed, (size_t)size, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static ssize_t read_records(struct tls_session *session, uint8_t *bytes)
{
	struct records_progress done;
	struct timespec now;
	if (session->records.empty > 0 && clock_gettime(CLOCK_MONOTONIC, &now) == 0)
		records_set_second(&session->records, (uint16_t)now.tv_sec);
	int result = records_open(&session->records, input.bytes, input.length, bytes, &done);
	input.at = result == 0 ? done.used : input.length;
	session->is_short = true;
	if (!keep_rest(session))
		result = -ENOMEM;
	if (result == -EPROTO)
		send_alert(session, session->records.alert);
	session->ended = result != 0;
	session->gone |= result != 0 && result != -ESHUTDOWN;
	if (done.opened > 0)
		return (ssize_t)done.opened;
	return result == 0 ? -EAGAIN : result == -ESHUTDOWN ? 0 : -EPROTO;
}

static ssize_t write_record(struct tls_session *session, const uint8_t *bytes, size_t length)
{
	static thread_local uint8_t sealed[RECORDS_CONTENT_MAX + RECORDS_ADDED_MAX];
	if (session->gone && session->ended) // nothing may follow a fatal alert
		return -EPIPE;
	int result = session->pending
			     ? send_sealed(session, session->unsent, session->unsent_length)
			     : 0;
	if (result < 0 || session->pending)
		return result < 0 ? result : -EAGAIN;
	if (length == 0)
		return 0;
	const ssize_t size = records_seal(&session->records, bytes, length, sealed);
	result = size < 0 ? (int)size : send_sealed(session, sealed, (size_t)size);
	return result < 0 ? result : (ssize_t)length;
}

// ---- either ----

bool tls_holds(const struct tls_session *session)
{
	return (session->kept_length > 0 && !session->is_short) || session->ended;
}

bool tls_is_between_records(const struct tls_session *session)
{
	return !session->gnutls && session->kept_length == 0 && !session->ended;
}

ssize_t tls_read(struct tls_session *session, uint8_t *bytes, size_t room)
{
	static_assert((int)TLS_READ_MIN >= (int)INPUT_SIZE, "as records_open needs");
	if (session->ended)
		return 0;
	const ssize_t result = take(session);
	session->gone |= result == 0;
	if (result <= 0)
		return result < 0 ? -errno : 0;
	return session->gnutls ? read_by_library(session, bytes, room)
			       : read_records(session, bytes);
}

ssize_t tls_open(struct tls_session *session, const uint8_t *received, size_t size, uint8_t *bytes)
{
	assert(size <= INPUT_SIZE && tls_is_between_records(session));
	memcpy(input.bytes, received, size);
	input.length = size;
	return read_records(session, bytes);
}

void tls_prefetch(const struct tls_session *session)
{
	for (size_t at = 0; at < offsetof(struct tls_session, records.in_secret) + LINE; at += LINE)
		__builtin_prefetch((const uint8_t *)session + at);
}

void tls_prefetch_keys(const struct tls_session *session)
{
	for (size_t at = 0; at < 2 * (size_t)LINE && !session->gnutls; at += LINE) {
		__builtin_prefetch((const uint8_t *)session->records.in.cipher + at);
		__builtin_prefetch((const uint8_t *)session->records.out.cipher + at);
	}
}

bool tls_pending(const struct tls_session *session)
{
	return session->pending;
}

ssize_t tls_write(struct tls_session *session, const uint8_t *bytes, size_t length)
{
	if (length > session->content_max)
		length = session->content_max;
	return session->gnutls ? write_by_library(session, bytes, length)
			       : write_record(session, bytes, length);
}

void tls_end(struct tls_session *session)
{
	if (!session)
		return;
	const bool says_goodbye = !session->pending && !session->gone;
	if (session->gnutls) {
		if (says_goodbye)
			gnutls_bye(session->gnutls, GNUTLS_SHUT_WR);
		gnutls_deinit(session->gnutls);
	} else if (says_goodbye) {
		send_alert(session, GNUTLS_A_CLOSE_NOTIFY);
	}
	records_end(&session->records);
	tls_store_release(session->store);
	free(session->kept);
	free(session->unsent);
	free(session);
}
