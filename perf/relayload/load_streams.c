// SPDX-License-Identifier: BSD-3-Clause
// See load_streams.h.
#include "perf/relayload/load_streams.h"

#include "lib/net/socket_endpoint.h"
#include "lib/wire/stream.h"
#include "perf/generator/fail.h"

#include <gnutls/gnutls.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <unistd.h>

enum { EVENTS = 64, READ_SIZE = 32768, RECORD_SIZE = 16384, UNSENT_MAX = 65536, NAP_US = 100 };

// A browser's first choices: AES-128-GCM, and a key share for X25519.
#define PRIORITIES "PERFORMANCE:-GROUP-ALL:+GROUP-X25519:+GROUP-SECP256R1:+GROUP-SECP384R1"

struct bytes {
	uint8_t *at;
	size_t length;
};

struct connection {
	struct load_streams *all;
	bool is_open, shakes;
	int fd, error;        // of a write, which the next read reports
	unsigned opened;      // how often
	gnutls_session_t tls; // NULL: TCP
	struct bytes held;    // waits for the handshake
	struct bytes unsent;  // the socket has not taken these
	struct bytes partial; // of a received datagram
};

struct load_streams {
	struct load_streams_owner owner;
	const char *server_name;
	gnutls_certificate_credentials_t credentials;
	gnutls_priority_t priorities;
	int epoll;
	struct bytes unread; // by GnuTLS, of `received`
	uint8_t received[READ_SIZE];
	uint8_t opened[STREAM_PIECE_MAX + READ_SIZE + RECORD_SIZE];
	unsigned count;
	struct connection list[] __attribute__((counted_by(count)));
};

static void append(struct bytes *bytes, const void *more, size_t length)
{
	if (length == 0)
		return;
	uint8_t *larger = realloc(bytes->at, bytes->length + length);
	if (larger == NULL)
		fail("no memory", NULL);
	bytes->at = larger;
	memcpy(bytes->at + bytes->length, more, length);
	bytes->length += length;
}

static void clear(struct bytes *bytes)
{
	free(bytes->at);
	*bytes = (struct bytes){0};
}

// ---- out ----

static int watch(struct connection *c, int operation)
{
	struct epoll_event event = {.events = EPOLLIN | (c->unsent.length ? EPOLLOUT : 0u),
		.data.u32 = (uint32_t)(c - c->all->list)};
	return epoll_ctl(c->all->epoll, operation, c->fd, &event);
}

// Returns how many bytes the socket has taken. A broken one takes all.
static size_t try_write(struct connection *c, const void *bytes, size_t length)
{
	const ssize_t sent = send(c->fd, bytes, length, MSG_NOSIGNAL);
	if (sent >= 0 || errno == EAGAIN)
		return (size_t)MAX(sent, 0);
	c->error = c->error ? c->error : errno;
	return length;
}

// Takes all bytes, so that GnuTLS never has to repeat a call.
static ssize_t push(void *connection, const void *bytes, size_t length)
{
	struct connection *c = connection;
	const bool waits = c->unsent.length > 0;
	const size_t sent = waits ? 0 : try_write(c, bytes, length);
	append(&c->unsent, (const uint8_t *)bytes + sent, length - sent);
	if (!waits && sent < length)
		watch(c, EPOLL_CTL_MOD);
	return (ssize_t)length;
}

static void flush(struct connection *c)
{
	const size_t sent = try_write(c, c->unsent.at, c->unsent.length);
	memmove(c->unsent.at, c->unsent.at + sent, c->unsent.length -= sent);
	if (c->unsent.length > 0)
		return;
	clear(&c->unsent);
	watch(c, EPOLL_CTL_MOD);
}

void load_streams_send(
	struct load_streams *streams, unsigned end, const uint8_t *datagram, size_t length)
{
	struct connection *c = &streams->list[end];
	uint8_t padded[STREAM_PIECE_MAX];
	if (!c->is_open || c->held.length > 0 || c->unsent.length > UNSENT_MAX)
		return;
	const struct stream_frame frame = stream_enclose(STREAM_TURN, datagram, (uint16_t)length);
	memset(mempcpy(padded, datagram, length), 0, frame.behind);
	length += frame.behind;
	if (c->shakes)
		append(&c->held, padded, length);
	else if (c->tls)
		gnutls_record_send(c->tls, padded, length);
	else
		push(c, padded, length);
}

// ---- in ----

static ssize_t pull(void *connection, void *out, size_t room)
{
	struct bytes *unread = &((struct connection *)connection)->all->unread;
	const size_t length = MIN(room, unread->length);
	if (length == 0) {
		errno = EAGAIN;
		return -1;
	}
	memcpy(out, unread->at, length);
	*unread = (struct bytes){unread->at + length, unread->length - length};
	return (ssize_t)length;
}

// Gives GnuTLS all that was received. Returns the bytes that it has written to `out`, or -errno.
static ssize_t decipher(struct connection *c, uint8_t *out, size_t room)
{
	size_t length = 0;
	do {
		const ssize_t result =
			c->shakes ? gnutls_handshake(c->tls)
				  : gnutls_record_recv(c->tls, out + length, room - length);
		if (result < 0 && gnutls_error_is_fatal((int)result))
			return -EPROTO;
		if (result == 0 && !c->shakes) // the socket's end follows
			break;
		if (result == 0) {
			c->shakes = false;
			if (c->held.length > 0)
				gnutls_record_send(c->tls, c->held.at, c->held.length);
			clear(&c->held);
		}
		length += (size_t)MAX(result, 0);
	} while (c->all->unread.length > 0);
	return (ssize_t)length;
}

// Returns the bytes that it has written to `out`, or -errno.
static ssize_t read_some(struct connection *c, uint8_t *out)
{
	struct load_streams *all = c->all;
	const ssize_t length = recv(c->fd, c->tls ? all->received : out, READ_SIZE, 0);
	if (c->error)
		return -c->error;
	if (length <= 0)
		return length == 0 ? -ECONNRESET : errno == EAGAIN ? 0 : -errno;
	if (!c->tls)
		return length;
	all->unread = (struct bytes){all->received, (size_t)length};
	const ssize_t result = decipher(c, out, READ_SIZE + RECORD_SIZE);
	all->unread.length = 0;
	return result;
}

// Passes the whole datagrams to the owner. Returns 0 or an errno.
static int receive(struct load_streams *all, unsigned end)
{
	struct connection *c = &all->list[end];
	const unsigned opened = c->opened;
	const ssize_t added = read_some(c, all->opened + c->partial.length);
	if (added <= 0)
		return (int)-added;
	const uint8_t *at = all->opened;
	size_t left = c->partial.length + (size_t)added;
	if (c->partial.at)
		memcpy(all->opened, c->partial.at, c->partial.length);
	clear(&c->partial);
	struct stream_piece piece;
	for (int found; (found = stream_next(STREAM_TURN, at, left, &piece)) != 0;) {
		if (found < 0)
			return EPROTO;
		all->owner.receive(all->owner.context, end, piece.datagram, piece.length);
		if (!c->is_open || c->opened != opened)
			return 0;
		at += piece.size;
		left -= piece.size;
	}
	append(&c->partial, at, left);
	return 0;
}

void load_streams_poll(struct load_streams *streams, bool idle)
{
	struct epoll_event events[EVENTS];
	const int count = epoll_wait(streams->epoll, events, EVENTS, 0);
	if (count == 0 && idle)
		usleep(NAP_US);
	// An earlier event may have replaced a connection, so only system calls tell its state.
	for (int i = 0; i < count; i++) {
		const unsigned end = events[i].data.u32;
		struct connection *c = &streams->list[end];
		if (c->is_open && c->unsent.length > 0)
			flush(c);
		const int error = c->is_open ? receive(streams, end) : 0;
		if (error) {
			load_streams_close(streams, end);
			streams->owner.lose(streams->owner.context, end, error);
		}
	}
}

// ---- beginning and end ----

static void begin_tls(struct connection *c)
{
	const char *name = c->all->server_name;
	if (gnutls_init(&c->tls, GNUTLS_CLIENT | GNUTLS_NONBLOCK | GNUTLS_KEY_SHARE_TOP) != 0 ||
		gnutls_priority_set(c->tls, c->all->priorities) != 0 ||
		gnutls_credentials_set(c->tls, GNUTLS_CRD_CERTIFICATE, c->all->credentials) != 0 ||
		(name && gnutls_server_name_set(c->tls, GNUTLS_NAME_DNS, name, strlen(name)) != 0))
		fail("GnuTLS cannot begin a session", NULL);
	gnutls_handshake_set_timeout(c->tls, GNUTLS_INDEFINITE_TIMEOUT);
	gnutls_transport_set_ptr(c->tls, c);
	gnutls_transport_set_pull_function(c->tls, pull);
	gnutls_transport_set_push_function(c->tls, push);
	c->shakes = true;
	gnutls_handshake(c->tls); // writes the ClientHello
}

int load_streams_open(struct load_streams *streams, unsigned end, const struct net_address *from,
	const struct net_endpoint *to, bool uses_tls)
{
	struct connection *c = &streams->list[end];
	struct sockaddr_storage storage;
	const struct sockaddr *address = (const struct sockaddr *)&storage;
	const socklen_t size =
		socket_endpoint_write(&(struct net_endpoint){.address = *from}, &storage);
	const int on = 1;
	c->fd = socket(storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (c->fd < 0)
		return -errno;
	c->is_open = true;
	c->opened++;
	if (setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) != 0 ||
		setsockopt(c->fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof(on)) != 0 ||
		bind(c->fd, address, size) != 0 ||
		(connect(c->fd, address, socket_endpoint_write(to, &storage)) != 0 &&
			errno != EINPROGRESS) ||
		watch(c, EPOLL_CTL_ADD) != 0) {
		const int error = -errno;
		load_streams_close(streams, end);
		return error;
	}
	if (uses_tls)
		begin_tls(c);
	return 0;
}

void load_streams_close(struct load_streams *streams, unsigned end)
{
	struct connection *c = &streams->list[end];
	if (!c->is_open)
		return;
	if (c->tls)
		gnutls_deinit(c->tls);
	close(c->fd);
	clear(&c->held);
	clear(&c->unsent);
	clear(&c->partial);
	*c = (struct connection){.all = streams, .opened = c->opened};
}

struct load_streams *load_streams_make(
	unsigned ends, const char *server_name, const struct load_streams_owner *owner)
{
	struct load_streams *streams = take(1, sizeof(*streams) + ends * sizeof(*streams->list));
	streams->count = ends;
	streams->owner = *owner;
	streams->server_name = server_name;
	for (unsigned end = 0; end < ends; end++)
		streams->list[end].all = streams;
	streams->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (streams->epoll < 0)
		fail("cannot make an epoll instance", strerror(errno));
	if (gnutls_certificate_allocate_credentials(&streams->credentials) != 0 ||
		gnutls_priority_init(&streams->priorities, PRIORITIES, NULL) != 0)
		fail("GnuTLS does not start", NULL);
	return streams;
}

void load_streams_free(struct load_streams *streams)
{
	for (unsigned end = 0; end < streams->count; end++)
		load_streams_close(streams, end);
	gnutls_priority_deinit(streams->priorities);
	gnutls_certificate_free_credentials(streams->credentials);
	close(streams->epoll);
	free(streams);
}
