// SPDX-License-Identifier: BSD-3-Clause
// Answers of any bytes to the search for a UPnP gateway: what is taken is a place at the one who
// says so, and text that is safe to pass on.
//
// topic: portmap
#include "endpoint/portmap/ssdp.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char place[] = "http://192.168.1.1";
	const struct endpoint_transport source = {4, {192, 168, 1, 1}, SSDP_PORT};
	char url[SSDP_URL_MAX];

	// Of its own size, so that a read behind it is noticed.
	uint8_t *copy = malloc(size > 0 ? size : 1);
	if (copy == NULL)
		return 0;
	if (size > 0)
		memcpy(copy, data, size);
	int result = ssdp_read(&source, copy, size, url);
	free(copy);
	if (result != 0)
		return 0;
	size_t length = strnlen(url, sizeof(url));
	if (length == sizeof(url) || strncasecmp(url, place, sizeof(place) - 1) != 0 ||
		strchr(":/", url[sizeof(place) - 1]) == NULL)
		abort();
	for (size_t i = 0; i < length; i++)
		if (url[i] <= ' ' || url[i] > '~')
			abort();
	return 0;
}
