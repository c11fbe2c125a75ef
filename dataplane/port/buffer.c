// SPDX-License-Identifier: BSD-3-Clause
// See buffer.h.
#include "dataplane/port/buffer.h"

#include <rte_mbuf.h>

#include <string.h>

void buffer_wipe(struct rte_mbuf *mbuf)
{
	memset(rte_mbuf_to_priv(mbuf), 0, rte_pktmbuf_priv_size(mbuf->pool));
	memset(mbuf->buf_addr, 0, mbuf->buf_len);
}
