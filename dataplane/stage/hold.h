// SPDX-License-Identifier: BSD-3-Clause
// Holding a packet until its neighbour's MAC is known, or its permission or channel installed
// (table/held.h).
//
// The neighbour is asked for in any case (table/asked.h). When all places are taken, a gateway gets
// the place of a neighbour, and a neighbour that is asked for the first time gets the place of one
// that has not answered. So a client that sends to addresses that nobody has holds up nobody else.
// Browsers send the first check of a candidate pair right behind the CreatePermission for it, which
// takes its way through the control plane. Others do not wait for the answer to a ChannelBind. So a
// Send indication without a permission, or ChannelData without a channel, is held for a moment if
// its client has just asked for one, and has no answer yet.
// Owner worker.
#pragma once

#include <stdint.h>

struct allocation;
struct api_neighbour_wanted;
struct api_packet_send;
struct pass;
struct rte_mbuf;
struct worker;

// Asks for the neighbour, and takes the packet (NULL: only asks), or drops it when there is no
// room.
void held_add(struct worker *worker, const struct api_neighbour_wanted *wanted,
	struct rte_mbuf *mbuf, uint64_t now);

// The client of the allocation asks for permissions or a channel.
void held_asks(const struct pass *pass, unsigned at, uint32_t slot);
// An answer goes to a client. If it is one to such a request, nothing is held for that any more.
void held_answered(
	struct worker *worker, const struct api_packet_send *send, const uint8_t *payload);
// Takes what the client of the allocation has sent. False: it has not just asked, or there is no
// room.
bool held_send(struct pass *pass, unsigned at, uint32_t slot);
