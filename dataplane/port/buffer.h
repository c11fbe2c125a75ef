// SPDX-License-Identifier: BSD-3-Clause
// Wipes a packet buffer. Any thread that owns the buffer may call this.
#pragma once

struct rte_mbuf;

// Zeroes the buffer's data room and private area.
void buffer_wipe(struct rte_mbuf *mbuf);
