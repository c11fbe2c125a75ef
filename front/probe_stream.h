// SPDX-License-Identifier: BSD-3-Clause
// A probe's TLS connection, with one request at a time. It checks no certificate, because the
// control plane does that. One thread; nothing here waits.
#pragma once

#include "lib/net/address.h"

#include <gnutls/gnutls.h>

enum probe_stream_option {
	PROBE_STREAM_PROXIED = 1,  // begins with a PROXY header
	PROBE_STREAM_SERVICES = 2, // has the ClientHello of a client of letters
	PROBE_STREAM_OWN = 4,      // goes to an address of this machine, and comes from it
};

// All zeros is a closed stream.
struct probe_stream {
	gnutls_session_t session; // NULL: closed
	gnutls_certificate_credentials_t credentials;
	int fd;
	unsigned options;
	bool has_reached; // the other machine has accepted or refused the connection
	bool has_shaken;
	size_t request_size, answer_size;
	uint8_t request[9216], answer[4096];
};

// Starts to connect, and adds the socket to epoll. Returns false if the stream stays closed.
[[nodiscard]] bool probe_stream_open(
	struct probe_stream *stream, int epoll, const struct net_endpoint *to, unsigned options);
void probe_stream_close(struct probe_stream *stream);
// Queues an HTTP request such as "GET /site", and drops the last answer.
void probe_stream_ask(
	struct probe_stream *stream, const char *request, const uint8_t *body, size_t size);
// Sends and receives what it can. Returns false if the connection has ended; `answer` stays.
bool probe_stream_run(struct probe_stream *stream);
