// SPDX-License-Identifier: BSD-3-Clause
// Decides about a call from somebody whom this user is calling, or talking with. Two people who
// call each other get one call, and a new call replaces one whose program has died. `call` and
// `answer` may be two programs, so they learn of each other by presence.h.
//
// The end with the higher identity key answers at once. The other end waits for that, and answers
// if it does not happen. So both never answer, unless the network takes seconds.
#pragma once

#include "endpoint/endpoint.h"

enum { CROSSING_LOOK_MS = 200 }; // how often to ask

enum crossing_verdict {
	CROSSING_NONE,   // it is a call as any other
	CROSSING_WAIT,   // ask again
	CROSSING_ANSWER, // this user is calling that contact, so no question is needed
	CROSSING_BUSY,   // this user talks with that contact, who is still heard
};

// Zeros: nothing is known yet.
struct crossing {
	uint64_t calls_since, hears_since; // monotonic ms; 0: it is not so
};

// Returns the verdict on a call that rings here. calls, hears: what this user does with its caller
// now, in any program. No I/O.
enum crossing_verdict crossing_judge(struct crossing *crossing,
	const uint8_t own_key[ENDPOINT_KEY_SIZE], const uint8_t their_key[ENDPOINT_KEY_SIZE],
	bool calls, bool hears, uint64_t now_ms);
