// SPDX-License-Identifier: BSD-3-Clause
// What relay-front has dropped of one connection, and why it has closed it. The front tells the
// connection's worker (front.h). The worker keeps this only for `relayctl watch`.
#pragma once

#include <assert.h>
#include <stdint.h>

// The rows are those of drops.h. They need its remedies.
// clang-format off
#define FRONT_DROPS(X) \
	X(slow_reader, "the client read its connection too slowly, or its link was too slow", \
		"have the application lower its bit rate, or have the client use UDP") \
	X(to_worker, "the queue from relay-front to relay-dataplane was full, or that daemon was restarting", \
		REMEDY_OVERLOAD)
// clang-format on

#define FRONT_ENUM_DROP(name, ...) FRONT_DROP_##name,
enum front_drop : uint8_t { FRONT_DROPS(FRONT_ENUM_DROP) FRONT_DROP_COUNT };

enum front_ending : uint8_t {
	FRONT_ENDING_NONE,   // the connection lives, or the cause is unknown
	FRONT_ENDING_CLOSED, // by the client, or by an error of the socket or of TLS
	FRONT_ENDING_SILENT,
	FRONT_ENDING_SLOW,
	FRONT_ENDING_TOO_BIG,
	FRONT_ENDING_MALFORMED,
	FRONT_ENDING_BLOCKED,
	FRONT_ENDING_STOPPED, // the front has ended all its connections
	FRONT_ENDINGS,
};

// The payload of FRONT_DROPPED. FRONT_CLOSED may have it too.
struct front_losses {
	// It comes first and is 0 in FRONT_DROPPED. So a worker that takes that message for a
	// datagram drops it as malformed STUN.
	enum front_ending ending;
	uint8_t reserved[3];
	uint32_t drops[FRONT_DROP_COUNT]; // since the last message that had them
};
static_assert(sizeof(struct front_losses) == 12, "crosses a process boundary");
