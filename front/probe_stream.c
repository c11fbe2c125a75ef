// SPDX-License-Identifier: BSD-3-Clause
// See probe_stream.h.
#include "front/probe_stream.h"

#include "front/probes.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>

#include <errno.h>
#include <poll.h>
#include <unistd.h>

static bool set_up_tls(struct probe_stream *stream)
{
	static const char priorities[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3:-GROUP-ALL:+GROUP-X25519";
	unsigned char name[] = "http/1.1";
	const gnutls_datum_t http = {name, sizeof(name) - 1};
	gnutls_session_t session = stream->session;
	gnutls_transport_set_int(session, stream->fd);
	return gnutls_priority_set_direct(session, priorities, NULL) == 0 &&
	       gnutls_certificate_allocate_credentials(&stream->credentials) == 0 &&
	       gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, stream->credentials) == 0 &&
	       (!(stream->options & PROBE_STREAM_SERVICES) ||
		       gnutls_alpn_set_protocols(session, &http, 1, 0) == 0);
}

bool probe_stream_open(
	struct probe_stream *stream, int epoll, const struct net_endpoint *to, unsigned options)
{
	struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLET};
	struct sockaddr_storage address;
	const socklen_t size = probes_socket_address(to, &address);
	const int on = 1;
	gnutls_session_t session;
	*stream = (struct probe_stream){.options = options};
	if (gnutls_init(&session, GNUTLS_CLIENT | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL) != 0)
		return false;
	const int fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	stream->session = session;
	stream->fd = fd;
	if (fd >= 0 && setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) == 0 &&
		(!(options & PROBE_STREAM_OWN) || probes_bind(fd, &to->address)) &&
		(connect(fd, (struct sockaddr *)&address, size) == 0 || errno == EINPROGRESS) &&
		epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event) == 0 && set_up_tls(stream))
		return true;
	probe_stream_close(stream);
	return false;
}

void probe_stream_close(struct probe_stream *stream)
{
	if (!stream->session)
		return;
	gnutls_deinit(stream->session);
	stream->session = NULL;
	if (stream->credentials)
		gnutls_certificate_free_credentials(stream->credentials);
	if (stream->fd >= 0)
		close(stream->fd);
}

void probe_stream_ask(
	struct probe_stream *stream, const char *request, const uint8_t *body, size_t size)
{
	const size_t head = (size_t)snprintf((char *)stream->request, sizeof(stream->request),
		"%s HTTP/1.1\r\nHost: relay\r\nContent-Length: %zu\r\n\r\n", request, size);
	assert(head + size <= sizeof(stream->request));
	if (size > 0)
		memcpy(stream->request + head, body, size);
	stream->request_size = head + size;
	stream->answer_size = 0;
}

// Returns 0 once TCP is connected, or an error of GnuTLS.
static int finish_connecting(struct probe_stream *stream)
{
	static const char header[] = "PROXY UNKNOWN\r\n";
	struct pollfd writable = {.fd = stream->fd, .events = POLLOUT};
	int error = 0;
	socklen_t size = sizeof(error);
	if (poll(&writable, 1, 0) != 1)
		return GNUTLS_E_AGAIN;
	getsockopt(stream->fd, SOL_SOCKET, SO_ERROR, &error, &size);
	stream->has_reached = error == 0 || error == ECONNREFUSED;
	if (error == 0 && stream->options & PROBE_STREAM_PROXIED)
		send(stream->fd, header, strlen(header), MSG_NOSIGNAL);
	return error ? GNUTLS_E_PUSH_ERROR : 0;
}

bool probe_stream_run(struct probe_stream *stream)
{
	ssize_t result = stream->has_reached ? 0 : finish_connecting(stream);
	if (result == 0 && !stream->has_shaken) {
		result = gnutls_handshake(stream->session);
		stream->has_shaken = result == 0;
	}
	if (result == 0 && stream->request_size > 0)
		result = gnutls_record_send(stream->session, stream->request, stream->request_size);
	if (result < 0)
		return result == GNUTLS_E_AGAIN;
	stream->request_size = 0;
	while (stream->answer_size < sizeof(stream->answer)) {
		result = gnutls_record_recv(stream->session, stream->answer + stream->answer_size,
			sizeof(stream->answer) - stream->answer_size);
		if (result <= 0)
			return result == GNUTLS_E_AGAIN;
		stream->answer_size += (size_t)result;
	}
	return false;
}
