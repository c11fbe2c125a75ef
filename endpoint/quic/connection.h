// SPDX-License-Identifier: BSD-3-Clause
// A QUIC connection (RFC 9000) between the two ends of a call, for what is large: files and lines,
// each as a stream. Voice stays in the call's own frames; these may travel as datagrams.
//
// No I/O: datagrams go in and out, and the time is given. They travel on the paths of the call,
// which may change while nothing here notices. After every function that takes a connection, call
// quic_tick. Callbacks come from inside quic_receive and quic_tick; they may call everything but
// these two and quic_free.
//
// Strangers get no answer: the server takes no first packet but one for `id`, which only the ends
// of the call know. identity.h tells how both prove who they are. One thread.
#pragma once

#include "endpoint/quic/identity.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	QUIC_PACKET_SURE = 1200, // what every path of a call carries
	QUIC_PACKET_MAX = 1452,
	QUIC_DATAGRAM_MAX = 1100,
	QUIC_ID_SIZE = 18,
	QUIC_STREAMS_MAX = 64, // open at once, of both ends together
	QUIC_WINDOW = 16 << 20,
	QUIC_HANDSHAKE_MS = 5000,
	QUIC_IDLE_MS = 30000,
};

#define QUIC_NEVER UINT64_MAX

struct quic_connection;

enum quic_end {
	QUIC_CLOSED = 1, // by the peer
	QUIC_STRANGER,   // somebody else answered, or without the call's secret
	QUIC_SILENT,
	QUIC_FAILED, // the peer broke the protocol, or there is no memory
};

struct quic_output {
	void *context;
	// A datagram of at most QUIC_PACKET_MAX bytes.
	void (*send)(void *context, const uint8_t *data, size_t size);
	// The peer has proven who it is. Nothing that was written has left before.
	void (*open)(void *context);
	// The connection is over; only quic_free is left to do. Not after quic_close.
	void (*ended)(void *context, enum quic_end why);
	// Bytes of a stream, in order. quic_taken makes room for more. last: none come after them.
	void (*data)(void *context, int64_t stream, const uint8_t *data, size_t size, bool last);
	// A stream that was full has room again, and a new one always has.
	void (*room)(void *context, int64_t stream);
	// Both directions are over. error: what an end has given quic_stop; 0: all has arrived.
	void (*closed)(void *context, int64_t stream, uint64_t error);
	// What quic_datagram was given at the other end. NULL: nobody wants it.
	void (*datagram)(void *context, const uint8_t *data, size_t size);
	// The peer has called quic_stop; `closed` follows. NULL: nobody wants it.
	void (*stopped)(void *context, int64_t stream, uint64_t error);
};

struct quic_config {
	bool client;                      // the caller is
	struct blinding_secret signing;   // of our identity key
	uint8_t peer[QUIC_KEY_SIZE];      // the identity key that the call has proven
	uint8_t secret[QUIC_SECRET_SIZE]; // envelope_export "quic"
	uint8_t id[QUIC_ID_SIZE];         // envelope_export "quic id"
	uint32_t rtt_ms;                  // of the path; 0: not known
	bool direct; // the path may carry more than QUIC_PACKET_SURE; how much is found out
	void (*random)(void *context, void *out, size_t size); // NULL: libsodium's
	void *random_context;
};

// config and output are copied. Time is in ns of any origin. 0, -ENOMEM, -EIO.
int quic_begin(struct quic_connection **out, const struct quic_config *config,
	const struct quic_output *output, uint64_t now);
// Tells the peer. The connection then takes and gives nothing.
void quic_close(struct quic_connection *connection, uint64_t now);
void quic_free(struct quic_connection *connection); // NULL is fine

// Whether a datagram of a call is one of QUIC, by its first byte.
static inline bool quic_is(uint8_t first)
{
	return (first & 0x40) != 0;
}
// Whether it is the first packet of the client that has this id.
bool quic_begins(const uint8_t *data, size_t size, const uint8_t id[static QUIC_ID_SIZE]);
void quic_receive(
	struct quic_connection *connection, const uint8_t *data, size_t size, uint64_t now);
// Packets go another way from now on. What the caller has measured on the last one is forgotten,
// unless the peer is an older program.
void quic_moved(struct quic_connection *connection, bool direct);
// Whether a datagram of this size leaves to find out what the way carries. It has to get lost
// rather than be fragmented.
bool quic_tries(const struct quic_connection *connection, size_t size);
// Whether something authentic has come since it was asked last.
bool quic_heard(struct quic_connection *connection);
// Whether somebody talks on the same line: then streams leave room for the voice (bucket.h).
void quic_yield(struct quic_connection *connection, bool yields, uint64_t now);
// Does what is due and returns when it wants to be called again; QUIC_NEVER.
uint64_t quic_tick(struct quic_connection *connection, uint64_t now);

// Leaves at once, before all streams; may get lost. 0; -ENOTCONN: not open, or the peer takes none;
// -EMSGSIZE.
int quic_datagram(struct quic_connection *connection, const void *data, size_t size);

// 0, -EAGAIN: not open yet, or too many; -ENOTCONN: over.
int quic_stream(struct quic_connection *connection, int64_t *stream);
// Returns how many bytes were taken; if fewer, `room` comes. last: and nothing after them.
size_t quic_write(struct quic_connection *connection, int64_t stream, const void *data, size_t size,
	bool last);
void quic_taken(struct quic_connection *connection, int64_t stream, size_t size);
// Ends both directions at once.
void quic_stop(struct quic_connection *connection, int64_t stream, uint64_t error);
