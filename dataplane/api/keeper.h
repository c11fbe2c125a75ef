// SPDX-License-Identifier: BSD-3-Clause
// The protocol that lets calls survive a restart of the dataplane. The dataplane keeps a copy of
// its TURN allocations, permissions and channels in shared memory, called the ledger
// (table/ledger.h). The control plane acts as the "keeper": it holds the ledger's file descriptor,
// and passes it to the next dataplane. It also holds the dataplane's sockets and TAP devices open.
//
// The keeper listens on <run>/ledger.sock (SOCK_SEQPACKET). The dataplane stays connected until its
// workers have stopped. So the keeper never wipes the ledger of a dataplane that merely hangs. If
// the connection closes without KEEPER_RESTARTS or KEEPER_STOPS, the keeper assumes a crash.
#pragma once

#include <assert.h>
#include <stdint.h>

#define KEEPER_SOCKET "ledger.sock"

enum {
	KEEPER_GAP_MS = 30000, // Calls end if no dataplane runs for this long (RFC 7675 5.1).
	// The keeper holds the dataplane's file descriptors in groups of 64, and this is the
	// maximum number of groups. It allows one socket for each UDP port on 16 IP addresses.
	KEEPER_GROUPS = 32768,
};

enum keeper_kind : uint32_t {
	// The keeper's first message on each connection. It carries the previous dataplane's
	// ledger, if there is one. A starting dataplane connects twice: first only to learn whether
	// a ledger exists, before it opens its network ports, and later to restore its tables.
	KEEPER_OFFER = 1,
	// The dataplane passes its own ledger, and the keeper closes the old one. A starting
	// dataplane sends this message only on its second connection.
	KEEPER_DEPOSIT,
	// The dataplane is about to close this connection, and the calls must survive. It sends
	// this message before it exits for a restart, and also on its short connections.
	KEEPER_RESTARTS,
	KEEPER_STOPS, // the dataplane is about to stop, which ends all calls
	// The dataplane's sockets or TAP devices have changed (struct keeper_copies).
	KEEPER_COPIES,
	// The dataplane exits with an error, so the keeper must close the TAP devices, which
	// deletes them. This frees their names: a NIC may need such a name back when it returns
	// from DPDK to its kernel driver.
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

// A message between the dataplane and the keeper. `replayed` and `instance` are valid only in
// KEEPER_DEPOSIT.
struct keeper_message {
	enum keeper_kind kind; // the message's type
	uint32_t replayed;     // 1: the dataplane got a readable ledger at its start
	uint64_t instance; // identifies this run of the dataplane, as in struct api_hello_answer
	union {
		struct keeper_counts restored; // the payload of KEEPER_DEPOSIT
		struct keeper_copies copies;   // the payload of KEEPER_COPIES
	};
};
static_assert(sizeof(struct keeper_message) == 48, "crosses a process boundary");
