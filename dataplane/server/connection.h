// SPDX-License-Identifier: BSD-3-Clause
// One connection of the API socket, without I/O. It parses and checks requests, executes them or
// passes them to workers, and queues answers and events. api_socket.c does the I/O; tests and
// fuzzers replace it. Main lcore.
//
// Nothing here blocks. A request is executed only if its answer fits the output queue, so a peer
// that stops reading gets backpressure. Events are dropped above a high-water mark, which is higher
// for API_EXPIRED than for punts. After a dropped API_EXPIRED, the peer gets API_RESYNC as soon as
// there is space. Every buffer is wiped after use.
#pragma once

#include "dataplane/api/frames.h"

#include <stdint.h>

struct dataplane;
struct command;

enum {
	CONNECTION_CONTROL_DATAGRAMS = 8, // queue of a control connection
	CONNECTION_OTHER_DATAGRAMS = 2,
	// Bytes reserved for the answers to running requests. Events may not use them.
	CONNECTION_ANSWER_RESERVE = 8192,
	CONNECTION_EVENT_RESERVE = 2 * API_DATAGRAM_MAX,
	CONNECTIONS_MAX = 16,
};

struct connection_queue {
	uint8_t *data; // `datagrams` slots of API_DATAGRAM_MAX
	unsigned datagrams;
	unsigned head, used; // the first occupied slot, and the number of occupied slots
	uint32_t length[CONNECTION_CONTROL_DATAGRAMS];
};

// The progress of an answer that is a list. It continues when the output queue has space.
struct connection_stream {
	uint32_t id, type; // type 0: none
	uint32_t position;
	uint16_t worker; // snapshot
	bool asked;      // snapshot: the worker has the command
};

struct connection {
	struct api_server *server;
	uint64_t serial;    // never 0, never used twice
	int fd;             // api_socket.c's
	enum api_role role; // 0 before hello
	bool may_control, may_observe;
	bool resync;          // API_RESYNC is due, as after a dropped API_EXPIRED
	bool closing;         // answer what is queued, then close
	bool want_write;      // api_socket.c's: the kernel's buffer is full
	uint32_t armed;       // api_socket.c's: epoll events asked for
	unsigned outstanding; // commands at workers
	struct connection_stream stream;
	uint8_t *in; // API_DATAGRAM_MAX
	uint32_t in_length, in_position;
	struct connection_queue out;
	uint64_t heard_ms; // api_socket.c's: when the peer last sent something, or was accepted
};

struct api_server {
	struct dataplane *dataplane;
	struct connection *control; // the one control connection, or NULL
	struct connection *connections[CONNECTIONS_MAX];
	unsigned count;
	uint64_t last_serial;
	// Returns true if the peer is still connected. Called when a second peer asks for control.
	bool (*alive)(const struct connection *connection);
};

// Creates a connection, and stores fd for api_socket.c. Returns NULL without memory or a free slot.
struct connection *connection_create(
	struct api_server *server, int fd, bool may_control, bool may_observe);
// Removes the connection from the server, wipes it and frees it. The results of its commands that
// are still at workers are discarded.
void connection_free(struct connection *connection);

// Returns true if the last datagram is processed, so the caller may refill `in` and `in_length`.
bool connection_wants_input(const struct connection *connection);
// Processes received requests while their answers fit. Returns 0, or -errno if the caller must
// close the connection.
int connection_work(struct connection *connection);
// Handles a command that a worker has executed for this connection. The caller releases the
// command.
void connection_completed(struct connection *connection, const struct command *command);

// Gets the oldest unsent datagram, or returns false if there is none. connection_sent wipes it.
bool connection_output(struct connection *connection, const uint8_t **data, uint32_t *length);
void connection_sent(struct connection *connection);

// Appends a message to the output queue. Returns false if it does not fit.
bool connection_append(struct connection *connection, uint32_t id, uint32_t type, const void *part1,
	uint32_t length1, const void *part2, uint32_t length2);
bool connection_append_result(
	struct connection *connection, uint32_t id, uint32_t type, int result);
// Queues an event. Drops it and returns false above the high-water mark. A dropped API_EXPIRED
// makes API_RESYNC due.
bool connection_event(
	struct connection *connection, uint32_t type, const void *payload, uint32_t length);
// Queues API_RESYNC, if that is due and there is space.
void connection_tell_resync(struct connection *connection);
// Returns how many bytes are certain to fit into the output queue.
uint32_t connection_room(const struct connection *connection);
