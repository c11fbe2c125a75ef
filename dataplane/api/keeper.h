// SPDX-License-Identifier: BSD-3-Clause
// The messages of <run>/ledger.sock (SOCK_SEQPACKET). The control plane listens there as the
// keeper: it holds the descriptor of the ledger (table/ledger.h) from one dataplane to the next.
//
//     dataplane                                       control plane
//         |<-- KEEPER_OFFER, the old ledger or none --------|
//         |    replays it, if it is starting                |
//         |--- KEEPER_DEPOSIT, its own descriptors -------->| wipes the old ledger
//         |--- KEEPER_RESTARTS or KEEPER_STOPS ------------>|
//
// Only the end of the dataplane's process closes its connection. So the keeper never wipes the
// ledger of a dataplane that merely hangs. Without the last message, the end is a crash.
#pragma once

#include <assert.h>
#include <stdint.h>

#define KEEPER_SOCKET "ledger.sock"

enum {
	KEEPER_GAP_MS = 30000, // without a dataplane, then all calls end (RFC 7675 5.1)
	// Of a deposit: the ledger, then those that keep the kernel silent (ebpf/door.h).
	KEEPER_DESCRIPTORS_MAX = 8,
};

enum keeper_kind { KEEPER_OFFER = 1, KEEPER_DEPOSIT, KEEPER_RESTARTS, KEEPER_STOPS };

// The result of a replay.
struct keeper_counts {
	uint64_t allocations, permissions, channels;
	uint64_t skipped; // records that were damaged or no longer fit
};

struct keeper_message {
	uint32_t kind;     // enum keeper_kind; the other members belong to a deposit
	uint32_t replayed; // 1: the dataplane got a readable ledger at its start
	uint64_t instance; // as in struct api_hello_answer
	struct keeper_counts restored;
};
static_assert(sizeof(struct keeper_message) == 48, "crosses a process boundary");
