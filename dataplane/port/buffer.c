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

void buffer_mark_clean(struct rte_mbuf *mbuf)
{
	mbuf->data_off = UINT16_MAX;
}

bool buffer_finish(struct rte_mbuf *mbuf)
{
	if (mbuf->data_off == UINT16_MAX)
		return false;
	buffer_wipe(mbuf);
	buffer_mark_clean(mbuf);
	return true;
}
