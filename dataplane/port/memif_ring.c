// SPDX-License-Identifier: BSD-3-Clause
// What DPDK's memif driver has no call for; see memif_ring.h.

#include "dataplane/port/memif_ring.h"

#include <rte_ethdev.h>
#include <rte_interrupts.h>
#include <rte_version.h>

#include <stdatomic.h>
#include <stddef.h>
#include <string.h>

// ---- the memif protocol ----

#define MEMIF_COOKIE 0x3E31F20u

enum { MASK_INTERRUPTS = 1, REGIONS_MAX = 256 };

struct slot {
	uint16_t flags, region;
	uint32_t length, offset, metadata;
};

// Slots from tail to head are full on the way from client to server, and free on the way back.
struct ring {
	uint32_t cookie;
	_Atomic uint16_t flags; // receiver: rw, sender: ro
	_Atomic uint16_t head;  // client: rw, server: ro
	uint8_t apart_from_tail[56];
	_Atomic uint16_t tail; // server: rw, client: ro
	uint8_t apart_from_slots[62];
	struct slot slots[];
};

static_assert(offsetof(struct ring, slots) == 128, "as in the protocol");

// ---- DPDK 22.11 and 24.11 ----

#if RTE_VER_YEAR == 22
#define RELEASE "DPDK 22.11."
enum { DEVICE_FUNCTIONS = 6, DEVICE_INNER = 5, CALLBACKS_AT = 104, COUNTERS = 2 };
#else
#define RELEASE "DPDK 24.11."
enum { DEVICE_FUNCTIONS = 9, DEVICE_INNER = 6, CALLBACKS_AT = 136, COUNTERS = 3 };
#endif

enum { CLIENT_TO_SERVER = 0 };

struct driver_queue {
	const struct rte_mempool *pool;
	void *device;
	int32_t direction; // of the ring
	uint16_t region;
	uint16_t port;
	uint32_t ring_offset;
	uint16_t last_head, last_tail;
	void *buffers;
	uint64_t counters[COUNTERS]; // packets, bytes, errors
	const struct rte_intr_handle *interrupt;
	uint8_t size_shift; // a ring has 1 << size_shift slots
};

struct driver_region {
	uint8_t *base;
	uint64_t size;
};

struct ethernet_data {
	char name[RTE_ETH_NAME_MAX_LEN];
	void **receive_queues;
};

struct ethernet_device {
	void *functions[DEVICE_FUNCTIONS];
	const struct ethernet_data *data;
	const struct driver_region *const *regions; // the driver's process_private begins with them
	void *inner[DEVICE_INNER];
	void *receive_callbacks[];
};

static_assert(offsetof(struct driver_queue, counters) == 40, "as in DPDK");
static_assert(offsetof(struct ethernet_device, receive_callbacks) == CALLBACKS_AT, "as in DPDK");

static const struct driver_queue *receive_queue(uint16_t port, uint16_t queue)
{
	return rte_eth_fp_ops[port].rxq.data[queue];
}

// The one way from what inline functions use to the device.
static const struct ethernet_device *ethernet_device(uint16_t port)
{
	return (const struct ethernet_device *)((const uint8_t *)rte_eth_fp_ops[port].rxq.clbk -
						offsetof(
							struct ethernet_device, receive_callbacks));
}

bool memif_ring_known(uint16_t port, uint16_t queue, const struct rte_mempool *pool)
{
	if (strncmp(rte_version(), RELEASE, strlen(RELEASE)) != 0)
		return false;
	const struct driver_queue *known = receive_queue(port, queue);
	// Early releases of 24.11 count no errors, and have `interrupt` in that place.
	return ethernet_device(port)->data->receive_queues == rte_eth_fp_ops[port].rxq.data &&
	       known->pool == pool && known->port == port && known->interrupt &&
	       known->counters[COUNTERS - 1] == 0;
}

// A ring lives as long as the link is up. DPDK's interrupt thread takes it away some time after it
// has taken the link down; the driver's own functions live with the same margin. NULL: none.
static struct ring *ring_of(uint16_t port, const struct driver_queue *driver)
{
	const struct driver_region *region = ethernet_device(port)->regions[driver->region];
	if (!region || !region->base)
		return NULL;
	struct ring *ring = (struct ring *)(region->base + driver->ring_offset);
	return ring->cookie == MEMIF_COOKIE ? ring : NULL;
}

int memif_ring_interrupts(uint16_t port, uint16_t queue, bool wanted)
{
	struct rte_eth_link link;
	const struct driver_queue *driver = receive_queue(port, queue);
	if (rte_eth_link_get_nowait(port, &link) != 0 || link.link_status != RTE_ETH_LINK_UP)
		return -1;
	struct ring *ring = ring_of(port, driver);
	if (!ring)
		return -1;
	atomic_store_explicit(&ring->flags, wanted ? 0 : MASK_INTERRUPTS, memory_order_relaxed);
	return rte_intr_fd_get(driver->interrupt);
}

// The first line of a slot's packet. The slot is the other end's word, and a prefetch of a wrong
// address does nothing. NULL: not even a region.
static inline const uint8_t *packet_of(
	const struct ethernet_device *device, const struct slot *slot)
{
	const struct driver_region *region =
		slot->region < REGIONS_MAX ? device->regions[slot->region] : NULL;
	return region ? region->base + slot->offset : NULL;
}

// The compiler's own prefetch for writing is an ordinary one unless the build is for processors
// that are sure to know this instruction. The others pass over it.
static inline void fetch_to_write(const uint8_t *line)
{
#ifdef __x86_64__
	__asm__ volatile("prefetchw (%0)" : : "r"(line));
#else
	__builtin_prefetch(line, 1);
#endif
}

void memif_ring_fetch_next(uint16_t port, uint16_t queue, unsigned most)
{
	const struct ethernet_device *device = ethernet_device(port);
	const struct driver_queue *driver = receive_queue(port, queue);
	struct ring *ring = ring_of(port, driver);
	if (!ring)
		return;
	const bool to_server = driver->direction == CLIENT_TO_SERVER;
	const uint16_t first = to_server ? driver->last_head : driver->last_tail;
	const uint16_t end =
		atomic_load_explicit(to_server ? &ring->head : &ring->tail, memory_order_acquire);
	const uint16_t mask = (uint16_t)((1u << driver->size_shift) - 1);
	const uint16_t there = (uint16_t)(end - first);
	const unsigned count = there < most ? there : most;
	for (unsigned i = 0; i < count; i++)
		__builtin_prefetch(packet_of(device, &ring->slots[(first + i) & mask]));
}

void memif_ring_fetch_free(uint16_t port, uint16_t queue, unsigned count)
{
	const struct ethernet_device *device = ethernet_device(port);
	const struct driver_queue *driver = rte_eth_fp_ops[port].txq.data[queue];
	struct ring *ring = ring_of(port, driver);
	if (!ring)
		return;
	const uint16_t first = atomic_load_explicit(
		driver->direction == CLIENT_TO_SERVER ? &ring->head : &ring->tail,
		memory_order_relaxed);
	const uint16_t mask = (uint16_t)((1u << driver->size_shift) - 1);
	for (unsigned i = 0; i < count; i++)
		fetch_to_write(packet_of(device, &ring->slots[(first + i) & mask]));
}
