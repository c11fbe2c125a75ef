// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a client's stream, and as a ClientHello. Held: a datagram lies inside of what it
// takes of the stream, and that inside of what has come; a shorter part of the same stream holds
// the same datagram or none yet; what is enclosed again is what was read, but for the padding.
//
// topic: front
#include "front/hello.h"
#include "lib/wire/stream.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static void require(bool condition)
{
	if (!condition)
		abort();
}

static void read_stream(enum stream_kind kind, const uint8_t *data, size_t size)
{
	struct stream_piece piece, again;
	int result;
	while ((result = stream_next(kind, data, size, &piece)) > 0) {
		require(piece.size > 0 && piece.size <= size && piece.size <= STREAM_PIECE_MAX);
		require(piece.datagram >= data && piece.length <= STREAM_DATAGRAM_MAX);
		require((size_t)(piece.datagram - data) + piece.length <= piece.size);
		require(stream_next(kind, data, piece.size - 1, &again) == 0);
		struct stream_frame frame =
			stream_enclose(kind, piece.datagram, (uint16_t)piece.length);
		require((uint32_t)frame.before + piece.length + frame.behind == piece.size);
		require(memcmp(frame.header, data, frame.before) == 0);
		data += piece.size;
		size -= piece.size;
	}
	require(result == 0 || result == -EBADMSG || result == -EMSGSIZE);
}

static void read_hello(const uint8_t *data, size_t size)
{
	struct hello hello, again;
	size_t needed, less;
	int result = hello_read(data, size, &hello, &needed);
	require(result == 1 || result == 0 || result == -EBADMSG);
	require(result != 0 || (needed > size && needed <= HELLO_MAX));
	if (result != 1)
		return;
	require(needed <= size);
	require(hello_read(data, needed, &again, &less) == 1 &&
		memcmp(&again, &hello, sizeof(hello)) == 0);
	// Only records that are too long together are given up before their end.
	const struct hello empty = {0};
	result = hello_read(data, needed - 1, &again, &less);
	require(result == 0 ? less == needed
			    : result == 1 && memcmp(&hello, &empty, sizeof(hello)) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	read_stream(STREAM_TURN, data, size);
	read_stream(STREAM_NATIVE, data, size);
	read_hello(data, size);
	return 0;
}
