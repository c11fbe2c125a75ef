// SPDX-License-Identifier: BSD-3-Clause
// See ring_wipe.h.
#include "dataplane/port/ring_wipe.h"

#include <rte_mbuf.h>

#include <sodium.h>

#include <assert.h>
#include <string.h>

// A NIC writes no packet to the headroom. virtio puts its own header there, and its driver reads
// that before a restore. A header of zeros is harmless, so the headroom gets no marks.
enum { WORD = sizeof(uint64_t), FIRST = RTE_PKTMBUF_HEADROOM };

static_assert(FIRST % WORD == 0, "the words are aligned");
static_assert((UINT16_MAX - FIRST) / WORD <= RING_WIPE_WORDS, "one buffer always fits");

static unsigned word_count(const struct rte_mbuf *mbuf)
{
	return ((unsigned)mbuf->buf_len - FIRST) / WORD;
}

bool ring_wipe_has_room(const struct ring_wipe *wipe, const struct rte_mbuf *mbuf)
{
	return wipe->count < RING_WIPE_BUFFERS && wipe->used + word_count(mbuf) <= RING_WIPE_WORDS;
}

void ring_wipe_buffer(struct ring_wipe *wipe, struct rte_mbuf *mbuf)
{
	uint64_t *words = RTE_PTR_ADD(mbuf->buf_addr, FIRST), *saved = wipe->saved + wipe->used;
	const unsigned count = word_count(mbuf);
	if (wipe->count == 0)
		randombytes_buf(&wipe->mark, sizeof(wipe->mark));
	wipe->buffers[wipe->count].mbuf = mbuf;
	wipe->buffers[wipe->count++].first = wipe->used;
	wipe->used += count;
	// An exchange waits for its cache line, so the misses would not overlap.
	for (unsigned i = 0; i < count; i += RTE_CACHE_LINE_SIZE / WORD)
		__builtin_prefetch(&words[i], 1);
	memset(words + count, 0, mbuf->buf_len % WORD);
	for (unsigned i = count; i-- > 0;)
		saved[i] = __atomic_exchange_n(&words[i], wipe->mark, __ATOMIC_SEQ_CST);
	memset(mbuf->buf_addr, 0, FIRST);
	memset(rte_mbuf_to_priv(mbuf), 0, mbuf->priv_size);
}

// A packet may have only one byte in its last word. If the NIC wrote that byte after the wipe, the
// word equals the mark in one of 256 cases. But the NIC writes forwards, and the wipe goes
// backwards. So the wipe has overwritten that word only if it has overwritten the one before.
static void restore(const struct ring_wipe *wipe, const uint64_t *saved, struct rte_mbuf *mbuf)
{
	uint64_t *words = RTE_PTR_ADD(mbuf->buf_addr, FIRST);
	const unsigned begin = RTE_MAX((unsigned)mbuf->data_off, (unsigned)FIRST) - FIRST;
	const unsigned end = RTE_MIN(begin + mbuf->data_len, word_count(mbuf) * WORD);
	bool overwritten = false;
	for (unsigned i = begin / WORD; i * WORD < end; i++) {
		overwritten = words[i] == wipe->mark && (overwritten || (i + 1) * WORD <= end);
		if (overwritten)
			words[i] = saved[i];
	}
}

void ring_wipe_restore(struct ring_wipe *wipe, struct rte_mbuf **mbufs, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		for (unsigned b = 0; b < wipe->count; b++)
			if (wipe->buffers[b].mbuf != NULL && wipe->buffers[b].mbuf == mbufs[i]) {
				restore(wipe, wipe->saved + wipe->buffers[b].first, mbufs[i]);
				wipe->buffers[b].mbuf = NULL;
			}
}

void ring_wipe_forget(struct ring_wipe *wipe)
{
	sodium_memzero(wipe->saved, (size_t)wipe->used * WORD);
	wipe->count = wipe->used = 0;
}
