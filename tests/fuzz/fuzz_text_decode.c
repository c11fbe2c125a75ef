// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as text. Held: UTF-16 with a mark gives what glibc's iconv gives, or a byte 0xff where
// iconv refuses it. Other bytes stay as they are, without the mark of UTF-8.
//
// topic: text
#include "lib/text/decode.h"
#include "tests/fuzz/demand.h"

#include <iconv.h>
#include <stdlib.h>
#include <string.h>

static void compare_with_iconv(const uint8_t *data, size_t size, const struct text *text)
{
	static iconv_t converter;
	size_t room = 2 * size;
	char *const wanted = malloc(room), *in = (char *)(uintptr_t)data, *out = wanted;

	// A descriptor remembers the byte order of its first input. The old one is closed last, so
	// that glibc keeps its module loaded.
	iconv_t earlier = converter;
	converter = iconv_open("UTF-8", "UTF-16");
	DEMAND(wanted != nullptr && (intptr_t)converter != -1);
	if (earlier != nullptr)
		iconv_close(earlier);
	const bool is_refused = iconv(converter, &in, &size, &out, &room) == SIZE_MAX;
	const size_t good = (size_t)(out - wanted);
	DEMAND(text->size >= good && memcmp(text->at, wanted, good) == 0);
	DEMAND(is_refused ? text->at[good] == '\xff' : text->size == good);
	DEMAND(text->at[text->size] == 0);
	free(wanted);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *bytes = (const char *)data;
	const size_t mark = size >= 3 && memcmp(bytes, "\ufeff", 3) == 0 ? 3 : 0;
	struct text text = text_decode(bytes, size, TEXT_UTF8_OR_UTF16);

	if (size >= 2 && data[0] + data[1] == 0xff + 0xfe)
		compare_with_iconv(data, size, &text);
	else
		DEMAND(text.at == bytes + mark && text.size == size - mark);
	text_free(&text);
	return 0;
}
