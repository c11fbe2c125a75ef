// SPDX-License-Identifier: BSD-3-Clause
// See scrub.h.
#include "dataplane/port/scrub.h"

#include "dataplane/port/buffer.h"
#include "dataplane/port/ring_wipe.h"

#include <rte_errno.h>
#include <rte_mbuf.h>
#include <rte_mbuf_dyn.h>
#include <rte_mempool.h>
#include <rte_prefetch.h>

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum { LINE = RTE_CACHE_LINE_SIZE, PAGE = 4096, HUGEPAGE = 2 << 20, SWEEP_AHEAD = 8 };

// Values of a period. Those of workers follow, and wrap around.
enum { CLEAN = 0, NO_WORKER = 1, PERIOD_FIRST = 2 };

// A ring's number has the worker in its low byte, then the port, then these flags. That byte is
// 1 + the worker that has to sweep the buffer, or 0.
enum {
	RING_WORKER = 0xFF,
	RING_PORT_SHIFT = 8,
	RING_PORT = 0x1F,
	RING_LENT = 1 << 13, // set in each number
	RING_RECEIVES = 1 << 14,
	RING_MET = 1 << 15, // a sweep has met the buffer in that ring
};

struct scrub {
	struct rte_mempool *store;
	bool paged;
	unsigned count;
	struct rte_mbuf *buffers[]; // all of the pool
};

struct note {
	uint16_t first, end; // of the packet as it was received, in bytes from buf_addr; or 0
	// The driver's ring in which the buffer lies, or 0. The buffer's owner writes it. Each
	// worker's sweep and scrub_reclaim read it.
	uint16_t ring;
	uint16_t period; // since which the buffer is dirty
};

static int note_offset, ops_index;

static thread_local struct {
	uint16_t period;
	uint16_t spared; // buffers that are dirty since this period are given out as they are
	uint16_t ring;   // for which a driver takes buffers now, or 0
} thread = {.period = NO_WORKER};

static struct note *note_of(struct rte_mbuf *mbuf)
{
	return RTE_MBUF_DYNFIELD(mbuf, (size_t)note_offset, struct note *);
}

static struct scrub *scrub_of(const struct rte_mempool *pool)
{
	return pool->pool_config;
}

static uint16_t lent_to(unsigned port)
{
	return (uint16_t)(RING_LENT | port << RING_PORT_SHIFT);
}

static uint16_t ring_of(unsigned worker, unsigned port)
{
	return (uint16_t)(lent_to(port) | (1 + worker));
}

static uint16_t without_sweep(uint16_t ring)
{
	return (uint16_t)(ring & ~RING_WORKER);
}

void scrub_set_period(uint64_t period)
{
	thread.period = (uint16_t)(PERIOD_FIRST + period % (UINT16_MAX + 1 - PERIOD_FIRST));
	thread.spared = thread.period;
}

void scrub_poll_begin(unsigned worker, unsigned port, bool busy)
{
	thread.ring = ring_of(worker, port) | RING_RECEIVES;
	if (!busy)
		thread.spared = CLEAN;
}

void scrub_poll_end(void)
{
	thread.ring = 0;
	thread.spared = thread.period == NO_WORKER ? CLEAN : thread.period;
}

// A buffer that has waited in a NIC's ring has left the caches.
static void fetch_notes(struct rte_mbuf *const *mbufs, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		rte_prefetch1(note_of(mbufs[i]));
}

void scrub_note(struct rte_mbuf **mbufs, unsigned count)
{
	fetch_notes(mbufs, count);
	for (unsigned i = 0; i < count; i++) {
		struct note *note = note_of(mbufs[i]);
		note->first = mbufs[i]->data_off;
		note->end = (uint16_t)(mbufs[i]->data_off + mbufs[i]->data_len);
		note->ring = 0;
	}
}

void scrub_note_sent(struct rte_mbuf **mbufs, unsigned count, unsigned worker, unsigned port)
{
	for (unsigned i = 0; i < count; i++)
		note_of(mbufs[i])->ring = ring_of(worker, port);
}

void scrub_lend_begin(unsigned port, struct rte_mbuf **mbufs, unsigned count)
{
	const uint16_t ring = thread.ring = lent_to(port);
	for (unsigned i = 0; i < count; i++)
		note_of(mbufs[i])->ring = ring;
}

void scrub_lend_end(void)
{
	thread.ring = 0;
}

// ---- buffers that rest ----

bool scrub_finish(struct rte_mbuf *mbuf)
{
	if (note_of(mbuf)->period == CLEAN)
		return false;
	buffer_wipe(mbuf);
	note_of(mbuf)->period = CLEAN;
	return true;
}

// A NIC writes a packet from its start, and this goes the other way. So if both meet, the packet
// also loses its headers, and is dropped.
static void wipe_backwards(struct rte_mbuf *mbuf)
{
	for (size_t end = mbuf->buf_len; end > 0;) {
		const size_t first = (end - 1) / LINE * LINE;
		memset(RTE_PTR_ADD(mbuf->buf_addr, first), 0, end - first);
		atomic_thread_fence(memory_order_release);
		end = first;
	}
	memset(rte_mbuf_to_priv(mbuf), 0, mbuf->priv_size);
}

// Only the worker's own calls of the driver take a buffer out of its ring. So no other thread has a
// buffer that this function writes to.
static bool sweep_buffer(struct rte_mbuf *mbuf, struct scrub_sweep *sweep)
{
	struct note *note = note_of(mbuf);
	const uint16_t ring = __atomic_load_n(&note->ring, __ATOMIC_RELAXED);
	const unsigned ports = ring & RING_RECEIVES ? sweep->receive_ports : sweep->transmit_ports;
	const unsigned port = 1u << (ring >> RING_PORT_SHIFT & RING_PORT);
	if ((ring & RING_WORKER) != 1 + sweep->worker || !(ports & port))
		return false;
	if (!(ring & RING_MET)) {
		note->ring = ring | RING_MET;
		return false;
	}
	if (ring & RING_RECEIVES && !(sweep->zero_copy_ports & port)) {
		ring_wipe_buffer(&sweep->wipe, mbuf);
		sweep->wiped_ports |= port;
	} else {
		wipe_backwards(mbuf);
	}
	note->ring = without_sweep(ring);
	return true;
}

unsigned scrub_sweep(
	struct rte_mempool *pool, struct scrub_sweep *sweep, unsigned looks, unsigned most)
{
	struct rte_mbuf *const *buffers = scrub_of(pool)->buffers;
	unsigned wiped = 0;
	if ((sweep->transmit_ports | sweep->receive_ports) == 0) {
		sweep->left -= RTE_MIN(sweep->left, looks);
		return 0;
	}
	for (; sweep->left > 0 && looks > 0 && wiped < most; looks--) {
		if (!ring_wipe_has_room(&sweep->wipe, buffers[0]))
			break;
		const uint32_t at = --sweep->left;
		if (at >= SWEEP_AHEAD)
			rte_prefetch1(note_of(buffers[at - SWEEP_AHEAD]));
		wiped += sweep_buffer(buffers[at], sweep);
	}
	return wiped;
}

// ---- the pool's ops ----

static int open_pool(struct rte_mempool *pool)
{
	(void)pool;
	return 0;
}

static void close_pool(struct rte_mempool *pool)
{
	rte_mempool_free(scrub_of(pool)->store);
	free(scrub_of(pool));
}

// Only a worker empties its cache from time to time, so other threads use none.
static struct rte_mempool_cache *cache_of(struct rte_mempool *store)
{
	return thread.period == NO_WORKER ? NULL : rte_mempool_default_cache(store, rte_lcore_id());
}

static int put(struct rte_mempool *pool, void *const *mbufs, unsigned count)
{
	struct rte_mempool *store = scrub_of(pool)->store;
	struct rte_mempool_cache *cache = cache_of(store);
	fetch_notes((struct rte_mbuf *const *)mbufs, count);
	for (unsigned i = 0; i < count; i++)
		note_of(mbufs[i])->ring = 0;
	for (unsigned i = 0; cache == NULL && i < count; i++)
		scrub_finish(mbufs[i]);
	rte_mempool_generic_put(store, mbufs, count, cache);
	return 0;
}

static int take(struct rte_mempool *pool, void **mbufs, unsigned count)
{
	struct rte_mempool *store = scrub_of(pool)->store;
	const int result = rte_mempool_generic_get(store, mbufs, count, cache_of(store));
	if (result != 0)
		return result;
	const struct note clean = {.period = thread.period, .ring = without_sweep(thread.ring)},
			  dirty = {.period = thread.period, .ring = thread.ring};
	const uint16_t spared = thread.spared;
	for (unsigned i = 0; i < count; i++) {
		struct note *note = note_of(mbufs[i]);
		if (spared != CLEAN && note->period == spared) {
			*note = dirty;
		} else {
			scrub_finish(mbufs[i]);
			*note = clean;
		}
	}
	return 0;
}

static unsigned count_free(const struct rte_mempool *pool)
{
	return rte_mempool_avail_count(scrub_of(pool)->store);
}

// ---- buffers that a driver has lost ----

void scrub_reclaim(struct rte_mempool *pool, unsigned port)
{
	const struct scrub *scrub = scrub_of(pool);
	for (unsigned i = 0; i < scrub->count; i++) {
		struct rte_mbuf *mbuf = scrub->buffers[i];
		const uint16_t ring = __atomic_load_n(&note_of(mbuf)->ring, __ATOMIC_RELAXED);
		if ((ring & lent_to(RING_PORT)) != lent_to(port))
			continue;
		rte_pktmbuf_reset(mbuf);
		rte_mbuf_refcnt_set(mbuf, 1);
		put(pool, (void **)&mbuf, 1);
	}
}

// ---- from pool to pool ----

// Copies the packet as it came and as it is now, because a later stage may read either.
static void copy_buffer(struct rte_mbuf *to, struct rte_mbuf *from)
{
	const struct note *came = note_of(from);
	struct note note = {
		.first = from->data_off, .end = (uint16_t)(from->data_off + from->data_len)};
	if (came->end != 0) {
		note.first = (uint16_t)RTE_MIN(note.first, came->first);
		note.end = (uint16_t)RTE_MAX(note.end, came->end);
	}
	memcpy(RTE_PTR_ADD(to->buf_addr, note.first), RTE_PTR_ADD(from->buf_addr, note.first),
		(size_t)note.end - note.first);
	memcpy(rte_mbuf_to_priv(to), rte_mbuf_to_priv(from), from->priv_size);
	to->data_off = from->data_off;
	to->data_len = from->data_len;
	to->pkt_len = from->pkt_len;
	to->port = from->port;
	to->ol_flags = from->ol_flags;
	to->hash = from->hash;
	note_of(to)->first = note.first;
	note_of(to)->end = note.end;
}

// Frees buffers of one pool past this lcore's cache, from which it would never take them.
static void send_home(struct rte_mbuf **mbufs, unsigned count)
{
	if (count > 0)
		rte_mempool_generic_put(
			scrub_of(mbufs[0]->pool)->store, (void **)mbufs, count, NULL);
}

unsigned scrub_move(struct rte_mempool *pool, struct rte_mbuf **mbufs, unsigned count)
{
	struct rte_mbuf *originals[SCRUB_MOVE_MAX];
	unsigned kept = 0, moved = 0;
	for (unsigned i = 0; i < count; i++) {
		struct rte_mbuf *mbuf = mbufs[i];
		if (mbuf->pool == pool || !scrub_is_attached(mbuf->pool) || mbuf->next) {
			mbufs[kept++] = mbuf;
			continue;
		}
		struct rte_mbuf *copy = rte_pktmbuf_alloc(pool);
		if (copy) {
			copy_buffer(copy, mbuf);
			mbufs[kept++] = copy;
		}
		if (moved > 0 && originals[0]->pool != mbuf->pool) {
			send_home(originals, moved);
			moved = 0;
		}
		originals[moved++] = mbuf;
	}
	send_home(originals, moved);
	return kept;
}

// ---- where buffers lie ----

static size_t size_of(const struct rte_mempool *pool)
{
	return (size_t)pool->header_size + pool->elt_size + pool->trailer_size;
}

// Computes the distance of buffers. An odd number of lines spreads them over the sets of a cache.
static size_t stride_of(const struct rte_mempool *pool)
{
	return scrub_of(pool)->paged ? PAGE : size_of(pool) | LINE;
}

// Tells if a NIC uses the buffers by their addresses, so that none may cross a hugepage. DPDK's own
// pools keep that rule. QEMU's vmxnet3 drops a frame that lies in two hugepages.
static bool keeps_to_hugepages(const struct rte_mempool *pool)
{
	return !(pool->flags & RTE_MEMPOOL_F_NO_IOVA_CONTIG) && !scrub_of(pool)->paged;
}

static ssize_t measure(const struct rte_mempool *pool, uint32_t count, uint32_t page_shift,
	size_t *least, size_t *alignment)
{
	(void)page_shift;
	*least = stride_of(pool);
	*alignment = PAGE;
	const size_t gaps = keeps_to_hugepages(pool) ? count / (HUGEPAGE / stride_of(pool)) + 1 : 0;
	return (ssize_t)((count + gaps) * stride_of(pool));
}

static int place(struct rte_mempool *pool, unsigned most, void *memory, rte_iova_t iova,
	size_t length, rte_mempool_populate_obj_cb_t *tell, void *context)
{
	const size_t stride = stride_of(pool);
	// Buffers in pages begin at different lines of theirs, again for the sets of a cache.
	const size_t colours = scrub_of(pool)->paged ? (PAGE - size_of(pool)) / LINE + 1 : 1;
	size_t at = (size_t)((uint8_t *)RTE_PTR_ALIGN_CEIL(memory, PAGE) - (uint8_t *)memory);
	unsigned count = 0;
	for (; count < most; count++, at += stride) {
		const size_t left = HUGEPAGE - ((uintptr_t)memory + at) % HUGEPAGE;
		if (left < stride && keeps_to_hugepages(pool))
			at += left;
		if (at + stride > length)
			break;
		const size_t offset = at + count % colours * LINE + pool->header_size;
		void *mbuf = (uint8_t *)memory + offset;
		// An earlier pool may have had this memory.
		memset(mbuf, 0, pool->elt_size);
		tell(pool, context, mbuf, iova == RTE_BAD_IOVA ? iova : iova + offset);
		scrub_of(pool)->buffers[scrub_of(pool)->count++] = mbuf;
		rte_mempool_generic_put(scrub_of(pool)->store, &mbuf, 1, NULL);
	}
	return (int)count;
}

// DPDK has room for 16 kinds of pools, and its plug-ins take nearly all of it. So this one is
// first.
RTE_INIT(register_ops)
{
	static const struct rte_mempool_ops ops = {.name = "scrub",
		.alloc = open_pool,
		.free = close_pool,
		.enqueue = put,
		.dequeue = take,
		.get_count = count_free,
		.calc_mem_size = measure,
		.populate = place};
	ops_index = rte_mempool_register_ops(&ops);
}

// ---- set-up ----

int scrub_attach(struct rte_mempool *pool, struct rte_mempool *store, bool paged)
{
	static const struct rte_mbuf_dynfield field = {
		.name = "scrub_note", .size = sizeof(struct note), .align = alignof(struct note)};
	if (paged && size_of(pool) > PAGE)
		return -EMSGSIZE;
	int offset = rte_mbuf_dynfield_register(&field);
	if (offset < 0)
		return -rte_errno;
	note_offset = offset;
	struct scrub *scrub = malloc(sizeof(*scrub) + pool->size * sizeof(void *));
	if (scrub == NULL)
		return -ENOMEM;
	*scrub = (struct scrub){.store = store, .paged = paged};
	// DPDK makes the ring of a pool when the pool gets memory, and the store gets none.
	int result = rte_mempool_get_ops(store->ops_index)->alloc(store);
	if (result == 0)
		result = rte_mempool_set_ops_byname(pool, "scrub", scrub);
	if (result != 0)
		free(scrub);
	return result;
}

bool scrub_is_attached(const struct rte_mempool *pool)
{
	return pool->ops_index == ops_index && pool->pool_config != NULL;
}

bool scrub_is_paged(const struct rte_mempool *pool)
{
	return scrub_is_attached(pool) && scrub_of(pool)->paged;
}

struct rte_mempool *scrub_store(struct rte_mempool *pool)
{
	return scrub_is_attached(pool) ? scrub_of(pool)->store : pool;
}
