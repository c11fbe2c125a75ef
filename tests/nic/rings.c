// SPDX-License-Identifier: BSD-3-Clause
// See rings.h.
#include "tests/nic/rings.h"

#include "tests/nic/reports.h"

#include <rte_cycles.h>
#include <rte_mbuf.h>

#include <sys/eventfd.h>

#include <stdlib.h>

enum { KEPT = 1024, REPORT_US = 400 };

struct rings {
	unsigned written, received, sent, size;
	uint64_t report; // TSC from which the written frames are reported
	struct rte_mbuf *kept[KEPT], *posted[];
};

void rings_set_up(struct cable_queue *queue, uint16_t descriptors)
{
	if (!getenv("NIC_RINGS"))
		return;
	queue->rings = calloc(1, sizeof(struct rings) + descriptors * sizeof(void *));
	if (!queue->rings || rte_pktmbuf_alloc_bulk(queue->pool, queue->rings->posted, descriptors))
		abort();
	queue->rings->size = descriptors;
	fprintf(stderr, "model: a receive ring of %u buffers\n", descriptors);
}

static struct rte_mbuf *exchange(struct rte_mbuf **place, struct rte_mbuf *buffer)
{
	struct rte_mbuf *before = *place;
	*place = buffer;
	return before;
}

uint16_t rings_receive(void *handle, struct rte_mbuf **buffers, uint16_t most)
{
	struct cable_queue *queue = handle;
	struct rings *rings = queue->rings;
	if (!rings)
		return reports_received(buffers, cable_receive(handle, buffers, most));
	uint16_t count = 0;
	while (count < most && rings->received != rings->written && rte_rdtsc() >= rings->report) {
		struct rte_mbuf *fresh = rte_pktmbuf_alloc(queue->pool);
		if (!fresh)
			break;
		buffers[count++] = exchange(&rings->posted[rings->received++ % rings->size], fresh);
	}
	if (rings->received == rings->written) {
		while (rings->written - rings->received < CABLE_SLOTS &&
			cable_take(queue, rings->posted[rings->written % rings->size]))
			rings->written++;
		rings->report = rte_rdtsc() + rte_get_tsc_hz() / 1000000 * REPORT_US;
	}
	if (rings->received != rings->written)
		eventfd_write(queue->interrupt, 1);
	return count;
}

uint16_t rings_transmit(void *handle, struct rte_mbuf **buffers, uint16_t count)
{
	struct rings *rings = ((struct cable_queue *)handle)->rings;
	if (!rings)
		return cable_transmit(handle, buffers, count);
	for (uint16_t i = 0; i < count; i++) {
		rte_mbuf_refcnt_update(buffers[i], 1); // the ring's own reference
		if (cable_transmit(handle, &buffers[i], 1) == 0) {
			rte_mbuf_refcnt_update(buffers[i], -1);
			return i;
		}
		rte_pktmbuf_free(exchange(&rings->kept[rings->sent++ % KEPT], buffers[i]));
	}
	return count;
}
