// SPDX-License-Identifier: BSD-3-Clause
// Makes the ports that are members of a bond follow the kernel's bonding driver. The kernel keeps
// LACP and the link monitor. A port sends only while its bond would send by it.
//
// The XDP program of any other member leaves all frames to the kernel, and the bond decides. If it
// accepts them, they reach the relay by the kernel's door. So nothing is lost while a member
// returns, and answers that go back by their request's port (stage/answer.h) avoid such a member.
//
// The kernel sends no event when LACP enables or disables a member, so this file polls. It also
// looks at once when the control plane reports a changed link. Without a bond, it looks only then.
//
// Main lcore.
#pragma once

#include "dataplane/table/limits.h"

#include <stdint.h>

struct dataplane;

enum { BONDS_LOOK_MS = 100 }; // an idle main lcore sleeps longer: STALL_LOOK_MS

enum bonds_role { BONDS_ALONE, BONDS_SENDS, BONDS_WAITS };

// Starts zeroed.
struct bonds {
	uint64_t looked_ms;               // 0: never
	uint32_t link_changes;            // of the next hops, at the last look
	bool polls;                       // a port is or was a member, or a query has failed
	enum bonds_role roles[PORTS_MAX]; // as last logged
};

// Looks at the ports' interfaces if that is due. now_ms: dataplane_now_ms clock.
void bonds_tick(struct bonds *bonds, struct dataplane *dataplane, uint64_t now_ms);
