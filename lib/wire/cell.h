// SPDX-License-Identifier: BSD-3-Clause
// Cells (first byte 7) are the fixed-size, onion-encrypted datagrams of a circuit. A circuit is a
// path through several relays, each of which knows only its neighbours. A handle is the 8-byte id
// by which one relay knows a circuit. This file is the client's side, which has the keys of all
// relays of its path. tests/unit/fixtures/cell_relay.h shows what one relay does.
// docs/protocol/native.md specifies the bytes.
//
//    offset  size
//         0     2   7, class
//         2     6   generation, index: the receiver's handle of the circuit
//         8     4   number, highest bit set
//        12    16   tag
//        28   288   ciphertext (large cells: 1,120)
//
// On the way from the client, each relay decrypts its layer with AES-256-GCM. If the plaintext
// begins with a set bit, it is the next cell from byte 8 on, and 20 zeros follow. Otherwise it is a
// size (2 bytes) and a datagram, which the relay treats as sent by the client. On the way back, the
// last relay encrypts a size, a datagram and zeros as padding. Each relay before it cuts off 4
// bytes, encrypts the rest, and puts its own sequence number in front. If a relay changes a cell,
// the last relay or the client drops it.
//
// How a caller uses it:
//
//    cell_path_begin(&path, CELL_SMALL);
//    cell_path_set_handle(&path, &handle);                   // of CREATED, from the first relay
//    cell_path_add(&path, key_away, key_back, random);   // for each relay that has answered
//    size = cell_seal(&path, datagram, length, cell);    // send `cell` to the first relay
//    length = cell_open(&path, cell, size, datagram);    // what came from there
//    cell_path_end(&path);                               // wipes the keys
//
// No global state. One thread at a time may use a path. Call sodium_init first.
#pragma once

#include "lib/crypto/aes256gcm.h"
#include "lib/crypto/replay_window.h"
#include "lib/wire/native.h"

#include <stddef.h>
#include <stdint.h>

enum {
	CELL_FIRST = 7,
	CELL_HOPS_MAX = 5,
	CELL_KEY_SIZE = AES256GCM_KEY_SIZE,
	// Offsets in a cell.
	CELL_NUMBER = 8,
	CELL_TAG = 12,
	CELL_TEXT = 28,
	// The bytes that each relay's layer adds.
	CELL_LAYER = CELL_TEXT - CELL_NUMBER,

	CELL_SMALL_TEXT = 288,
	CELL_LARGE_TEXT = 1120,
	CELL_SMALL_SIZE = CELL_TEXT + CELL_SMALL_TEXT,
	CELL_LARGE_SIZE = CELL_TEXT + CELL_LARGE_TEXT,
	CELL_SIZE_MAX = CELL_LARGE_SIZE,

	CELL_LENGTH = 2, // bytes of the length field before the datagram
	// The bytes that each relay before the last one cuts off on the way back.
	CELL_CUT = 4,
	CELL_CUT_MAX = CELL_CUT * (CELL_HOPS_MAX - 1),

	// How many cells a circuit may send each second. Relays drop the excess.
	CELL_SMALL_RATE = 250,
	CELL_LARGE_RATE = 2000,
	// A relay ends a circuit after CELL_SILENT_S seconds without a cell from the client. The
	// client sends an empty cell (a datagram of 0 bytes) when it has sent no cell for
	// CELL_IDLE_S. The last relay answers with an empty cell, which shows the client that the
	// whole path works.
	CELL_SILENT_S = 60,
	CELL_IDLE_S = 10,
	CELL_CIRCUIT_S = 4 * 3600, // longest life of a circuit
};
#define CELL_NUMBER_BIT UINT32_C(0x80000000)
static_assert(CELL_SMALL_SIZE == 316 && CELL_LARGE_SIZE == 1148, "docs/protocol/native.md");

// A handle consists of a generation and an index. This bit is set in the index of a circuit's
// handle, so that it never equals the handle of a call. A relay has two handles for each circuit.
// Bit 0 of the index is 0 for the side towards the client, and 1 for the side towards the next
// relay.
#define CELL_INDEX_BIT UINT32_C(0x80000000)

enum cell_class { CELL_SMALL = 1, CELL_LARGE = 2 }; // the values on the wire

// Returns the size of a cell's ciphertext, or 0 for an unknown class.
static inline size_t cell_text(unsigned class)
{
	return class == CELL_SMALL ? CELL_SMALL_TEXT : class == CELL_LARGE ? CELL_LARGE_TEXT : 0;
}

// Returns the size of the largest datagram that fits into a cell from the client to the relay at
// position `hops` of the path (1 to CELL_HOPS_MAX).
static inline size_t cell_room(unsigned class, unsigned hops)
{
	return cell_text(class) - CELL_LENGTH - (size_t)CELL_LAYER * (hops - 1);
}

// Returns the size of the largest datagram that fits into a cell from any relay to the client.
static inline size_t cell_room_back(unsigned class)
{
	return cell_text(class) - CELL_LENGTH - CELL_CUT_MAX;
}

// One relay of a circuit. `away` is its key for cells from the client, and `back` its key for cells
// to the client.
struct cell_hop {
	struct aes256gcm away, back;
	uint32_t number; // sequence number of the next cell to this relay, without CELL_NUMBER_BIT
};

// A client's circuit. Callers may only read the members.
struct cell_path {
	uint8_t class; // enum cell_class
	uint8_t count; // number of relays that were added so far
	struct native_handle handle;
	struct cell_hop hops[CELL_HOPS_MAX];
	struct replay_window window; // detects replayed cells from the last relay
};

void cell_path_begin(struct cell_path *path, enum cell_class class);
// Sets the handle by which the first relay identifies the circuit. Each outgoing cell carries it.
void cell_path_set_handle(struct cell_path *path, const struct native_handle *handle);
// Appends a relay to the path. That relay becomes the client's partner for all cells, so a late
// cell from the previous last relay no longer decrypts. `random` is the first sequence number for
// the new relay. It must be unguessable, so that two relays cannot tell from the numbers that they
// serve the same circuit. Returns 0, -ENOSPC if the path already has CELL_HOPS_MAX relays, or
// -ENOMEM.
int cell_path_add(struct cell_path *path, const uint8_t key_away[static CELL_KEY_SIZE],
	const uint8_t key_back[static CELL_KEY_SIZE], uint32_t random);
void cell_path_end(struct cell_path *path); // wipes the keys; also accepts a zeroed path

// Encrypts a datagram of the native protocol (first byte 4 to 6) into a cell for the last relay of
// the path. A size of 0 makes an empty cell. `out` needs CELL_SIZE_MAX bytes. Returns the cell's
// size or a negative errno. -EMSGSIZE: the datagram is longer than cell_room. -ENOTCONN: the path
// has no relay yet. -EOVERFLOW: all sequence numbers are used, which takes longer than a circuit
// lives.
int cell_seal(struct cell_path *path, const void *datagram, size_t size, uint8_t *out);

// Decrypts a cell from the last relay. `out` needs CELL_LARGE_TEXT bytes. Returns the datagram's
// size, 0 for an empty cell, or a negative errno. -EBADMSG: the cell is altered, or not of this
// path. -EALREADY: it is a replay.
int cell_open(struct cell_path *path, const uint8_t *cell, size_t size, uint8_t *out);
