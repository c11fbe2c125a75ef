// SPDX-License-Identifier: BSD-3-Clause
// A LAG is here the ports of one ConnectX that are members of one bond. A pci line for one of them
// stands for all. Linux usually merges them: only the first keeps an RDMA device, which then
// receives and sends for all. DPDK opens that one as a port on the bond. ../README.md has the
// drivers' facts. The threads of port.h call these functions.
#pragma once

#include "lib/config/config.h"
#include "lib/net/interface_verdict.h"

enum : unsigned { LAG_MEMBERS_MAX = 8 }; // the functions of a PCI slot

struct lag {
	unsigned count; // 0: the NIC is no ConnectX in a bond
	struct lag_member {
		char address[16];
		char interface[INTERFACE_NAME_SIZE];
	} members[LAG_MEMBERS_MAX];     // in the order of their functions
	char bond[INTERFACE_NAME_SIZE]; // if Linux has merged them; otherwise ""
};

// Reads the LAG of the NIC at a PCI address.
[[nodiscard]] struct lag lag_find(const char *address);
// Tells if a port that was chosen for this interface no longer fits its NIC, because Linux has
// merged or parted a LAG. Returns false while the NIC has no RDMA device, as during a reset.
[[nodiscard]] bool lag_has_changed(const char *address, const char *interface);
// Waits a few seconds at most for the RDMA device of a ConnectX. Linux needs a moment to replace
// it when a LAG changes, and a port that fails meanwhile would fall back for good.
void lag_await(const char *address);
// Gives a port to each member of the pci ports' LAGs, as far as there is room. If `may_merge`, a
// merged LAG has only the port of its first member afterwards.
void lag_arrange(struct config *config, bool may_merge);
