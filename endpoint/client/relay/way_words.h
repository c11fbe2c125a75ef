// SPDX-License-Identifier: BSD-3-Clause
// By which way a relay is reached, in words.
#pragma once

#include "endpoint/io/relay_detour.h"
#include "endpoint/client/base/operation.h"

enum { WAY_WORDS_SIZE = RELAY_STREAM_WORDS_SIZE + 32 };

// Reports that UDP is blocked and TLS is not, or that UDP works again.
void way_words_tell(struct operation *op, const struct relay_way_report *report);
// Behind "no answer from relay X": " by UDP, and its host refuses TLS"; "" if that is not known.
const char *way_words_trouble(const struct operation *op, const struct relay_way_report *report,
	char text[static WAY_WORDS_SIZE]);
// A relay can be silent for hours, and is asked twice a minute. Returns whether `trouble` was not
// told yet since it has answered.
struct way_words_silence {
	bool told; // false: it has answered
	char trouble[WAY_WORDS_SIZE];
};
bool way_words_has_changed(struct way_words_silence *silence, const char *trouble);
// "udp" or "tls", for JSON.
const char *way_words_name(const struct relay_way_report *report);
