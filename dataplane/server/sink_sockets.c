// SPDX-License-Identifier: BSD-3-Clause
// See sink_sockets.h.
#include "dataplane/server/sink_sockets.h"

#include "dataplane/port/kernel_socket.h"
#include "dataplane/port/lasting.h"
#include "lib/host/sink_owner.h"
#include "lib/net/special_ranges.h"

#include <linux/filter.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <errno.h>
#include <unistd.h>

static uint16_t covered_first, covered_last = UINT16_MAX;

static int open_one(const struct net_address *address, uint16_t port)
{
	struct sock_filter drop = BPF_STMT(BPF_RET | BPF_K, 0);
	const struct sock_fprog filter = {1, &drop};
	const struct net_endpoint at = {.address = *address, .port = port};
	const bool ipv6 = address->family == NET_IPV6;
	const int on = 1, fd = socket(ipv6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	// IP_FREEBIND counts for both families. A floating address may come later.
	if (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) == 0 &&
		setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof(on)) == 0 &&
		fchown(fd, SINK_UID, (gid_t)-1) == 0 && kernel_socket_bind(fd, &at)) {
		lasting_add(fd);
		return 0;
	}
	const int result = errno == EADDRINUSE ? 0 : -errno;
	close(fd);
	return result;
}

static bool is_served(const struct steer_config *config, unsigned port)
{
	return port == config->listen_port || port == config->alternate_port ||
	       port - config->stun_first < config->stun_count ||
	       (port >= config->relay_first && port <= config->relay_last);
}

int sink_sockets_open(const struct steer_config *config)
{
	int result = 0;

	covered_first = config->relay_first;
	covered_last = config->relay_last;
	for (unsigned i = 0; i < config->address_count; i++)
		for (unsigned port = 1; result == 0 && port <= UINT16_MAX; port++)
			if (is_served(config, port) &&
				!special_range_loopback(&config->addresses[i]))
				result = open_one(&config->addresses[i], (uint16_t)port);
	return result;
}

bool sink_sockets_have_port(uint16_t first, uint16_t last)
{
	return first >= covered_first && last <= covered_last;
}
