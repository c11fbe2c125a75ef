// SPDX-License-Identifier: BSD-3-Clause
// See tap_queue.h.
#include "dataplane/port/tap_queue.h"

#include <rte_mbuf.h>

#include <linux/aio_abi.h>
#include <sys/syscall.h>

#include <errno.h>
#include <unistd.h>

#define RING_MAGIC 0xa10a10a1u

// The id of an AIO context is the address of its completions (struct aio_ring in Linux's fs/aio.c).
// Reading them there saves the call io_getevents.
struct tap_ring {
	uint32_t id, size;
	uint32_t head; // worker: rw, kernel: ro
	uint32_t tail; // the kernel writes it, and only within io_submit
	uint32_t magic, compatible_features, incompatible_features, header_size;
	struct io_event events[];
};

struct tap_ring *tap_queue_open_ring(void)
{
	struct tap_ring *ring = NULL;
	if (syscall(SYS_io_setup, TAP_TRANSFERS_MAX, &ring) != 0)
		return NULL;
	if (ring && ring->magic == RING_MAGIC && ring->incompatible_features == 0)
		return ring;
	errno = ENOTSUP;
	return NULL;
}

static uint16_t size_of(const struct tap_transfer *transfer)
{
	return transfer->reads ? rte_pktmbuf_tailroom(transfer->mbuf) : transfer->mbuf->data_len;
}

// Returns how many of the first transfers the kernel has run.
static unsigned submit(struct tap_ring *ring, struct tap_transfer *transfers, unsigned count)
{
	struct iocb blocks[TAP_TRANSFERS_MAX], *list[TAP_TRANSFERS_MAX];
	for (unsigned i = 0; i < count; i++) {
		blocks[i] = (struct iocb){.aio_data = i,
			.aio_lio_opcode = transfers[i].reads ? IOCB_CMD_PREAD : IOCB_CMD_PWRITE,
			.aio_fildes = (uint32_t)transfers[i].queue,
			.aio_buf = rte_pktmbuf_mtod(transfers[i].mbuf, uintptr_t),
			.aio_nbytes = size_of(&transfers[i])};
		list[i] = &blocks[i];
	}
	const long taken = syscall(SYS_io_submit, ring, (long)count, list);
	uint32_t at = ring->head;
	for (; at != ring->tail; at = at + 1 < ring->size ? at + 1 : 0)
		transfers[ring->events[at].data].result = (int)ring->events[at].res;
	ring->head = at;
	return taken > 0 ? (unsigned)taken : 0;
}

static void run_alone(struct tap_transfer *transfer)
{
	void *bytes = rte_pktmbuf_mtod(transfer->mbuf, void *);
	const ssize_t length = transfer->reads ? read(transfer->queue, bytes, size_of(transfer))
					       : write(transfer->queue, bytes, size_of(transfer));
	transfer->result = length < 0 ? -errno : (int)length;
}

void tap_queue_transfer(struct tap_ring *ring, struct tap_transfer *transfers, unsigned count)
{
	// io_submit stops early at a closed queue, or if the kernel is out of memory.
	for (unsigned i = ring && count ? submit(ring, transfers, count) : 0; i < count; i++)
		run_alone(&transfers[i]);
}
