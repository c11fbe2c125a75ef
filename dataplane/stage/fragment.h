// SPDX-License-Identifier: BSD-3-Clause
// Cutting an IP packet for a small MTU (RFC 791 2.3, RFC 8200 4.5).
#pragma once

#include "dataplane/stage/worker.h"

#include <rte_mbuf.h>

#include <errno.h>
#include <stdint.h>

enum {
	FRAGMENTS_MAX = 64,
	FRAGMENT_FROM_SOCKET = 0xFFFE, // as an mbuf's port
};

// mbuf: one segment, data begins at an IPv4 header without options and without DF. mtu: bytes of IP
// packet. Writes up to FRAGMENTS_MAX new mbufs of `pool` with right headers and checksums, frees
// the packet, returns how many. On -EINVAL (MTU too small or too many fragments) and -ENOMEM the
// packet stays the caller's. Copies: a port of a virtual kind may not send chains.
int fragment_ipv4(
	struct rte_mbuf *mbuf, unsigned mtu, struct rte_mempool *pool, struct rte_mbuf **out);

// The same for an IPv6 packet whose UDP header follows at once. Fragments have 1,280 bytes at most,
// which every path takes (RFC 8656 13.2). identification: random.
int fragment_ipv6(struct rte_mbuf *mbuf, unsigned mtu, uint32_t identification,
	struct rte_mempool *pool, struct rte_mbuf **out);

// Tells if the packet came by a socket, or is a large one of a front. The kernel may have put it
// together, so it may be cut, also over IPv6.
static inline bool fragment_came_cut(const struct worker *worker, const struct rte_mbuf *mbuf)
{
	return mbuf->pool != worker->pool || mbuf->port == FRAGMENT_FROM_SOCKET;
}
