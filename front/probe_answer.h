// SPDX-License-Identifier: BSD-3-Clause
// Parses the HTTP answers that the relay's own programs give to its probes. No I/O, no state.
#pragma once

#include "front/api/site_probe_messages.h"

#include <stddef.h>

struct probe_answer {
	unsigned status;
	const uint8_t *body; // borrowed
	size_t size;
};

// Returns true and fills *out if the bytes hold a whole answer with a Content-Length.
[[nodiscard]] bool probe_answer_parse(const uint8_t *bytes, size_t size, struct probe_answer *out);
// Reads the answer to GET /site. Returns zeros for any other answer.
struct site_standing probe_answer_standing(const struct probe_answer *answer);
// Reads the digests in that answer. Returns zeros if it has none.
struct site_digests probe_answer_digests(const struct probe_answer *answer);
