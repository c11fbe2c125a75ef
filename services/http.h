// SPDX-License-Identifier: BSD-3-Clause
// The HTTPS server. Threads of libmicrohttpd read requests and run the stateless checks. A request
// that needs state goes to the event loop, while its connection waits.
#pragma once

#include "edge/pacer.h"
#include "lib/net/address.h"
#include "lib/wire/services_blobs.h"
#include "lib/wire/services_forward.h"

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum { HTTP_BLOCK_S = 60 }; // time limit for transferring SERVICES_BLOCK_SIZE bytes: 1 KiB/s

struct http;
struct server;
struct uv_loop_s;

// One request.
struct exchange {
	struct exchange *next; // in the queue to the loop
	struct server *server;
	void *connection; // struct MHD_Connection
	const struct route *route;
	uint64_t source;    // the client's network (/24, /56)
	uint32_t cost;      // the amount that credit_take has charged to that network
	uint32_t wide_cost; // and to its /48
	uint8_t *body;
	size_t size, room;
	size_t length;     // announced size of the body; 0: none
	size_t block_size; // bytes of the body that have come since its last whole block
	time_t block_time; // when the last whole block arrived, or else the headers
	unsigned status;   // of the answer; 0: there is none yet
	uint8_t *answer;
	size_t answer_size;
	uint32_t retry_ms;                       // for Retry-After; 0: none
	bool on_loop;                            // the connection waits for the event loop
	bool counted;                            // prekeys.c: may get a one-time prekey
	void (*step)(struct exchange *exchange); // set by exchange_defer; another thread runs it
	bool waits_to_begin;                     // the route's `begin` has deferred a step
	struct wait *wait;                       // waiting.c
	struct pacer_flow flow;                  // paces the answer
	const char *path;
	struct transfer *transfer; // blobs.c
	struct forward *forward;   // forward.c
	uint8_t evaluated[96];     // names.c: the answer to a lookup, before it is counted
	// For a request that other relays have forwarded, which has no connection:
	uint8_t hops;                                // relays passed; 0: directly from the client
	const char *range;                           // its Content-Range; NULL: none
	void (*answered)(struct exchange *exchange); // called with an answer that comes on the loop
	// Optional: streams the answer instead of `answer`, on a thread of the HTTP server. Returns
	// the bytes written, 0 after exchange_defer, or -1 to close the connection.
	ssize_t (*read)(struct exchange *exchange, size_t at, uint8_t *out, size_t room);
	char content_range[SERVICES_RANGE_SIZE]; // of the answer; empty: none
};

// Callbacks that process a request body as a stream. They run on a thread of the HTTP server.
struct route_stream {
	size_t room;     // bytes of memory reserved for each running request
	bool keeps_body; // the body counts against the limits, too
	// Called after the headers. If it answers the request, the body is read and discarded.
	void (*begin)(const struct server *server, struct exchange *exchange);
	// Takes the next bytes. From a connection they never pass the end of a block of
	// SERVICES_BLOCK_SIZE.
	void (*take)(const struct server *server, struct exchange *exchange, const uint8_t *data,
		size_t size);
	// Called when the request ends, with or without an answer.
	void (*end)(struct exchange *exchange);
};

struct route {
	const char *method, *path; // if the path ends with /, all paths that begin with it
	size_t most;               // largest body, in bytes
	// Checks the complete request on a thread of the HTTP server. Answers it, or leaves it to
	// `run`.
	void (*check)(const struct server *server, struct exchange *exchange);
	// Runs on the event loop, and must cause exactly one answer. NULL: `check` always answers.
	void (*run)(struct server *server, struct exchange *exchange);
	const struct route_stream *stream; // NULL: the body is collected
	bool is_forwarded;                 // it is also served to clients of other relays
};

struct http_config {
	const struct route *routes; // the last entry has no method
	struct server *server;      // passed to the routes' callbacks
	struct uv_loop_s *loop;
	const char *certificate, *key; // PEM
	struct net_endpoint listen;    // port 0: none
};

// Starts the server. Returns 0 or a negative errno.
[[nodiscard]] int http_open(const struct http_config *config, struct http **out);
// Serves a connection that was accepted elsewhere, and owns its descriptor. Limits apply to
// `client`, or to the socket's peer if `client` is NET_UNSPECIFIED. A tunnel has no TLS.
void http_add(struct http *http, int fd, const struct net_address *client, bool is_tunnel);
unsigned http_connections(const struct http *http);
// Returns how often the limits on connections and on memory have refused a client.
uint64_t http_refusals(const struct http *http);
// Ends the connections of addresses that the guard has blocked since the last call.
void http_end_blocked(struct http *http);
// Refuses all requests from now on, also those that have not been run.
void http_drain(struct http *http);
// Closes the server. Call it after http_drain, once all requests are answered.
void http_close(struct http *http);

// Returns the source network of an address, as exchange.source has it.
uint64_t http_source(const struct net_address *address);
// Returns a number for the /48 of an IPv6 source, which equals no source. Returns 0 for other
// sources.
uint64_t http_wide_source(uint64_t source);
// Returns the route of a request, or the table's end.
const struct route *route_find(const struct route *routes, const char *method, const char *path);

// Returns the value of a request header, or NULL if it is absent.
const char *exchange_header(const struct exchange *exchange, const char *name);
// Runs a step that uses the store's files. If these lie in Ceph, another thread runs it while the
// connection waits, so that Ceph holds up no thread of the HTTP server. It is the caller's last use
// of the exchange. A step of `check` has to answer. If the step cannot run, the request gets status
// 429.
void exchange_defer(struct exchange *exchange, void (*step)(struct exchange *exchange));
// Answers the request. Takes ownership of `bytes`, which is from malloc or NULL.
void exchange_answer(struct exchange *exchange, unsigned status, uint8_t *bytes, size_t size);
