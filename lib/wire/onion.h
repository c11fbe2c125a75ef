// SPDX-License-Identifier: BSD-3-Clause
// Parses and builds the messages by which a client discovers relays and builds a circuit
// (docs/protocol/onion.md).
//
// Terms:
//  - circuit: a path through several relays, each of which knows only its neighbours.
//  - cell: a fixed-size datagram on a circuit (cell.h).
//  - handle: the id by which one relay knows a circuit.
//
// The client builds a circuit by one handshake with each relay in turn:
//  1. The client sends CREATE to the first relay, which answers with CREATED.
//  2. To add a relay, the client sends CREATE through the circuit to the current last relay.
//  3. The last relay forwards the handshake to the new relay as EXTEND, and receives EXTENDED.
//  4. The last relay returns that answer to the client as CREATED.
//
// EXTEND and EXTENDED are allowed only on the encrypted link between two relays (trunk.h).
//
// A parsed message points into the datagram. A builder returns the message's size, or 0 if the
// message exceeds `room` or has an invalid field. native.h has the details.
#pragma once

#include "lib/wire/native.h"
#include "lib/wire/record.h"

#include <stddef.h>
#include <stdint.h>
#include <string.h>

// The type numbers of EXTEND and EXTENDED. The other messages' numbers are in native.h.
enum onion_type { ONION_EXTEND = 141, ONION_EXTENDED };

enum {
	ONION_HOPS_MAX = 5,
	ONION_PARTS_MAX = 15,
	ONION_TERMS_SIZE = 4,  // bytes of payload in the client's handshake message
	ONION_GRANT_SIZE = 16, // bytes of payload in the relay's handshake answer
	// The sizes in bytes of the client's handshake message and of the relay's answer, before
	// fragmentation.
	ONION_ASKED_SIZE = 1636,
	ONION_ANSWER_SIZE = 1648,

	// The bytes before the variable-length part, for each message type.
	ONION_CREATE_HEADER = 44,
	ONION_CREATED_HEADER = 16,
	ONION_EXTEND_HEADER = 24,
	ONION_EXTENDED_HEADER = 32,
	ONION_RECORDS_HEADER = 44,
	ONION_RECORDED_HEADER = 28,
};

// One fragment of a handshake message. All fragments of a message have the same transaction id.
struct onion_part {
	// This is fragment `number` (counted from 0). The field `of` holds the total number of
	// fragments, 1 to ONION_PARTS_MAX.
	uint8_t number, of;
	uint16_t size; // length of `bytes`, at least 1
	const uint8_t *bytes;
};

// Computes where a fragment lies in its message. Returns the fragment's size, and sets *offset. All
// fragments but the last have the same size.
//  - `whole`: the message's size in bytes
//  - `of`: the total number of fragments
//  - `number`: the fragment's index, from 0
static inline size_t onion_part_place(size_t whole, unsigned of, unsigned number, size_t *offset)
{
	size_t each = (whole + of - 1) / of;
	*offset = each * number;
	return *offset + each < whole ? each : whole - *offset;
}

// Reassembles the fragments of a handshake message. A zeroed struct holds no fragment.
struct onion_assembly {
	uint8_t of;
	uint16_t have; // a bit for each received fragment
	uint8_t bytes[ONION_ANSWER_SIZE];
};

// Adds a fragment, and returns true if it completes the message. `whole` is the size of the
// complete message in bytes. Ignores a duplicate, and a fragment with the wrong size or fragment
// count.
bool onion_assembly_take(
	struct onion_assembly *assembly, size_t whole, const struct onion_part *part);

struct onion_create {
	const uint8_t *transaction; // the transaction id, 8 bytes
	// 12 bytes from the relay that prove the client's source address; zeros if the message goes
	// through a circuit.
	const uint8_t *cookie;
	// The 16-byte id of the relay to add to the circuit. Zeros mean the relay that receives
	// this message.
	const uint8_t *relay;
	// Tells the first relay how many more relays may follow. It is below ONION_HOPS_MAX.
	uint8_t hops;
	struct onion_part part;
};
[[nodiscard]] int onion_create_parse(const uint8_t *data, size_t size, struct onion_create *out);
size_t onion_create_build(uint8_t *out, size_t room, const struct onion_create *in);

struct onion_created {
	const uint8_t *transaction;
	struct onion_part part;
};
[[nodiscard]] int onion_created_parse(const uint8_t *data, size_t size, struct onion_created *out);
size_t onion_created_build(uint8_t *out, size_t room, const struct onion_created *in);

// One byte of an EXTEND message's transaction id holds flags. The flags have no field of their own,
// because older relays would refuse such a message. Older relays set this byte to 0.
enum {
	// Offset of the byte in an EXTEND message's transaction id that holds flags.
	ONION_EXTEND_FLAGS = 3,
	// Flag: the circuit's first relay has authorized the client. A first relay that requires no
	// access token authorizes every client.
	ONION_EXTEND_ADMITTED = 1,
};

struct onion_extend {
	const uint8_t *transaction;
	struct native_handle asker; // the handle by which the sending relay knows the circuit
	uint8_t hops;               // how many more relays may follow, below ONION_HOPS_MAX
	struct onion_part part;
};
[[nodiscard]] int onion_extend_parse(const uint8_t *data, size_t size, struct onion_extend *out);
size_t onion_extend_build(uint8_t *out, size_t room, const struct onion_extend *in);

struct onion_extended {
	const uint8_t *transaction;
	// The handle by which the relay that sent EXTEND knows the circuit, copied from EXTEND.
	struct native_handle asker;
	struct native_handle end; // the handle by which the sending relay knows the circuit
	struct onion_part part;
};
[[nodiscard]] int onion_extended_parse(
	const uint8_t *data, size_t size, struct onion_extended *out);
size_t onion_extended_build(uint8_t *out, size_t room, const struct onion_extended *in);

// The payload of the client's handshake message. struct onion_grant is the payload of the answer.
struct onion_terms {
	uint8_t class; // size class of the cells: 1 small, 2 large
	// Only for the circuit's last relay. If 1, that relay answers each of the client's cells
	// with exactly one cell, and sends no others. The answer is empty if no data is waiting. So
	// an observer cannot tell when data arrives for the client.
	uint8_t paced;
};
[[nodiscard]] int onion_terms_parse(const uint8_t *data, size_t size, struct onion_terms *out);
size_t onion_terms_build(uint8_t *out, size_t room, const struct onion_terms *in);

struct onion_grant {
	bool has_handle;
	// The handle that the client puts into its cells. Only the circuit's first relay sends one.
	struct native_handle handle;
	uint32_t lifetime;  // the circuit's longest lifetime in seconds
	uint16_t keepalive; // seconds for which the circuit survives without a cell
};
[[nodiscard]] int onion_grant_parse(const uint8_t *data, size_t size, struct onion_grant *out);
size_t onion_grant_build(uint8_t *out, size_t room, const struct onion_grant *in);

// A RECORDS message asks a relay for one page of its list of relays that serve circuits. Each entry
// is a relay's signed description of itself (record.h). The list is circular, and sorted by relay
// id. The page starts at the first id that is greater than or equal to `point`.
//
// The answer is never larger than the request, so the client pads the request.
struct onion_records {
	const uint8_t *transaction;
	const uint8_t *cookie;
	// The client asks for a list of relays that starts at this 16-byte relay id. Zeros ask for
	// the answering relay's description of itself.
	const uint8_t *point;
	uint16_t padding; // bytes of padding, up to ONION_PADDING_MAX
};
enum { ONION_PADDING_MAX = NATIVE_MESSAGE_MAX - ONION_RECORDS_HEADER };
[[nodiscard]] int onion_records_parse(const uint8_t *data, size_t size, struct onion_records *out);
size_t onion_records_build(uint8_t *out, size_t room, const struct onion_records *in);

// Returns true if a client's request for a list of relays (a RECORDS message) asks for a random
// sample. It does so if the request's field `point` begins with 64 zero bits and a 1 bit.
//
// The answering relay picks networks (IPv4 /16 or IPv6 /32) at random, and one relay in each. So an
// attacker gains little from running many relays in a few networks. In a mesh of three to five
// reachable relays, the relay picks all of them, because a path may need each one.
static inline bool onion_point_asks_sample(const uint8_t point[static RECORD_ID_SIZE])
{
	static const uint8_t zeros[8];
	return memcmp(point, zeros, sizeof(zeros)) == 0 && point[sizeof(zeros)] & 0x80;
}

struct onion_recorded {
	const uint8_t *transaction;
	uint64_t time_ms; // the answering relay's time, in ms since 1970
	uint8_t flags;    // enum record_flags of the answering relay
	uint8_t count;
	uint16_t records_size;
	// The relays' signed descriptions (record.h), one after another. Parsing the message checks
	// their format, but not their signatures.
	const uint8_t *records;
};
[[nodiscard]] int onion_recorded_parse(
	const uint8_t *data, size_t size, struct onion_recorded *out);
size_t onion_recorded_build(uint8_t *out, size_t room, const struct onion_recorded *in);
// Iterates over the relay descriptions (record.h) in onion_recorded.records. Parses the one at
// *offset (0 at first), and advances *offset. Returns its size, or 0 at the end or if it is
// malformed.
size_t onion_record_next(const uint8_t *records, size_t size, size_t *offset, struct record *out);
