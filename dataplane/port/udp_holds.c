// SPDX-License-Identifier: BSD-3-Clause
// See udp_holds.h.
#include "dataplane/port/udp_holds.h"

#include "dataplane/port/descriptors.h"
#include "dataplane/port/kernel_socket.h"
#include "dataplane/port/lasting.h"
#include "lib/host/descriptor_limit.h"
#include "lib/host/sink_owner.h"

#include <linux/filter.h>
#include <sys/param.h>
#include <sys/socket.h>

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

constexpr int PINNED = -1;

// The descriptor at [own << 16 | port], PINNED, or 0. Each entry belongs to its port's owner.
static int *holds;
static bool sinks;
// The lowest descriptor of a relayed port. Lower ones stay free for connections, and for drivers,
// whose descriptors descriptors.h could not find otherwise.
static int lowest;
static atomic_int failure;

int udp_holds_begin(unsigned addresses, bool as_sinks)
{
	holds = calloc((size_t)addresses << 16, sizeof(*holds));
	sinks = as_sinks;
	lowest = MIN(DESCRIPTORS_NOTED, getdtablesize() / 2);
	descriptor_table_grow(lowest + (int)(addresses << 16));
	return holds ? 0 : -ENOMEM;
}

static bool enable(int fd, int option)
{
	constexpr int on = 1;
	return setsockopt(fd, IPPROTO_IP, option, &on, sizeof(on)) == 0;
}

// Hides the socket from all senders, and from the lookups of ebpf/host_sockets.h. This costs far
// less than a filter, which the kernel would compile for each socket.
static bool connect_to_nothing(int fd, unsigned family)
{
	static const uint8_t loopback4[4] = {127, 0, 0, 1};
	union udp_name name;
	const socklen_t length = udp_name_set(&name, family,
		family == NET_IPV4 ? loopback4 : in6addr_loopback.s6_addr, HOLD_REMOTE_PORT);

	// Only a transparent socket may connect from a floating address that is elsewhere now.
	return connect(fd, &name.any, length) == 0 ||
	       (enable(fd, IP_TRANSPARENT) && connect(fd, &name.any, length) == 0);
}

static bool discard_all(int fd)
{
	struct sock_filter drop = BPF_STMT(BPF_RET | BPF_K, 0);
	const struct sock_fprog filter = {1, &drop};
	return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) == 0;
}

// Returns the socket, or a negative errno.
static int open_hold(const struct net_endpoint *at, bool changes_owner)
{
	const unsigned family = at->address.family;
	const int fd =
		socket(family == NET_IPV6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	// IP_FREEBIND counts for both families.
	if (enable(fd, IP_FREEBIND) && (!changes_owner || fchown(fd, SINK_UID, (gid_t)-1) == 0) &&
		kernel_socket_bind(fd, at) &&
		((!sinks && connect_to_nothing(fd, family)) || discard_all(fd)))
		return fd;
	const int result = -errno;
	close(fd);
	return result;
}

int udp_holds_pin(unsigned own, const struct net_endpoint *at)
{
	int *hold = &holds[own << 16 | at->port];

	if (*hold == PINNED)
		return 0;
	const int fd = open_hold(at, sinks);
	if (fd < 0)
		return fd;
	lasting_add(fd);
	*hold = PINNED;
	return 0;
}

int udp_holds_take(unsigned own, const struct net_endpoint *at)
{
	if (!holds || holds[own << 16 | at->port] == PINNED)
		return 0;
	const int fd = open_hold(at, false);
	// A restored call keeps its port, even if another program has bound it meanwhile.
	if (fd == -EADDRINUSE)
		return lasting_inherited() ? 0 : fd;
	const int moved = fd < 0 ? fd : fcntl(fd, F_DUPFD_CLOEXEC, lowest);
	if (moved < 0) {
		failure = fd < 0 ? -fd : errno;
	} else {
		holds[own << 16 | at->port] = moved;
		lasting_add(moved);
	}
	if (fd >= 0)
		close(fd);
	return 0;
}

void udp_holds_release(unsigned own, uint16_t port)
{
	int *hold = holds ? &holds[own << 16 | port] : nullptr;

	if (!hold || *hold <= 0)
		return;
	lasting_remove(*hold);
	close(*hold);
	*hold = 0;
}

int udp_holds_failure(void)
{
	return failure;
}
