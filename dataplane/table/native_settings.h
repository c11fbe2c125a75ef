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
	// What a worker does with data for a recipient that is not registered at this relay. True:
	// it passes the data to the control plane. False: it drops the data.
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
	// The MAC key of the cookies with which a client proves that it receives packets at its IP
	// address and port. This key, path_key, tick_offset and proof_key are random at each start.
	uint8_t cookie_key[16];
	// The MAC key of the challenges that verify a client's new IP address and port when they
	// change during a call (stage/cookies.h).
	uint8_t path_key[16];
	// A random offset that is added to the timestamps in cookies and challenges, so that they
	// do not reveal the machine's uptime.
	uint32_t tick_offset;
	// The MAC key of the proofs with which one client shows another that it really receives
	// packets at its IP address (lib/wire/address_proof.h). The relay issues these proofs even
	// if the native protocol is off.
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
