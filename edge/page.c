// SPDX-License-Identifier: BSD-3-Clause
// See page.h.
#include "edge/page.h"

#include <sodium.h>

#include <pthread.h>
#include <stdio.h>
#include <string.h>

const char front_page[] = {
#embed "../build/obj/edge/page.http"
};
const size_t front_page_length = sizeof(front_page);

static const char end[] = "\r\n\r\n";
static const char missing[] = "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n"
			      "Connection: close\r\nCache-Control: no-store\r\n\r\n";

static const char misdirected[] =
	"HTTP/1.1 404 Not Found\r\nContent-Type: text/plain\r\nAccess-Control-Allow-Origin: *\r\n"
	"Connection: close\r\nCache-Control: no-store\r\n\r\n"
	"relay-services does not run. Ask the relay's operator to enable [services].\n";

const char page_unavailable[] = "HTTP/1.1 503 Service Unavailable\r\nContent-Length: "
				"0\r\nAccess-Control-Allow-Origin: *\r\n"
				"Connection: close\r\nCache-Control: no-store\r\n\r\n";

struct health {
	uint16_t udp_port, tcp_port, calls;
	uint8_t hairpin, no_services;
};

static _Atomic struct health published;                 // main thread: writes; all threads: read
static _Atomic struct site_standing published_standing; // the same
static struct site_digests published_digests;           // the same, under this lock
static pthread_mutex_t digests_lock = PTHREAD_MUTEX_INITIALIZER;

void page_publish(const struct metrics_offer *offer, uint16_t tcp_port)
{
	published = (struct health){offer->no_udp ? 0 : offer->udp_port, tcp_port, offer->calls,
		offer->hairpin, offer->no_services};
}

void page_publish_standing(struct site_standing standing)
{
	published_standing = standing;
}

void page_publish_digests(const struct site_digests *digests)
{
	pthread_mutex_lock(&digests_lock);
	published_digests = *digests;
	pthread_mutex_unlock(&digests_lock);
}

static const char *answer_json(const char *body, size_t *size)
{
	static thread_local char answer[384];
	*size = (size_t)snprintf(answer, sizeof(answer),
		"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n"
		"Connection: close\r\nCache-Control: no-store\r\n\r\n%s",
		strlen(body), body);
	return answer;
}

// Writes only what a client could find out by trying, because the answer is public.
static const char *answer_health(size_t *size)
{
	static const char *const states[] = {
		[METRICS_UNKNOWN] = "unknown",
		[METRICS_SERVING] = "serving",
		[METRICS_DRAINING] = "draining",
		[METRICS_FULL] = "full",
		[METRICS_OFF] = "off",
		[METRICS_FAILING] = "failing",
	};
	const struct health now = published;
	char body[96];
	snprintf(body, sizeof(body), "{\"calls\":\"%s\",\"udp\":%u,\"tcp\":%u,\"hairpin\":%s}\n",
		states[now.calls <= METRICS_FAILING ? now.calls : METRICS_UNKNOWN], now.udp_port,
		now.tcp_port, now.hairpin ? "true" : "false");
	return answer_json(body, size);
}

static const char *answer_standing(struct site_standing standing, size_t *size)
{
	const uint8_t *digests = (const uint8_t *)&published_digests;
	char hex[2 * sizeof(published_digests) + 1] = "", body[48 + sizeof(hex)];
	pthread_mutex_lock(&digests_lock);
	if (!sodium_is_zero(digests, sizeof(published_digests)))
		sodium_bin2hex(hex, sizeof(hex), digests, sizeof(published_digests));
	pthread_mutex_unlock(&digests_lock);
	snprintf(body, sizeof(body), "{\"faults\":%u,\"room\":%s,\"digests\":\"%s\"}\n",
		standing.faults, standing.has_room ? "true" : "false", hex);
	return answer_json(body, size);
}

size_t page_head_size(void)
{
	const char *last = memmem(front_page, front_page_length, end, strlen(end));
	return (size_t)(last - front_page) + strlen(end);
}

bool page_is_request_start(uint8_t first)
{
	return first == 'G' || first == 'H' || first == 'P' || first == 'O' || first == 'D';
}

bool page_is_for_services(const uint8_t *request, size_t length)
{
	static const char path[] = " /v1/";
	const uint8_t *space = memchr(request, ' ', length);
	return space && length - (size_t)(space - request) >= strlen(path) &&
	       memcmp(space, path, strlen(path)) == 0;
}

bool page_has_local_origin(const uint8_t *head, size_t length)
{
	static const char field[] = "\r\nOrigin: http";
	static const char *const hosts[] = {"://localhost", "://127.0.0.1", "://[::1]"};
	const uint8_t *at = memmem(head, length, field, strlen(field)), *last = head + length;
	if (!at)
		return false;
	at += strlen(field);
	at += at < last && *at == 's';
	for (size_t i = 0; i < sizeof(hosts) / sizeof(*hosts); i++) {
		const size_t size = strlen(hosts[i]);
		if ((size_t)(last - at) > size && memcmp(at, hosts[i], size) == 0)
			return at[size] == ':' || at[size] == '\r';
	}
	return false;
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
	if (asks(request, length, "GET /health"))
		return answer_health(size);
	const struct site_standing standing = published_standing;
	if (standing.is_known && asks(request, length, "GET /site"))
		return answer_standing(standing, size);
	const struct health now = published;
	if (now.no_services && asks(request, length, "GET /v1/node")) {
		*size = sizeof(misdirected) - 1;
		return misdirected;
	}
	// After 404, a relay would delete a push token, and a recipient would give up a file.
	if (page_is_for_services(request, length)) {
		*size = sizeof(page_unavailable) - 1;
		return page_unavailable;
	}
	*size = sizeof(missing) - 1;
	return missing;
}
