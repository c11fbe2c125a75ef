// SPDX-License-Identifier: BSD-3-Clause
// HTTPS to the services of one relay (docs/protocol/services.md), by libcurl on a libuv loop:
// straight, or through the proxy that the environment names.
//
//     https_open -> each address of the relay on port 443, then on its own port, 250 ms apart, is
//     asked for GET /v1/node. The first that proves to have the relay's key is `ready`; the others
//     are given up. No other request leaves on a connection with another TLS key.
//
// One request at a time. On the loop's thread; callbacks may call every function.
#pragma once

#include "endpoint/contact.h"

struct https;
struct uv_loop_s;

enum https_trouble {
	HTTPS_SILENT,      // no address answers
	HTTPS_UNAVAILABLE, // a relay answers, and its service for letters is down
	HTTPS_NO_SERVICES, // a relay answers, but offers no storage services
	HTTPS_STRANGER,    // something with another key answers
	HTTPS_CLOCK,       // the relay's key is right, and its clock differs by days from ours
	HTTPS_PROXY,       // https_proxy names no usable proxy
	HTTPS_BACKEND,     // libcurl's TLS backend cannot pin a key
	HTTPS_BROKEN,      // no answer to a request; it may have been done
};

struct https_request {
	const char *method, *path;
	const uint8_t *body; // stays until the answer; size 0: none
	size_t size;
	const char *header; // an extra header, such as "Range: bytes=0-"; NULL: none
};

struct https_answer {
	unsigned status;
	const uint8_t *body; // until the callback returns
	size_t size;
	bool broken; // the connection has ended within the body
};

struct https_calls {
	// Reports a verified connection. relay_key: the card's X25519 key, or the relay's own if
	// the card has none.
	void (*ready)(void *context, const uint8_t *node, const uint8_t *relay_key);
	void (*answer)(void *context, const struct https_answer *answer);
	// Reports a failure, with a sentence for the user. https_reconnect can retry.
	void (*trouble)(void *context, enum https_trouble trouble, const char *text);
	// Writes the site's entrance address and returns true, if the next requests may use it. The
	// entrance spreads clients over the site's machines, and is tried first. This callback and
	// `named` may be NULL.
	bool (*entrance)(void *context, struct endpoint_contact_address *out);
	// Reports the entrance that the relay names, as "ADDRESS:PORT" or empty, before `ready`.
	void (*named)(void *context, const char *entrance);
};

// Starts to connect. Copies relay, and borrows calls. Returns NULL without memory.
struct https *https_open(struct uv_loop_s *loop, const struct endpoint_contact_relay *relay,
	const struct https_calls *calls, void *context);
// Connects again after a failure.
void https_reconnect(struct https *https);
void https_send(struct https *https, const struct https_request *request);
// Paces requests while a call shares the link. Call it every TCP_PACE_MS (tcp_pace.h) during the
// call.
void https_yield(struct https *https, bool yields);
// Aborts the running request, if any. The bytes received so far are reported as an incomplete
// answer.
void https_abort_request(struct https *https);
// Stops all callbacks. The loop frees the struct later. Accepts NULL.
void https_close(struct https *https);
