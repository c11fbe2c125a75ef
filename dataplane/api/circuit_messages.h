// SPDX-License-Identifier: BSD-3-Clause
// The messages of messages.h about onion circuits (lib/wire/cell.h). Included by it.
//
// The control plane does the handshakes (CREATE, EXTEND) and installs keys. Everything after that
// is the dataplane's, also while no control plane runs: cells, replay windows, budgets, and the end
// of circuits. A dataplane that does not serve circuits answers with -EOPNOTSUPP.
//
// One relay's part of a circuit has two ends, each with a handle (struct native_handle, whose index
// has CELL_INDEX_BIT):
//
//    client's side  --- handle | next ---  the next relay, or nothing: the circuit ends here
//
//    a client begins    API_NATIVE_PUNT with CREATE -> API_CIRCUIT_SET, client: its source
//                       -> CREATED with `handle`
//    a relay extends    API_NATIVE_PUNT with CREATE, whose source is a `place` -> EXTEND with that
//                       circuit's `next`, by API_TRUNK_SEND
//    the next relay     API_TRUNK_PUNT with EXTEND -> API_CIRCUIT_SET, client: NET_TRUNK with the
//                       asker's `next` as far handle -> EXTENDED with `handle`
//    and back           API_TRUNK_PUNT with EXTENDED -> API_HANDLES_JOIN: handle `next`, far handle
//                       that of EXTENDED; CREATED goes to `place` by API_PACKET_SEND
//
// What a client sends through a circuit that ends here goes through the relay as if a client at
// `place` had sent it. `place` is a transport address that no host can have. It comes as the source
// of punted messages; leases, handles and packets to send (API_LEASE_SET, API_HANDLES_INSTALL,
// API_PACKET_SEND) take it as any client's. What is sent there goes back as a cell. So the control
// plane treats a client behind a circuit as any other. All circuits that one trunk brings have
// places in one /24, or /48 of IPv6.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stdint.h>

enum cell_class : uint8_t;

enum { API_CIRCUITS_MAX = 65535 };

// Sent with every connection, after API_MESH_SETTINGS, if there are to be circuits. The first
// message makes the table, which stays. 0; -EINVAL more than API_CIRCUITS_MAX; -ENOMEM. With 0
// circuits no new ones are made, and those that live go on.
struct api_circuit_settings {
	uint32_t circuits; // room for so many parts of circuits
	uint32_t reserved;
};
static_assert(sizeof(struct api_circuit_settings) == 8, "wire");

// Sent when a handshake with a client has given keys. Answer: struct api_circuit_made. -ENOSPC;
// -EINVAL a bad field; -ENOENT the trunk has ended; -ESHUTDOWN draining. The same client and
// key_away again give the same answer.
struct api_circuit_set {
	// Where its cells come from and go back to. A client: the source of CREATE. A relay: family
	// NET_TRUNK, port 0, and struct api_trunk_place with EXTEND's handle as far handle.
	struct net_endpoint client;
	struct net_endpoint server; // of a client: where it talks to; of a relay: zeros
	// Of a client: for the proofs of CLOSE and CLOSED, from the handshake's exporter. Of a
	// relay: zeros.
	uint8_t path_key[16];
	uint8_t key_away[32]; // AES-256, of cells from the client
	uint8_t key_back[32]; // and of those to it
	uint32_t lifetime_ms; // at which it ends in any case; at most CELL_CIRCUIT_S
	enum cell_class class;
	uint8_t paced; // 1: exactly one cell goes back for each one that ends here
	uint8_t reserved[2];
};
static_assert(sizeof(struct api_circuit_set) == 136, "wire");

struct api_circuit_made {
	uint8_t handle[8]; // as on the wire (native_handle_write): of the client's side
	uint8_t next[8];   // of the side of the next relay
	struct net_endpoint place;
};
static_assert(sizeof(struct api_circuit_made) == 40, "wire");

// API_CIRCUIT_END ends it. API_CIRCUIT_ENDED, an event, tells that it has ended: without a cell for
// CELL_SILENT_S, at the end of its lifetime, by CLOSE or CLOSED, or with a trunk. Its neighbours on
// the path hear of it by CLOSED, from the dataplane. API_CIRCUIT_END: 0, also when it has ended
// already; no event follows.
struct api_circuit_name {
	uint8_t handle[8];
};
static_assert(sizeof(struct api_circuit_name) == 8, "wire");

// API_CIRCUITS, for any role. What cells did is in API_COUNTERS.
struct api_circuits {
	uint32_t most;    // room for so many; 0: circuits are not served
	uint32_t live[2]; // of small cells, of large ones
	uint32_t reserved;
	uint64_t made, ended;
};
static_assert(sizeof(struct api_circuits) == 32, "wire");

// Whether an address is that of a circuit's `place`. No packet from a network has such a source.
static inline bool api_circuit_place(const struct net_address *address)
{
	return (address->family == NET_IPV4 && address->bytes[0] == 0) ||
	       (address->family == NET_IPV6 && address->bytes[0] == 0 && address->bytes[1] == 0 &&
		       (address->bytes[2] | address->bytes[3])); // not ::1
}
