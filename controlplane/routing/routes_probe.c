// SPDX-License-Identifier: BSD-3-Clause
// See routes_probe.h.
#include "controlplane/routing/routes_probe.h"

#include "lib/sandbox/sandbox.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { DISCARD_PORT = 9, TYPE = SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC };

void routes_probe_open(struct routes_probe *probe)
{
	probe->needed = !sandbox_has_capability(CAP_NET_ADMIN);
	probe->sockets[0] = probe->needed ? socket(AF_INET, TYPE, 0) : -1;
	probe->sockets[1] = probe->needed ? socket(AF_INET6, TYPE, 0) : -1;
}

void routes_probe_close(const struct routes_probe *probe)
{
	for (unsigned i = 0; i < 2; i++)
		if (probe->sockets[i] >= 0)
			close(probe->sockets[i]);
}

int routes_probe_send(
	const struct routes_probe *probe, uint32_t ifindex, const struct net_address *address)
{
	static const struct sockaddr none = {.sa_family = AF_UNSPEC};
	struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(DISCARD_PORT)};
	struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(DISCARD_PORT)};
	const bool ipv6 = address->family == NET_IPV6;
	const struct sockaddr *to = ipv6 ? (void *)&v6 : (void *)&v4;
	const int fd = probe->sockets[ipv6];
	int result = 0;

	memcpy(&v4.sin_addr, address->bytes, sizeof(v4.sin_addr));
	memcpy(&v6.sin6_addr, address->bytes, sizeof(v6.sin6_addr));
	if (setsockopt(fd, SOL_SOCKET, SO_BINDTOIFINDEX, &ifindex, sizeof(ifindex)) != 0 ||
		sendto(fd, "", 0, MSG_DONTROUTE, to, ipv6 ? sizeof(v6) : sizeof(v4)) < 0)
		result = -errno;
	explicit_bzero(&v4, sizeof(v4));
	explicit_bzero(&v6, sizeof(v6));
	// Disconnecting releases the interface and the source port, so the socket receives nothing.
	return connect(fd, &none, sizeof(none)) != 0 ? -errno : result;
}
