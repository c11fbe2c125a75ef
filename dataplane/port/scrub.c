// SPDX-License-Identifier: BSD-3-Clause
// See scrub.h.
#include "dataplane/port/scrub.h"

#include "dataplane/port/buffer.h"

#include <rte_errno.h>
#include <rte_mbuf.h>
#include <rte_mbuf_dyn.h>
#include <rte_mempool.h>
#include <rte_prefetch.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
	LINE = RTE_CACHE_LINE_SIZE,
	PAGE = 4096,
	HUGEPAGE = 2 << 20,
	SENT_BATCH = 256,
	FIRST_LINES = 10
};

struct scrub {
	struct rte_mempool *store;
	bool paged;
};

// All zero while the buffer is free, except for `wiped`.
struct note {
	uint16_t first, end; // of the packet as it was received, in bytes from buf_addr; or 0
	// The port in the high byte, and 1 + the worker that has given it to that NIC; or 0.
	uint16_t sender;
	bool wiped; // scrub_finish has zeroed the whole buffer, and it was not used since
};

static int note_offset, ops_index;

static struct note *note_of(struct rte_mbuf *mbuf)
{
	return RTE_MBUF_DYNFIELD(mbuf, (size_t)note_offset, struct note *);
}

void scrub_note(struct rte_mbuf **mbufs, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		const uint8_t *packet = rte_pktmbuf_mtod(mbufs[i], const uint8_t *);
		*note_of(mbufs[i]) = (struct note){.first = mbufs[i]->data_off,
			.end = (uint16_t)(mbufs[i]->data_off + mbufs[i]->data_len)};
		// scrub_buffer needs these lines, and nothing else brings them into the cache.
		// Drivers free buffers one by one, so it cannot prefetch them for a burst itself.
		rte_prefetch1(packet - LINE);
		rte_prefetch1(packet + mbufs[i]->data_len + LINE - 1);
		rte_prefetch1(rte_mbuf_to_priv(mbufs[i]));
	}
}

void scrub_note_sent(struct rte_mbuf **mbufs, unsigned count, unsigned worker, unsigned port)
{
	for (unsigned i = 0; i < count; i++)
		note_of(mbufs[i])->sender = (uint16_t)(port << 8 | (1 + worker));
}

// On a port that the worker serves, only its own calls of the driver free such a buffer. So no
// other thread has it.
const void *scrub_sent(struct rte_mempool *pool, const void *from, unsigned worker, unsigned ports)
{
	const struct rte_mempool_objhdr *header = from ? from : STAILQ_FIRST(&pool->elt_list);
	for (unsigned i = 0; header && i < SENT_BATCH; i++, header = STAILQ_NEXT(header, next)) {
		struct rte_mbuf *mbuf = RTE_PTR_ADD(header, sizeof(*header));
		const unsigned sender = __atomic_load_n(&note_of(mbuf)->sender, __ATOMIC_RELAXED);
		if ((sender & 0xFF) == 1 + worker && ports >> (sender >> 8) & 1) {
			buffer_wipe(mbuf);
			note_of(mbuf)->sender = 0;
		}
	}
	return header;
}

// ---- one buffer ----

static bool is_clean(const uint8_t *line)
{
	uint64_t words[LINE / 8], any = 0;
	memcpy(words, line, LINE);
	for (unsigned i = 0; i < LINE / 8; i++)
		any |= words[i];
	return any == 0;
}

// Zeroes the lines of the packet as it came and as it is now. Goes on to both sides as far as
// anything is written: a stage may have put a header on and taken it off again.
static void scrub_buffer(struct rte_mbuf *mbuf)
{
	struct note *note = note_of(mbuf);
	if (note->end == 0) {
		buffer_wipe(mbuf);
		*note = (struct note){0};
		return;
	}
	uint8_t *room = mbuf->buf_addr;
	unsigned first = (unsigned)RTE_MIN(note->first, mbuf->data_off) / LINE * LINE;
	unsigned end = RTE_MAX((unsigned)note->end, (unsigned)mbuf->data_off + mbuf->data_len);
	end = RTE_MIN((end + LINE - 1) / LINE * LINE, (unsigned)mbuf->buf_len);
	while (first > 0 && !is_clean(room + first - LINE))
		first -= LINE;
	while (end < mbuf->buf_len && !is_clean(room + end))
		end += LINE;
	memset(room + first, 0, end - first);
	memset(rte_mbuf_to_priv(mbuf), 0, mbuf->priv_size);
	*note = (struct note){0};
}

bool scrub_finish(struct rte_mbuf *mbuf)
{
	if (note_of(mbuf)->wiped)
		return false;
	buffer_wipe(mbuf);
	note_of(mbuf)->wiped = true;
	return true;
}

// ---- the pool's ops ----

static struct scrub *scrub_of(const struct rte_mempool *pool)
{
	return pool->pool_config;
}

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

static int put(struct rte_mempool *pool, void *const *mbufs, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		scrub_buffer(mbufs[i]);
	rte_mempool_put_bulk(scrub_of(pool)->store, mbufs, count);
	return 0;
}

// Prefetches the buffer that this lcore takes next: its header, and the room of a small packet.
// The store's ring gives out the buffers that have been free for the longest time.
static void prefetch_next(struct rte_mempool *store)
{
	const struct rte_mempool_cache *cache = rte_mempool_default_cache(store, rte_lcore_id());
	if (cache == NULL || cache->len == 0)
		return;
	for (size_t i = 0; i < FIRST_LINES; i++)
		rte_prefetch1((const uint8_t *)cache->objs[cache->len - 1] + i * LINE);
}

static int take(struct rte_mempool *pool, void **mbufs, unsigned count)
{
	const int result = rte_mempool_get_bulk(scrub_of(pool)->store, mbufs, count);
	// Drivers take buffers in bulk, and do not write packets into them.
	if (count == 1)
		prefetch_next(scrub_of(pool)->store);
	return result;
}

static unsigned count_free(const struct rte_mempool *pool)
{
	return rte_mempool_avail_count(scrub_of(pool)->store);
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
	*note_of(to) = note;
}

// Frees scrubbed buffers of one pool past this lcore's cache, from which it would never take them.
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
		scrub_buffer(mbuf);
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
		.name = "scrub_note", .size = sizeof(struct note), .align = _Alignof(struct note)};
	if (paged && size_of(pool) > PAGE)
		return -EMSGSIZE;
	int offset = rte_mbuf_dynfield_register(&field);
	if (offset < 0)
		return -rte_errno;
	note_offset = offset;
	struct scrub *scrub = malloc(sizeof(*scrub));
	if (scrub == NULL)
		return -ENOMEM;
	*scrub = (struct scrub){store, paged};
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
