// SPDX-License-Identifier: BSD-3-Clause
// Reads the ClientHello with which a TLS connection begins (RFC 8446 4.1.2) before anything is
// taken from the socket: is the connection for relay-services? No I/O, no state.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum {
	HELLO_FIRST = 22,        // first byte of such a connection: a record with a handshake
	HELLO_MAX = 5 + 16384,   // bytes of one record
	HELLO_RECORD_HEADER = 5, // bytes after which the length is known
};

struct hello {
	bool http;           // ALPN (RFC 7301) offers http/1.1
	bool other_protocol; // ALPN offers something else
	bool tls13;          // supported_versions offers TLS 1.3
};

// Reads a ClientHello, which may span several records. Returns 1 and fills *hello; 0 if bytes are
// missing, and *needed is how many must be there for the next step; -EBADMSG if this is no
// ClientHello. If the records are longer than HELLO_MAX together, *hello stays empty.
int hello_read(const uint8_t *bytes, size_t count, struct hello *hello, size_t *needed);
// Returns true if the client may be one of docs/protocol/services.md. The choice cannot wait for
// the first request, because relay-services has a TLS key of its own.
bool hello_is_for_services(const struct hello *hello);
