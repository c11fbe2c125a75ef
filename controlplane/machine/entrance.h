// SPDX-License-Identifier: BSD-3-Clause
// Manages the interface that holds the anycast addresses (entrances) of a site. A site is several
// machines that act as one relay. The interface is one end of a veth pair, so it has a carrier
// while the other end is up. A routing daemon announces the addresses only while the interface has
// a carrier. Each function asks the kernel by netlink and waits for the answer. Changes need
// CAP_NET_ADMIN.
//
// A second veth pair, entrance-rankN, has the same addresses. Its name tells the routing daemon
// BIRD this machine's rank N. The rank sets the preference of the machine's routes, and 0 is the
// best. This pair never has a carrier, so a routing daemon that knows no ranks ignores it. The
// pair's addresses expire unless they are renewed, so a machine whose control plane hangs loses its
// rank.
#pragma once

#include "lib/net/address.h"

#include <stdbool.h>

#define ENTRANCE_LINK   "entrance0"
#define ENTRANCE_SWITCH "entrance0-peer"

enum { ENTRANCE_RANKS = 4 };

// Creates the veth pair of ENTRANCE_LINK with these addresses and without a carrier. Replaces an
// earlier pair. Returns 0 or a negative errno.
int entrance_make(const struct net_address *addresses, unsigned count);
// Turns the carrier of ENTRANCE_LINK on or off. Returns 0 or a negative errno, which is -ENODEV if
// the veth pair does not exist.
int entrance_switch(bool on);
// Returns 1 if ENTRANCE_LINK has a carrier, 0 if it has none, or a negative errno.
int entrance_carrier(void);
// Adds each of `addresses` to ENTRANCE_LINK again if the address or its local route is missing.
// Returns how many addresses were restored, or a negative errno.
int entrance_restore(const struct net_address *addresses, unsigned count);

// Creates the veth pair entrance-rankN, whose name tells BIRD this machine's routing preference N.
// Then deletes the pairs of the other ranks. Returns 0 or a negative errno.
int entrance_make_rank(unsigned rank, const struct net_address *addresses, unsigned count);
// Extends the lifetime of the addresses on the veth pair entrance-rankN by a few seconds. Returns 0
// or a negative errno, which is -ENODEV if the pair is gone.
int entrance_renew_rank(unsigned rank, const struct net_address *addresses, unsigned count);
// Deletes each veth pair entrance-rankN except that of the rank `kept`. Pass ENTRANCE_RANKS to
// delete all. Returns how many it deleted, or a negative errno.
int entrance_drop_ranks(unsigned kept);
