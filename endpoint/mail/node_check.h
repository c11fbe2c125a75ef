// SPDX-License-Identifier: BSD-3-Clause
// Authenticates a relay by its answer to GET /v1/node. That answer describes the relay, and has the
// relay's signature over its TLS key. The expected relay comes from a contact card, which lists a
// user's public keys and relays.
#pragma once

#include "endpoint/mail/https.h"

#define NODE_CHECK_UNAVAILABLE                                                                     \
	"the relay's service for letters and files is unavailable: try again later, or ask its "   \
	"operator"
#define NODE_CHECK_OTHER_KEY                                                                       \
	"the server at the relay's address is not the relay: it answers with another key"

struct node_check {
	// The relay's public key, as listed in the contact card. If the card lists the relay
	// without a key, this is the key from the relay's answer.
	uint8_t relay_key[ENDPOINT_KEY_SIZE];
	uint8_t tls_key[32];        // the TLS key that the relay has signed
	enum https_trouble trouble; // why the check has failed
	const char *text;
	uint8_t proven[32]; // a hash of the last signature that was right, and of what it covers
};

// Verifies `body`, the answer to GET /v1/node. Returns true if `relay` has signed the server's TLS
// key. Pass the connection's TLS key as `tls_key`. If it is unknown, pass NULL, and the TLS key in
// `body` is used. Zero *out before its first use. A repeated signature is not verified again.
bool node_check(struct node_check *out, const struct endpoint_contact_relay *relay,
	const uint8_t *body, size_t size, const uint8_t *tls_key);

enum { NODE_CHECK_PLACE_SIZE = 64 };

// Writes "ADDRESS:PORT" for the relay's entrance to `out`, and returns `out`. An entrance is an
// address that all machines of a site share.
// - address: the IP address that the relay has sent in an HTTP header. If NULL, `out` becomes "".
// - place: the "HOST:PORT" of our connection to the relay. Only its port is used.
const char *node_check_format_address(
	char out[static NODE_CHECK_PLACE_SIZE], const char *address, const char *place);
