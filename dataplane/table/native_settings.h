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

#include <stdbool.h>
#include <stdint.h>

struct trunks;   // table/trunks.h
struct circuits; // table/circuits.h

struct native_settings {
	// True if the native protocol is on. If it is off, workers drop its datagrams, which begin
	// with a byte from 4 to 6.
	bool served;
	// True if workers pass data to the control plane when its recipient is not registered at
	// this relay. If it is false, they drop such data.
	bool tell_unknown;
	uint8_t difficulty;
	// What a client needs to be admitted: nothing, a solved puzzle or a token (enum
	// native_admission).
	uint8_t admission;
	uint32_t epoch, epoch_seconds;
	// The rate limit for each sender on data that it sends to other clients without setting up
	// a call. It is in bytes a second per worker.
	uint32_t sender_bytes;
	uint32_t address_bytes; // limit on the data to one address, in bytes a second per worker
	// The MAC key for cookies. A client echoes a cookie to prove that it receives packets at
	// its IP address and port. The key is random at each start.
	uint8_t cookie_key[16];
	// The MAC key for path challenges (stage/cookies.h). When a client moves to a new IP
	// address or port during a call, a challenge verifies the new path. The key is random at
	// each start.
	uint8_t path_key[16];
	// An offset that is added to the timestamps in cookies and challenges, so that they do not
	// reveal the machine's uptime. It is random at each start.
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
	// `trunk_bytes` converted to bytes per tick. A tick is 2^22 TSC cycles.
	uint64_t trunk_bytes_tick;
	// The limit on the traffic that this relay forwards between other relays. It applies to
	// each outgoing trunk, in bytes a second per worker. 0: the relay forwards no such traffic.
	uint64_t transit_bytes;
	uint64_t transit_bytes_tick;
	// The table of onion circuits. If it is NULL, the relay does not accept their datagrams
	// (cells, first byte 7).
	struct circuits *circuits;
};
