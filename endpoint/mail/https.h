// SPDX-License-Identifier: BSD-3-Clause
// An HTTPS client for the services of one relay (docs/protocol/services.md), built on libcurl and
// libuv. It connects directly, or through the proxy that the environment names.
//
// https_open tries the relay's addresses 250 ms apart: on port 443 first, then on the relay's own
// port. On each connection, it sends GET /v1/node. The answer must show that the relay's key has
// signed the server's TLS key. The client keeps the first connection that passes this check, and
// pins its TLS key for all later requests.
//
// Only one request runs at a time. Call all functions on the event loop's thread. Callbacks may
// call any of them.
#pragma once

#include "endpoint/contact.h"

struct https;
struct uv_loop_s;

enum https_trouble {
	HTTPS_SILENT,      // no address answers
	HTTPS_UNAVAILABLE, // a relay answers, but its service for stored messages is down
	HTTPS_NO_SERVICES, // a relay answers, but offers no storage services
	HTTPS_STRANGER,    // the server that answers does not have the relay's key
	HTTPS_CLOCK,       // the relay's key is right, but its clock differs by days from ours
	HTTPS_PROXY,       // the environment variable https_proxy names no usable proxy
	HTTPS_BACKEND,     // libcurl's TLS backend cannot pin a key
	HTTPS_BROKEN,      // a request got no answer; the relay may still have executed it
};

struct https_request {
	const char *method, *path;
	const uint8_t *body; // must stay valid until the answer; unused if `size` is 0
	size_t size;
	const char *header; // an extra header, such as "Range: bytes=0-"; NULL: none
};

struct https_answer {
	unsigned status;
	const uint8_t *body; // valid until the callback returns
	size_t size;
	bool broken; // the body is incomplete, because the connection has ended
};

struct https_calls {
	// Reports that the relay is connected and authenticated. `node` is the relay's answer to
	// GET /v1/node. `relay_key` is the relay's X25519 public key: the key given to https_open,
	// or else the key that the relay has presented.
	void (*ready)(void *context, const uint8_t *node, const uint8_t *relay_key);
	void (*answer)(void *context, const struct https_answer *answer);
	// Reports a failure, with a sentence for the user. https_reconnect can retry.
	void (*trouble)(void *context, enum https_trouble trouble, const char *text);
	// Supplies the relay's entrance in *out. An entrance is an address that all machines of a
	// site share by ECMP or anycast. The client tries this address first. Returns false to use
	// no entrance. May be NULL.
	bool (*entrance)(void *context, struct endpoint_contact_address *out);
	// Reports the shared address (entrance) that the relay advertises. `entrance` is
	// "ADDRESS:PORT", or "" if there is none. Runs before `ready`. May be NULL.
	void (*named)(void *context, const char *entrance);
};

// Starts to connect to the relay. Copies *relay, but keeps the pointer `calls`. Returns NULL if out
// of memory.
struct https *https_open(struct uv_loop_s *loop, const struct endpoint_contact_relay *relay,
	const struct https_calls *calls, void *context);
// Connects again after a failure.
void https_reconnect(struct https *https);
void https_send(struct https *https, const struct https_request *request);
// Limits the upload rate while `yields` is true, to leave bandwidth for a voice call. During the
// voice call, call this function every TCP_PACE_MS (tcp_pace.h).
void https_yield(struct https *https, bool yields);
// Aborts the running request, if any. The bytes received so far are reported as an incomplete
// answer.
void https_abort_request(struct https *https);
// Stops all callbacks. The loop frees the struct later. Accepts NULL.
void https_close(struct https *https);
