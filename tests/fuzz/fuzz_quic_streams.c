// SPDX-License-Identifier: BSD-3-Clause
// What the other end of a call says on QUIC streams, in pieces of any size: to a receiver on two
// streams, and to the sender of a file. The connection below takes all that it is given.
//
// topic: transfer
// wrap: quic_begin
// wrap: quic_free
// wrap: quic_stream
// wrap: quic_write
// wrap: quic_taken
// wrap: quic_stop
#include "endpoint/quic/streams.h"
#include "tests/fuzz/demand.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { FILE_SIZE = 300, THEIRS = 1, THEIRS_TOO = 5, OURS = 0, HAVE = 10 };

static struct quic_output below;
static struct streams *streams;
static uint8_t behaviour; // 1: declines; 2: has something already; 4: cannot keep it
static uint64_t sizes[8], reached[8];
static unsigned offers[8], ends[8], taken;

int __wrap_quic_begin(struct quic_connection **out, const struct quic_config *config,
	const struct quic_output *output, uint64_t now);
int __wrap_quic_begin(struct quic_connection **out, const struct quic_config *config,
	const struct quic_output *output, uint64_t now)
{
	(void)out, (void)config, (void)now;
	below = *output;
	return 0;
}

void __wrap_quic_free(struct quic_connection *connection);
void __wrap_quic_free(struct quic_connection *connection)
{
	(void)connection;
}

int __wrap_quic_stream(struct quic_connection *connection, int64_t *stream);
int __wrap_quic_stream(struct quic_connection *connection, int64_t *stream)
{
	(void)connection;
	*stream = OURS;
	return 0;
}

// Every third time it is full.
size_t __wrap_quic_write(struct quic_connection *connection, int64_t stream, const void *data,
	size_t size, bool last);
size_t __wrap_quic_write(struct quic_connection *connection, int64_t stream, const void *data,
	size_t size, bool last)
{
	(void)connection, (void)stream, (void)data, (void)last;
	return ++taken % 3 == 0 && size > 100 ? size / 2 : size;
}

void __wrap_quic_taken(struct quic_connection *connection, int64_t stream, size_t size);
void __wrap_quic_taken(struct quic_connection *connection, int64_t stream, size_t size)
{
	(void)connection, (void)stream, (void)size;
}

void __wrap_quic_stop(struct quic_connection *connection, int64_t stream, uint64_t error);
void __wrap_quic_stop(struct quic_connection *connection, int64_t stream, uint64_t error)
{
	(void)connection, (void)stream, (void)error;
}

static void on_offered(void *context, int64_t stream, const struct streams_thing *thing)
{
	static const uint8_t kept[HAVE] = "0123456789";
	(void)context;
	DEMAND(stream == THEIRS || stream == THEIRS_TOO);
	DEMAND(offers[stream]++ == 0);
	DEMAND(strlen(thing->name) <= STREAMS_NAME_MAX);
	sizes[stream] = thing->size;
	if (behaviour & 2)
		streams_have(streams, stream, kept, sizeof(kept));
	streams_answer(streams, stream, behaviour & 1 ? STREAMS_DECLINED : STREAMS_GO_ON);
}

static void on_data(
	void *context, int64_t stream, uint64_t offset, const uint8_t *data, size_t size)
{
	(void)context, (void)data;
	DEMAND(offers[stream] == 1 && ends[stream] == 0 && size > 0);
	DEMAND(offset == reached[stream] || reached[stream] == 0);
	reached[stream] = offset + size;
	DEMAND(reached[stream] <= sizes[stream]);
}

static void on_whole(void *context, int64_t stream, const uint8_t *hash)
{
	(void)hash;
	(void)context;
	streams_keep(streams, stream, !(behaviour & 4));
}

static void on_room(void *context, int64_t stream)
{
	static const uint8_t file[FILE_SIZE];
	uint64_t at;
	size_t written = 1;
	(void)context;
	DEMAND(stream == OURS);
	while (written > 0 && (at = streams_next(streams, stream)) < FILE_SIZE)
		written = streams_write(streams, stream, file + at, FILE_SIZE - (size_t)at);
}

static void on_ended(void *context, int64_t stream, enum streams_result result,
	enum streams_answer answer, const uint8_t *hash)
{
	(void)hash;
	(void)context, (void)answer;
	DEMAND(ends[stream]++ == 0);
	DEMAND(result >= STREAMS_WHOLE && result <= STREAMS_BROKEN);
}

static void on_over(void *context, enum quic_end why)
{
	(void)context, (void)why;
}

// What the receiver does, then pieces: on which stream, their length, and their bytes.
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const int64_t which[] = {THEIRS, THEIRS_TOO, OURS};
	const struct quic_config config = {0};
	const struct streams_output output = {.over = on_over,
		.offered = on_offered,
		.data = on_data,
		.whole = on_whole,
		.room = on_room,
		.ended = on_ended};
	const struct streams_thing thing = {.kind = STREAMS_FILE, .size = FILE_SIZE};
	int64_t ours;
	if (size == 0)
		return 0;
	behaviour = *data++;
	size--;
	memset(offers, 0, sizeof(offers));
	memset(ends, 0, sizeof(ends));
	memset(reached, 0, sizeof(reached));
	DEMAND(streams_begin(&streams, &config, &output, 0) == 0);
	DEMAND(streams_offer(streams, &thing, &ours) == 0);
	while (size >= 2) {
		int64_t stream = which[data[0] % 3];
		size_t length = data[1] < size - 2 ? data[1] : size - 2;
		below.data(below.context, stream, data + 2, length, false);
		if (stream == OURS)
			below.room(below.context, stream);
		data += 2 + length;
		size -= 2 + length;
	}
	below.ended(below.context, QUIC_CLOSED);
	DEMAND(ends[OURS] == 1);
	DEMAND(ends[THEIRS] == offers[THEIRS] && ends[THEIRS_TOO] == offers[THEIRS_TOO]);
	streams_free(streams);
	return 0;
}
