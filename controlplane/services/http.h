// SPDX-License-Identifier: BSD-3-Clause
// HTTPS: threads of libmicrohttpd collect requests and check what needs no state. What needs some
// goes to the event loop, and the connection waits for its answer.
#pragma once

#include "controlplane/front/pacer.h"
#include "lib/net/address.h"
#include "lib/wire/services_blobs.h"
#include "lib/wire/services_forward.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum { HTTP_BLOCK_S = 60 }; // in which SERVICES_BLOCK_SIZE bytes have to come or go: 1 KiB/s

struct http;
struct server;
struct uv_loop_s;

// One request.
struct exchange {
	struct exchange *next; // in the queue to the loop
	struct server *server;
	void *connection; // struct MHD_Connection
	const struct route *route;
	uint64_t source; // its network (/24, /56)
	uint32_t cost;   // that credit_take has charged to the network
	uint8_t *body;
	size_t size, room;
	size_t length;     // that the request announces for its body; 0: none
	size_t block_size; // bytes of the body that have come since its last whole block
	time_t block_time; // when that block had come, or the headers
	unsigned status;   // of the answer; 0: there is none yet
	uint8_t *answer;
	size_t answer_size;
	uint32_t retry_ms;                       // for Retry-After; 0: none
	bool on_loop;                            // the connection waits
	bool counted;                            // prekeys.c: it may get a one-time item
	void (*step)(struct exchange *exchange); // that exchange_defer has left for another thread
	bool waits_to_begin;                     // the route's `begin` has left it
	struct wait *wait;                       // waiting.c
	struct pacer_flow flow;                  // of the answer
	const char *path;
	struct transfer *transfer; // blobs.c
	struct forward *forward;   // forward.c
	uint8_t evaluated[96];     // names.c: the answer to a lookup, before it is counted
	// Of a request that other relays have forwarded. It has no connection.
	uint8_t hops;      // how many relays; 0: it has come from its client
	const char *range; // its Content-Range; NULL: none
	void (*answered)(struct exchange *exchange); // called with an answer that comes on the loop
	// If it is set, it gives the answer's bytes instead of `answer`, on a thread of the HTTP
	// server: how many, 0 after exchange_defer, or -1 to end the connection.
	ssize_t (*read)(struct exchange *exchange, size_t at, uint8_t *out, size_t room);
	char content_range[SERVICES_RANGE_SIZE]; // of the answer; empty: none
};

// For bodies that are not held in memory. On a thread of the HTTP server.
struct route_stream {
	size_t room;     // bytes that a request takes meanwhile
	bool keeps_body; // the body counts against the limits, too
	// The headers have come. If it answers, the body is read and forgotten.
	void (*begin)(const struct server *server, struct exchange *exchange);
	// Takes the next bytes. From a connection they never pass the end of a block of
	// SERVICES_BLOCK_SIZE.
	void (*take)(const struct server *server, struct exchange *exchange, const uint8_t *data,
		size_t size);
	// The request is over, whether it was answered or not.
	void (*end)(struct exchange *exchange);
};

struct route {
	const char *method, *path; // if the path ends with /, all paths that begin with it
	size_t most;               // bytes of the body
	// On a thread of the HTTP server, with the whole body: answers, or leaves it to `run`.
	void (*check)(const struct server *server, struct exchange *exchange);
	// On the event loop's thread: leads to exactly one answer. NULL: check always answers.
	void (*run)(struct server *server, struct exchange *exchange);
	const struct route_stream *stream; // NULL: the body is collected
	bool is_forwarded;                 // it is also served to clients of other relays
};

struct http_config {
	const struct route *routes; // ended by one without a method
	struct server *server;      // for the functions above
	struct uv_loop_s *loop;
	const char *certificate, *key; // PEM
	struct net_endpoint listen;    // port 0: none
};

// 0 or a negative errno.
int http_open(const struct http_config *config, struct http **out);
// A connection that was accepted elsewhere; takes the descriptor.
// Limits count for `client`, or for the socket's peer if that is NET_UNSPECIFIED. A tunnel has no
// TLS.
void http_add(struct http *http, int fd, const struct net_address *client, bool is_tunnel);
unsigned http_connections(const struct http *http);
// Returns how often the limits on connections and on memory have refused a client.
uint64_t http_refusals(const struct http *http);
// Ends the connections of addresses that the guard has blocked since the last call.
void http_end_blocked(struct http *http);
// Refuses all requests from now on, also those that have not been run.
void http_drain(struct http *http);
// After that, and once everything was answered.
void http_close(struct http *http);

// Returns the source network of an address, as exchange.source has it.
uint64_t http_source(const struct net_address *address);
// Returns the route of a request, or the table's end.
const struct route *route_find(const struct route *routes, const char *method, const char *path);

// NULL: the request has no such header.
const char *exchange_header(const struct exchange *exchange, const char *name);
// Runs a step that uses the store's files. If these lie in Ceph, another thread runs it while the
// connection waits, so that Ceph holds up no thread of the HTTP server. It is the caller's last use
// of the exchange. A step of `check` has to answer. If the step cannot run, the request gets status
// 429.
void exchange_defer(struct exchange *exchange, void (*step)(struct exchange *exchange));
// bytes: from malloc, taken over; or NULL.
void exchange_answer(struct exchange *exchange, unsigned status, uint8_t *bytes, size_t size);
