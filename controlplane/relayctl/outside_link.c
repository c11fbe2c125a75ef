// SPDX-License-Identifier: BSD-3-Clause
// See outside_link.h.
#include "controlplane/relayctl/outside_link.h"

#include "lib/host/clock_ms.h"
#include "lib/net/address_text.h"
#include "lib/net/socket_endpoint.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

static bool wait_for(int fd, short events, int64_t ms)
{
	return poll(&(struct pollfd){.fd = fd, .events = events}, 1, ms > 0 ? (int)ms : 0) > 0;
}

// ---- connecting ----

// Returns 0 or a negative errno. *fd is set in both cases.
static int connect_socket(int type, const struct net_endpoint *to, int *fd)
{
	struct sockaddr_storage address;
	const socklen_t length = socket_endpoint_write(to, &address);
	int error = 0;
	socklen_t size = sizeof(error);

	*fd = socket(address.ss_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (*fd < 0 ||
		(connect(*fd, (struct sockaddr *)&address, length) < 0 && errno != EINPROGRESS))
		return -errno;
	for (unsigned tries = 1; !wait_for(*fd, POLLOUT, OUTSIDE_WAIT_MS); tries++)
		if (tries == OUTSIDE_TRIES)
			return -ETIMEDOUT;
	getsockopt(*fd, SOL_SOCKET, SO_ERROR, &error, &size);
	return -error;
}

bool outside_link_has_route(const struct net_endpoint *to)
{
	int fd;
	const int rc = connect_socket(SOCK_DGRAM, to, &fd);

	if (fd >= 0)
		close(fd);
	return rc == 0;
}

// Returns 0 or an error of GnuTLS.
static int shake_hands(struct outside_link *link, const char *host)
{
	struct net_address address;
	int rc = gnutls_init(&link->session, GNUTLS_CLIENT | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL);

	if (rc == 0)
		rc = gnutls_set_default_priority(link->session);
	if (rc == 0)
		rc = gnutls_certificate_allocate_credentials(&link->credentials);
	if (rc == 0)
		rc = gnutls_credentials_set(
			link->session, GNUTLS_CRD_CERTIFICATE, link->credentials);
	// RFC 6066 3: the server name is never an address.
	if (rc == 0 && net_address_parse(host, &address) != 0)
		rc = gnutls_server_name_set(link->session, GNUTLS_NAME_DNS, host, strlen(host));
	if (rc != 0)
		return rc;
	gnutls_transport_set_int(link->session, link->fd);
	for (unsigned tries = 0; tries < OUTSIDE_TRIES; tries++) {
		const int64_t end_ms = (int64_t)clock_ms(CLOCK_MONOTONIC) + OUTSIDE_WAIT_MS;
		do {
			rc = gnutls_handshake(link->session);
			if (rc == 0 || gnutls_error_is_fatal(rc))
				return rc;
		} while ((int64_t)clock_ms(CLOCK_MONOTONIC) < end_ms &&
			 wait_for(link->fd, POLLIN, end_ms - (int64_t)clock_ms(CLOCK_MONOTONIC)));
	}
	return GNUTLS_E_TIMEDOUT;
}

int outside_link_open(
	struct outside_link *link, const struct server_name *server, const struct net_endpoint *to)
{
	*link = (struct outside_link){.transport = server->transport};
	const int rc = connect_socket(
		link->transport == SERVER_UDP ? SOCK_DGRAM : SOCK_STREAM, to, &link->fd);

	if (rc < 0 || link->transport != SERVER_TLS)
		return rc;
	link->tls_error = shake_hands(link, server->host);
	return link->tls_error == 0 ? 0 : -EPROTO;
}

void outside_link_close(struct outside_link *link)
{
	if (link->session != NULL)
		gnutls_deinit(link->session);
	if (link->credentials != NULL)
		gnutls_certificate_free_credentials(link->credentials);
	if (link->fd >= 0)
		close(link->fd);
}

// ---- messages ----

// The few small messages of a test never fill the socket's buffer.
int outside_link_send(struct outside_link *link, const uint8_t *message, size_t length)
{
	if (link->session != NULL)
		return gnutls_record_send(link->session, message, length) < 0 ? -ECONNRESET : 0;
	return send(link->fd, message, length, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

// Appends to the buffer without waiting. Returns 0, -EAGAIN or another negative errno.
static int fill(struct outside_link *link)
{
	uint8_t *end = link->buffer + link->held;
	const size_t room = sizeof(link->buffer) - link->held;
	const ssize_t count = link->session != NULL ? gnutls_record_recv(link->session, end, room)
						    : recv(link->fd, end, room, 0);

	if (count < 0 && link->session != NULL)
		return gnutls_error_is_fatal((int)count) ? -ECONNRESET : -EAGAIN;
	if (count < 0)
		return -errno;
	link->held += (size_t)count;
	return count > 0 || link->transport == SERVER_UDP ? 0 : -ECONNRESET;
}

// Drops the last message, and sets link->used to the size of the next one, which is 0 if it is not
// whole yet. Returns 0 or -EBADMSG.
static int advance(struct outside_link *link)
{
	struct stream_piece piece;

	link->held -= link->used;
	memmove(link->buffer, link->buffer + link->used, link->held);
	link->used = link->held;
	if (link->transport == SERVER_UDP)
		return 0;
	const int found = stream_next(STREAM_TURN, link->buffer, link->held, &piece);
	link->used = found > 0 ? piece.size : 0;
	return found < 0 ? -EBADMSG : 0;
}

static bool is_wanted(const struct stun_message *m, uint16_t method, const uint8_t *transaction)
{
	return m->method == method &&
	       (transaction == NULL || ((m->class == STUN_SUCCESS || m->class == STUN_ERROR) &&
					       memcmp(stun_transaction(m), transaction,
						       STUN_TRANSACTION_LENGTH) == 0));
}

int outside_link_receive(struct outside_link *link, uint16_t method, const uint8_t *transaction,
	struct stun_message *out)
{
	const int64_t end_ms = (int64_t)clock_ms(CLOCK_MONOTONIC) + OUTSIDE_WAIT_MS;

	for (;;) {
		int rc = advance(link);
		if (rc < 0)
			return rc;
		if (link->used > 0 && stun_parse(link->buffer, link->used, out) == 0 &&
			is_wanted(out, method, transaction))
			return 0;
		if (link->used > 0)
			continue;
		if ((int64_t)clock_ms(CLOCK_MONOTONIC) >= end_ms)
			return -ETIMEDOUT;
		rc = fill(link);
		if (rc == -EAGAIN)
			wait_for(link->fd, POLLIN, end_ms - (int64_t)clock_ms(CLOCK_MONOTONIC));
		else if (rc < 0)
			return rc;
	}
}
