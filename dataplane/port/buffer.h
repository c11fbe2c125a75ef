// SPDX-License-Identifier: BSD-3-Clause
// Wipes a packet buffer. Any thread that owns the buffer may call this.
#pragma once

struct rte_mbuf;

// Zeroes the buffer's data room and private area.
void buffer_wipe(struct rte_mbuf *mbuf);
// Zeroes only the current packet and the private area. If the packet was trimmed, the removed bytes
// remain, so use buffer_wipe then.
void buffer_wipe_data(struct rte_mbuf *mbuf);
