// SPDX-License-Identifier: BSD-3-Clause
// A handshake's message cut into datagrams, and put together again. Each message is cut in one of
// two ways, so that the first datagram finds out how much the path carries; the number of parts
// tells which. By way of another relay there is a third one only. No I/O, no clock.
#pragma once

#include "lib/wire/record.h"
#include "lib/wire/trunk.h"

#include <stddef.h>
#include <stdint.h>

enum {
	MESH_RECORD_MAX = RECORD_MAX, // of a relay, behind the terms
	// The versions in front of message 1, its keys and tags, and what it carries.
	MESH_MESSAGE_MAX = 2 + 1632 + TRUNK_TERMS_SIZE + MESH_RECORD_MAX,
	MESH_PARTS_MAX = 3,
};

// Which datagrams carry them.
enum mesh_cut {
	MESH_CUT_LARGE,
	MESH_CUT_SMALL,   // none is larger than TRUNK_DATAGRAM_SMALL
	MESH_CUT_CARRIED, // each fits into a frame, as TRANSIT
};

// size: 1 to MESH_MESSAGE_MAX.
unsigned mesh_parts_count(size_t size, enum mesh_cut cut);
// Where part `part` lies in a message; returns its size.
size_t mesh_parts_place(size_t size, enum mesh_cut cut, unsigned part, size_t *offset);

// A message that comes in. Zeros: nothing has come.
struct mesh_assembly {
	uint8_t parts; // of how many; 0: none has come
	uint8_t have;  // bits
	uint16_t sizes[MESH_PARTS_MAX];
	uint8_t bytes[MESH_PARTS_MAX * TRUNK_PART_BYTES_MAX];
};

// Takes a part. If it was the last one that was missing: the message's size, and its bytes stand
// one behind the other from assembly->bytes on. Otherwise 0. The message is checked by its tags
// alone, so after a failure the assembly is to be cleared.
size_t mesh_assembly_take(struct mesh_assembly *assembly, const struct trunk_part *part);
