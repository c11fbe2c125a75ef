// SPDX-License-Identifier: BSD-3-Clause
// The traffic of browsers: which kinds of calls there are, and what each end of a call sends.
// Any thread.
#pragma once

#include <stdint.h>

enum { MIX_PAYLOAD_MAX = 1200, MIX_RATE_MAX = 256, MIX_CALL_SECONDS = 180 };

enum { MIX_VIDEO_MIN = 1000 }; // payload bytes that only video has

enum { MIX_FRAME_PACKETS = 5 }; // of a video frame

enum mix_transport : uint8_t { MIX_UDP, MIX_TCP, MIX_TLS };

// Shares in percent.
struct mix {
	unsigned video;       // of the calls; all have voice
	unsigned paired;      // of the calls: between two clients of the server
	unsigned ipv6;        // of the calls: their clients reach the server by IPv6
	unsigned indications; // of the clients: they behave as Firefox, and the others as Chromium
	unsigned tcp, tls;    // of the clients; the others use UDP
};

#define MIX_BROWSERS ((struct mix){.video = 25, .paired = 50, .ipv6 = 20, .indications = 20})

struct mix_call {
	bool video, paired, ipv6;
	bool firefox[2]; // of each end
	enum mix_transport by[2];
};

// Returns the kind of a call. The first N calls have nearly the mix's shares, for every N.
struct mix_call mix_call(const struct mix *mix, unsigned number);

// Returns the packets a second that one end sends: fewer than MIX_RATE_MAX.
unsigned mix_rate(bool firefox, bool video);

// Returns the payload bytes of one of a second's packets. packet: below mix_rate().
uint16_t mix_size(bool firefox, unsigned packet);
