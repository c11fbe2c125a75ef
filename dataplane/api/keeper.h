// SPDX-License-Identifier: BSD-3-Clause
// The messages of <run>/ledger.sock (SOCK_SEQPACKET), by which calls survive a restart of the
// dataplane. The ledger is a copy of the live TURN mappings in shared memory (table/ledger.h). The
// control plane listens on the socket as the "keeper": it holds the ledger's descriptor from one
// dataplane to the next.
//
//     dataplane                                       control plane
//         |<-- KEEPER_OFFER, the old ledger or none --------|
//         |    replays it, if it is starting                |
//         |--- KEEPER_DEPOSIT, its own ledger ------------->| closes the old descriptors
//         |--- KEEPER_COPIES, sockets and TAPs ------------>| at each change (port/lasting.h)
//         |--- KEEPER_RESTARTS or KEEPER_STOPS ------------>|
//
// The dataplane keeps its connection until its workers have stopped. So the keeper never wipes the
// ledger of a dataplane that merely hangs. If the connection closes without the last message, the
// keeper assumes a crash. Before it opens its ports, a dataplane makes a short connection without a
// deposit, to see the offer.
#pragma once

#include <assert.h>
#include <stdint.h>

#define KEEPER_SOCKET "ledger.sock"

enum {
	KEEPER_GAP_MS = 30000, // Calls end if no dataplane runs for this long (RFC 7675 5.1).
	// The most groups of 64 descriptors. That is more than one socket for each UDP port of 16
	// addresses.
	KEEPER_GROUPS = 32768,
};

enum keeper_kind {
	KEEPER_OFFER = 1,
	KEEPER_DEPOSIT,
	KEEPER_RESTARTS,
	KEEPER_STOPS,
	KEEPER_COPIES,
	// The dataplane exits with an error. The keeper must close its copies of the TAPs, because
	// a NIC that returns to the kernel may need a TAP's name.
	KEEPER_FAILS,
};

// Tells the keeper which descriptors have changed in one group of 64. Bit n of each mask stands for
// the dataplane's descriptor 64 * group + n.
struct keeper_copies {
	uint64_t group;
	uint64_t changed;  // descriptors whose old copies the keeper must close
	uint64_t attached; // the changed descriptors that the message carries, in bit order
};

// What a new dataplane has restored from the previous dataplane's ledger.
struct keeper_counts {
	uint64_t allocations, permissions, channels;
	uint64_t skipped; // ledger records that were damaged or no longer fit
};

struct keeper_message {
	uint32_t kind;     // enum keeper_kind
	uint32_t replayed; // 1: the dataplane got a readable ledger at its start
	uint64_t instance; // identifies this run of the dataplane, as in struct api_hello_answer
	union {
		// Only KEEPER_DEPOSIT sets this member, `replayed` and `instance`.
		struct keeper_counts restored;
		struct keeper_copies copies; // the payload of KEEPER_COPIES
	};
};
static_assert(sizeof(struct keeper_message) == 48, "crosses a process boundary");
