// SPDX-License-Identifier: BSD-3-Clause
// Connects the lab's clients by TLS, each from a /24 of its own in 11.64.0.0/11. One thread.
#pragma once

#include "lib/net/address.h"

#include <gnutls/gnutls.h>

// Returns the session of client `number` on a blocking socket, or ends the program. It does not
// check the certificate. server: IPv4. protocol: the name for ALPN, or NULL.
gnutls_session_t tls_connection_open(
	const struct net_endpoint *server, unsigned number, const char *protocol);
