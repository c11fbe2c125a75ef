// SPDX-License-Identifier: BSD-3-Clause
// The workers' settings for the relay's own ("native") protocol (docs/protocol/native.md). The
// protocol is off until the control plane has sent its settings (API_NATIVE_SETTINGS). Workers get
// this struct as a part of their settings (stage/worker_settings.h), which never change while a
// worker reads them.
//
// Terms:
// - address: the 32-byte id under which a client registers and is reached. It is not an IP address.
// - trunk: an encrypted link to another relay.
#pragma once

#include <stdint.h>

struct trunks;   // table/trunks.h
struct circuits; // table/circuits.h

struct native_settings {
	// True if the native protocol is on. If it is off, workers drop its datagrams, which begin
	// with a byte from 4 to 6.
	bool served;
	// Decides what workers do with a datagram for an address that is not registered at this
	// relay. True: they pass it to the control plane. False: they drop it.
	bool tell_unknown;
	uint8_t difficulty;
	// What a client needs to be admitted: nothing, a solved puzzle or a token (enum
	// native_admission).
	uint8_t admission;
	uint32_t epoch, epoch_seconds;
	// The rate limit for each sender on data that it sends to other clients without setting up
	// a call. It is in bytes a second per worker.
	uint32_t sender_bytes;
	// The rate limit for each receiving address on data that clients send to it without setting
	// up a call. It is in bytes a second per worker.
	uint32_t address_bytes;
	// The MAC key for cookies. A client echoes a cookie to prove that it receives packets at
	// its IP address and port. The key is random at each start.
	uint8_t cookie_key[16];
	// The MAC key for path challenges (stage/cookies.h). When a client moves to a new IP
	// address or port during a call, a challenge verifies the new path. The key is random at
	// each start.
	uint8_t path_key[16];
	// Hides the machine's uptime from clients. It is added to the timestamps that the relay
	// sends when it verifies a client's IP address (stage/cookies.h). It is random at each
	// start.
	uint32_t tick_offset;
	// The MAC key for proofs of IP address (lib/wire/address_proof.h). A client gets such a
	// proof from the relay, to show a peer that it receives packets at its IP address. The
	// relay issues proofs even if the native protocol is off. The key is random at each start.
	uint8_t proof_key[16];
	// The table of trunks. If it is NULL, the relay exchanges no data with other relays, and
	// accepts no trunk datagrams (first byte 8). Trunks and their settings below work even if
	// the native protocol is off for clients.
	struct trunks *trunks;
	uint8_t relay_id[16];
	uint64_t trunk_bytes; // limit on the traffic from one trunk, in bytes a second per worker
	// The limit on the traffic from one trunk, in bytes per tick (2^22 TSC cycles) and worker.
	// It is computed from `trunk_bytes`.
	uint64_t trunk_bytes_tick;
	// The limit on the traffic that this relay forwards between other relays. It applies to
	// each outgoing trunk, in bytes a second per worker. 0: the relay forwards no such traffic.
	uint64_t transit_bytes;
	uint64_t transit_bytes_tick;
	// The table of onion circuits. If it is NULL, the relay does not accept their datagrams
	// (cells, first byte 7).
	struct circuits *circuits;
};
