// SPDX-License-Identifier: BSD-3-Clause
// The bodies of requests that one relay forwards to another, as docs/protocol/services.md specifies
// them. Parsers and builders behave as those of services.h.
#pragma once

#include "lib/wire/services_blobs.h"

enum {
	SERVICES_RELAY_ID_SIZE = 16,
	SERVICES_FORWARD_SIZE = 52,                       // before the sealed request
	SERVICES_FORWARD_MAX = SERVICES_CHUNK_MAX + 1024, // with it; a chunk in two layers fits
	SERVICES_FORWARDED_SIZE = 72,                     // before the sealed answer
	SERVICES_FORWARDED_MAX = 8192,                    // with it
	SERVICES_HOPS_MAX = 2,                            // relays that forward one request
	SERVICES_MIDDLES_MAX = 16,                        // keys in the answer to GET /v1/relays
	SERVICES_METHOD_SIZE = 8,
	SERVICES_HEAD_SIZE = SERVICES_METHOD_SIZE + SERVICES_CHUNK_PATH_SIZE + SERVICES_RANGE_SIZE,
};

// The beginning of POST /v1/forward and POST /v1/sealed.
struct services_forward {
	const uint8_t *credit; // SERVICES_CREDIT_SIZE: a client's credit, a relay's pass, or NULL
	const uint8_t *relay;  // SERVICES_RELAY_ID_SIZE: the target
	uint8_t hops;          // relays that have forwarded it; 1 from a client: it may take a lane
};
int services_forward_parse(const uint8_t *data, size_t size, struct services_forward *out);
size_t services_forward_build(uint8_t *out, size_t room, const struct services_forward *in);

// What the target answers to the forwarding relay.
struct services_forwarded {
	uint32_t cost;          // charged to the forwarding relay's daily share
	const uint8_t *pass;    // SERVICES_CREDIT_SIZE, for POST /v1/sealed
	const uint8_t *tls_key; // SERVICES_KEY_SIZE
	uint32_t size;          // 0: the request does not decrypt
	const uint8_t *sealed;
};
int services_forwarded_parse(const uint8_t *data, size_t size, struct services_forwarded *out);
size_t services_forwarded_build(uint8_t *out, size_t room, const struct services_forwarded *in);

// The beginning of a request's plaintext. The body follows it.
struct services_head {
	const char *method, *path;
	const char *range; // the value of Content-Range, or ""
};
int services_head_parse(const uint8_t *data, size_t size, struct services_head *out);
size_t services_head_build(uint8_t *out, size_t room, const struct services_head *in);
