// SPDX-License-Identifier: BSD-3-Clause
// Keeps a TURN call by UDP alive when the router moves its flow to another machine of the site.
// That machine forwards the client's packets to the one with the allocation, which answers the
// client directly. controlplane/site/README.md has the design. Any worker.
#pragma once

#include "dataplane/stage/pass.h"

// Takes a client's packet for which this machine has no allocation, and forwards or drops it.
// Returns false if the packet is still the caller's: it did not come by UDP from outside to a
// shared address, there is no other machine, or it is an Allocate request for this machine.
[[nodiscard]] bool site_forward(struct pass *pass, unsigned at, const struct client_key *client);

// Takes the datagrams of pass->site. Puts the clients' frames that this worker has to process into
// `frames`, as if another worker had handed them over. Returns their number.
[[nodiscard]] unsigned site_receive(struct pass *pass, struct rte_mbuf *frames[static BURST_MAX]);
