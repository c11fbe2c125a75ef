// SPDX-License-Identifier: BSD-3-Clause
// Controls whether this machine announces the relay's anycast addresses ("entrances"), which
// several machines share.
//
// The addresses are on one end of a veth pair. A routing daemon announces them only while that end
// has a carrier. This module switches the carrier by setting the other end up or down.
//
// The module also tells the routing daemon the machine's rank: the preference of its routes, where
// 0 is the best.
//
// All addresses expire unless they are renewed. So the announcement outlasts a restart of the
// control plane, and the kernel ends it if no control plane comes back.
//
// Each function blocks on a netlink request. Changes need CAP_NET_ADMIN.
#pragma once

#include "lib/net/address.h"

#define ENTRANCE_LINK   "entrance0"
#define ENTRANCE_SWITCH "entrance0-peer"

enum { ENTRANCE_RANKS = 4 };

// What the routing daemon sees.
struct entrance_state {
	bool announced; // ENTRANCE_LINK has a carrier
	bool ranked;    // the interface of `rank` has the addresses
	unsigned rank;
};

// Returns what an earlier control plane has left in force. Returns all zeros if its addresses have
// expired, or if they differ from `addresses`.
struct entrance_state entrance_read_state(const struct net_address *addresses, unsigned count);

// Creates the veth pair, and puts the anycast `addresses` on its end ENTRANCE_LINK. The carrier
// starts off. Replaces an earlier pair. Returns 0 or a negative errno.
int entrance_make(const struct net_address *addresses, unsigned count);
// Starts or stops the announcement of the anycast addresses, by turning their interface's carrier
// on or off. Returns 0 or a negative errno, which is -ENODEV if the veth pair does not exist.
int entrance_switch(bool on);
// Returns 1 if the interface with the anycast addresses has a carrier, 0 if it has none, or a
// negative errno.
int entrance_carrier(void);
// Renews the anycast `addresses` on the veth interface. Adds an address again if it or its local
// route is missing. Returns how many addresses were restored, or a negative errno.
int entrance_renew(const struct net_address *addresses, unsigned count);
// Lets the anycast `addresses` expire as soon as a rank does. Returns 0 or a negative errno.
int entrance_expire_soon(const struct net_address *addresses, unsigned count);

// Tells the routing daemon BIRD this machine's rank. Returns 0 or a negative errno.
//
// BIRD learns the rank from the name of a marker interface, entrance-rank<rank>. This function
// creates that interface as a veth pair with `addresses`, and deletes the markers of other ranks. A
// marker never has a carrier, so other routing daemons ignore it.
int entrance_make_rank(unsigned rank, const struct net_address *addresses, unsigned count);
// Keeps this machine's rank in force for a few more seconds. A rank expires unless it is renewed,
// so it ends if the control plane hangs. Returns 0 or a negative errno, which is -ENODEV if the
// interface entrance-rank<rank> is gone.
int entrance_renew_rank(unsigned rank, const struct net_address *addresses, unsigned count);
// Withdraws every rank except `kept`, by deleting the interfaces entrance-rank<rank> that signal
// them to the routing daemon. Pass ENTRANCE_RANKS to withdraw all. Returns how many ranks it
// withdrew, or a negative errno.
int entrance_drop_ranks(unsigned kept);
