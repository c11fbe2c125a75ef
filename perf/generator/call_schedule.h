// SPDX-License-Identifier: BSD-3-Clause
// When the clients of tls_load send which packet. A schedule covers one second, and is repeated.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum { CALL_SCHEDULE_NS = 1000000000 };

struct call_packet {
	uint32_t at_ns, call;
	uint16_t length; // of the payload
};

struct call_schedule {
	struct call_packet *packets; // in order of time; the caller frees them
	size_t count;
};

// Each call sends 50 packets of 172 bytes a second. With is_mix, calls have the rates and sizes of
// browsers (relayload/mix.h), and the packets of a video frame are due at the same time.
struct call_schedule call_schedule_make(unsigned calls, bool is_mix);
