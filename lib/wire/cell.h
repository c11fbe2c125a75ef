// SPDX-License-Identifier: BSD-3-Clause
// The client's side of onion encryption: encrypts and decrypts the cells of a circuit.
//
// Terms:
//  - circuit: a path through several relays, each of which knows only its neighbours. The client
//    shares keys with each of them.
//  - cell: a fixed-size datagram on a circuit. It carries one datagram of the client or of the
//    last relay, under one layer of encryption per relay.
//  - class: the size of a circuit's cells, small or large.
//  - handle: the id by which one relay knows a circuit (struct native_handle).
//
// On a cell from the client, each relay removes one layer of AES-256-GCM. On a cell to the client,
// each relay adds a layer of encryption, but only the last relay adds an authentication tag. If a
// relay tampers with a cell, the last relay or the client drops it.
// tests/unit/fixtures/cell_relay.h is a model of the relay's side.
//
// There is no global state. One thread at a time may use a circuit. Call sodium_init first.
#pragma once

#include "lib/crypto/aes256gcm.h"
#include "lib/crypto/replay_window.h"
#include "lib/wire/native.h"

#include <stddef.h>
#include <stdint.h>

// The format of a cell (docs/protocol/native.md):
//
//    offset  size
//         0     1   the constant 7 (CELL_FIRST)
//         1     1   class: 1 for a small cell, 2 for a large cell
//         2     6   handle: the id by which the cell's receiver knows the circuit
//         8     4   sequence number, with the highest bit set
//        12    16   authentication tag
//        28   288   ciphertext (large cells: 1,120)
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

	// A cell's plaintext begins with the length of its datagram, in this many bytes.
	CELL_LENGTH = 2,
	// A relay that forwards a cell towards the client inserts its own 4-byte sequence number.
	// To keep the cell's size fixed, it cuts this many bytes of padding off the end.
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

// Marks a handle as a circuit's handle, when set in native_handle.index. The handle of an ordinary
// relayed connection between two clients has this bit clear.
//
// A relay has two handles for each circuit. The one with an even index is for cells from the
// client's direction. The one with an odd index is for cells from the next relay.
#define CELL_INDEX_BIT UINT32_C(0x80000000)

// The two cell sizes, as byte 1 of a cell encodes them.
enum cell_class : uint8_t { CELL_SMALL = 1, CELL_LARGE = 2 };

// Returns the size of a cell's ciphertext, or 0 for an unknown class.
static inline size_t cell_text(unsigned class)
{
	return class == CELL_SMALL ? CELL_SMALL_TEXT : class == CELL_LARGE ? CELL_LARGE_TEXT : 0;
}

// Returns the size of the largest datagram that the client can send in one cell. `hops` is the
// number of relays on the path, 1 to CELL_HOPS_MAX.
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
	// Sequence number of the next cell to this relay. The highest bit is 0 here, and is set
	// only on the wire.
	uint32_t number;
};

// A client's circuit. Callers may only read the members. Usage:
//
//    cell_path_begin(&path, CELL_SMALL);
//    cell_path_set_handle(&path, &handle);             // from the first relay's handshake answer
//    cell_path_add(&path, key_away, key_back, random); // after the handshake with each relay
//    size = cell_seal(&path, datagram, length, cell);  // then send `cell` to the first relay
//    length = cell_open(&path, cell, size, datagram);  // for each cell from the first relay
//    cell_path_end(&path);                             // wipes the keys
struct cell_path {
	enum cell_class class;
	uint8_t count; // number of relays that were added so far
	struct native_handle handle;
	struct cell_hop hops[CELL_HOPS_MAX];
	struct replay_window window; // detects replayed cells from the last relay
};

void cell_path_begin(struct cell_path *path, enum cell_class class);
// Sets the handle by which the first relay identifies the circuit. Each outgoing cell carries it.
void cell_path_set_handle(struct cell_path *path, const struct native_handle *handle);
// Appends a relay to the path. From now on, cell_seal encrypts for this relay, and cell_open
// accepts only its cells. Cells still in flight from the previous last relay will fail to decrypt.
//
// `random` seeds the new relay's sequence numbers. It must be unpredictable, or two relays could
// compare numbers and learn that they are on the same circuit.
//
// Returns 0, -ENOMEM, or -ENOSPC if the path already has CELL_HOPS_MAX relays.
int cell_path_add(struct cell_path *path, const uint8_t key_away[static CELL_KEY_SIZE],
	const uint8_t key_back[static CELL_KEY_SIZE], uint32_t random);
void cell_path_end(struct cell_path *path); // wipes the keys; also accepts a zeroed path

// Encrypts a datagram for the path's last relay, and writes the cell to `out`, which needs
// CELL_SIZE_MAX bytes. The datagram is a client-to-relay message (native.h), or is empty. Returns
// the cell's size, or:
//   -EMSGSIZE   the datagram is longer than cell_room() allows
//   -ENOTCONN   the path has no relay yet
//   -EOVERFLOW  the sequence numbers have run out (impossible within a circuit's lifetime)
[[nodiscard]] int cell_seal(
	struct cell_path *path, const void *datagram, size_t size, uint8_t *out);

// Decrypts a cell from the last relay. `out` needs CELL_LARGE_TEXT bytes. Returns the datagram's
// size, 0 for an empty cell, or a negative errno. -EBADMSG: the cell is altered, or not of this
// path. -EALREADY: it is a replay.
[[nodiscard]] int cell_open(struct cell_path *path, const uint8_t *cell, size_t size, uint8_t *out);
