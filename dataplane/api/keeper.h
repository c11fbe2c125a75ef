// SPDX-License-Identifier: BSD-3-Clause
// The messages of <run>/ledger.sock (SOCK_SEQPACKET), by which calls survive a restart of the
// dataplane. The ledger is a copy of the live TURN allocations, permissions and channels in shared
// memory (table/ledger.h). The control plane listens on the socket as the "keeper": it holds the
// ledger's descriptor from one dataplane to the next.
//
//     dataplane                                       control plane
//         |<-- KEEPER_OFFER, the old ledger or none --------|
//         |    replays it, if it is starting                |
//         |--- KEEPER_DEPOSIT, its own ledger ------------->| closes the old descriptors
//         |--- KEEPER_COPIES, sockets and TAPs ------------>| at each change (port/lasting.h)
//         |--- KEEPER_RESTARTS or KEEPER_STOPS ------------>|
//
// The dataplane keeps its connection until its workers have stopped. So the keeper never wipes the
// ledger of a dataplane that merely hangs. If the connection closes without KEEPER_RESTARTS or
// KEEPER_STOPS, the keeper assumes a crash. Before a dataplane opens its ports, it connects briefly
// to read KEEPER_OFFER, and sends no KEEPER_DEPOSIT.
#pragma once

#include <assert.h>
#include <stdint.h>

#define KEEPER_SOCKET "ledger.sock"

enum {
	KEEPER_GAP_MS = 30000, // Calls end if no dataplane runs for this long (RFC 7675 5.1).
	// The limit on keeper_copies.group. Each group has 64 file descriptors. That is enough for
	// a socket on each UDP port of 16 addresses.
	KEEPER_GROUPS = 32768,
};

enum keeper_kind {
	KEEPER_OFFER = 1,
	KEEPER_DEPOSIT,
	KEEPER_RESTARTS,
	KEEPER_STOPS,
	KEEPER_COPIES,
	// The dataplane exits with an error. The keeper must close its copies of the TAP
	// descriptors, which deletes the TAPs. A NIC that returns to its kernel driver may need the
	// interface name that a TAP has.
	KEEPER_FAILS,
};

// Tells the keeper (the control plane) which file descriptors have changed, out of 64 consecutive
// descriptors. Bit n of each mask stands for the dataplane's descriptor 64 * group + n.
struct keeper_copies {
	uint64_t group;
	uint64_t changed; // descriptors whose old copies the keeper must close
	// The changed descriptors that are attached (SCM_RIGHTS), in the order of these bits.
	uint64_t attached;
};

// What a new dataplane has restored from the previous dataplane's ledger.
struct keeper_counts {
	uint64_t allocations, permissions, channels;
	// Ledger records that were not restored, because they were damaged or no longer fit.
	uint64_t skipped;
};

struct keeper_message {
	uint32_t kind;     // enum keeper_kind
	uint32_t replayed; // 1: the dataplane got a readable ledger at its start
	uint64_t instance; // identifies this run of the dataplane, as in struct api_hello_answer
	union {
		// The payload of KEEPER_DEPOSIT. Only that message sets `replayed` and `instance`,
		// too.
		struct keeper_counts restored;
		struct keeper_copies copies; // the payload of KEEPER_COPIES
	};
};
static_assert(sizeof(struct keeper_message) == 48, "crosses a process boundary");
