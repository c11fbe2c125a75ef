// SPDX-License-Identifier: BSD-3-Clause
// See probe_answer.h.
#include "front/probe_answer.h"

#include <sodium.h>

#include <string.h>

enum { DIGITS_MAX = 8 };

// Returns the decimal number behind the first `label`, or -1.
static long number_behind(const char *label, const uint8_t *bytes, size_t size)
{
	const uint8_t *at = memmem(bytes, size, label, strlen(label)), *end = bytes + size;
	long number = 0;
	unsigned digits = 0;
	if (!at)
		return -1;
	for (at += strlen(label); at < end && *at >= '0' && *at <= '9'; at++) {
		if (++digits > DIGITS_MAX)
			return -1;
		number = number * 10 + (*at - '0');
	}
	return digits > 0 ? number : -1;
}

bool probe_answer_parse(const uint8_t *bytes, size_t size, struct probe_answer *out)
{
	const uint8_t *end = memmem(bytes, size, "\r\n\r\n", 4);
	if (!end)
		return false;
	const size_t head = (size_t)(end - bytes) + 4;
	const long status = number_behind("HTTP/1.1 ", bytes, head);
	const long length = number_behind("\r\nContent-Length: ", bytes, head);
	if (status < 0 || length < 0 || (size_t)length > size - head)
		return false;
	*out = (struct probe_answer){(unsigned)status, bytes + head, (size_t)length};
	return true;
}

struct site_standing probe_answer_standing(const struct probe_answer *answer)
{
	static const char room[] = "\"room\":true";
	const long faults = number_behind("\"faults\":", answer->body, answer->size);
	if (answer->status != 200 || faults < 0 || faults > SITE_UNUSABLE)
		return (struct site_standing){0};
	return (struct site_standing){.is_known = 1,
		.faults = (uint8_t)faults,
		.has_room = memmem(answer->body, answer->size, room, strlen(room)) != NULL};
}

struct site_digests probe_answer_digests(const struct probe_answer *answer)
{
	static const char label[] = "\"digests\":\"";
	struct site_digests digests;
	const size_t digits = 2 * sizeof(digests);
	const char *at = memmem(answer->body, answer->size, label, strlen(label));
	const char *end = (const char *)answer->body + answer->size;
	// Further digits are the digests of a later release.
	if (answer->status != 200 || !at || (size_t)(end - at) < strlen(label) + digits ||
		sodium_hex2bin((uint8_t *)&digests, sizeof(digests), at + strlen(label), digits,
			NULL, NULL, NULL) != 0)
		return (struct site_digests){0};
	return digests;
}
