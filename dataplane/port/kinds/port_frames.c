// SPDX-License-Identifier: BSD-3-Clause
// See port_frames.h. DPDK 22.11's driver lets the kernel fill 2,048 frames, and has no option for
// more. At 600,000 packets/s that is 3.4 ms. A kernel with 250 ticks a second gives the core to
// another thread for 4 ms, if that thread has so much to do.
//
// The driver makes its rings with two functions of libxdp, which have their names here. As a shared
// library, it finds the program's functions first (port_calls.c). These call libxdp's.
// The driver would also attach and detach an XDP program. The port does that itself (ebpf/load.h).
#include "dataplane/port/kinds/port_frames.h"

#include "dataplane/port/scrub.h"

#include <rte_mbuf.h>
#include <rte_mempool.h>

#include <bpf/libbpf.h>
#include <xdp/xsk.h>

#include <dlfcn.h>
#include <errno.h>

static struct rte_mempool *frames;

void port_frames_add(struct rte_mempool *pool)
{
	frames = pool;
}

// As the driver does afterwards with its own frames, which must still fit in.
static void fill_more(struct xsk_ring_prod *fill, const uint8_t *area)
{
	struct rte_mbuf *mbufs[PORT_FRAMES_MORE];
	uint32_t at;
	if (fill->size < PORT_FRAMES || rte_pktmbuf_alloc_bulk(frames, mbufs, PORT_FRAMES_MORE))
		return;
	if (xsk_ring_prod__reserve(fill, PORT_FRAMES_MORE, &at) != PORT_FRAMES_MORE) {
		rte_pktmbuf_free_bulk(mbufs, PORT_FRAMES_MORE);
		return;
	}
	for (unsigned i = 0; i < PORT_FRAMES_MORE; i++)
		*xsk_ring_prod__fill_addr(fill, at + i) =
			(uint64_t)((const uint8_t *)mbufs[i] - area) - frames->header_size;
	xsk_ring_prod__submit(fill, PORT_FRAMES_MORE);
}

int xsk_umem__create(struct xsk_umem **umem, void *area, __u64 size, struct xsk_ring_prod *fill,
	struct xsk_ring_cons *completed, const struct xsk_umem_config *config)
{
	typeof(&xsk_umem__create) create = dlsym(RTLD_NEXT, "xsk_umem__create");
	// The driver reckons with buffers that follow each other without a gap.
	if (frames) {
		const struct rte_mempool_memhdr *memory = STAILQ_FIRST(&frames->mem_list);
		size = (uintptr_t)memory->addr + memory->len - (uintptr_t)area;
	}
	int result = create ? create(umem, area, size, fill, completed, config) : -ENOSYS;
	if (result == 0 && frames)
		fill_more(fill, area);
	return result;
}

// The driver gives both rings one size. What waits to be sent stays as it was, because ports
// share pools.
int xsk_socket__create(struct xsk_socket **socket, const char *interface, __u32 queue,
	struct xsk_umem *umem, struct xsk_ring_cons *receive, struct xsk_ring_prod *transmit,
	const struct xsk_socket_config *config)
{
	typeof(&xsk_socket__create) create = dlsym(RTLD_NEXT, "xsk_socket__create");
	struct xsk_socket_config deeper;
	if (create == NULL)
		return -ENOSYS;
	if (frames && config) {
		deeper = *config;
		deeper.libbpf_flags |= XSK_LIBBPF_FLAGS__INHIBIT_PROG_LOAD;
		while (deeper.rx_size < PORT_FRAMES)
			deeper.rx_size *= 2;
		if (!scrub_is_paged(frames))
			deeper.bind_flags |= XDP_COPY;
		config = &deeper;
	}
	return create(socket, interface, queue, umem, receive, transmit, config);
}

// When it closes a device, the driver removes whatever program the interface has. The dataplane
// has no other caller of this function of libbpf.
int bpf_xdp_detach(int, __u32, const struct bpf_xdp_attach_opts *)
{
	return 0;
}
