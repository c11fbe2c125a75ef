// SPDX-License-Identifier: BSD-3-Clause
// Runs libcurl's transfers on a libuv loop. Only the loop's thread may call these functions.
#pragma once

#include <curl/curl.h>
#include <uv.h>

struct curl_loop;

struct curl_loop_calls {
	// Reports a finished transfer, which may now be removed and freed.
	void (*done)(void *context, CURL *curl, CURLcode result);
	// Called when the delay that the caller has passed to curl_loop_wake is over.
	void (*due)(void *context);
	// Reports that curl_loop_end has finished closing the curl_loop. No callback follows.
	void (*closed)(void *context);
};

// Attaches libcurl to the loop, and copies `calls`. Returns NULL if memory runs out.
struct curl_loop *curl_loop_begin(
	uv_loop_t *loop, const struct curl_loop_calls *calls, void *context);
// Begins to close the curl_loop, which ends with the callback `closed`. The caller must have
// removed all transfers.
void curl_loop_end(struct curl_loop *loop);
// Sets how many idle connections libcurl keeps open. The default is four for each running transfer.
void curl_loop_keep(struct curl_loop *loop, long connections);
void curl_loop_add(struct curl_loop *loop, CURL *curl);
void curl_loop_remove(struct curl_loop *loop, CURL *curl);
// Returns the socket that libcurl most recently asked the loop to poll, so that the caller can set
// socket options. Returns CURL_SOCKET_BAD if there is none, or if that socket is no longer polled.
curl_socket_t curl_loop_socket(const struct curl_loop *loop);
// Schedules one call of the callback `due` in after_ms milliseconds. A value of 0 cancels the call.
void curl_loop_wake(struct curl_loop *loop, unsigned after_ms);

// Sets a transfer's options for a request to relay-services, the relay's HTTPS daemon: TLS 1.3,
// HTTP/1.1, and no check of the certificate. `owner` becomes the transfer's CURLINFO_PRIVATE.
void curl_loop_prepare(CURL *curl, const char *url, void *owner);
// Pins the server's TLS key: libcurl refuses a key whose SHA-256 differs from `key`. libcurl reuses
// a connection only for the same pin. Returns false if its TLS backend cannot pin keys.
bool curl_loop_pin(CURL *curl, const uint8_t key[static 32]);
