// SPDX-License-Identifier: BSD-3-Clause
// The AF_XDP socket of one queue of a NIC, with buffers of its own. One thread at a time uses it.
#pragma once

#include <xdp/xsk.h>

enum { XDP_QUEUE_BUFFER_SIZE = 2048, XDP_QUEUE_TX_BUFFERS = 2048, XDP_QUEUE_BURST = 64 };

struct xdp_queue {
	uint8_t *buffers; // those for receiving, then those for sending
	struct xsk_umem *umem;
	struct xsk_socket *socket;
	struct xsk_ring_prod fill, tx;
	struct xsk_ring_cons rx, completion;
	int fd;
	bool zero_copy;
	bool stalled;    // the NIC has stopped sending
	unsigned queued; // frames in `tx` that the kernel does not see yet
	unsigned freed;  // the same for `fill`
	uint64_t unsent; // frames that found no buffer, or that the driver dropped
	unsigned spare_count;
	uint32_t spare[XDP_QUEUE_TX_BUFFERS]; // offsets of the free buffers for sending
};

struct xdp_queue_frame {
	const uint8_t *bytes;
	uint32_t length;
};

// Binds a socket to queue `number`. `buffers` begins a page, and has room for `rx_buffers`, a power
// of two. If the queue `sends`, XDP_QUEUE_TX_BUFFERS follow. Returns 0 or -errno.
int xdp_queue_open(struct xdp_queue *queue, const char *interface, unsigned number, void *buffers,
	unsigned rx_buffers, bool sends);
void xdp_queue_close(struct xdp_queue *queue);

// Returns a buffer for xdp_queue_send(). Waits some milliseconds if the NIC has them all, and then
// counts the frame as unsent and returns NULL.
uint8_t *xdp_queue_take_buffer(struct xdp_queue *queue);
void xdp_queue_send(struct xdp_queue *queue, const uint8_t *buffer, uint32_t length);

// Returns how many frames have come. Each stays valid until xdp_queue_free() gets an address in it.
unsigned xdp_queue_receive(
	struct xdp_queue *queue, struct xdp_queue_frame frames[static XDP_QUEUE_BURST]);
void xdp_queue_free(struct xdp_queue *queue, const uint8_t *within);

// Gives the kernel what was sent and freed.
void xdp_queue_flush(struct xdp_queue *queue);

// Counts the frames that the socket had no room for so far.
uint64_t xdp_queue_overflows(const struct xdp_queue *queue);
