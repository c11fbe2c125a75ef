// SPDX-License-Identifier: BSD-3-Clause
// Makes entries of the flow cache (table/flow_cache.h). The general path calls these functions when
// it has found a packet's live mapping. They make the flow's entry from the tables, and relay the
// packet by it. So the first packet of a pair is not handed over, and no later one overtakes it.
//
// Each returns true if the packet is gone: relayed, or dropped by a bandwidth limit. Otherwise the
// packet is unchanged, and the caller relays it. Owner worker.
#pragma once

#include "dataplane/stage/pass.h"

// ChannelData from the session's client, or a datagram from its peer.
bool flow_learn_channel(struct pass *pass, unsigned at, struct session *session);
// A Send indication, whose FINGERPRINT has been verified.
bool flow_learn_send(struct pass *pass, unsigned at, uint32_t permission, uint16_t peer_port);
// A datagram from a peer without a channel.
bool flow_learn_unbound(struct pass *pass, unsigned at, uint32_t permission);
