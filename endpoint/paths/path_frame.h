// SPDX-License-Identifier: BSD-3-Clause
// What is inside an envelope of a call: the frame header, and the few bytes before voice, control
// and probe payloads. Formats only; pure functions, any thread.
//
//     header, 8 bytes                              then, by kind
//     0  1  kind                                   voice         frame number 4, Opus frame
//     1  1  path this copy travels on,             control       message id 2, type 1, body
//           by its sender's numbers                probe         flags 1, token 8
//     2  4  ages of the receiver's paths 0-3       probe answer  path of the probe 1, its token 8
//     6  2  sender's clock, ms                     voice report  frame number 4, the rest
//
// All numbers are big endian. An age is the time since the frame's sender last received an
// authenticated frame that named this path. So each frame tells its receiver which of its paths
// work. A frame of any other form is refused (-EBADMSG); only the peer can have made it.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum {
	FRAME_HEADER_SIZE = 8,
	FRAME_PATHS = 4, // 0 and 1 relay legs, 2 and 3 direct
	FRAME_VOICE_PREFIX = 4,
	FRAME_CONTROL_PREFIX = 3,
	FRAME_PROBE_SIZE = 9,   // payload of a probe and of its answer
	FRAME_VOICE_MAX = 1020, // bytes of an Opus frame
	FRAME_BODY_MAX = 900,   // bytes of a control message
	FRAME_SIZE_MAX = FRAME_HEADER_SIZE + FRAME_VOICE_PREFIX + FRAME_VOICE_MAX,
};

enum frame_kind : uint8_t {
	FRAME_VOICE = 1,
	FRAME_CONTROL = 2,
	FRAME_PROBE = 3,
	FRAME_PROBE_ANSWER = 4,
	// Voice between phones that support quality levels. quality/report.h parses the bytes after
	// the frame number.
	FRAME_VOICE_REPORT = 5,
	// 6 is a slot (slot.h).
};

enum {
	FRAME_AGE_UNIT_MS = 8,
	FRAME_AGE_LONGER = 254, // 254 units or more
	FRAME_AGE_NEVER = 255,
};

// Flags of a probe.
enum {
	// The probe replaces voice on the voice path during silence (mute, DTX). The next frame is
	// due within 100 ms instead of 20 ms.
	FRAME_PROBE_FOR_VOICE = 1,
};

struct frame_header {
	enum frame_kind kind;
	uint8_t path; // 0-3
	uint8_t ages[FRAME_PATHS];
	uint16_t clock_ms; // modulo 65536
};

// A decoded frame. The `data` pointers point into the buffer that was passed to frame_decode.
struct frame {
	struct frame_header header;
	union {
		struct {
			uint32_t number;
			const uint8_t *data; // Opus frame, may be empty; with a report: all of it
			size_t size;
		} voice;
		struct {
			uint16_t id;
			uint8_t type;
			const uint8_t *data;
			size_t size;
		} control;
		struct {
			uint8_t flags;
			uint64_t token; // to be sent back as it is
		} probe;
		struct {
			uint8_t path; // the probe's path, as the probe's sender numbers it
			uint64_t token;
		} probe_answer;
	};
};

// Reads all of a frame, header and payload. Returns 0 or -EBADMSG.
[[nodiscard]] int frame_decode(struct frame *frame, const uint8_t *data, size_t size);

// Converts an age field to ms, rounded down. Returns UINT32_MAX for FRAME_AGE_NEVER.
uint32_t frame_age_ms(uint8_t age);
// Converts a time in ms to an age field.
uint8_t frame_age(uint64_t ms);

// Returns true if the frame's sender has heard one of our paths in the last two seconds. Only such
// a frame proves that packets get through in both directions.
bool frame_proves_both_ways(const struct frame_header *header);

void frame_header_encode(const struct frame_header *header, uint8_t out[static FRAME_HEADER_SIZE]);

static inline bool frame_is_voice(unsigned kind)
{
	return kind == FRAME_VOICE || kind == FRAME_VOICE_REPORT;
}

// These set header.kind, write a whole frame to out, and return its size. FRAME_SIZE_MAX bytes are
// enough for out. If the voice exceeds FRAME_VOICE_MAX bytes or a control body exceeds
// FRAME_BODY_MAX, they write nothing and return 0.
size_t frame_voice(struct frame_header header, uint32_t number, const uint8_t *voice, size_t size,
	uint8_t *out);
size_t frame_voice_report(struct frame_header header, uint32_t number, const uint8_t *body,
	size_t size, uint8_t *out);
size_t frame_control(struct frame_header header, uint16_t id, uint8_t type, const uint8_t *body,
	size_t size, uint8_t *out);
size_t frame_probe(struct frame_header header, uint8_t flags, uint64_t token, uint8_t *out);
// Writes the answer to a probe. The caller sends it on the path on which the probe arrived.
size_t frame_probe_answer(struct frame_header header, const struct frame *probe, uint8_t *out);
