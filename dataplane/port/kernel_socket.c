// SPDX-License-Identifier: BSD-3-Clause
// See kernel_socket.h.
#include "dataplane/port/kernel_socket.h"

#include "dataplane/port/lasting.h"

#include <linux/filter.h>
#include <netinet/udp.h>
#include <sys/socket.h>

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

enum {
	BUFFER = 1 << 20,
	BUSY_BUFFER = 4 << 20,
	LOOPBACK = 1, // the interface's index in every network namespace
	IPV6_SOURCE = 8,
	OWN_MAX = 16,
};

socklen_t udp_name_set(union udp_name *name, unsigned family, const uint8_t *address, uint16_t port)
{
	if (family == NET_IPV4) {
		name->v4 = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port)};
		memcpy(&name->v4.sin_addr, address, sizeof(name->v4.sin_addr));
		return sizeof(name->v4);
	}
	name->v6 = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = htons(port)};
	memcpy(&name->v6.sin6_addr, address, sizeof(name->v6.sin6_addr));
	return sizeof(name->v6);
}

struct net_endpoint udp_name_endpoint(const union udp_name *name)
{
	struct net_endpoint out = {.port = ntohs(name->v4.sin_port)};

	if (name->any.sa_family == AF_INET)
		out.address = net_address_v4(&name->v4.sin_addr);
	else if (IN6_IS_ADDR_V4MAPPED(&name->v6.sin6_addr))
		out.address = net_address_v4(name->v6.sin6_addr.s6_addr + 12);
	else
		out.address = net_address_v6(&name->v6.sin6_addr);
	return out;
}

static bool set(int fd, int level, int name, int value)
{
	return setsockopt(fd, level, name, &value, sizeof(value)) == 0;
}

void kernel_socket_enlarge(int fd, unsigned flags)
{
	const int size = flags & KERNEL_SOCKET_BUSY ? BUSY_BUFFER : BUFFER;

	// Without CAP_NET_ADMIN, net.core.rmem_max and wmem_max are the limits.
	if (!(flags & KERNEL_SOCKET_BUSY) || !set(fd, SOL_SOCKET, SO_RCVBUFFORCE, size) ||
		!set(fd, SOL_SOCKET, SO_SNDBUFFORCE, size)) {
		set(fd, SOL_SOCKET, SO_RCVBUF, size);
		set(fd, SOL_SOCKET, SO_SNDBUF, size);
	}
}

// Attaches a classic BPF filter, which needs no capability.
static bool refuse_forged_sources(int fd, const struct net_address *own, unsigned count)
{
	const struct sock_filter pass = BPF_STMT(BPF_RET | BPF_K, UINT32_MAX);
	struct sock_filter code[4 + 9 * OWN_MAX] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_IFINDEX)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, LOOPBACK, 0, 1),
		pass,
	};
	struct sock_fprog program = {3, code};

	assert(count <= OWN_MAX);
	for (unsigned i = 0; i < count; i++) {
		uint32_t words[4];
		if (own[i].family != NET_IPV6)
			continue;
		memcpy(words, own[i].bytes, sizeof(words));
		for (int w = 0; w < 4; w++) {
			const uint8_t to_next_address = (uint8_t)(7 - 2 * w);
			code[program.len++] = (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS,
				(uint32_t)(SKF_NET_OFF + IPV6_SOURCE + 4 * w));
			code[program.len++] = (struct sock_filter)BPF_JUMP(
				BPF_JMP | BPF_JEQ | BPF_K, ntohl(words[w]), 0, to_next_address);
		}
		code[program.len++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, 0);
	}
	code[program.len++] = pass;
	return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) == 0;
}

// Sets IPv4's options on an IPv6 socket, too: those of the door get both families.
static bool set_options(int fd, bool ipv6, unsigned flags)
{
	kernel_socket_enlarge(fd, flags);
	// The socket also works without these four. A floating address may come later.
	set(fd, IPPROTO_IP, IP_FREEBIND, 1);
	set(fd, SOL_SOCKET, SO_RXQ_OVFL, 1);
	if (flags & KERNEL_SOCKET_MERGES)
		set(fd, IPPROTO_UDP, UDP_GRO, 1);
	if (flags & KERNEL_SOCKET_ERRORS)
		set(fd, ipv6 ? IPPROTO_IPV6 : IPPROTO_IP, ipv6 ? IPV6_RECVERR : IP_RECVERR, 1);
	if (flags & KERNEL_SOCKET_SHARED && !set(fd, SOL_SOCKET, SO_REUSEPORT, 1))
		return false;
	if (ipv6 && !(set(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0) &&
			    set(fd, IPPROTO_IPV6, IPV6_RECVORIGDSTADDR, 1) &&
			    set(fd, IPPROTO_IPV6, IPV6_RECVHOPLIMIT, 1) &&
			    set(fd, IPPROTO_IPV6, IPV6_RECVTCLASS, 1)))
		return false;
	return set(fd, IPPROTO_IP, IP_RECVORIGDSTADDR, 1) && set(fd, IPPROTO_IP, IP_RECVTTL, 1) &&
	       set(fd, IPPROTO_IP, IP_RECVTOS, 1) &&
	       set(fd, IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DONT);
}

bool kernel_socket_bind(int fd, const struct net_endpoint *at)
{
	union udp_name name;
	const socklen_t length =
		udp_name_set(&name, at->address.family, at->address.bytes, at->port);

	if (bind(fd, &name.any, length) == 0)
		return true;
	// The keeper has set SO_REUSEPORT on the old socket, and closes it when this dataplane
	// serves.
	return errno == EADDRINUSE && lasting_inherited() && set(fd, SOL_SOCKET, SO_REUSEPORT, 1) &&
	       bind(fd, &name.any, length) == 0 && set(fd, SOL_SOCKET, SO_REUSEPORT, 0);
}

int kernel_socket_open(const struct net_endpoint *at, unsigned flags, const struct net_address *own,
	unsigned own_count)
{
	const bool ipv6 = at->address.family == NET_IPV6;
	const int fd =
		socket(ipv6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	if (set_options(fd, ipv6, flags) &&
		(!ipv6 || own_count == 0 || refuse_forged_sources(fd, own, own_count)) &&
		kernel_socket_bind(fd, at))
		return fd;
	const int result = -errno;
	close(fd);
	return result;
}
