// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as the answer to a probe. Held: the body lies within the bytes, an answer without its
// last byte is not whole, a standing is within its range, and digests come only from a body
// that is long enough.
//
// topic: front
#include "front/probe_answer.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct probe_answer answer, shorter;
	if (!probe_answer_parse(data, size, &answer))
		return 0;
	const size_t used = (size_t)(answer.body - data) + answer.size;
	const struct site_standing standing = probe_answer_standing(&answer);
	if (used > size || probe_answer_parse(data, used - 1, &shorter) ||
		standing.faults > SITE_UNUSABLE || standing.has_room > standing.is_known)
		abort();
	const struct site_digests digests = probe_answer_digests(&answer), none = {0};
	if (answer.size < 2 * sizeof(digests) && memcmp(&digests, &none, sizeof(none)) != 0)
		abort();
	return 0;
}
