// SPDX-License-Identifier: BSD-3-Clause
// See cable.h.
#include "tests/nic/cable.h"

#include <rte_ip.h>
#include <rte_mbuf.h>

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <unistd.h>

// Only unfragmented UDP and TCP without IP options are hashed. All other frames go to queue 0.
static uint16_t queue_of(const struct nic *nic, const struct cable_frame *frame)
{
	const uint8_t *ip = frame->bytes + RTE_ETHER_HDR_LEN;
	const unsigned type = (unsigned)frame->bytes[12] << 8 | frame->bytes[13];
	const bool ipv4 = frame->length >= RTE_ETHER_HDR_LEN + 28 && type == RTE_ETHER_TYPE_IPV4 &&
			  ip[0] == 0x45 && !(ip[6] & 0x3F) && !ip[7];
	const bool ipv6 = frame->length >= RTE_ETHER_HDR_LEN + 48 && type == RTE_ETHER_TYPE_IPV6;
	if (!ipv4 && !ipv6)
		return 0;
	const uint8_t protocol = ip[ipv6 ? 6 : 9];
	if (protocol != IPPROTO_UDP && protocol != IPPROTO_TCP)
		return 0;
	uint32_t words[9] = {0};
	memcpy(words, ip + (ipv6 ? 8 : 12), ipv6 ? 36 : 12);
	for (size_t i = 0; i < RTE_DIM(words); i++)
		words[i] = rte_be_to_cpu_32(words[i]);
	return nic_queue(nic, ipv6, protocol == IPPROTO_TCP, words);
}

static void deliver(struct cable_queue *queue, const struct cable_frame *frame)
{
	if (queue->is_stopped || queue->written - queue->taken == CABLE_SLOTS) {
		queue->cable->missed++;
		return;
	}
	memcpy(&queue->frames[queue->written % CABLE_SLOTS], frame,
		offsetof(struct cable_frame, bytes) + frame->length);
	queue->written++;
	eventfd_write(queue->interrupt, 1);
}

// Returns the frame's queue, or -1 if the port does not take it. The caller holds the lock.
static int choose_queue(const struct cable *cable, const struct cable_frame *frame)
{
	const struct nic *nic = &cable->nic;
	if (!cable->started || frame->length < RTE_ETHER_HDR_LEN ||
		!nic_carries(nic, frame->length))
		return -1;
	const int queue = nic_rss_rule_queue(nic, frame->bytes, frame->length);
	if (queue >= 0 || nic->isolated || !nic_accepts(nic, frame->bytes, frame->length))
		return queue;
	return queue_of(nic, frame);
}

static void *send_for_kernel(void *argument)
{
	const struct cable *cable = argument;
	uint8_t frame[CABLE_FRAME_MAX];
	for (;;) {
		const ssize_t length = read(cable->kernel, frame, sizeof(frame));
		if (length < 0 && errno != EINTR)
			return NULL;
		if (length > 0 && write(cable->tap, frame, (size_t)length) < 0)
			continue; // the cable is down
	}
}

static void *read_frames(void *argument)
{
	struct cable *cable = argument;
	struct cable_frame frame = {0};
	for (;;) {
		const ssize_t length = read(cable->tap, frame.bytes, sizeof(frame.bytes));
		if (length < 0 && errno == EINTR)
			continue;
		if (length < 0)
			return NULL;
		frame.length = (uint16_t)length;
		// mlx5_eth_lag_init: the rules of function 0 see the frames of both ports. The
		// others return to the interface of their own port.
		struct cable *owner = cable->owner;
		if (!owner)
			owner = cable;
		pthread_mutex_lock(&owner->lock);
		const int queue = choose_queue(owner, &frame);
		if (queue >= 0)
			deliver(&owner->queues[queue], &frame);
		pthread_mutex_unlock(&owner->lock);
		if (queue >= 0) // tests search the process for old packets
			explicit_bzero(frame.bytes, frame.length);
		if (queue < 0 && cable->kernel >= 0 &&
			write(cable->kernel, frame.bytes, frame.length) < 0)
			continue; // the interface is down
	}
}

int cable_plug(struct cable *cable, int tap, int kernel)
{
	cable->tap = tap;
	cable->kernel = kernel;
	pthread_mutex_init(&cable->lock, NULL);
	for (unsigned q = 0; q < CABLE_QUEUES; q++) {
		struct cable_queue *queue = &cable->queues[q];
		cable->handles[q] = queue;
		queue->cable = cable;
		queue->interrupt = eventfd(0, EFD_NONBLOCK);
		if (queue->interrupt < 0)
			return -errno;
	}
	// The thread must not take the signals that stop the dataplane. The sandbox needs the
	// others.
	sigset_t stops, before;
	pthread_t thread;
	sigemptyset(&stops);
	sigaddset(&stops, SIGINT);
	sigaddset(&stops, SIGTERM);
	sigaddset(&stops, SIGHUP);
	pthread_sigmask(SIG_BLOCK, &stops, &before);
	int error = pthread_create(&thread, NULL, read_frames, cable);
	if (error == 0 && kernel >= 0)
		error = pthread_create(&thread, NULL, send_for_kernel, cable);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return -error;
}

bool cable_take(struct cable_queue *queue, struct rte_mbuf *buffer)
{
	if (queue->taken == queue->written)
		return false;
	struct cable_frame *frame = &queue->frames[queue->taken % CABLE_SLOTS];
	if (frame->length > rte_pktmbuf_tailroom(buffer))
		abort(); // a NIC would overwrite memory, or chain buffers
	memcpy(rte_pktmbuf_mtod(buffer, void *), frame->bytes, frame->length);
	explicit_bzero(frame->bytes, frame->length);
	buffer->pkt_len = buffer->data_len = frame->length;
	queue->taken++;
	return true;
}

uint16_t cable_receive(void *handle, struct rte_mbuf **buffers, uint16_t most)
{
	struct cable_queue *queue = handle;
	uint16_t count = 0;
	while (count < most && queue->taken != queue->written &&
		(buffers[count] = rte_pktmbuf_alloc(queue->pool)) != NULL)
		cable_take(queue, buffers[count++]);
	return count;
}

bool cable_has_link(const struct cable *cable)
{
	struct ifreq request = {0};
	const int fd = socket(AF_INET, SOCK_DGRAM, 0);
	memcpy(request.ifr_name, cable->interface, IF_NAMESIZE);
	const bool runs = ioctl(fd, SIOCGIFFLAGS, &request) == 0 && request.ifr_flags & IFF_RUNNING;
	close(fd);
	return runs;
}

// The queues of a merged device take turns at its ports (mlx5_get_txq_tis_num). Linux leads those
// of a port without a link to the other one (mlx5_infer_tx_affinity_mapping).
static int tap_of(const struct cable_queue *queue)
{
	const struct cable *both[] = {queue->cable, queue->cable->second};
	if (!both[1])
		return both[0]->tap;
	const bool odd = (queue - queue->cable->queues) % 2;
	return both[cable_has_link(both[odd]) || !cable_has_link(both[!odd]) ? odd : !odd]->tap;
}

uint16_t cable_transmit(void *handle, struct rte_mbuf **buffers, uint16_t count)
{
	struct cable_queue *queue = handle;
	const struct cable *cable = queue->cable;
	uint16_t sent = 0;
	for (; sent < count && !cable->held; sent++) {
		struct rte_mbuf *buffer = buffers[sent];
		// i40e_xmit_pkts refuses a packet only when the ring is full.
		if (queue->hangs && queue->stuck == CABLE_RING)
			break;
		queue->stuck += queue->hangs;
		// After a reset, the ring still has room for the few frames of a test.
		const bool leaves = cable->started && !queue->hangs &&
				    nic_carries(&cable->nic, buffer->data_len);
		if (leaves && write(tap_of(queue), rte_pktmbuf_mtod(buffer, void *),
				      buffer->data_len) < 0)
			break;
		queue->sent += leaves;
		rte_pktmbuf_free(buffer);
	}
	return sent;
}
