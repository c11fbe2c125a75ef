// SPDX-License-Identifier: BSD-3-Clause
// The streams of a connection: their table, what is written to them, and the packets that carry it.
#include "endpoint/quic/connection_private.h"

#include <assert.h>
#include <errno.h>

static_assert(QUIC_STREAMS_MAX == 64, "a bit of `used` for each");

static struct stream *find(struct quic_connection *c, int64_t id)
{
	for (uint64_t left = c->used; left != 0; left &= left - 1) {
		struct stream *stream = &c->streams[__builtin_ctzll(left)];
		if (stream->id == id)
			return stream;
	}
	return NULL;
}

static struct stream *add(struct quic_connection *c, int64_t id)
{
	if (c->used == UINT64_MAX)
		return NULL;
	struct stream *stream = &c->streams[__builtin_ctzll(~c->used)];
	c->used |= c->used + 1;
	*stream = (struct stream){.id = id};
	return stream;
}

bool connection_has_streams(const struct quic_connection *c)
{
	return c->used != 0;
}

bool connection_sends(const struct quic_connection *c)
{
	for (uint64_t left = c->used; left != 0; left &= left - 1) {
		const struct queue *queue = &c->streams[__builtin_ctzll(left)].queue;
		if (queue->end - queue->begin > QUIC_PACKET_MAX)
			return true;
	}
	return false;
}

int quic_stream(struct quic_connection *c, int64_t *id)
{
	if (c->over)
		return -ENOTCONN;
	if (!c->open || ngtcp2_conn_open_bidi_stream(c->conn, id, NULL) != 0)
		return -EAGAIN;
	if (add(c, *id) != NULL)
		return 0;
	ngtcp2_conn_shutdown_stream(c->conn, 0, *id, 0);
	return -EAGAIN;
}

size_t quic_write(struct quic_connection *c, int64_t id, const void *data, size_t size, bool last)
{
	struct stream *stream = find(c, id);
	if (stream == NULL || stream->last || c->over)
		return 0;
	size_t taken = queue_write(&stream->queue, data, size);
	stream->full = taken < size;
	stream->last = last && taken == size;
	return taken;
}

void quic_taken(struct quic_connection *c, int64_t id, size_t size)
{
	if (c->over)
		return;
	ngtcp2_conn_extend_max_offset(c->conn, size);
	if (find(c, id) != NULL)
		(void)ngtcp2_conn_extend_max_stream_offset(c->conn, id, size);
}

void quic_stop(struct quic_connection *c, int64_t id, uint64_t error)
{
	struct stream *stream = find(c, id);
	if (stream == NULL || c->over)
		return;
	stream->last = stream->finished = true;
	ngtcp2_conn_shutdown_stream(c->conn, 0, id, error);
}

// ---- what ngtcp2 tells ----

static int on_stream_open(ngtcp2_conn *conn, int64_t id, void *user)
{
	(void)conn;
	return add(user, id) != NULL ? 0 : NGTCP2_ERR_CALLBACK_FAILURE;
}

static int on_data(ngtcp2_conn *conn, uint32_t flags, int64_t id, uint64_t offset,
	const uint8_t *data, size_t size, void *user, void *stream)
{
	struct quic_connection *c = user;
	(void)conn, (void)offset, (void)stream;
	c->heard = true;
	c->output.data(
		c->output.context, id, data, size, (flags & NGTCP2_STREAM_DATA_FLAG_FIN) != 0);
	return 0;
}

// Not for each packet: what is written is read from a disk.
static void tell_room(struct quic_connection *c, struct stream *stream)
{
	if (!stream->full || queue_room(&stream->queue) < QUEUE_AHEAD / 2)
		return;
	stream->full = false;
	c->output.room(c->output.context, stream->id);
}

static int on_acknowledged(
	ngtcp2_conn *conn, int64_t id, uint64_t offset, uint64_t size, void *user, void *unused)
{
	struct quic_connection *c = user;
	struct stream *stream = find(c, id);
	(void)conn, (void)unused;
	c->heard = c->acknowledged = true;
	if (stream == NULL)
		return 0;
	queue_acknowledged(&stream->queue, offset + size);
	tell_room(c, stream);
	return 0;
}

static int on_window(ngtcp2_conn *conn, int64_t id, uint64_t most, void *user, void *unused)
{
	struct stream *stream = find(user, id);
	(void)conn, (void)most, (void)unused;
	if (stream != NULL)
		stream->blocked = false;
	return 0;
}

static int on_stream_close(
	ngtcp2_conn *conn, uint32_t flags, int64_t id, uint64_t error, void *user, void *unused)
{
	struct quic_connection *c = user;
	struct stream *stream = find(c, id);
	(void)unused;
	if (stream == NULL)
		return 0;
	queue_free(&stream->queue);
	c->used &= ~(UINT64_C(1) << (stream - c->streams));
	if (!ngtcp2_conn_is_local_stream(conn, id))
		ngtcp2_conn_extend_max_streams_bidi(conn, 1);
	c->output.closed(c->output.context, id,
		(flags & NGTCP2_STREAM_CLOSE_FLAG_APP_ERROR_CODE_SET) != 0 ? error : 0);
	return 0;
}

static int on_stream_reset(
	ngtcp2_conn *conn, int64_t id, uint64_t size, uint64_t error, void *user, void *unused)
{
	const struct quic_connection *c = user;
	(void)conn, (void)size, (void)unused;
	if (c->output.stopped != NULL)
		c->output.stopped(c->output.context, id, error);
	return 0;
}

void connection_hear_streams(ngtcp2_callbacks *callbacks)
{
	callbacks->stream_open = on_stream_open;
	callbacks->recv_stream_data = on_data;
	callbacks->acked_stream_data_offset = on_acknowledged;
	callbacks->extend_max_stream_data = on_window;
	callbacks->stream_reset = on_stream_reset;
	callbacks->stream_close = on_stream_close;
}

// ---- packets ----

// The next stream with something to send, in turn; NULL: none.
static struct stream *next_stream(struct quic_connection *c)
{
	const unsigned turn = c->turn % QUIC_STREAMS_MAX;
	uint64_t left = c->used >> turn | (turn > 0 ? c->used << (64 - turn) : 0);
	for (; left != 0; left &= left - 1) {
		const unsigned at = (turn + (unsigned)__builtin_ctzll(left)) % QUIC_STREAMS_MAX;
		struct stream *stream = &c->streams[at];
		if (!stream->blocked && !stream->finished &&
			(stream->last || stream->queue.passed < stream->queue.end)) {
			c->turn = at + 1;
			return stream;
		}
	}
	return NULL;
}

// A packet with data of this stream. Its size; 0: nothing may go now; else an error of ngtcp2.
static ngtcp2_ssize write_stream(struct quic_connection *c, struct stream *stream,
	uint8_t packet[static QUIC_PACKET_MAX], uint64_t now)
{
	struct queue_part parts[2];
	ngtcp2_vec vectors[2];
	ngtcp2_ssize passed = -1;
	unsigned count = queue_next(&stream->queue, parts);
	for (unsigned i = 0; i < count; i++)
		vectors[i] = (ngtcp2_vec){(uint8_t *)parts[i].bytes, parts[i].size};
	ngtcp2_ssize size =
		ngtcp2_conn_writev_stream(c->conn, NULL, NULL, packet, connection_room(c), &passed,
			stream->last ? NGTCP2_WRITE_STREAM_FLAG_FIN : NGTCP2_WRITE_STREAM_FLAG_NONE,
			stream->id, vectors, count, now);
	if (passed >= 0) {
		queue_passed(&stream->queue, (size_t)passed);
		stream->finished = stream->last && stream->queue.passed == stream->queue.end;
		tell_room(c, stream);
	}
	return size;
}

ngtcp2_ssize connection_write(
	struct quic_connection *c, uint8_t packet[static QUIC_PACKET_MAX], uint64_t now)
{
	for (struct stream *stream; (stream = next_stream(c)) != NULL;) {
		ngtcp2_ssize size = write_stream(c, stream, packet, now);
		if (size == NGTCP2_ERR_STREAM_DATA_BLOCKED)
			stream->blocked = true;
		else if (size == NGTCP2_ERR_STREAM_SHUT_WR || size == NGTCP2_ERR_STREAM_NOT_FOUND)
			stream->finished = true;
		else
			return size;
	}
	return ngtcp2_conn_writev_stream(c->conn, NULL, NULL, packet, connection_room(c), NULL,
		NGTCP2_WRITE_STREAM_FLAG_NONE, -1, NULL, 0, now);
}
