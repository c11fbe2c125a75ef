// SPDX-License-Identifier: BSD-3-Clause
#include "perf/generator/turn_frames.h"

#include <errno.h>

enum { MESSAGE_OFFSET = FLOW_STAMP_PLAIN };

int turn_frame_make(struct turn_frame *frame, enum turn_step step,
	const struct turn_frame_path *path, const struct turn_credentials *login,
	const struct net_endpoint *peer, uint16_t channel,
	const uint8_t transaction[static STUN_TRANSACTION_LENGTH])
{
	uint8_t *p = frame->bytes;
	const struct turn_request request = {
		.step = step, .transaction = transaction, .peer = peer, .channel = channel};
	size_t length = turn_request_write(
		p + MESSAGE_OFFSET, TURN_FRAME_SIZE - MESSAGE_OFFSET, &request, login);
	if (length == 0)
		return -ENOSPC;
	// No UDP checksum: IPv4 allows it.
	flow_write_headers(p, &path->macs, &path->client, &path->server, length);
	frame->message = MESSAGE_OFFSET;
	frame->length = (uint16_t)(MESSAGE_OFFSET + length);
	return 0;
}
