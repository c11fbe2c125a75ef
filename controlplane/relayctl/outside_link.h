// SPDX-License-Identifier: BSD-3-Clause
// A TURN client's connection by UDP, TCP or TLS, for `relayctl probe`. It carries STUN messages.
// One thread. The functions block, and each wait is bounded.
#pragma once

#include "lib/net/server_name.h"
#include "lib/wire/stream.h"
#include "lib/wire/stun.h"

#include <gnutls/gnutls.h>

// A step fails after this many waits without an answer. Waits are counted and not timed, so a pause
// of this process costs only one of them.
enum { OUTSIDE_TRIES = 10, OUTSIDE_WAIT_MS = 500 };

struct outside_link {
	int fd;
	enum server_transport transport;
	gnutls_session_t session; // NULL without TLS
	gnutls_certificate_credentials_t credentials;
	int tls_error;     // of GnuTLS, after a failed handshake
	size_t held, used; // bytes in `buffer`; those of the last message
	uint8_t buffer[STREAM_PIECE_MAX];
};

// Returns true if this machine has a route to the address. It sends nothing.
bool outside_link_has_route(const struct net_endpoint *to);
// Connects to `to`, with the transport and the host name of `server`. It checks no certificate.
// Returns 0, -EPROTO if the TLS handshake fails, or the socket's error. Close the link in any case.
[[nodiscard]] int outside_link_open(
	struct outside_link *link, const struct server_name *server, const struct net_endpoint *to);
void outside_link_close(struct outside_link *link);
// Sends one STUN message. Returns 0 or a negative errno.
int outside_link_send(struct outside_link *link, const uint8_t *message, size_t length);
// Waits OUTSIDE_WAIT_MS for a message of this method, and skips others. With a transaction, only
// its response counts. *out is valid until the next call. Returns 0, -ETIMEDOUT, -ECONNRESET,
// -EBADMSG if a stream does not carry TURN, or the socket's error.
int outside_link_receive(struct outside_link *link, uint16_t method, const uint8_t *transaction,
	struct stun_message *out);
