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
	// True if the native protocol is on. If it is off, workers drop its datagrams, which begin
	// with a byte from 4 to 6.
	bool served;
	bool tell_unknown; // pass data for unregistered addresses to the control plane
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
	// The MAC key of address proofs. With such a proof from the relay, a host shows its peer
	// that it receives packets at an IP address (lib/wire/address_proof.h). The relay issues
	// them even if the native protocol is off.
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
