// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a browser's request to relay-front. Held: only a path under /v1/ begins a tunnel,
// later bytes do not undo that, and the front itself answers only whole requests.
//
// topic: front
#include "edge/page.h"
#include "tests/fuzz/demand.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *path = memmem(data, size, " /v1/", 5);
	const bool is_tunnel = path != NULL && path == memchr(data, ' ', size);
	size_t answer_size = 0;

	for (size_t part = 0; part <= size; part++)
		DEMAND(page_is_for_services(data, part) == (is_tunnel && data + part >= path + 5));
	DEMAND(!page_has_local_origin(data, size) || memmem(data, size, "\nOrigin: ", 9));
	const char *answer = page_answer(data, size, &answer_size);
	DEMAND((answer != NULL) == (memmem(data, size, "\r\n\r\n", 4) != NULL));
	if (answer == NULL)
		return 0;
	DEMAND(memmem(answer, answer_size, "\r\n\r\n", 4) != NULL);
	DEMAND(!is_tunnel || memcmp(answer, "HTTP/1.1 503", 12) == 0);
	return 0;
}
