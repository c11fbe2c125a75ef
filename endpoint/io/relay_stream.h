// SPDX-License-Identifier: BSD-3-Clause
// Carries datagrams to a relay over TLS, for networks that block UDP. The module tries the TCP
// ports 443, 5349 and 3478 in this order, and uses the first one that a relay answers on. Call the
// functions on the event loop's thread.
#pragma once

#include "endpoint/io/connection.h"

#include <stddef.h>

enum { RELAY_STREAM_PORTS = 3 };

struct relay_stream;

// Why the TLS connection has failed. If several ports have failed, this is the most useful error.
struct relay_stream_failure {
	enum connection_end why;
	unsigned status; // the HTTP status, if a proxy has refused the connection
};

struct relay_stream_calls {
	void (*opened)(void *context);
	void (*receive)(void *context, const uint8_t *data, size_t size);
	// Reports that connecting has failed, or the connection has ended. The owner still calls
	// relay_stream_close.
	void (*ended)(void *context, const struct relay_stream_failure *failure);
};

// Starts to connect to `relay` by TLS, on the ports 443, 5349 and 3478 rather than on relay->port.
// `calls` must outlive the stream. No callback runs inside this function. Returns NULL if out of
// memory.
struct relay_stream *relay_stream_open(struct core_io *io, const struct endpoint_transport *relay,
	const struct relay_stream_calls *calls, void *context);
// Closes the stream and ends its callbacks. The loop frees it. A callback may call this.
void relay_stream_close(struct relay_stream *stream);

// Sends a datagram over the TLS connection. Call it only after the callback `opened` has run.
void relay_stream_send(struct relay_stream *stream, const void *data, size_t size);
uint16_t relay_stream_port(const struct relay_stream *stream);
bool relay_stream_by_proxy(const struct relay_stream *stream);
// Returns the round-trip time to the relay in ms, as measured when the stream opened.
unsigned relay_stream_round_trip(const struct relay_stream *stream);
// Returns true if the host is still on the network where the stream was opened.
bool relay_stream_is_on_same_network(const struct relay_stream *stream);

enum { RELAY_STREAM_WORDS_SIZE = 200 };
// Describes a failure and its remedy for the user, and returns text. The text is a clause for the
// end of a sentence, such as "port 443 does not answer either".
const char *relay_stream_words(
	const struct relay_stream_failure *failure, char text[static RELAY_STREAM_WORDS_SIZE]);
