// SPDX-License-Identifier: BSD-3-Clause
// Sends large forwarded requests to other relays by HTTPS, which is much faster than FORWARD
// messages. An answer through the trunk gives the address, the TLS key and a pass. So this connects
// only to where a relay has proven its key, and only to the ports that clients use. It also sends
// the requests of HTTPS routes, whatever their size. On the loop's thread.
#pragma once

#include "edge/pacer.h"
#include "services/https_routes.h"

#include <uv.h>

struct bulk;

// The caller sets the fields up to `context`, and zeros the others.
struct bulk_request {
	const uint8_t *relay;
	uint8_t *bytes;     // a struct services_forward, whose pass is written here, and the rest
	size_t size, ready; // `ready` bytes have come from the client
	// Takes a struct services_forwarded. With size 0 the request has failed.
	void (*done)(void *context, const uint8_t *answer, size_t size);
	void *context;

	void *curl; // NULL: it is not under way
	size_t sent, answer_size;
	uint8_t *answer;
	unsigned port; // its number in the order of tries
	bool is_paused, by_https_route;
	bool is_refused; // it has failed before its first byte left
	struct pacer *pacer;
	struct pacer_flow flow;
};

// Returns NULL without memory.
struct bulk *bulk_open(uv_loop_t *loop, struct pacer *pacer);
// Frees by the loop's next turn. All requests have ended before.
void bulk_close(struct bulk *bulk);
// Forgets relays that have not answered for some minutes.
void bulk_tick(struct bulk *bulk);

// Notes what a relay has answered through its trunk.
void bulk_learn(struct bulk *bulk, const struct forward_sender *from,
	const struct services_forwarded *answer);
// Begins a request. Returns false if no TCP connection to the relay is known to be possible, or if
// the guard blocks its address.
bool bulk_begin(struct bulk *bulk, struct bulk_request *request);
// Begins a request through an HTTPS route. Returns false if the guard blocks its address.
bool bulk_begin_https_route(
	struct bulk *bulk, struct bulk_request *request, const struct https_route_end *to);
// Goes on after `ready` has grown.
void bulk_resume(struct bulk_request *request);
// Ends a request without a callback, if it is under way.
void bulk_end(struct bulk *bulk, struct bulk_request *request);

// Avoids the port of this request for some minutes.
void bulk_avoid(struct bulk *bulk, struct bulk_request *request);
