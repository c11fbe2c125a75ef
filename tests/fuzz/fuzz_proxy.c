// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as https_proxy, as no_proxy and as what a proxy answers. Held: a proxy that is taken
// has a host and a port, and its request is whole and has one line for each header; a shorter part
// of an answer says the same or nothing yet, and what stands behind the head changes nothing.
//
// topic: stream
#include "endpoint/stream/proxy.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { TEXT_MAX = 2048 };

static void require(bool condition)
{
	if (!condition)
		abort();
}

static void read_setting(const char *text)
{
	static const struct endpoint_transport relay = {4, {203, 0, 113, 9}, 443};
	char request[PROXY_REQUEST_SIZE];
	struct proxy proxy;
	unsigned lines = 0;

	int result = proxy_choose(&proxy, "p:1", text, &relay, "relay.example");
	require(result == 0 || result == 1);
	result = proxy_choose(&proxy, text, NULL, &relay, NULL);
	require(result == 0 || result == 1 || result == -EINVAL || result == -EPROTONOSUPPORT);
	if (result != 1)
		return;
	require(proxy.host[0] != 0 && proxy.port != 0);
	const size_t size = proxy_request(&proxy, &relay, NULL, request);
	require(size == strlen(request) && strcmp(request + size - 4, "\r\n\r\n") == 0);
	for (const char *at = request; (at = strchr(at, '\n')) != NULL; at++)
		lines++;
	require(lines == (proxy.credentials[0] != 0 ? 4 : 3));
}

static void read_answer(const char *bytes, size_t count)
{
	struct proxy_answer answer, again;
	const int result = proxy_answer(bytes, count, &answer);

	require(result == 1 || result == 0 || result == -EBADMSG);
	for (size_t part = 0; part < count && part < 64; part++) {
		const int less = proxy_answer(bytes, part, &again);
		require(less == 0 || less == result);
	}
	if (result != 1)
		return;
	require(answer.size <= count && answer.status <= 999 && answer.status / 100 != 1);
	require(proxy_answer(bytes, answer.size, &again) == 1 && again.status == answer.status);
	require(proxy_answer(bytes, answer.size - 1, &again) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char text[TEXT_MAX + 1];
	// In memory of its own, so that reading beyond it is seen.
	char *bytes = malloc(size > 0 ? size : 1);

	if (bytes == NULL)
		return 0;
	memcpy(bytes, data, size);
	read_answer(bytes, size);
	free(bytes);
	if (size > TEXT_MAX)
		return 0;
	memcpy(text, data, size);
	text[size] = 0;
	read_setting(text);
	return 0;
}
