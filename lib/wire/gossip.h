// SPDX-License-Identifier: BSD-3-Clause
// Parses and builds the gossip messages by which relays exchange records. A record is a relay's
// signed description of itself (record.h).
//
//    UPDATE carries one record
//    HAVE   lists records that the sender has
//    WANT   requests records
//    SUM    carries hashes over all the sender's records, so the receiver can find differences
//
// The messages are allowed only on a trunk, the encrypted link between two relays. A parsed message
// points into the datagram. A builder returns the message's size, or 0 if the message exceeds
// `room` or has an invalid field.
#pragma once

#include "lib/wire/native.h"

#include <stddef.h>
#include <stdint.h>

enum gossip_type { GOSSIP_UPDATE = 131, GOSSIP_HAVE, GOSSIP_WANT, GOSSIP_SUM };

enum {
	// Size of the largest message, in bytes. It fits into one datagram between any two relays,
	// even if a third relay has to forward that datagram.
	GOSSIP_MESSAGE_MAX = 1148,
	GOSSIP_PART_SIZE = 8, // bytes of the id prefix that identifies a relay in these messages
	GOSSIP_HAVE_ITEM = 12,
	GOSSIP_HAVE_MAX = 94,
	GOSSIP_WANT_MAX = 128,
	// SUM groups the records by the first byte of the relay's id, and has a 4-byte hash for
	// each of the 256 groups.
	GOSSIP_SUM_BYTES = 1024,
	GOSSIP_SUM_SIZE = 1036,
};

struct gossip_update {
	const uint8_t *transaction; // the message's transaction id, 8 bytes
	const uint8_t *record;
	size_t size; // bytes of `record`, 1 to RECORD_MAX; the record itself is not validated
};
[[nodiscard]] int gossip_update_parse(const uint8_t *data, size_t size, struct gossip_update *out);
size_t gossip_update_build(uint8_t *out, size_t room, const struct gossip_update *in);

enum gossip_have_kind : uint8_t {
	// announces new records
	GOSSIP_HAVE_UPDATES,
	GOSSIP_HAVE_LIST, // lists records in answer to a SUM message
};

struct gossip_have {
	const uint8_t *transaction;
	enum gossip_have_kind kind; // unknown values are allowed
	uint16_t count;             // number of records listed, 1 to GOSSIP_HAVE_MAX
	// GOSSIP_HAVE_ITEM bytes for each listed record: a prefix of its relay's id, and the
	// record's creation time. gossip_item_write encodes them.
	const uint8_t *items;
};
[[nodiscard]] int gossip_have_parse(const uint8_t *data, size_t size, struct gossip_have *out);
size_t gossip_have_build(uint8_t *out, size_t room, const struct gossip_have *in);

// Writes one item of a HAVE message: the first bytes of a relay's id, and the time of its record in
// seconds since 1970.
void gossip_item_write(uint8_t out[static GOSSIP_HAVE_ITEM], const uint8_t *id, uint32_t made_s);
uint32_t gossip_item_made(const uint8_t item[static GOSSIP_HAVE_ITEM]);

struct gossip_want {
	const uint8_t *transaction;
	uint16_t count;     // number of records requested, 1 to GOSSIP_WANT_MAX
	const uint8_t *ids; // the first GOSSIP_PART_SIZE bytes of each wanted relay's id
};
[[nodiscard]] int gossip_want_parse(const uint8_t *data, size_t size, struct gossip_want *out);
size_t gossip_want_build(uint8_t *out, size_t room, const struct gossip_want *in);

struct gossip_sum {
	const uint8_t *transaction;
	// 256 hashes of 4 bytes (GOSSIP_SUM_BYTES in all). Hash n covers the records of the relays
	// whose id begins with the byte n.
	const uint8_t *sums;
};
[[nodiscard]] int gossip_sum_parse(const uint8_t *data, size_t size, struct gossip_sum *out);
size_t gossip_sum_build(uint8_t *out, size_t room, const struct gossip_sum *in);
