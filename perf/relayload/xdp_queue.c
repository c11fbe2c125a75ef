// SPDX-License-Identifier: BSD-3-Clause
// The kernel may return a buffer before it frees the buffer's place in the fill or TX ring. So
// these rings have two places for each buffer, and no reservation in them can fail.
#include "perf/relayload/xdp_queue.h"

#include "perf/relayload/engine.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

enum { BIND_TRIES = 100, BIND_STEP_US = 20000, KICKS = 8, STALL_MS = 10 };
enum { TX_PLACES = 2 * XDP_QUEUE_TX_BUFFERS };

static int bind_socket(
	struct xdp_queue *queue, const char *interface, unsigned number, unsigned rx, unsigned tx)
{
	const struct xsk_umem_config memory = {.fill_size = 2 * rx,
		.comp_size = XDP_QUEUE_TX_BUFFERS,
		.frame_size = XDP_QUEUE_BUFFER_SIZE};
	// Without a flag for the mode, the kernel tries zero-copy, and else copies.
	const struct xsk_socket_config rings = {.rx_size = rx,
		.tx_size = TX_PLACES,
		.libxdp_flags = XSK_LIBXDP_FLAGS__INHIBIT_PROG_LOAD,
		.bind_flags = XDP_USE_NEED_WAKEUP};
	int error = xsk_umem__create(&queue->umem, queue->buffers,
		(uint64_t)(rx + tx) * XDP_QUEUE_BUFFER_SIZE, &queue->fill, &queue->completion,
		&memory);
	if (error)
		return error;
	// A driver takes its first buffers when the socket is bound.
	for (size_t i = 0; i < rx; i++)
		xdp_queue_free(queue, queue->buffers + i * XDP_QUEUE_BUFFER_SIZE);
	xsk_ring_prod__submit(&queue->fill, queue->freed);
	queue->freed = 0;
	error = xsk_socket__create(
		&queue->socket, interface, number, queue->umem, &queue->rx, &queue->tx, &rings);
	if (error)
		xsk_umem__delete(queue->umem);
	return error;
}

int xdp_queue_open(struct xdp_queue *queue, const char *interface, unsigned number, void *buffers,
	unsigned rx_buffers, bool sends)
{
	const unsigned tx = sends ? XDP_QUEUE_TX_BUFFERS : 0;
	int error;
	*queue = (struct xdp_queue){.buffers = buffers};
	// The kernel frees the queue of an earlier process a moment after its end.
	for (unsigned tries = 1;
		(error = bind_socket(queue, interface, number, rx_buffers, tx)) == -EBUSY &&
		tries < BIND_TRIES;
		tries++)
		usleep(BIND_STEP_US);
	if (error)
		return error;
	queue->fd = xsk_socket__fd(queue->socket);
	fcntl(queue->fd, F_SETFD, FD_CLOEXEC);
	struct xdp_options options = {0};
	getsockopt(queue->fd, SOL_XDP, XDP_OPTIONS, &options, &(socklen_t){sizeof(options)});
	queue->zero_copy = options.flags & XDP_OPTIONS_ZEROCOPY;
	// If the kernel copies, the default would let only a hundred frames wait for the NIC.
	setsockopt(queue->fd, SOL_SOCKET, SO_SNDBUFFORCE,
		&(int){XDP_QUEUE_TX_BUFFERS * XDP_QUEUE_BUFFER_SIZE}, sizeof(int));
	for (unsigned i = 0; i < tx; i++)
		queue->spare[queue->spare_count++] = (rx_buffers + i) * XDP_QUEUE_BUFFER_SIZE;
	return 0;
}

void xdp_queue_close(struct xdp_queue *queue)
{
	xsk_socket__delete(queue->socket);
	xsk_umem__delete(queue->umem);
}

// If the kernel copies, one call sends 32 frames at most, and ends at a frame that the driver drops
// (__xsk_generic_xmit).
static void kick(struct xdp_queue *queue)
{
	for (unsigned i = 0; i < KICKS; i++) {
		if (xsk_prod_nb_free(&queue->tx, TX_PLACES) == TX_PLACES ||
			!xsk_ring_prod__needs_wakeup(&queue->tx) ||
			sendto(queue->fd, NULL, 0, MSG_DONTWAIT, NULL, 0) == 0 ||
			queue->zero_copy || (errno != EAGAIN && errno != EBUSY))
			return;
		queue->unsent += errno == EBUSY;
	}
}

static void reclaim(struct xdp_queue *queue)
{
	uint32_t at = 0;
	const uint32_t count = xsk_ring_cons__peek(&queue->completion, XDP_QUEUE_TX_BUFFERS, &at);
	if (count == 0)
		return;
	for (uint32_t i = 0; i < count; i++)
		queue->spare[queue->spare_count++] =
			(uint32_t)*xsk_ring_cons__comp_addr(&queue->completion, at + i);
	xsk_ring_cons__release(&queue->completion, count);
	queue->stalled = false;
}

void xdp_queue_flush(struct xdp_queue *queue)
{
	if (queue->freed)
		xsk_ring_prod__submit(&queue->fill, queue->freed);
	if (queue->queued)
		xsk_ring_prod__submit(&queue->tx, queue->queued);
	queue->freed = queue->queued = 0;
	kick(queue);
	reclaim(queue);
}

// On a full link the wait slows the sender down, so that the trial shows what the link carries.
uint8_t *xdp_queue_take_buffer(struct xdp_queue *queue)
{
	if (queue->spare_count == 0) {
		const uint64_t until = engine_now() + STALL_MS * ENGINE_MS;
		bool late;
		do {
			late = queue->stalled || engine_now() >= until;
			xdp_queue_flush(queue);
		} while (queue->spare_count == 0 && !late);
	}
	if (queue->spare_count)
		return queue->buffers + queue->spare[--queue->spare_count];
	queue->stalled = true;
	queue->unsent++;
	return NULL;
}

void xdp_queue_send(struct xdp_queue *queue, const uint8_t *buffer, uint32_t length)
{
	uint32_t at = 0;
	xsk_ring_prod__reserve(&queue->tx, 1, &at);
	*xsk_ring_prod__tx_desc(&queue->tx, at) =
		(struct xdp_desc){.addr = (uint64_t)(buffer - queue->buffers), .len = length};
	queue->queued++;
}

unsigned xdp_queue_receive(
	struct xdp_queue *queue, struct xdp_queue_frame frames[static XDP_QUEUE_BURST])
{
	uint32_t at = 0;
	const uint32_t count = xsk_ring_cons__peek(&queue->rx, XDP_QUEUE_BURST, &at);
	for (uint32_t i = 0; i < count; i++) {
		const struct xdp_desc *one = xsk_ring_cons__rx_desc(&queue->rx, at + i);
		frames[i] = (struct xdp_queue_frame){queue->buffers + one->addr, one->len};
		__builtin_prefetch(frames[i].bytes);
	}
	if (count)
		xsk_ring_cons__release(&queue->rx, count);
	else if (xsk_ring_prod__needs_wakeup(&queue->fill))
		(void)recv(queue->fd, NULL, 0, MSG_DONTWAIT);
	return count;
}

void xdp_queue_free(struct xdp_queue *queue, const uint8_t *within)
{
	const uint64_t offset = (uint64_t)(within - queue->buffers);
	uint32_t at = 0;
	xsk_ring_prod__reserve(&queue->fill, 1, &at);
	*xsk_ring_prod__fill_addr(&queue->fill, at) = offset - offset % XDP_QUEUE_BUFFER_SIZE;
	queue->freed++;
}

uint64_t xdp_queue_overflows(const struct xdp_queue *queue)
{
	struct xdp_statistics counts = {0};
	getsockopt(queue->fd, SOL_XDP, XDP_STATISTICS, &counts, &(socklen_t){sizeof(counts)});
	return counts.rx_dropped + counts.rx_ring_full;
}
