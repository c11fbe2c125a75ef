// SPDX-License-Identifier: BSD-3-Clause
// A QUIC connection (RFC 9000) between the two ends of a call. Each file or text message gets its
// own stream. Voice may travel in QUIC datagrams.
//
// The module does no I/O. The application passes in received packets and the time, and sends the
// packets that the module produces. It may switch network paths while the connection runs.
//
// Rules for the application:
//   - Use one thread.
//   - Call quic_tick after every function that takes a connection.
//   - Callbacks run inside quic_receive and quic_tick. They must not call quic_receive, quic_tick
//     or quic_free.
//
// identity.h describes how both ends authenticate.
#pragma once

#include "endpoint/quic/identity.h"

#include <stddef.h>
#include <stdint.h>

enum {
	QUIC_PACKET_SURE = 1200, // the largest packet that is sure to fit every path of a call
	QUIC_PACKET_MAX = 1452,
	QUIC_DATAGRAM_MAX = 1100,
	QUIC_ID_SIZE = 18,
	QUIC_STREAMS_MAX = 64, // limit of open streams, counting those of both ends
	QUIC_WINDOW = 16 << 20,
	QUIC_HANDSHAKE_MS = 5000,
	QUIC_IDLE_MS = 30000,
};

#define QUIC_NEVER UINT64_MAX

struct quic_connection;

enum quic_end {
	QUIC_CLOSED = 1, // the peer has closed the connection
	// Authentication failed: the peer has the wrong identity key or the wrong
	// quic_config.secret.
	QUIC_STRANGER,
	QUIC_SILENT,
	QUIC_FAILED, // the peer broke the protocol, or there is no memory
};

struct quic_output {
	void *context;
	// Sends a datagram of at most QUIC_PACKET_MAX bytes.
	void (*send)(void *context, const uint8_t *data, size_t size);
	// Reports that the peer is authenticated. Data from quic_write is not sent before this
	// callback.
	void (*open)(void *context);
	// Reports that the connection has ended. Afterwards, call only quic_free. This callback
	// does not run after the application has called quic_close.
	void (*ended)(void *context, enum quic_end why);
	// Delivers a stream's bytes in order. Call quic_taken once they are consumed, so that the
	// peer may send more. last: the stream ends here.
	void (*data)(void *context, int64_t stream, const uint8_t *data, size_t size, bool last);
	// Reports that a full stream is writable again. A new stream is always writable.
	void (*room)(void *context, int64_t stream);
	// Reports that both directions of a stream have ended. error: the code given to quic_stop,
	// or 0 if all data arrived.
	void (*closed)(void *context, int64_t stream, uint64_t error);
	// Delivers a datagram that the peer has sent with quic_datagram. May be NULL.
	void (*datagram)(void *context, const uint8_t *data, size_t size);
	// Reports that the peer has aborted a stream with quic_stop. The callback `closed` follows.
	// May be NULL.
	void (*stopped)(void *context, int64_t stream, uint64_t error);
};

struct quic_config {
	bool client;                    // true at the end that made the call
	struct blinding_secret signing; // the private part of our identity key
	// The peer's public identity key, as verified in the call's handshake.
	uint8_t peer[QUIC_KEY_SIZE];
	// A secret that both ends derive from the call's keys (envelope_export, label "quic").
	uint8_t secret[QUIC_SECRET_SIZE];
	// The connection id, which only the two ends know. The QUIC server ignores a client's first
	// packet if it has another id. Derive the id from the call's keys (envelope_export, label
	// "quic id").
	uint8_t id[QUIC_ID_SIZE];
	uint32_t rtt_ms; // the path's round-trip time; 0: not known
	// Turns on MTU probing, for a path without a relay. Such a path may carry packets larger
	// than QUIC_PACKET_SURE.
	bool direct;
	void (*random)(void *context, void *out, size_t size); // NULL: use libsodium
	void *random_context;
};

// Creates a connection. config and output are copied. All times are in ns, with any fixed origin.
// Returns 0, -ENOMEM or -EIO.
int quic_begin(struct quic_connection **out, const struct quic_config *config,
	const struct quic_output *output, uint64_t now);
// Closes the connection and tells the peer. No data passes afterwards.
void quic_close(struct quic_connection *connection, uint64_t now);
void quic_free(struct quic_connection *connection); // NULL is fine

// Returns true if this first byte of a call's datagram marks a QUIC packet.
static inline bool quic_is_datagram(uint8_t first)
{
	return (first & 0x40) != 0;
}
// Returns true if the datagram is a QUIC client's first packet, and has the connection id `id`.
bool quic_is_first_packet(const uint8_t *data, size_t size, const uint8_t id[static QUIC_ID_SIZE]);
void quic_receive(
	struct quic_connection *connection, const uint8_t *data, size_t size, uint64_t now);
// Tells the connection that the call has switched to another network path. The QUIC client starts a
// connection migration, which resets the RTT and the congestion window. If the peer forbids
// migration, as older releases do, the old values stay. Set `direct` if the new path has no relay,
// to turn on MTU probing.
void quic_moved(struct quic_connection *connection, bool direct);
// Returns true if a datagram of this size is a path MTU probe, which must not be fragmented.
bool quic_is_mtu_probe(const struct quic_connection *connection, size_t size);
// Returns true if data of a stream, or an acknowledgement of it, has arrived since the last call.
bool quic_heard(struct quic_connection *connection);
// If `yields` is true, paces the streams so that a voice call on the same link keeps its bandwidth
// (bucket.h).
void quic_yield(struct quic_connection *connection, bool yields, uint64_t now);
// Runs the timers that are due, and sends pending packets. Returns the next deadline in ns, or
// QUIC_NEVER.
uint64_t quic_tick(struct quic_connection *connection, uint64_t now);

// Sends an unreliable datagram at once, ahead of all streams. Returns 0; -ENOTCONN: the connection
// is not open, or the peer accepts no datagrams; -EMSGSIZE: the data is too long.
int quic_datagram(struct quic_connection *connection, const void *data, size_t size);

// Opens a stream. Returns 0; -EAGAIN: not connected yet, or too many streams; -ENOTCONN: closed.
int quic_stream(struct quic_connection *connection, int64_t *stream);
// Queues bytes on a stream, and returns how many it accepted. If it accepts fewer than `size`, the
// callback `room` later reports free space. last: the stream ends after these bytes.
size_t quic_write(struct quic_connection *connection, int64_t stream, const void *data, size_t size,
	bool last);
// Extends the flow control window, because the application has consumed `size` bytes of a stream.
void quic_taken(struct quic_connection *connection, int64_t stream, size_t size);
// Aborts both directions of a stream at once.
void quic_stop(struct quic_connection *connection, int64_t stream, uint64_t error);
