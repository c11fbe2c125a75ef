// SPDX-License-Identifier: BSD-3-Clause
// See xdp_hold.h.

#include "dataplane/port/kinds/xdp_hold.h"

#include <linux/if_xdp.h>
#include <sys/socket.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum {
	PAUSES = 50,
	PAUSE_MS = 20,
	// A probe that was bound keeps its queue for a moment, too. The port's next socket would
	// fail.
	PROBE_RELEASE_MS = 100,
	CHUNK = 2048, // the least that Linux takes
};

static_assert(PORT_QUEUES_MAX <= 64, "a bit for each queue");

bool xdp_is_zero_copy(int fd)
{
	struct xdp_options options;
	socklen_t size = sizeof(options);
	return getsockopt(fd, SOL_XDP, XDP_OPTIONS, &options, &size) == 0 &&
	       options.flags & XDP_OPTIONS_ZEROCOPY;
}

struct port_hold xdp_hold_of(const struct port *port)
{
	// If the port has not started, another program may have one of its queues.
	const uint64_t queues = port->started ? UINT64_MAX >> (64 - port->queues) : port->zero_copy;
	return (struct port_hold){port->interface_index, queues};
}

// Gives a socket the least that a bind needs.
static bool equip(int fd, const void *page, size_t size)
{
	static const int rings[] = {XDP_UMEM_FILL_RING, XDP_UMEM_COMPLETION_RING, XDP_RX_RING};
	static struct xdp_umem_reg memory; // static, because Linux reads its padding as a field
	const int entries = 1;
	memory.addr = (uintptr_t)page;
	memory.len = size;
	memory.chunk_size = CHUNK;
	bool good = setsockopt(fd, SOL_XDP, XDP_UMEM_REG, &memory, sizeof(memory)) == 0;
	for (size_t i = 0; good && i < sizeof(rings) / sizeof(*rings); i++)
		good = setsockopt(fd, SOL_XDP, rings[i], &entries, sizeof(entries)) == 0;
	return good;
}

// Returns the result of a bind, or -ENOMEM if none was tried. In copy mode, the driver gets no
// call.
static int probe(int interface, unsigned queue)
{
	const struct sockaddr_xdp address = {.sxdp_family = AF_XDP,
		.sxdp_flags = XDP_COPY,
		.sxdp_ifindex = (uint32_t)interface,
		.sxdp_queue_id = queue};
	const size_t size = (size_t)getpagesize();
	void *page = aligned_alloc(size, size);
	const int fd = socket(AF_XDP, SOCK_RAW | SOCK_CLOEXEC, 0);
	int result = -ENOMEM;
	if (page && fd >= 0 && equip(fd, page, size))
		result = bind(fd, (const struct sockaddr *)&address, sizeof(address)) ? -errno : 0;
	if (fd >= 0)
		close(fd);
	free(page); // the kernel writes nothing to it, because the fill ring is empty
	return result;
}

bool xdp_hold_wait(struct port_hold *hold)
{
	bool bound = false;
	for (unsigned pauses = 0; hold->queues && pauses < PAUSES;) {
		const int result = probe(hold->interface, (unsigned)__builtin_ctzll(hold->queues));
		bound |= result == 0;
		// The other two: the interface or the queue is gone, so its driver has stopped it.
		if (result == 0 || result == -ENODEV || result == -EINVAL) {
			hold->queues &= hold->queues - 1;
		} else {
			usleep(PAUSE_MS * 1000);
			pauses++;
		}
	}
	if (bound)
		usleep(PROBE_RELEASE_MS * 1000);
	return hold->queues == 0;
}
