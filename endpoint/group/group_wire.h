// SPDX-License-Identifier: BSD-3-Clause
// What members tell each other behind the relay's header. README.md has the layouts. Parsers borrow
// their input, and return false for anything malformed. Builders return the size, or 0.
#pragma once

#include "endpoint/group/group.h"

enum {
	// First bytes, beside those of handshake parts and envelopes.
	GROUP_HELLO = 12,
	GROUP_FRAME = 13,
	GROUP_BODY_MAX = ROOM_PAYLOAD_MAX - ROOM_HEADER,
	GROUP_NOBODY = 0xFF,
	GROUP_FIRST_VERSION = 3 << 29, // of STATE; a member with lower versions is refused
	GROUP_RECORD_HEAD = 25,        // bytes before the entries
	GROUP_NO_PAGE = 0xFFFF,
};

enum group_word_kind { GROUP_STATE = 1, GROUP_ACK, GROUP_ASK, GROUP_PAGE };

// The content of an envelope. A later STATE replaces all earlier ones.
struct group_word {
	uint8_t kind;
	uint32_t version;       // PAGE: the position of the next page
	uint32_t position;      // ASK and PAGE: of the page
	uint8_t standing;       // STATE: the receiver's. The rest comes only with GROUP_IN
	uint16_t generation[2]; // the current key and the next one, which may be the same
	const uint8_t *key[2];
	uint64_t weight, echo;  // ASK and PAGE: of the sender's record. PAGE: the weight in the ASK
	const uint8_t *entries; // STATE: the bytes after the keys, which have no meaning
	size_t entries_size;
};
[[nodiscard]] bool group_word_parse(const uint8_t *data, size_t size, struct group_word *out);
size_t group_word_build(uint8_t *out, size_t room, struct group_word word);

// The content of a frame.
struct group_frame {
	uint8_t loudness;
	bool narrow;            // the sender does not take all members
	const uint8_t *loudest; // GROUP_SPEAKERS seats or GROUP_NOBODY, as the sender hears them
	uint32_t roster;
	const uint8_t *voice;
	size_t voice_size; // may be 0
};
[[nodiscard]] bool group_frame_parse(const uint8_t *data, size_t size, struct group_frame *out);
size_t group_frame_build(uint8_t *out, size_t room, struct group_frame frame);
