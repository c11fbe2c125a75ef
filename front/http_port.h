// SPDX-License-Identifier: BSD-3-Clause
// An HTTP server (libmicrohttpd) in the main thread's loop, for metrics or for credentials. If it
// has too many connections, a new one ends the oldest. So silent ones keep nobody out.
#pragma once

#include "lib/net/address.h"

#include <microhttpd.h>

constexpr unsigned HTTP_PORT_CONNECTIONS_MAX = 256;
#define HTTP_PORT_PLAIN "text/plain; charset=utf-8"

struct http_port {
	// The owner sets these, and leaves the rest zero.
	const char *what, *key; // for the log: "metrics", "[front] metrics"
	int epoll;              // becomes readable when http_port_run has work
	unsigned connections;   // at most HTTP_PORT_CONNECTIONS_MAX
	MHD_AccessHandlerCallback answer;
	MHD_RequestCompletedCallback completed; // may be nullptr
	void *context;                          // of both

	struct net_endpoint at;    // port 0: nowhere
	struct MHD_Daemon *daemon; // nullptr: it does not serve
	unsigned failures;         // to listen there
	uint64_t again_ms;
	int sockets[2 * HTTP_PORT_CONNECTIONS_MAX]; // the oldest first, with those that are ending
	unsigned socket_count;
};

// Sets where to listen, and stops the server if that is another place.
void http_port_move(struct http_port *port, const struct net_endpoint *at);
// Tries to listen, unless it does. Another program may have the port, such as the front before.
void http_port_take(struct http_port *port);
// Does the same, but at most once a second.
void http_port_tick(struct http_port *port);
// Tells if several attempts to listen have failed.
bool http_port_is_lacking(const struct http_port *port);
// Serves a connected socket, and takes it over. This is for a server that listens nowhere.
void http_port_add(struct http_port *port, int fd);
// Serves what is ready, and ends connections that have been silent for too long.
void http_port_run(struct http_port *port);
// Ends all connections. None of them may be suspended.
void http_port_stop(struct http_port *port);

// Returns a response that no cache may store, with a copy of the text; nullptr without memory.
[[nodiscard]] struct MHD_Response *http_port_response(
	const char *type, const char *text, size_t length);
// Queues and releases a response, which may be nullptr.
enum MHD_Result http_port_send(
	struct MHD_Connection *connection, unsigned status, struct MHD_Response *response);
