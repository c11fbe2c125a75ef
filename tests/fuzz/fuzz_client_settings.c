// SPDX-License-Identifier: BSD-3-Clause
// br_set with KEY=VALUE: it takes the value, or says why not. VALUE also serves as a sentence.
// topic: client
#include "endpoint/client.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *key = strndup((const char *)data, size), *value = key;
	struct br *br;

	if (key == NULL || br_open(&br, NULL, NULL, NULL) != BR_OK)
		abort();
	(void)strsep(&value, "=");
	const int result = br_set(br, key, value);
	if (result != (br_error(br)[0] == 0 ? BR_OK : BR_INVALID))
		abort();
	if (br_reword(br, "SETTING_OUT_OF_RANGE", value) != BR_OK)
		abort();
	(void)br_set(br, "timeout", key);
	br_close(br);
	free(key);
	return 0;
}
