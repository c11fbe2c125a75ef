// SPDX-License-Identifier: BSD-3-Clause
// The workers' settings for the native protocol (docs/protocol/native.md): those of
// API_NATIVE_SETTINGS, and the keys of this start. They are a part of stage/worker_settings.h, so
// they never change while a worker reads them. The protocol is off until the control plane has sent
// them.
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct trunks;   // table/trunks.h
struct circuits; // table/circuits.h

struct native_settings {
	bool served;       // false: packets with first byte 4 to 6 are dropped
	bool tell_unknown; // punt data for addresses without a lease
	uint8_t difficulty;
	uint8_t admission; // enum native_admission
	uint32_t epoch, epoch_seconds;
	uint32_t sender_bytes;  // per second and worker, of data by address from one source
	uint32_t address_bytes; // per second and worker, of data for one address
	// Random per start.
	uint8_t cookie_key[16]; // of cookies (table/cookie_mac.h)
	uint8_t path_key[16];   // of tokens of path checks (stage/cookies.h)
	// Added to ticks (table/ticks.h) where a time leaves the process, so that it does not tell
	// how long the machine has been running.
	uint32_t tick_offset;
	// The key for proofs of address (lib/wire/address_proof.h). It is used also if the protocol
	// is off.
	uint8_t proof_key[16];
	// Settings of trunks (API_MESH_SETTINGS). They apply also if the protocol is off for
	// clients.
	struct trunks *trunks; // NULL: first byte 8 and data for other relays are unknown
	uint8_t relay_id[16];
	uint64_t trunk_bytes;      // per second and worker, received from one trunk
	uint64_t trunk_bytes_tick; // the refill of that budget per tick
	uint64_t transit_bytes;    // per second and worker, of transit to one relay; 0: none
	uint64_t transit_bytes_tick;
	struct circuits *circuits; // NULL: first byte 7 is unknown
};
