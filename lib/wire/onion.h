// SPDX-License-Identifier: BSD-3-Clause
// The native control messages by which a client finds relays and builds circuits
// (docs/protocol/onion.md). The rules of native.h apply. EXTEND and EXTENDED are allowed only
// inside trunks. lib/wire/cell.h has the cells.
//
//    client -> first relay   CREATE    or through the circuit, to the relay where it ends so far
//    that relay -> the next  EXTEND    the same bytes, if CREATE names another relay
//    and back                EXTENDED, CREATED
#pragma once

#include "lib/wire/native.h"
#include "lib/wire/record.h"

#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum onion_type { ONION_EXTEND = 141, ONION_EXTENDED }; // beside enum native_type

enum {
	ONION_HOPS_MAX = 5,
	ONION_PARTS_MAX = 15,
	ONION_TERMS_SIZE = 4,    // payload of the client's handshake message
	ONION_GRANT_SIZE = 16,   // payload of the relay's answer
	ONION_ASKED_SIZE = 1636, // the two handshake messages before fragmentation
	ONION_ANSWER_SIZE = 1648,

	// The header size of each message.
	ONION_CREATE_HEADER = 44,
	ONION_CREATED_HEADER = 16,
	ONION_EXTEND_HEADER = 24,
	ONION_EXTENDED_HEADER = 32,
	ONION_RECORDS_HEADER = 44,
	ONION_RECORDED_HEADER = 28,
};

// One fragment of a handshake message. All fragments have the same transaction.
struct onion_part {
	uint8_t number, of; // index from 0; count, 1 to ONION_PARTS_MAX
	uint16_t size;      // at least 1
	const uint8_t *bytes;
};

// Returns the size of fragment `number` of a message of `whole` bytes, and sets *offset. All
// fragments but the last have the same size.
static inline size_t onion_part_place(size_t whole, unsigned of, unsigned number, size_t *offset)
{
	size_t each = (whole + of - 1) / of;
	*offset = each * number;
	return *offset + each < whole ? each : whole - *offset;
}

// Reassembles fragments. Zeros: none has arrived.
struct onion_assembly {
	uint8_t of;
	uint16_t have; // a bit for each received fragment
	uint8_t bytes[ONION_ANSWER_SIZE];
};

// Adds a fragment of a message of `whole` bytes. Returns true if it completes the message. Ignores
// a fragment that was cut differently.
bool onion_assembly_take(
	struct onion_assembly *assembly, size_t whole, const struct onion_part *part);

struct onion_create {
	const uint8_t *transaction; // 8
	const uint8_t *cookie;      // 12; zeros through a circuit
	const uint8_t *relay;       // 16, id; zeros: the relay that gets this
	uint8_t hops;               // to the first relay: how many may follow, below ONION_HOPS_MAX
	struct onion_part part;
};
int onion_create_parse(const uint8_t *data, size_t size, struct onion_create *out);
size_t onion_create_build(uint8_t *out, size_t room, const struct onion_create *in);

struct onion_created {
	const uint8_t *transaction;
	struct onion_part part;
};
int onion_created_parse(const uint8_t *data, size_t size, struct onion_created *out);
size_t onion_created_build(uint8_t *out, size_t room, const struct onion_created *in);

// EXTEND has its flags in a byte of its transaction, because older relays refuse any other change.
// They send zero there.
enum {
	ONION_EXTEND_FLAGS = 3,    // offset in the transaction
	ONION_EXTEND_ADMITTED = 1, // the first relay has admitted the client
};

struct onion_extend {
	const uint8_t *transaction;
	struct native_handle asker; // the sender's handle for its end in the trunk
	uint8_t hops;               // relays that may follow, below ONION_HOPS_MAX
	struct onion_part part;
};
int onion_extend_parse(const uint8_t *data, size_t size, struct onion_extend *out);
size_t onion_extend_build(uint8_t *out, size_t room, const struct onion_extend *in);

struct onion_extended {
	const uint8_t *transaction;
	struct native_handle asker; // copied from EXTEND
	struct native_handle end;   // the sender's handle for its end in the trunk
	struct onion_part part;
};
int onion_extended_parse(const uint8_t *data, size_t size, struct onion_extended *out);
size_t onion_extended_build(uint8_t *out, size_t room, const struct onion_extended *in);

// The payloads of the two handshake messages.
struct onion_terms {
	uint8_t class; // of cells: 1 small, 2 large
	uint8_t paced; // 1: exactly one cell goes back for each one that ends at this relay
};
int onion_terms_parse(const uint8_t *data, size_t size, struct onion_terms *out);
size_t onion_terms_build(uint8_t *out, size_t room, const struct onion_terms *in);

struct onion_grant {
	bool has_handle;
	struct native_handle handle; // for the client, of the first hop only
	uint32_t lifetime;           // s: how long a circuit lives at the most
	uint16_t keepalive;          // s: how long it lives without a cell
};
int onion_grant_parse(const uint8_t *data, size_t size, struct onion_grant *out);
size_t onion_grant_build(uint8_t *out, size_t room, const struct onion_grant *in);

// Asks for the records of the relays whose ids follow `point`, in order and wrapping around. The
// answer is never larger than the request, hence the padding.
struct onion_records {
	const uint8_t *transaction;
	const uint8_t *cookie;
	const uint8_t *point; // 16; zeros: the record of the relay that is asked
	uint16_t padding;     // bytes, to ONION_PADDING_MAX
};
enum { ONION_PADDING_MAX = NATIVE_MESSAGE_MAX - ONION_RECORDS_HEADER };
int onion_records_parse(const uint8_t *data, size_t size, struct onion_records *out);
size_t onion_records_build(uint8_t *out, size_t room, const struct onion_records *in);

// Returns true if the point begins with 8 zero bytes and a set bit. That asks for a random sample
// of relays from as many networks as possible (/16; IPv6: /32). Each network is equally likely, so
// many keys in a few networks gain little.
static inline bool onion_point_asks_sample(const uint8_t point[static RECORD_ID_SIZE])
{
	static const uint8_t zeros[8];
	return memcmp(point, zeros, sizeof(zeros)) == 0 && point[sizeof(zeros)] & 0x80;
}

struct onion_recorded {
	const uint8_t *transaction;
	uint64_t time_ms; // since 1970, the relay's
	uint8_t flags;    // enum record_flags of the answering relay
	uint8_t count;
	uint16_t records_size;
	const uint8_t *records; // of a form that record_parse takes; signatures are not checked
};
int onion_recorded_parse(const uint8_t *data, size_t size, struct onion_recorded *out);
size_t onion_recorded_build(uint8_t *out, size_t room, const struct onion_recorded *in);
// Parses the record at *offset (0 at first), and advances *offset. Returns the record's size, or 0
// at the end or at a malformed record.
size_t onion_record_next(const uint8_t *records, size_t size, size_t *offset, struct record *out);
