// SPDX-License-Identifier: BSD-3-Clause
// The workers' settings for the native protocol (docs/protocol/native.md): the values that the
// control plane sends (API_NATIVE_SETTINGS), and random keys that are made at each start. They are
// a part of stage/worker_settings.h, so they never change while a worker reads them. The protocol
// is off until the control plane has sent its settings.
//
// An "address" is the 32 bytes under which a client is reached. A trunk is an encrypted link to
// another relay. A datagram's first byte tells its kind.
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
	// The limit on the data that one source sends to addresses (outside calls), in bytes a
	// second per worker.
	uint32_t sender_bytes;
	uint32_t address_bytes; // limit on the data to one address, in bytes a second per worker
	// The next four members are chosen at random at each start. `cookie_key` is the MAC key of
	// cookies, which prove a client's transport address (table/cookie_mac.h).
	uint8_t cookie_key[16];
	// The MAC key of path tokens, which prove a new transport address during a call
	// (stage/cookies.h).
	uint8_t path_key[16];
	// An offset that is added to each tick count (table/ticks.h) that leaves the process. It
	// hides how long the machine has been running.
	uint32_t tick_offset;
	// The key with which the relay attests that a host receives packets at an IP address
	// (lib/wire/address_proof.h). It is used even if the native protocol is off.
	uint8_t proof_key[16];
	// Settings of trunks (API_MESH_SETTINGS). They apply even if the protocol is off for
	// clients. `trunks` is the table of trunks. If it is NULL, the relay accepts no trunk
	// frames (first byte 8), and forwards no data to other relays.
	struct trunks *trunks;
	uint8_t relay_id[16];
	uint64_t trunk_bytes; // limit on the traffic from one trunk, in bytes a second per worker
	uint64_t trunk_bytes_tick; // the same limit as trunk_bytes, in bytes per tick
	// The limit on the traffic that this relay forwards between other relays. It applies to
	// each outgoing trunk, in bytes a second per worker. 0: the relay forwards no such traffic.
	uint64_t transit_bytes;
	uint64_t transit_bytes_tick;
	// The table of onion circuits. If it is NULL, the relay does not accept their datagrams
	// (cells, first byte 7).
	struct circuits *circuits;
};
