// SPDX-License-Identifier: BSD-3-Clause
// See https.h. Each attempt to reach the relay is a transfer of its own; the one that wins serves
// all requests, and libcurl keeps its connection open between them.
//
// The TLS key is known only from the first answer. With GnuTLS we read the key of that connection.
// With another backend we ask again on a new connection, for which libcurl pins the signed key.
#include "endpoint/mail/https.h"

#include "lib/host/curl_loop.h"
#include "endpoint/mail/node_check.h"
#include "endpoint/mail/tcp_pace.h"
#include "endpoint/mail/tls_key.h"
#include "endpoint/stream/proxy.h"
#include "lib/wire/services_blobs.h"
#include "lib/wire/services.h"

#include <curl/curl.h>
#include <sodium.h>

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	PORT = 443,
	APART_MS = 250,
	CONNECT_S = 10,
	STALLED_S = 30,                                // without a byte
	SEGMENT = 1140,                                // of TCP, in packets of at most 1,200 bytes
	SEGMENT_NARROW = 516,                          // and of 576
	ENTRANCE_MS = 1000,                            // its head start
	ENTRANCE = 2 * ENDPOINT_CONTACT_ADDRESSES_MAX, // its number among the tries
	TRIES_MAX,
	ANSWER_MAX = SERVICES_CHUNK_MAX,
	URL_SIZE = ENDPOINT_CONTACT_NAME_MAX + 128,
	PLACE_SIZE = ENDPOINT_CONTACT_NAME_MAX + 32, // "HOST:PORT"
	TEXT_SIZE = PLACE_SIZE + CURL_ERROR_SIZE + 128,
};

struct transfer {
	struct https *https;
	CURL *curl; // NULL: not begun, or over
	struct curl_slist *headers, *proxy_headers;
	bool by_proxy;
	bool pinned; // libcurl accepts only tls_key
	char place[PLACE_SIZE];
	uint8_t tls_key[TLS_KEY_SIZE]; // of its connection
	uint8_t *bytes;
	size_t size;
	char error[CURL_ERROR_SIZE];
};

struct https {
	const struct https_calls *calls;
	void *context;
	struct endpoint_contact_relay relay;
	struct node_check check; // of the last answer to GET /v1/node
	struct curl_loop *loop;
	struct transfer tries[TRIES_MAX], request;
	unsigned begun, running;
	bool ready, has_tried_entrance;
	bool pins;       // the TLS backend is not GnuTLS
	bool connected;  // a socket of this round of tries was, when it was closed
	bool narrow;     // larger packets seem to vanish
	unsigned stalls; // requests since the last one that has moved a block
	struct tcp_pace pace;
	struct tls_key_cache key_cache;
	uint8_t tls_key[TLS_KEY_SIZE]; // that the relay has signed
	char place[PLACE_SIZE];
	enum https_trouble trouble; // the one that tells most
	char text[TEXT_SIZE];
};

// ---- one transfer ----

static size_t on_bytes(char *data, size_t one, size_t count, void *context)
{
	struct transfer *t = context;

	(void)one;
	if (count > ANSWER_MAX - t->size)
		return 0;
	uint8_t *bytes = realloc(t->bytes, t->size + count);
	if (bytes == NULL)
		return 0;
	memcpy(bytes + t->size, data, count);
	t->bytes = bytes;
	t->size += count;
	return count;
}

// The connection stands, and nothing of the request has left.
static int on_connected(void *context, char *to, char *from, int to_port, int from_port)
{
	struct transfer *t = context;
	struct curl_tlssessioninfo *session = NULL;

	(void)to, (void)from, (void)to_port, (void)from_port;
	if (t->https->pins)
		return t->pinned || t != &t->https->request ? CURL_PREREQFUNC_OK
							    : CURL_PREREQFUNC_ABORT;
	if (curl_easy_getinfo(t->curl, CURLINFO_TLS_SSL_PTR, &session) != CURLE_OK ||
		session == NULL ||
		!tls_key_read(session->internals, &t->https->key_cache, t->tls_key))
		return CURL_PREREQFUNC_ABORT;
	return t != &t->https->request || memcmp(t->tls_key, t->https->tls_key, TLS_KEY_SIZE) == 0
		       ? CURL_PREREQFUNC_OK
		       : CURL_PREREQFUNC_ABORT;
}

// Limits the segments of both directions, because TCP waits for ever where large packets vanish.
static int on_socket(void *context, curl_socket_t socket, curlsocktype purpose)
{
	const struct https *https = context;
	const int size = https->narrow ? SEGMENT_NARROW : SEGMENT;

	(void)purpose;
	(void)setsockopt(socket, IPPROTO_TCP, TCP_MAXSEG, &size, sizeof(size));
	return CURL_SOCKOPT_OK;
}

// Notes how far a socket has come. libcurl tells that only once TLS stands.
static int on_socket_closed(void *context, curl_socket_t socket)
{
	struct https *https = context;
	struct sockaddr_storage peer;
	socklen_t size = sizeof(peer);

	https->connected |= getpeername(socket, (struct sockaddr *)&peer, &size) == 0;
	return close(socket);
}

static void end_transfer(struct transfer *t)
{
	if (t->curl != NULL) {
		curl_loop_remove(t->https->loop, t->curl);
		curl_easy_cleanup(t->curl);
	}
	curl_slist_free_all(t->headers);
	curl_slist_free_all(t->proxy_headers);
	free(t->bytes);
	t->curl = NULL;
	t->headers = t->proxy_headers = NULL;
	t->bytes = NULL;
	t->size = 0;
}

// False: https_proxy makes no sense.
static bool set_proxy(struct transfer *t, const struct endpoint_contact_address *to)
{
	struct proxy proxy;
	char url[PROXY_HOST_SIZE + 32], header[PROXY_CREDENTIALS_SIZE + 32];
	const int found =
		proxy_from_environment(&proxy, &to->transport, to->name[0] != 0 ? to->name : NULL);

	if (found < 0)
		return false;
	t->by_proxy = found > 0;
	curl_easy_setopt(t->curl, CURLOPT_NOPROXY, t->by_proxy ? "" : "*");
	if (found == 0)
		return true;
	const bool is_ipv6 = strchr(proxy.host, ':') != NULL;
	snprintf(url, sizeof(url), "http://%s%s%s:%u", is_ipv6 ? "[" : "", proxy.host,
		is_ipv6 ? "]" : "", proxy.port);
	curl_easy_setopt(t->curl, CURLOPT_PROXY, url);
	curl_easy_setopt(t->curl, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
	if (proxy.credentials[0] != 0) {
		snprintf(
			header, sizeof(header), "Proxy-Authorization: Basic %s", proxy.credentials);
		t->proxy_headers = curl_slist_append(NULL, header);
		curl_easy_setopt(t->curl, CURLOPT_PROXYHEADER, t->proxy_headers);
		sodium_memzero(header, sizeof(header));
	}
	sodium_memzero(&proxy, sizeof(proxy));
	return true;
}

static bool uses_gnutls(CURL *curl)
{
	struct curl_tlssessioninfo *session = NULL;

	return curl_easy_getinfo(curl, CURLINFO_TLS_SSL_PTR, &session) == CURLE_OK &&
	       session != NULL && session->backend == CURLSSLBACKEND_GNUTLS;
}

static void pin(struct transfer *t, const uint8_t key[TLS_KEY_SIZE])
{
	t->pinned = curl_loop_pin(t->curl, key);
	curl_easy_setopt(t->curl, CURLOPT_FORBID_REUSE, 0L);
}

// The certificate proves nothing: on_connected or the pin compares the key instead.
static bool make_transfer(struct transfer *t, struct https *https,
	const struct endpoint_contact_address *to, const char *place, const char *path)
{
	char url[URL_SIZE];

	end_transfer(t);
	t->https = https;
	t->error[0] = 0;
	t->curl = curl_easy_init();
	if (t->curl == NULL)
		return false;
	t->pinned = false;
	https->pins = !uses_gnutls(t->curl);
	curl_easy_setopt(t->curl, CURLOPT_FORBID_REUSE, (long)https->pins);
	if (t->place != place)
		snprintf(t->place, sizeof(t->place), "%s", place);
	snprintf(url, sizeof(url), "https://%s%s", place, path);
	curl_loop_prepare(t->curl, url, t);
	curl_easy_setopt(t->curl, CURLOPT_PREREQFUNCTION, on_connected);
	curl_easy_setopt(t->curl, CURLOPT_PREREQDATA, t);
	curl_easy_setopt(t->curl, CURLOPT_SOCKOPTFUNCTION, on_socket);
	curl_easy_setopt(t->curl, CURLOPT_SOCKOPTDATA, https);
	curl_easy_setopt(t->curl, CURLOPT_CLOSESOCKETFUNCTION, on_socket_closed);
	curl_easy_setopt(t->curl, CURLOPT_CLOSESOCKETDATA, https);
	curl_easy_setopt(t->curl, CURLOPT_WRITEFUNCTION, on_bytes);
	curl_easy_setopt(t->curl, CURLOPT_WRITEDATA, t);
	curl_easy_setopt(t->curl, CURLOPT_ERRORBUFFER, t->error);
	curl_easy_setopt(t->curl, CURLOPT_QUICK_EXIT, 1L); // waits for no look-up of a name
	curl_easy_setopt(t->curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_S);
	curl_easy_setopt(t->curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(t->curl, CURLOPT_LOW_SPEED_TIME, (long)STALLED_S);
	return set_proxy(t, to);
}

// ---- reaching the relay ----

static void note(struct https *https, enum https_trouble trouble, const char *text)
{
	if (https->text[0] != 0 && trouble <= https->trouble)
		return;
	https->trouble = trouble;
	snprintf(https->text, sizeof(https->text), "%s", text);
}

static void fail(struct https *https)
{
	char text[TEXT_SIZE];

	curl_loop_wake(https->loop, 0);
	snprintf(text, sizeof(text), "%s", https->text);
	https->calls->trouble(https->context, https->trouble, text);
}

// The addresses on port 443, then on their own.
static void try_next(struct https *https)
{
	const size_t count = https->relay.address_count;
	const unsigned number = https->begun++;
	struct transfer *t = &https->tries[number];
	struct endpoint_contact_address to = https->relay.addresses[number % count];
	char place[sizeof(t->place)];

	if (number < count)
		to.transport.port = PORT;
	else if (to.transport.port == PORT)
		return;
	endpoint_contact_address_format(&to, place, sizeof(place));
	if (!make_transfer(t, https, &to, place, "/v1/node")) {
		note(https, HTTPS_PROXY, "https_proxy does not name a usable proxy");
		end_transfer(t);
		return;
	}
	https->running++;
	curl_loop_add(https->loop, t->curl);
}

// Returns true if a try has begun.
static bool try_entrance(struct https *https)
{
	struct transfer *t = &https->tries[ENTRANCE];
	struct endpoint_contact_address to;
	char place[sizeof(t->place)];

	https->has_tried_entrance = true;
	if (https->calls->entrance == NULL || !https->calls->entrance(https->context, &to))
		return false;
	endpoint_contact_address_format(&to, place, sizeof(place));
	if (!make_transfer(t, https, &to, place, "/v1/node")) {
		end_transfer(t);
		return false;
	}
	https->running++;
	curl_loop_add(https->loop, t->curl);
	curl_loop_wake(https->loop, ENTRANCE_MS);
	return true;
}

// Writes the address in a header of the answer, with the port that has worked, or an empty text.
static const char *place_in(const struct transfer *t, const char *name, char out[static PLACE_SIZE])
{
	struct curl_header *header = NULL;
	const bool has_it =
		curl_easy_header(t->curl, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK;

	return node_check_format_address(out, has_it ? header->value : NULL, t->place);
}

static void go_on(struct https *https)
{
	if (!https->has_tried_entrance && try_entrance(https))
		return;
	while (!https->ready && https->begun < 2 * https->relay.address_count) {
		try_next(https);
		if (https->running > 0) {
			curl_loop_wake(https->loop, APART_MS);
			return;
		}
	}
	if (!https->ready && https->running == 0)
		fail(https);
}

// Whether the relay's key has signed the TLS key of this connection, or the one to be pinned.
static bool is_genuine(struct https *https, struct transfer *t, uint8_t *relay_key)
{
	const uint8_t *tls_key = https->pins && !t->pinned ? NULL : t->tls_key;
	struct node_check *check = &https->check;

	if (!node_check(check, &https->relay, t->bytes, t->size, tls_key)) {
		note(https, check->trouble, check->text);
		return false;
	}
	memcpy(t->tls_key, check->tls_key, TLS_KEY_SIZE);
	memcpy(relay_key, check->relay_key, ENDPOINT_KEY_SIZE);
	return true;
}

static void note_silence(struct https *https, const struct transfer *t, CURLcode result)
{
	const char *why = t->error[0] != 0 ? t->error : curl_easy_strerror(result);
	char text[TEXT_SIZE];
	long number = 0;

	// libcurl's own words for it do not tell a refusal from a network that is missing.
	if (result == CURLE_OPERATION_TIMEDOUT)
		why = strerror(ETIMEDOUT);
	else if (result == CURLE_COULDNT_CONNECT &&
		 curl_easy_getinfo(t->curl, CURLINFO_OS_ERRNO, &number) == CURLE_OK && number != 0)
		why = strerror((int)number);
	snprintf(text, sizeof(text),
		t->by_proxy ? "the relay cannot be reached at %s through the proxy (%s): check "
			      "https_proxy, or ask the proxy's operator"
			    : "the relay's service for letters and files is unavailable at %s "
			      "(%s): try again later, or ask its operator",
		t->place, why);
	// relay-front keeps a connection waiting while relay-services is down.
	note(https, https->connected ? HTTPS_UNAVAILABLE : HTTPS_SILENT, text);
}

// Repeats a try with the key of its answer pinned. Returns false if libcurl cannot pin.
static bool try_pinned(struct https *https, struct transfer *t)
{
	pin(t, t->tls_key);
	if (!t->pinned) {
		note(https, HTTPS_BACKEND,
			"this libcurl cannot check the relay's key: install a libcurl that uses "
			"GnuTLS or OpenSSL");
		return false;
	}
	t->size = 0;
	https->running++;
	curl_loop_remove(https->loop, t->curl);
	curl_loop_add(https->loop, t->curl);
	return true;
}

// Returns true if the answer from an entrance is the relay's. Only the relay's own addresses tell
// what is wrong, because the entrance may be outdated.
static bool is_usable_entrance(const struct https *https, struct transfer *t)
{
	const bool will_pin = https->pins && !t->pinned;
	struct endpoint_contact_address machine;
	char place[PLACE_SIZE], url[URL_SIZE];

	if (!node_check(&(struct node_check){0}, &https->relay, t->bytes, t->size,
		    will_pin ? NULL : t->tls_key))
		return false;
	if (!will_pin)
		return true;
	// The pinned connection must reach the same machine.
	if (endpoint_contact_address_parse(place_in(t, SERVICES_MACHINE_HEADER, place), &machine) !=
			0 ||
		machine.name[0] != 0)
		return false;
	endpoint_contact_address_format(&machine, t->place, sizeof(t->place));
	snprintf(url, sizeof(url), "https://%s/v1/node", t->place);
	return curl_easy_setopt(t->curl, CURLOPT_URL, url) == CURLE_OK;
}

static void on_tried(struct https *https, struct transfer *t, CURLcode result)
{
	uint8_t node[SERVICES_NODE_SIZE], relay_key[ENDPOINT_KEY_SIZE];
	char place[PLACE_SIZE];
	long status = 0;

	https->running--;
	curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
	if (t == &https->tries[ENTRANCE] && (result != CURLE_OK || !is_usable_entrance(https, t))) {
		end_transfer(t);
		go_on(https);
		return;
	}
	// The small packets of TCP's handshake have passed, and those of TLS have not.
	if (!https->narrow && result == CURLE_OPERATION_TIMEDOUT && https->connected) {
		https->narrow = true;
		https_reconnect(https);
		return;
	}
	if (result == CURLE_SSL_PINNEDPUBKEYNOTMATCH) {
		note(https, HTTPS_STRANGER, NODE_CHECK_OTHER_KEY);
	} else if (result != CURLE_OK) {
		note_silence(https, t, result);
	} else if (status >= 502) { // also from a reverse proxy
		note(https, HTTPS_UNAVAILABLE, NODE_CHECK_UNAVAILABLE);
	} else if (https->pins && !t->pinned) {
		if (is_genuine(https, t, relay_key) && try_pinned(https, t))
			return;
	} else if (is_genuine(https, t, relay_key)) {
		if (https->calls->named != NULL)
			https->calls->named(
				https->context, place_in(t, SERVICES_ENTRANCE_HEADER, place));
		https->ready = true;
		memcpy(https->tls_key, t->tls_key, TLS_KEY_SIZE);
		memcpy(https->place, t->place, sizeof(https->place));
		memcpy(node, t->bytes, sizeof(node));
		for (unsigned i = 0; i < TRIES_MAX; i++)
			end_transfer(&https->tries[i]);
		https->running = 0;
		curl_loop_wake(https->loop, 0);
		https->calls->ready(https->context, node, relay_key);
		return;
	}
	end_transfer(t);
	go_on(https);
}

// ---- requests ----

static void on_answered(struct https *https, struct transfer *t, CURLcode result)
{
	struct https_answer answer = {.broken = result != CURLE_OK};
	char text[TEXT_SIZE];
	long status = 0;
	curl_off_t sent = 0;

	curl_easy_getinfo(t->curl, CURLINFO_SIZE_UPLOAD_T, &sent);
	if (result == CURLE_OPERATION_TIMEDOUT && ++https->stalls > 1) // one may be an outage
		https->narrow = true;
	else if (result == CURLE_OK && t->size + (size_t)sent >= SERVICES_BLOCK_SIZE)
		https->stalls = 0;
	curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
	snprintf(text, sizeof(text), "%s: %s", t->place,
		t->error[0] != 0 ? t->error : curl_easy_strerror(result));
	uint8_t *bytes = t->bytes;
	answer.status = (unsigned)status;
	answer.body = bytes;
	answer.size = t->size;
	t->bytes = NULL;
	end_transfer(t);
	if (result == CURLE_OK || (status / 100 == 2 && answer.size > 0))
		https->calls->answer(https->context, &answer);
	else
		https->calls->trouble(https->context, HTTPS_BROKEN, text);
	free(bytes);
}

static struct curl_slist *headers_of(const struct https_request *request)
{
	struct curl_slist *headers = curl_slist_append(NULL, "Expect:");

	if (request->size > 0)
		headers = curl_slist_append(headers, "Content-Type: application/octet-stream");
	return request->header != NULL ? curl_slist_append(headers, request->header) : headers;
}

void https_send(struct https *https, const struct https_request *request)
{
	struct transfer *t = &https->request;
	struct endpoint_contact_address to;

	// Which proxy was right for this place is so still.
	(void)endpoint_contact_address_parse(https->place, &to);
	if (!make_transfer(t, https, &to, https->place, request->path)) {
		end_transfer(t);
		https->calls->trouble(https->context, HTTPS_BROKEN, "there is no memory");
		return;
	}
	if (https->pins)
		pin(t, https->tls_key);
	t->headers = headers_of(request);
	curl_easy_setopt(t->curl, CURLOPT_HTTPHEADER, t->headers);
	if (request->size > 0) {
		curl_easy_setopt(t->curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)request->size);
		curl_easy_setopt(t->curl, CURLOPT_POSTFIELDS, (const char *)request->body);
	}
	curl_easy_setopt(t->curl, CURLOPT_CUSTOMREQUEST, request->method);
	curl_loop_add(https->loop, t->curl);
}

void https_abort_request(struct https *https)
{
	struct transfer *t = &https->request;
	long status = 0;

	if (t->curl == NULL)
		return;
	curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
	uint8_t *bytes = t->bytes;
	const struct https_answer answer = {.status = status / 100 == 2 ? (unsigned)status : 0,
		.body = bytes,
		.size = t->size,
		.broken = true};
	t->bytes = NULL;
	end_transfer(t);
	https->calls->answer(https->context, &answer);
	free(bytes);
}

void https_yield(struct https *https, bool yields)
{
	const curl_socket_t socket = curl_loop_socket(https->loop);

	if (https->ready && socket != CURL_SOCKET_BAD)
		tcp_pace(&https->pace, socket, yields, uv_hrtime());
}

// ---- beginning and end ----

static void on_done(void *context, CURL *curl, CURLcode result)
{
	struct https *https = context;
	struct transfer *t = NULL;

	curl_easy_getinfo(curl, CURLINFO_PRIVATE, (char **)&t);
	if (t == &https->request)
		on_answered(https, t, result);
	else
		on_tried(https, t, result);
}

static void on_due(void *context)
{
	go_on(context);
}

static void on_closed(void *context)
{
	free(context);
}

void https_reconnect(struct https *https)
{
	for (unsigned i = 0; i < TRIES_MAX; i++)
		end_transfer(&https->tries[i]);
	end_transfer(&https->request);
	https->ready = https->connected = https->has_tried_entrance = false;
	https->begun = https->running = 0;
	https->text[0] = 0;
	curl_loop_wake(https->loop, 1);
}

struct https *https_open(uv_loop_t *loop, const struct endpoint_contact_relay *relay,
	const struct https_calls *calls, void *context)
{
	const struct curl_loop_calls loop_calls = {
		.done = on_done, .due = on_due, .closed = on_closed};
	struct https *https = calloc(1, sizeof(*https));

	if (https == NULL)
		return NULL;
	https->calls = calls;
	https->context = context;
	https->relay = *relay;
	https->loop = curl_loop_begin(loop, &loop_calls, https);
	if (https->loop == NULL) {
		free(https);
		return NULL;
	}
	https_reconnect(https);
	return https;
}

void https_close(struct https *https)
{
	if (https == NULL)
		return;
	for (unsigned i = 0; i < TRIES_MAX; i++)
		end_transfer(&https->tries[i]);
	end_transfer(&https->request);
	curl_loop_end(https->loop);
}
