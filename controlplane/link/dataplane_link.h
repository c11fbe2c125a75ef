// SPDX-License-Identifier: BSD-3-Clause
// The connection to relay-dataplane's socket: connects, reconnects, and moves the datagrams of a
// dataplane_session. The link never blocks. It sends the messages of one event loop turn in batches
// at the end of that turn. If the dataplane starts late, restarts or hangs, the link goes down,
// fails all pending requests with -ENOTCONN, and reconnects. One thread (the event loop's).
#pragma once

#include "controlplane/link/dataplane_session.h"

#include <uv.h>

enum {
	DATAPLANE_RETRY_FIRST_MS = 20,
	DATAPLANE_RETRY_LAST_MS = 1000,
};

struct dataplane_link_events {
	void *context;
	// Reports that a dataplane has accepted the connection, so requests are possible. `hello`
	// is wiped after the call.
	void (*up)(void *context, const struct api_hello_answer *hello);
	// Reports the end of a connection that was up. Pending requests get -ENOTCONN first.
	void (*down)(void *context);
	// These two callbacks work as in struct dataplane_events.
	bool (*event)(void *context, uint32_t type, const void *message, uint32_t size);
	const struct dataplane_layout *(*layout)(void *context, uint32_t type);
	// Reports queue space for bulk requests. Called once a loop turn while the link is up.
	void (*room)(void *context);
};

// Why there is no connection now, for messages to the operator.
enum dataplane_link_trouble {
	DATAPLANE_LINK_FINE,
	DATAPLANE_LINK_NO_SOCKET,   // nothing listens
	DATAPLANE_LINK_FORBIDDEN,   // this process may not connect
	DATAPLANE_LINK_BUSY,        // an earlier control plane is still connected
	DATAPLANE_LINK_VERSION,     // the dataplane has another API version
	DATAPLANE_LINK_BAD_MESSAGE, // the dataplane sent an invalid message
	DATAPLANE_LINK_SILENT,      // the dataplane did not answer in time
	DATAPLANE_LINK_CLOSED,      // the dataplane closed the connection
};

#define DATAPLANE_LINK_COUNTERS(X)                                                                 \
	X(connections)                                                                             \
	X(bad_messages)                                                                            \
	X(timeouts)                                                                                \
	X(datagrams_in)                                                                            \
	X(datagrams_out)                                                                           \
	X(sends_dropped)
#define DATAPLANE_LINK_MEMBER(name) uint64_t name;
struct dataplane_link_counters {
	DATAPLANE_LINK_COUNTERS(DATAPLANE_LINK_MEMBER)
};

struct dataplane_link;

// Creates a link, which connects in the loop's first turn. Borrows `path`. Returns 0 and sets *out,
// or returns a negative errno.
[[nodiscard]] int dataplane_link_open(uv_loop_t *loop, const char *path,
	const struct dataplane_link_events *events, struct dataplane_link **out);
// Disconnects, fails pending requests with -ENOTCONN, and calls events.down. The loop frees the
// link in its next turns. link may be NULL.
void dataplane_link_close(struct dataplane_link *link);
// Ends the connection and makes a new one.
void dataplane_link_restart(struct dataplane_link *link);
// Tries to connect at once, if there is no connection.
void dataplane_link_connect_now(struct dataplane_link *link);

bool dataplane_link_up(const struct dataplane_link *link);
enum dataplane_link_trouble dataplane_link_trouble(const struct dataplane_link *link);
const struct dataplane_link_counters *dataplane_link_counters(const struct dataplane_link *link);

// Queues a request, as dataplane_session_request does with bulk false.
uint32_t dataplane_link_request(struct dataplane_link *link, enum api_type type,
	const void *payload, uint32_t size, dataplane_callback callback, void *context);
// Queues a low-priority request, and leaves queue space for other requests. If it returns 0, wait
// for events.room.
uint32_t dataplane_link_request_bulk(struct dataplane_link *link, enum api_type type,
	const void *payload, uint32_t size, dataplane_callback callback, void *context);
// Queues a datagram for a client. Drops and counts it if the link is down or the queue is full.
void dataplane_link_send(
	struct dataplane_link *link, const struct api_packet_send *send, const uint8_t *payload);
