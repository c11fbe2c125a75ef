// SPDX-License-Identifier: BSD-3-Clause
// A TURN client's requests as whole Ethernet frames (IPv4, UDP), made before they are sent:
// integrity and all, so that sending one again costs a copy. No I/O.
#pragma once

#include "lib/net/address.h"
#include "lib/wire/turn_client.h"
#include "perf/generator/flow_frames.h"

#include <stddef.h>
#include <stdint.h>

enum { TURN_FRAME_SIZE = 288 };

struct turn_frame {
	uint16_t length;  // of the frame
	uint16_t message; // offset of the STUN message
	uint8_t bytes[TURN_FRAME_SIZE];
};

struct turn_frame_path {
	struct flow_path macs;
	struct net_endpoint client, server; // IPv4
};

// Makes the request of that step with the given 12-byte transaction id. login is not used for
// TURN_STEP_CHALLENGE; peer and channel only for TURN_STEP_BIND. 0 or -ENOSPC.
int turn_frame_make(struct turn_frame *frame, enum turn_step step,
	const struct turn_frame_path *path, const struct turn_credentials *login,
	const struct net_endpoint *peer, uint16_t channel,
	const uint8_t transaction[static STUN_TRANSACTION_LENGTH]);
