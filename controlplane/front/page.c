// SPDX-License-Identifier: BSD-3-Clause
// See page.h.
#include "controlplane/front/page.h"

#include "lib/host/embed.h"

#include <string.h>

EMBED("front_page", "build/obj/controlplane/front/page.http");

static const char end[] = "\r\n\r\n";
static const char missing[] = "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n"
			      "Connection: close\r\nCache-Control: no-store\r\n\r\n";

static const char misdirected[] =
	"HTTP/1.1 404 Not Found\r\nContent-Type: text/plain\r\n"
	"Connection: close\r\nCache-Control: no-store\r\n\r\n"
	"This connection does not reach relay-services. If the relay keeps letters, "
	"offer TLS 1.3, and only http/1.1 by ALPN.\n";

size_t page_head_size(void)
{
	const char *last = memmem(front_page, front_page_length, end, strlen(end));
	return (size_t)(last - front_page) + strlen(end);
}

bool page_begins(uint8_t first)
{
	return first == 'G' || first == 'H';
}

// Whether the request is for the page, whatever stands behind a question mark.
static bool asks(const uint8_t *request, size_t length, const char *words)
{
	const size_t size = strlen(words);
	return length > size && memcmp(request, words, size) == 0 &&
	       (request[size] == ' ' || request[size] == '?');
}

const char *page_answer(const uint8_t *request, size_t length, size_t *size)
{
	if (!memmem(request, length, end, strlen(end)))
		return NULL;
	*size = front_page_length;
	if (asks(request, length, "GET /"))
		return front_page;
	if (asks(request, length, "HEAD /")) {
		*size = page_head_size();
		return front_page;
	}
	if (asks(request, length, "GET /v1/node")) {
		*size = sizeof(misdirected) - 1;
		return misdirected;
	}
	*size = sizeof(missing) - 1;
	return missing;
}
