// SPDX-License-Identifier: BSD-3-Clause
// See stream.h.
#include "lib/wire/stream.h"

#include "lib/wire/channel_data.h"
#include "lib/wire/stun.h"
#include "lib/net/number.h"

#include <errno.h>

// Bytes in front of the length's value are in *header. -EBADMSG: none of these.
static int measure(enum stream_kind kind, const uint8_t *p, uint32_t *header, uint32_t *length)
{
	const uint32_t told = (uint32_t)number_read(p + 2, 2);
	if (kind == STREAM_NATIVE) {
		*header = STREAM_NATIVE_HEADER;
		*length = told;
		return p[0] == STREAM_FIRST_NATIVE && p[1] == 0 && told > 0 ? 0 : -EBADMSG;
	}
	*header = 0;
	if (number_read(p, 2) >= CHANNEL_NUMBER_FIRST) {
		*length = CHANNEL_DATA_HEADER_LENGTH + told;
		return number_read(p, 2) <= CHANNEL_NUMBER_LAST_RFC5766 ? 0 : -EBADMSG;
	}
	*length = STUN_HEADER_LENGTH + told;
	return told % 4 == 0 ? 0 : -EBADMSG;
}

int stream_next(
	enum stream_kind kind, const uint8_t *bytes, size_t count, struct stream_piece *piece)
{
	uint32_t header, length;
	if (count < 4)
		return 0;
	int result = measure(kind, bytes, &header, &length);
	if (result < 0)
		return result;
	if (length > STREAM_DATAGRAM_MAX)
		return -EMSGSIZE;
	// Only ChannelData can have another length than a multiple of 4, and is padded (12.5).
	const uint32_t size = header ? header + length : (length + 3) & ~3u;
	if (count < size)
		return 0;
	*piece = (struct stream_piece){bytes + header, length, size};
	return 1;
}

struct stream_frame stream_enclose(enum stream_kind kind, const uint8_t *datagram, uint16_t length)
{
	struct stream_frame frame = {0};
	if (kind == STREAM_NATIVE) {
		frame = (struct stream_frame){
			.header = {STREAM_FIRST_NATIVE, 0, (uint8_t)(length >> 8), (uint8_t)length},
			.before = STREAM_NATIVE_HEADER,
		};
	} else if (length > 0 && datagram[0] >= CHANNEL_NUMBER_FIRST >> 8) {
		frame.behind = (uint8_t)(-length & 3);
	}
	return frame;
}
