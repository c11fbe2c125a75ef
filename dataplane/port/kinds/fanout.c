// SPDX-License-Identifier: BSD-3-Clause
// DPDK's AF_PACKET driver joins its sockets to a fan-out group that puts IPv4 fragments together.
// The kernel does the same for its own stack, and what it puts together comes by the kernel's door
// (host.h). Each such datagram would be relayed twice, and longer ones would not fit the ring. The
// driver has no option for it, so its system call goes through here and loses that flag.
//
// The name is the C library's: the driver, a shared library, finds the program's function first.
// Any thread.

#include "dataplane/port/kinds/fanout.h"

#include <linux/if_packet.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <string.h>
#include <unistd.h>

static unsigned expected;

void fanout_expect(unsigned sockets)
{
	expected = sockets;
}

int setsockopt(int fd, int level, int name, const void *value, socklen_t length)
{
	unsigned fanout; // group, then type and flags in the upper half
	if (level == SOL_PACKET && name == PACKET_FANOUT && length == sizeof(fanout)) {
		if (expected == 1)
			return 0;
		memcpy(&fanout, value, sizeof(fanout));
		fanout &= ~((unsigned)PACKET_FANOUT_FLAG_DEFRAG << 16);
		value = &fanout;
	}
	return (int)syscall(SYS_setsockopt, fd, level, name, value, length);
}
