// SPDX-License-Identifier: BSD-3-Clause
// The protocol that lets calls survive a restart of the dataplane. The dataplane keeps a copy of
// its TURN allocations, permissions and channels in shared memory, called the ledger
// (table/ledger.h). The control plane acts as the "keeper": it holds the ledger's file descriptor,
// and passes it to the next dataplane.
//
// The keeper listens on <run>/ledger.sock (SOCK_SEQPACKET). After the dataplane connects:
//
//   1. The keeper sends KEEPER_OFFER, with the previous ledger if it has one. A starting
//      dataplane restores its tables from that ledger.
//   2. The dataplane sends its own ledger in KEEPER_DEPOSIT. The keeper closes the old
//      descriptors.
//   3. The dataplane sends KEEPER_COPIES whenever its sockets or TAP devices change. The keeper
//      holds copies of their descriptors, so that they stay open, too (port/lasting.h).
//   4. The dataplane sends KEEPER_RESTARTS or KEEPER_STOPS before it exits. If the connection
//      closes without either message, the keeper assumes a crash.
//
// The dataplane stays connected until its workers have stopped, so the keeper never wipes the
// ledger of a dataplane that merely hangs. A starting dataplane also connects once before it opens
// its ports, only to read KEEPER_OFFER.
#pragma once

#include <assert.h>
#include <stdint.h>

#define KEEPER_SOCKET "ledger.sock"

enum {
	KEEPER_GAP_MS = 30000, // Calls end if no dataplane runs for this long (RFC 7675 5.1).
	// The keeper can hold copies of KEEPER_GROUPS * 64 file descriptors. That is enough for a
	// socket on each UDP port of 16 addresses. keeper_copies.group is below this limit.
	KEEPER_GROUPS = 32768,
};

enum keeper_kind {
	KEEPER_OFFER = 1,
	KEEPER_DEPOSIT,
	KEEPER_RESTARTS,
	KEEPER_STOPS,
	KEEPER_COPIES,
	// The dataplane exits with an error. The keeper must delete the TAP devices, by closing its
	// copies of their descriptors. This frees their interface names, which a NIC may need when
	// it returns to its kernel driver.
	KEEPER_FAILS,
};

// Updates the keeper's copies of the dataplane's file descriptors. One message covers 64
// descriptors: bit n of `changed` and `attached` stands for descriptor 64 * group + n.
struct keeper_copies {
	uint64_t group;
	uint64_t changed; // descriptors whose old copies the keeper must close
	// Descriptors whose new copies come with this message (SCM_RIGHTS), lowest bit first.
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
		// The payload of KEEPER_DEPOSIT. `replayed` and `instance` are also valid only in
		// KEEPER_DEPOSIT.
		struct keeper_counts restored;
		struct keeper_copies copies; // the payload of KEEPER_COPIES
	};
};
static_assert(sizeof(struct keeper_message) == 48, "crosses a process boundary");
