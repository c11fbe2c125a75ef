// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as the answer to a probe. Held: the body lies within the bytes, an answer without its
// last byte is not whole, and a standing is within its range.
//
// topic: front
#include "controlplane/front/probe_answer.h"

#include <stdlib.h>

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
	return 0;
}
