// SPDX-License-Identifier: BSD-3-Clause
// The workers' settings for the native protocol (docs/protocol/native.md): those of
// API_NATIVE_SETTINGS, and random keys that are made at each start. They are a part of
// stage/worker_settings.h, so they never change while a worker reads them. The protocol is off
// until the control plane has sent its settings.
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct trunks;   // table/trunks.h
struct circuits; // table/circuits.h

struct native_settings {
	bool served; // the protocol is on; if false, packets with first byte 4 to 6 are dropped
	bool tell_unknown; // pass data for unregistered addresses to the control plane
	uint8_t difficulty;
	uint8_t admission; // enum native_admission
	uint32_t epoch, epoch_seconds;
	// Limit on one source's data by address, in bytes a second per worker.
	uint32_t sender_bytes;
	uint32_t address_bytes; // limit on the data to one address, in bytes a second per worker
	// These values are chosen at random at each start.
	uint8_t cookie_key[16]; // the MAC key of cookies (table/cookie_mac.h)
	uint8_t path_key[16];   // the MAC key of path tokens (stage/cookies.h)
	// An offset that is added to each tick count (table/ticks.h) that leaves the process. It
	// hides how long the machine has been running.
	uint32_t tick_offset;
	// The key for proofs of address (lib/wire/address_proof.h). It is used also if the protocol
	// is off.
	uint8_t proof_key[16];
	// Settings of trunks (API_MESH_SETTINGS). They apply even if the protocol is off for
	// clients.
	struct trunks *trunks; // NULL: no trunk frames (first byte 8), no data for other relays
	uint8_t relay_id[16];
	uint64_t trunk_bytes; // limit on the traffic from one trunk, in bytes a second per worker
	uint64_t trunk_bytes_tick; // the same limit as trunk_bytes, in bytes per tick
	// The limit on other relays' traffic that is forwarded to one relay, in bytes a second per
	// worker. 0: the relay forwards no such traffic.
	uint64_t transit_bytes;
	uint64_t transit_bytes_tick;
	struct circuits *circuits; // NULL: cells of onion circuits (first byte 7) are not served
};
