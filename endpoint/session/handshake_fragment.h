// SPDX-License-Identifier: BSD-3-Clause
// Splits a call's two handshake messages, the offer and the answer, into parts that each fit into a
// datagram. Also reassembles the parts. No I/O, no allocation.
//
// The sender chooses the size of the parts to suit the path. There are four size classes (enum
// fragment_cut).
#pragma once

#include "endpoint/endpoint.h"

#include "lib/wire/cell.h"

// A part has this format:
//
//     offset  bytes
//     0       1      always 2, to tell a part from other messages, which begin with 1
//     1       1      type (1 = offer, 2 = answer) + 2 * size class (0 = large to 3 = tiny)
//     2       1      high four bits: the part's index, from 0; low four bits: the number of parts
//     3       16     call id
//     19      rest   payload; only the last part may have less than its class allows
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

// The size class of a message's parts. The sender picks the class that fits the network path:
//
//     class   payload bytes         used for
//     LARGE   FRAGMENT_ROOM         a path through one relay
//     SMALL   FRAGMENT_SMALL_ROOM   a path on which one relay forwards to another
//     CELL    FRAGMENT_CELL_ROOM    an onion-routed path through several relays
//     TINY    FRAGMENT_TINY_ROOM    a path with an MTU of 576 bytes
enum fragment_cut : uint8_t { FRAGMENT_LARGE, FRAGMENT_SMALL, FRAGMENT_CELL, FRAGMENT_TINY };

// Returns the number of parts that a message of `size` bytes needs in the size class `cut`. `size`
// is 1 to FRAGMENT_MESSAGE_MAX. The message can be sent only if the result is at most
// FRAGMENT_PARTS_MAX (for tiny parts, FRAGMENT_TINY_PARTS_MAX).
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
	// When this slot's incomplete message expires, in monotonic ms. 0 if the slot is free.
	uint64_t until;
	uint8_t id[FRAGMENT_ID_SIZE];
	// which: FRAGMENT_OFFER or FRAGMENT_ANSWER. count: the number of parts. have: a bit for
	// each received part.
	uint8_t which, count, have;
	enum fragment_cut cut; // the size class of the message's parts
	size_t size;           // the message's size, known once its last part has arrived
	uint8_t bytes[FRAGMENT_MESSAGE_MAX];
};

// The reassembly table. Single parts are not authenticated, so the table has a fixed size to limit
// the memory that forged parts can take.
//
// If the table is full, a new message evicts the oldest. But an offer never evicts an answer,
// because an outgoing call may be waiting for that answer.
struct fragments {
	struct fragment_slot slots[FRAGMENT_SLOTS];
};

// Adds a datagram that begins with FRAGMENT_FIRST_BYTE to the reassembly table. Once all parts have
// arrived, returns the table entry with the whole message. The entry is valid only until this
// function is called again. Otherwise returns NULL. Sets *bad if the datagram is malformed.
const struct fragment_slot *fragments_add(
	struct fragments *fragments, const uint8_t *data, size_t size, uint64_t now_ms, bool *bad);
