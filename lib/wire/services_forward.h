// SPDX-License-Identifier: BSD-3-Clause
// The bodies of a client's HTTP requests that its relay forwards to another relay (the target).
// docs/protocol/services.md specifies them. Parsers and builders behave as those of services.h.
#pragma once

#include "lib/wire/services_blobs.h"

enum {
	SERVICES_RELAY_ID_SIZE = 16,
	// Bytes of the header (struct services_forward) before a client's encrypted request.
	SERVICES_FORWARD_SIZE = 52,
	// The most bytes of header and request together: the largest piece of a file upload, plus
	// space for the headers and the encryption's overhead.
	SERVICES_FORWARD_MAX = SERVICES_CHUNK_MAX + 1024,
	// Bytes of the fields that precede the encrypted part of the target's answer (struct
	// services_forwarded).
	SERVICES_FORWARDED_SIZE = 72,
	// The most bytes in the target's whole answer to a forwarding relay.
	SERVICES_FORWARDED_MAX = 8192,
	SERVICES_HOPS_MAX = 2, // the most relays that may forward one request
	// The most relays that the answer to GET /v1/relays lists. A client can pick one as an
	// extra hop on the way to the target.
	SERVICES_MIDDLES_MAX = 16,
	SERVICES_METHOD_SIZE = 8,
	SERVICES_HEAD_SIZE = SERVICES_METHOD_SIZE + SERVICES_CHUNK_PATH_SIZE + SERVICES_RANGE_SIZE,
};

// The header that precedes a client's encrypted request. A client sends both to its own relay by
// POST /v1/forward. A relay that uses HTTPS passes them on by POST /v1/sealed.
struct services_forward {
	// The token that authorises the request: SERVICES_CREDIT_SIZE bytes, or NULL.
	// - From a client: a voucher that its relay has issued, good for a number of bytes.
	// - From a forwarding relay: the token from an earlier answer of the target.
	const uint8_t *credit;
	const uint8_t *relay; // the target relay's id, SERVICES_RELAY_ID_SIZE bytes
	// The meaning depends on the sender:
	// - From a relay: the number of relays that have forwarded the request so far.
	// - From a client: 1 lets its relay forward even a small request by HTTPS instead of UDP.
	uint8_t hops;
};
[[nodiscard]] int services_forward_parse(
	const uint8_t *data, size_t size, struct services_forward *out);
size_t services_forward_build(uint8_t *out, size_t room, const struct services_forward *in);

// The target relay's answer to the relay that has forwarded a request.
struct services_forwarded {
	// The target lets each forwarding relay store a limited amount per day. This is the
	// fraction of that amount which the request has used, where 24 * 2^25 means 100%.
	uint32_t cost;
	// A token that the forwarding relay must include when it sends later requests to the target
	// by HTTPS (POST /v1/sealed). SERVICES_CREDIT_SIZE bytes.
	const uint8_t *pass;
	const uint8_t *tls_key; // SHA-256 of the target's TLS key, SERVICES_KEY_SIZE bytes
	// Length of `sealed`, the encrypted answer for the client. 0 if the target could not
	// decrypt the request.
	uint32_t size;
	const uint8_t *sealed;
};
[[nodiscard]] int services_forwarded_parse(
	const uint8_t *data, size_t size, struct services_forwarded *out);
size_t services_forwarded_build(uint8_t *out, size_t room, const struct services_forwarded *in);

// The header at the start of a forwarded request's plaintext. The HTTP body follows it.
struct services_head {
	const char *method, *path;
	const char *range; // the request's Content-Range header value, or "" if it has none
};
[[nodiscard]] int services_head_parse(const uint8_t *data, size_t size, struct services_head *out);
size_t services_head_build(uint8_t *out, size_t room, const struct services_head *in);
