// SPDX-License-Identifier: BSD-3-Clause
// The datagram that an ICMP error quotes: one of ours, if it is not forged. Any thread.
#pragma once

#include "lib/wire/headers.h"

struct quoted {
	const uint8_t *source, *destination; // 4 or 16 bytes, in the frame
	uint16_t source_port, destination_port;
	uint8_t type, code;      // of the error
	uint32_t error_data;     // RFC 8656 18.13: the MTU of "too big", else 0
	unsigned length;         // of the quoted IP packet, as its header says
	const uint8_t *payload;  // what is there of the UDP payload
	unsigned payload_length; // often 0: routers must quote 8 bytes behind the IP header
};

// The kinds that RFC 8656 11.5 knows: unreachable, too big, time exceeded. False: another one, no
// whole UDP datagram or first fragment of one, or too short for its ports.
[[nodiscard]] bool quoted_parse(
	const uint8_t *frame, const struct headers *headers, struct quoted *out);

// Whether the error's own checksum is right.
bool quoted_checksum_right(const uint8_t *frame, const struct headers *headers);

// What a router says that a path takes: bytes of IP packet, less than the quoted one had. 0: the
// error is not about that, or contradicts itself.
unsigned quoted_path_mtu(const struct quoted *quoted, unsigned family);
