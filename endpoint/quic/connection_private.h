// SPDX-License-Identifier: BSD-3-Clause
// What the files of a QUIC connection share.
#pragma once

#include "endpoint/quality/bucket.h"
#include "endpoint/quic/connection.h"
#include "endpoint/quic/ngtcp2_names.h"
#include "endpoint/quic/queue.h"

#include <netinet/in.h>

struct stream {
	int64_t id;
	struct queue queue;
	bool last, finished; // nothing more is written; the peer has been told so
	bool blocked;        // by the peer's window
	bool full;           // quic_write took less than it was given
};

// What has come and is read a little later.
struct held {
	uint64_t due;
	size_t size;
	uint8_t bytes[QUIC_PACKET_MAX];
};

enum { HELD_MAX = 64, DATAGRAMS_MAX = 8 };

// Datagrams that have not left.
struct datagrams {
	struct datagram {
		size_t size;
		uint8_t bytes[QUIC_DATAGRAM_MAX];
	} all[DATAGRAMS_MAX];
	unsigned first, count;
};

struct quic_connection {
	struct quic_identity identity;
	struct quic_config config;
	struct quic_output output;
	ngtcp2_conn *conn;        // the server's is made by the client's first packet
	struct sockaddr_in place; // ours, as ngtcp2 sees it
	uint64_t begun;
	uint64_t seen, due; // the latest time that ngtcp2 was told; when it wants the next one
	bool open, over, heard;
	bool direct;          // the path may carry more than QUIC_PACKET_SURE
	bool stays_short;     // what was found out is not true any more
	bool moved;           // ngtcp2 has not been told yet
	uint64_t progress_at; // something was acknowledged, or nothing was under way
	struct stream streams[QUIC_STREAMS_MAX];
	uint64_t used;             // which of them are, a bit for each
	unsigned turn;             // whose stream is next
	bool yields, acknowledged; // acknowledged: something was, by the packet that is read
	struct bucket bucket;      // while it yields
	struct held held[HELD_MAX];
	unsigned held_first, held_count;
	struct datagrams datagrams;
};

// ngtcp2 sees a path between places that do not exist, and another one after each quic_moved.
static inline ngtcp2_path connection_path(struct quic_connection *c)
{
	static const struct sockaddr_in nowhere = {.sin_family = AF_INET};
	return (ngtcp2_path){
		.local = {(ngtcp2_sockaddr *)&c->place, sizeof(c->place)},
		.remote = {(ngtcp2_sockaddr *)&nowhere, sizeof(nowhere)},
	};
}

// Of a packet that is written now, at most.
static inline size_t connection_room(const struct quic_connection *c)
{
	return c->direct && !c->stays_short ? QUIC_PACKET_MAX : QUIC_PACKET_SURE;
}

// ---- connection_streams.c ----

// Adds what ngtcp2 tells of streams.
void connection_hear_streams(ngtcp2_callbacks *callbacks);
// One packet of whatever has something to say. Its size; 0: nothing may go now; else an error of
// ngtcp2.
ngtcp2_ssize connection_write(
	struct quic_connection *c, uint8_t packet[static QUIC_PACKET_MAX], uint64_t now);
// Whether there are any.
bool connection_has_streams(const struct quic_connection *c);
// Tells whether a stream has more than one packet of data that the peer has not acknowledged.
bool connection_sends(const struct quic_connection *c);

// ---- connection_datagrams.c ----

void connection_hear_datagrams(ngtcp2_callbacks *callbacks);
// One packet with the next datagram; returns as connection_write.
ngtcp2_ssize connection_write_datagram(
	struct quic_connection *c, uint8_t packet[static QUIC_PACKET_MAX], uint64_t now);
