// SPDX-License-Identifier: BSD-3-Clause
// See tls_connection.h.
#include "perf/generator/tls_connection.h"

#include "perf/generator/fail.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>

enum { PREFIXES = 8192 };

static int connect_from(const struct net_endpoint *server, unsigned number)
{
	const uint32_t host = 0x0B400001 + (number % PREFIXES) * 256; // 11.64.0.1 and so on
	const struct sockaddr_in from = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(host)};
	struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(server->port)};
	const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), yes = 1;
	memcpy(&to.sin_addr, server->address.bytes, 4);
	if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes)) != 0 ||
		bind(fd, (const struct sockaddr *)&from, sizeof(from)) != 0 ||
		connect(fd, (const struct sockaddr *)&to, sizeof(to)) != 0)
		fail("cannot connect", strerror(errno));
	return fd;
}

gnutls_session_t tls_connection_open(
	const struct net_endpoint *server, unsigned number, const char *protocol)
{
	static gnutls_certificate_credentials_t credentials;
	const gnutls_datum_t name = {
		(unsigned char *)(uintptr_t)protocol, protocol ? (unsigned)strlen(protocol) : 0};
	gnutls_session_t tls;
	if ((!credentials && gnutls_certificate_allocate_credentials(&credentials) != 0) ||
		gnutls_init(&tls, GNUTLS_CLIENT) != 0 || gnutls_set_default_priority(tls) != 0 ||
		gnutls_credentials_set(tls, GNUTLS_CRD_CERTIFICATE, credentials) != 0 ||
		(protocol && gnutls_alpn_set_protocols(tls, &name, 1, 0) != 0))
		fail("no memory", NULL);
	const int fd = connect_from(server, number);
	gnutls_transport_set_int(tls, fd);
	int result;
	do {
		result = gnutls_handshake(tls);
	} while (result < 0 && !gnutls_error_is_fatal(result));
	if (result < 0)
		fail("the handshake failed", gnutls_strerror(result));
	return tls;
}
