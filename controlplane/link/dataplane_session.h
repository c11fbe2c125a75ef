// SPDX-License-Identifier: BSD-3-Clause
// The protocol state of one connection to the dataplane, without I/O. It turns received datagrams
// into callbacks for events and answers, and requests into datagrams to send. Requests in flight
// and bytes to send are both bounded. Every buffer is wiped once its message has been handled or
// sent, because packets and table updates carry clients' addresses. Only the event loop's thread
// uses a session.
#pragma once

#include "controlplane/link/dataplane_message.h"
#include "dataplane/api/messages.h"

#include <stddef.h>
#include <stdint.h>

enum {
	DATAPLANE_REQUESTS_MAX = 8192, // requests in flight; a power of two
	// Bulk requests, such as those that copy the kernel's routes, are refused while this many
	// requests are in flight. This leaves room for other requests.
	DATAPLANE_REQUESTS_BULK = 4096,
	DATAPLANE_BATCHES_MAX = 32, // datagrams waiting to be sent
	// Bulk requests are refused while this many datagrams wait to be sent.
	DATAPLANE_BATCHES_BULK = 8,
	DATAPLANE_ANSWER_TIMEOUT_MS = 10000,
	DATAPLANE_AHEAD = 8,
};

// The dataplane's answer to a request. Some requests get a stream of answers, with one item in
// each.
struct dataplane_answer {
	uint32_t id;
	uint32_t type;
	int result; // 0 or a negative errno; -ENOTCONN when the connection ended first
	bool last;  // true if this is the last answer to the request
	// The answer's data, 8-byte aligned. It is valid only during the request's callback.
	const uint8_t *payload;
	uint32_t size; // bytes of payload; 0 in the answer that ends a stream
	// If the request gets a stream of answers: the payload of a later answer, so that the
	// callback can prefetch the memory that it will need then. May be NULL or unaligned.
	const uint8_t *ahead;
};

typedef void (*dataplane_callback)(void *context, const struct dataplane_answer *answer);

// The callbacks by which a session reports the messages that it receives from the dataplane. A
// message is valid only during its callback.
struct dataplane_events {
	void *context;
	// Reports that the dataplane has accepted the hello, the first message of a connection.
	void (*connected)(void *context, const struct api_hello_answer *hello);
	// Reports a failed hello. -EBUSY: an earlier control plane is still connected.
	// -EPROTONOSUPPORT: the dataplane rejects our version. -EPROTO: we reject its version.
	void (*refused)(void *context, int error);
	// Handles an event of any type. message is aligned for any struct. Returns false if the
	// type is unknown or the size is wrong, which ends the connection.
	bool (*event)(void *context, uint32_t type, const void *message, uint32_t size);
	// Returns a struct that gives the expected size of the dataplane's answer to a request of
	// this type. Returns NULL if that answer has no payload.
	const struct dataplane_layout *(*layout)(void *context, uint32_t type);
};

struct dataplane_session;

struct dataplane_session *dataplane_session_create(const struct dataplane_events *events);
void dataplane_session_free(struct dataplane_session *session);

// Begins a connection by queueing its first message, the hello. The session must be new or ended.
// Returns false if memory runs out.
bool dataplane_session_begin(struct dataplane_session *session, uint64_t now_ms);
// Ends the connection. Wipes unsent messages, and fails pending requests with -ENOTCONN. Their
// callbacks cannot make new requests.
void dataplane_session_end(struct dataplane_session *session);

// Handles a received datagram, and wipes it. Returns 0 or a negative errno. -ECONNREFUSED: the
// hello has failed, and the callback `refused` has run. -EBADMSG: bad framing, an unexpected
// answer, a wrong payload size or an unknown event. After -EBADMSG, the caller must end the
// connection.
int dataplane_session_receive(
	struct dataplane_session *session, uint8_t *datagram, size_t size, uint64_t now_ms);

// Queues a request, and returns its id. `callback` gets the answers; NULL discards them. Returns 0
// if there is no connection, the queue is full, or the dataplane is too old for this type. With
// `bulk` set, a lower queue limit applies, which leaves space for other requests.
uint32_t dataplane_session_request(struct dataplane_session *session, enum api_type type,
	const void *payload, uint32_t size, bool bulk, dataplane_callback callback, void *context);
// Queues one message that gets no answer, such as API_PACKET_SEND. Its payload is part1 followed by
// part2. Returns false if the message was dropped.
bool dataplane_session_send(struct dataplane_session *session, enum api_type type,
	const void *part1, uint32_t size1, const void *part2, uint32_t size2);
// Returns true if dataplane_session_request would now accept a request with `bulk` set.
bool dataplane_session_has_room(const struct dataplane_session *session);

// Returns the next datagram to send, with *size 0 if there is none. Returns the same datagram until
// dataplane_session_sent wipes it.
const uint8_t *dataplane_session_output(struct dataplane_session *session, size_t *size);
void dataplane_session_sent(struct dataplane_session *session);

// Returns true if a request has waited DATAPLANE_ANSWER_TIMEOUT_MS for its answer. The caller must
// then end the connection. Call it about once a second.
//
// No request times out while the dataplane is sending a dump of all TURN allocations, because that
// dump delays all other answers.
bool dataplane_session_tick(struct dataplane_session *session, uint64_t now_ms);

// Reports that this process was paused for `ms`. That time does not count towards the timeout.
void dataplane_session_note_pause(struct dataplane_session *session, uint64_t ms);

uint32_t dataplane_session_in_flight(const struct dataplane_session *session);
