// SPDX-License-Identifier: BSD-3-Clause
// Splits and reassembles the two messages of a call's handshake (offer and answer), which are
// longer than a datagram. The relay delivers each part to the peer. The first two columns are
// offset and size in bytes:
//
//     0   1   the value 2 (the messages of endpoint/core/message.c begin with 1)
//     1   1   which message: 1 offer, 2 answer; 3, 4: the same in small parts; 5, 6: for circuits;
//             7, 8: in tiny parts
//     2   1   high four bits: this part, from 0; low four bits: how many there are
//     3   16  call id
//     19      payload; all parts but the last have FRAGMENT_ROOM bytes, or the
//             FRAGMENT_*_ROOM of their size class
//
// Small parts fit into a datagram that is forwarded to another relay. Parts for circuits (onion
// paths through several relays) fit into one cell, the fixed-size datagram of a circuit. Tiny parts
// fit into 576 bytes, for paths that drop larger packets. A callee of an earlier release does not
// understand tiny parts.
//
// Parts are not authenticated, but the reassembled handshake is. So the reassembly table is limited
// to FRAGMENT_SLOTS messages. A new message evicts the oldest. An offer never evicts an answer,
// because one of our own calls may be waiting for that answer. No I/O, no allocation.
#pragma once

#include "endpoint/endpoint.h"

#include "lib/wire/cell.h"

enum {
	FRAGMENT_FIRST_BYTE = 2,
	FRAGMENT_OFFER = 1,
	FRAGMENT_ANSWER = 2,
	FRAGMENT_ID_SIZE = 16,
	FRAGMENT_HEADER = 19,
	FRAGMENT_ROOM = ENDPOINT_RAW_MAX - FRAGMENT_HEADER,
	FRAGMENT_SMALL_ROOM = ENDPOINT_FAR_RAW_MAX - FRAGMENT_HEADER,
	FRAGMENT_CELL_ROOM = CELL_LARGE_TEXT - CELL_LENGTH - CELL_LAYER * (CELL_HOPS_MAX - 1) -
			     NATIVE_BY_ADDRESS_HEADER - FRAGMENT_HEADER,
	FRAGMENT_TINY_ROOM = 436,
	FRAGMENT_PARTS_MAX = 3,
	FRAGMENT_TINY_PARTS_MAX = 8,
	FRAGMENT_MESSAGE_MAX = FRAGMENT_PARTS_MAX * FRAGMENT_ROOM,
	FRAGMENT_SLOTS = 8,
	FRAGMENT_KEEP_MS = 5000, // how long an incomplete message waits for its missing parts
};

// The size class of a message's parts.
enum fragment_cut { FRAGMENT_LARGE, FRAGMENT_SMALL, FRAGMENT_CELL, FRAGMENT_TINY };

// Returns the number of parts that a message of `size` bytes needs in the size class `cut`. `size`
// is 1 to FRAGMENT_MESSAGE_MAX. In the smaller size classes, the message must also fit into
// FRAGMENT_PARTS_MAX parts, or FRAGMENT_TINY_PARTS_MAX tiny parts.
unsigned fragment_count(size_t size, enum fragment_cut cut);
// Writes part `index` of a handshake message into `out`, which has ENDPOINT_RAW_MAX bytes. id: the
// call id. which: FRAGMENT_OFFER or FRAGMENT_ANSWER. Returns the part's size.
size_t fragment_make(uint8_t *out, const uint8_t id[static FRAGMENT_ID_SIZE], unsigned which,
	enum fragment_cut cut, const uint8_t *message, size_t size, unsigned index);
// Returns the message that a part belongs to: FRAGMENT_OFFER, FRAGMENT_ANSWER, or 0 if unknown. The
// part must have at least FRAGMENT_HEADER bytes.
static inline unsigned fragment_which(const uint8_t *part)
{
	return part[1] == 0 || part[1] > 2 * FRAGMENT_TINY + FRAGMENT_ANSWER
		       ? 0
		       : (part[1] - 1u) % 2 + 1;
}

// Returns a part's size class. Valid only if fragment_which does not return 0 for the part.
static inline enum fragment_cut fragment_cut_of(const uint8_t *part)
{
	return (enum fragment_cut)((part[1] - 1) / 2);
}

struct fragment_slot {
	uint64_t until; // when the entry expires, in monotonic ms; 0: the entry is free
	uint8_t id[FRAGMENT_ID_SIZE];
	// which: FRAGMENT_OFFER or FRAGMENT_ANSWER. count: the number of parts. have: a bit for
	// each received part.
	uint8_t which, count, have;
	uint8_t cut; // enum fragment_cut
	size_t size; // the message's size, known once its last part has arrived
	uint8_t bytes[FRAGMENT_MESSAGE_MAX];
};

struct fragments {
	struct fragment_slot slots[FRAGMENT_SLOTS];
};

// Adds a datagram that begins with FRAGMENT_FIRST_BYTE to the reassembly table. Once all parts have
// arrived, returns the table entry with the whole message. The entry is valid only until this
// function is called again. Otherwise returns NULL. Sets *bad if the datagram is malformed.
const struct fragment_slot *fragments_add(
	struct fragments *fragments, const uint8_t *data, size_t size, uint64_t now_ms, bool *bad);
