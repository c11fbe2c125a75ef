// SPDX-License-Identifier: BSD-3-Clause
// Three system calls of DPDK 22.11's AF_XDP driver, which has no option for what they should do.
// The names are the C library's: the driver, a shared library, finds the program's functions first.
// Other callers get what the kernel says. Any thread.
//
// send: wakes the kernel's transmit side. The driver repeats it as long as the kernel says "again".
// If a queue of the card stands still, the worker would hang, and with it all its other queues.
// Here it gives up after some tries. The packets stay in the ring, and the next one or main
// (stall.h) wakes the kernel.
//
// poll: wakes the kernel's receive side when the fill ring was empty, and waits up to a second for
// a packet. Meanwhile the worker would serve nothing else.
//
// ioctl: the driver counts combined queues only. Where a card has as many receive as transmit
// queues instead, they are the same to a socket, which has one of each. The AF_PACKET driver
// writes the interface's flags back at its start, which takes CAP_NET_ADMIN even if none changes.
// DPDK 24.11 asks vfio for too many mappings (dma_map.h).

#include "dataplane/port/kinds/port_calls.h"

#include "dataplane/port/dma_map.h"

#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <linux/vfio.h>
#include <net/if.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stddef.h>
#include <time.h>
#include <unistd.h>

enum {
	WAKE_TRIES = 256, // the kernel takes 32 packets in one; a burst has 64
	DRIVER_TIMEOUT_MS = 1000,
};

ssize_t send(int fd, const void *data, size_t length, int flags)
{
	static thread_local unsigned tries;
	ssize_t result = syscall(SYS_sendto, fd, data, length, flags, NULL, 0);
	bool again = result < 0 && data == NULL && (errno == EAGAIN || errno == EBUSY);
	if (!again) {
		tries = 0;
	} else if (++tries == WAKE_TRIES) {
		tries = 0;
		errno = ENOBUFS; // which the driver takes for an answer
	}
	return result;
}

static bool is_xdp(int fd)
{
	int domain;
	socklen_t size = sizeof(domain);
	return getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &size) == 0 && domain == AF_XDP;
}

int poll(struct pollfd *fds, nfds_t count, int timeout)
{
	// The C library's declaration has the compiler believe that poll only writes there.
	const struct pollfd *asked = fds;
	__asm__("" : "+r"(asked));
	if (timeout == DRIVER_TIMEOUT_MS && count == 1 && is_xdp(asked->fd))
		timeout = 0;
	struct timespec time = {timeout / 1000, timeout % 1000 * 1000000l};
	return (int)syscall(SYS_ppoll, fds, count, timeout < 0 ? NULL : &time, NULL, 0);
}

static thread_local bool combine;

void port_calls_combine(bool on)
{
	combine = on;
}

static bool has_flags(int fd, const struct ifreq *wanted)
{
	struct ifreq now = *wanted;
	return syscall(SYS_ioctl, fd, SIOCGIFFLAGS, &now) == 0 &&
	       now.ifr_flags == wanted->ifr_flags;
}

int ioctl(int fd, unsigned long request, ...)
{
	va_list arguments;
	va_start(arguments, request);
	void *argument = va_arg(arguments, void *);
	va_end(arguments);
	if (request == VFIO_IOMMU_MAP_DMA)
		dma_map_widen(argument);
	int result = (int)syscall(SYS_ioctl, fd, request, argument);
	if (request == SIOCSIFFLAGS && result < 0 && errno == EPERM && has_flags(fd, argument))
		return 0;
	if (!combine || request != SIOCETHTOOL || result < 0)
		return result;
	errno = 0; // the driver takes an old EOPNOTSUPP for this call's
	struct ethtool_channels *channels = (void *)((struct ifreq *)argument)->ifr_data;
	if (channels->cmd == ETHTOOL_GCHANNELS && channels->combined_count == 0) {
		channels->max_combined = channels->combined_count = channels->rx_count;
		channels->rx_count = channels->tx_count = 0;
	}
	return result;
}
