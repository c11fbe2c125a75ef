// SPDX-License-Identifier: BSD-3-Clause
// See bulk.h.
#include "services/bulk.h"

#include "edge/blocklist.h"
#include "lib/host/curl_loop.h"
#include "lib/net/address_text.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

enum {
	PLACES = 1024, // relays that share one replace each other
	PORTS = 2,     // 443, then the relay's own
	CONNECT_MS = 2500,
	KNOWN_MS = 300000,
	IDLE_MAX = 256, // connections, once HTTPS routes are in use
	BUFFER = 256 << 10,
};

struct place {
	struct forward_sender relay;
	uint8_t pass[SERVICES_CREDIT_SIZE], tls_key[SERVICES_KEY_SIZE];
	uint64_t heard_ms, failed_ms;
	unsigned port; // those before it have failed
};

struct bulk {
	uv_loop_t *loop;
	struct pacer *pacer;
	struct curl_loop *curl;
	struct curl_slist *headers;
	uint8_t key[crypto_shorthash_KEYBYTES];
	struct place places[PLACES];
};

static struct place *place_of(struct bulk *bulk, const uint8_t *relay)
{
	uint64_t hash;
	crypto_shorthash((uint8_t *)&hash, relay, SERVICES_RELAY_ID_SIZE, bulk->key);
	return &bulk->places[hash % PLACES];
}

void bulk_learn(struct bulk *bulk, const struct forward_sender *from,
	const struct services_forwarded *answer)
{
	struct place *place = place_of(bulk, from->relay);
	place->heard_ms = uv_now(bulk->loop);
	if (memcmp(place->tls_key, answer->tls_key, sizeof(place->tls_key)) != 0 ||
		!net_address_equal(&place->relay.place.address, &from->place.address) ||
		(place->port == PORTS && place->heard_ms > place->failed_ms + KNOWN_MS))
		place->port = 0;
	place->relay = *from;
	memcpy(place->pass, answer->pass, sizeof(place->pass));
	memcpy(place->tls_key, answer->tls_key, sizeof(place->tls_key));
}

void bulk_tick(struct bulk *bulk)
{
	for (struct place *place = bulk->places; place < bulk->places + PLACES; place++)
		if (place->heard_ms != 0 && uv_now(bulk->loop) > place->heard_ms + KNOWN_MS)
			sodium_memzero(place, sizeof(*place));
}

// ---- one request ----

static size_t on_read(char *out, size_t one, size_t room, void *context)
{
	struct bulk_request *request = context;
	const size_t left = request->ready - request->sent;
	const size_t size =
		left == 0 ? 0
			  : pacer_allow(request->pacer, &request->flow, left < room ? left : room);
	(void)one;
	pacer_use(&request->flow, size);
	request->is_paused = size == 0 && request->sent < request->size;
	memcpy(out, request->bytes + request->sent, size);
	request->sent += size;
	return request->is_paused ? CURL_READFUNC_PAUSE : size;
}

// Rewinds for libcurl, which has found an idle connection closed.
static int on_seek(void *context, curl_off_t offset, int origin)
{
	((struct bulk_request *)context)->sent = 0;
	return offset == 0 && origin == SEEK_SET ? CURL_SEEKFUNC_OK : CURL_SEEKFUNC_FAIL;
}

static size_t on_write(char *data, size_t one, size_t size, void *context)
{
	struct bulk_request *request = context;
	(void)one;
	if (size > SERVICES_FORWARDED_MAX - request->answer_size)
		return 0;
	memcpy(request->answer + request->answer_size, data, size);
	request->answer_size += size;
	return size;
}

static bool set_options(
	const struct bulk *bulk, struct bulk_request *request, const struct https_route_end *to)
{
	CURL *curl = request->curl;
	char host[NET_ENDPOINT_TEXT_SIZE], url[NET_ENDPOINT_TEXT_SIZE + 32];
	snprintf(url, sizeof(url), "https://%s/v1/sealed", net_endpoint_format(&to->place, host));
	curl_loop_prepare(curl, url, request);
	curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
	curl_easy_setopt(curl, CURLOPT_HTTPHEADER, bulk->headers);
	curl_easy_setopt(curl, CURLOPT_POST, 1L);
	curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)request->size);
	curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, (long)BUFFER);
	curl_easy_setopt(curl, CURLOPT_READFUNCTION, on_read);
	curl_easy_setopt(curl, CURLOPT_READDATA, request);
	curl_easy_setopt(curl, CURLOPT_SEEKFUNCTION, on_seek);
	curl_easy_setopt(curl, CURLOPT_SEEKDATA, request);
	curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_write);
	curl_easy_setopt(curl, CURLOPT_WRITEDATA, request);
	curl_easy_setopt(curl, CURLOPT_FAILONERROR, 1L);
	curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
	return curl_loop_pin(curl, to->tls_key);
}

static void on_turn(void *request)
{
	bulk_resume(request);
}

static bool begin(struct bulk *bulk, struct bulk_request *request, const struct https_route_end *to)
{
	if (blocklist_has(&to->place.address))
		return false;
	request->curl = curl_easy_init();
	request->answer = malloc(SERVICES_FORWARDED_MAX);
	if (!request->curl || !request->answer || !set_options(bulk, request, to)) {
		bulk_end(bulk, request);
		return false;
	}
	memcpy(request->bytes, to->pass, sizeof(to->pass));
	request->pacer = bulk->pacer;
	request->flow = (struct pacer_flow){.resume = on_turn, .context = request};
	curl_loop_add(bulk->curl, request->curl);
	return true;
}

bool bulk_begin(struct bulk *bulk, struct bulk_request *request)
{
	const struct place *place = place_of(bulk, request->relay);
	struct https_route_end to = {.place = place->relay.place};
	if (request->port < place->port)
		request->port = place->port;
	if (request->port == 0)
		to.place.port = 443;
	memcpy(to.pass, place->pass, sizeof(to.pass));
	memcpy(to.tls_key, place->tls_key, sizeof(to.tls_key));
	request->by_https_route = false;
	return memcmp(place->relay.relay, request->relay, SERVICES_RELAY_ID_SIZE) == 0 &&
	       place->relay.is_direct && request->port < PORTS && begin(bulk, request, &to);
}

bool bulk_begin_https_route(
	struct bulk *bulk, struct bulk_request *request, const struct https_route_end *to)
{
	request->by_https_route = begin(bulk, request, to);
	curl_loop_keep(bulk->curl, IDLE_MAX);
	return request->by_https_route;
}

void bulk_resume(struct bulk_request *request)
{
	if (!request->is_paused || request->sent == request->ready)
		return;
	request->is_paused = false;
	curl_easy_pause(request->curl, CURLPAUSE_CONT);
}

void bulk_end(struct bulk *bulk, struct bulk_request *request)
{
	if (request->curl) {
		long connections = 0;
		curl_easy_getinfo(request->curl, CURLINFO_NUM_CONNECTS, &connections);
		pacer_charge(bulk->pacer, (size_t)connections * PACER_HANDSHAKE);
		pacer_cancel(bulk->pacer, &request->flow);
		curl_loop_remove(bulk->curl, request->curl);
		curl_easy_cleanup(request->curl);
	}
	free(request->answer);
	request->curl = request->answer = NULL;
	request->sent = request->answer_size = 0;
	request->is_paused = false;
}

void bulk_avoid(struct bulk *bulk, struct bulk_request *request)
{
	struct place *place = place_of(bulk, request->relay);
	if (place->port == request->port++) {
		place->port++;
		place->failed_ms = uv_now(bulk->loop);
	}
}

static void on_done(void *context, CURL *curl, CURLcode result)
{
	struct bulk *bulk = context;
	struct bulk_request *request = NULL;
	curl_easy_getinfo(curl, CURLINFO_PRIVATE, (char **)&request);
	uint8_t *answer = request->answer;
	const size_t size = result == CURLE_OK ? request->answer_size : 0;
	// A later failure can be the fault of a slow client, and must not close the port for
	// others.
	request->is_refused = result != CURLE_OK && request->sent == 0;
	const bool is_closed = request->is_refused && !request->by_https_route;
	request->answer = NULL;
	bulk_end(bulk, request);
	if (is_closed)
		bulk_avoid(bulk, request);
	if (!is_closed || !bulk_begin(bulk, request))
		request->done(request->context, answer, size);
	free(answer);
}

// ---- life ----

static void on_closed(void *context)
{
	struct bulk *bulk = context;
	curl_slist_free_all(bulk->headers);
	free(bulk);
}

struct bulk *bulk_open(uv_loop_t *loop, struct pacer *pacer)
{
	struct bulk *bulk = calloc(1, sizeof(*bulk));
	if (!bulk)
		return NULL;
	bulk->loop = loop;
	bulk->pacer = pacer;
	randombytes_buf(bulk->key, sizeof(bulk->key));
	bulk->headers = curl_slist_append(NULL, "Expect:");
	bulk->curl = curl_loop_begin(
		loop, &(struct curl_loop_calls){.done = on_done, .closed = on_closed}, bulk);
	if (bulk->curl)
		return bulk;
	on_closed(bulk);
	return NULL;
}

void bulk_close(struct bulk *bulk)
{
	curl_loop_end(bulk->curl);
}
