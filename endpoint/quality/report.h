// SPDX-License-Identifier: BSD-3-Clause
// Reads and writes the body of a voice frame (frame kind 5), which follows the frame number. The
// body holds a quality report of 4 bytes, and an Opus packet. A copy of an earlier Opus packet may
// follow, as protection against loss. A level is a step of the voice bit rate (levels.h).
//
//   byte 0, bits 7-5  the highest level that the frame's sender wants
//   byte 0, bits 4-2  the level of this frame
//   byte 0, bits 1-0  the copied packet: 0 = none, 1 = the previous one, 2 = the one before that
//   byte 1            loss that the frame's sender saw in the last second, in units of 0.5 %
//   byte 2            queueing delay towards the frame's sender, in units of 4 ms; 255 = unknown
//   byte 3            loudness of this frame, in -dBov; 255 = not given
//   from byte 4       the Opus packet, then the copy, then padding (zeros)
//
// The level determines the size of the packet and of the copy. With level 7 (LEVELS_OWN), a size
// field of 2 bytes precedes each of them. Pure functions, any thread.
#pragma once

#include "endpoint/quality/levels.h"

enum {
	REPORT_SIZE = 4,
	REPORT_WHOLE = 200, // the value of report.missing for a loss of 100 %
	// The unit of a report's queueing delay, in ms.
	REPORT_QUEUE_UNIT = 4,
	REPORT_UNKNOWN = 255, // the value of `queue` or `loudness` if it is not known
	REPORT_COPY_MAX = 2,
};

struct report {
	uint8_t wanted; // the highest quality level that the frame's sender wants; below LEVELS
	uint8_t level;  // this frame's quality level: below LEVELS, or LEVELS_OWN
	// Which packet the frame repeats: 1 the previous one, 2 (REPORT_COPY_MAX) the one before
	// it, 0 none.
	uint8_t copy;
	uint8_t missing, queue, loudness;
};

struct report_part {
	const uint8_t *data;
	size_t size;
};

// Parses a voice frame from the byte after its frame number. Sets *packet to the Opus packet, and
// *copy to the redundant copy of an earlier packet. Both point into data. Returns 0 or -EBADMSG.
int report_read(const uint8_t *data, size_t size, struct report *report, struct report_part *packet,
	struct report_part *copy);
// Writes `report`, `packet`, `copy` and `filling` bytes of padding to `out`, and returns the total
// size. `packet` and `copy` must have the size that report->level prescribes. copy is used only if
// report->copy is not 0.
size_t report_write(const struct report *report, struct report_part packet, struct report_part copy,
	size_t filling, uint8_t *out);
