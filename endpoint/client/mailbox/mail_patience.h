// SPDX-License-Identifier: BSD-3-Clause
// How soon a relay is asked again that is silent or busy, and for how long. Decides only; the
// caller has the clock and the timer.
#pragma once

#include <stdint.h>

struct mail_patience {
	unsigned usual_ms; // with a relay that is silent from the beginning

	// ---- of a dialog ----
	bool has_other;                  // the contact has another relay to try
	bool reached;                    // the relay
	uint64_t heard_ms;               // from it, or when the dialog began
	unsigned retry_ms;               // until the next try, if there is no answer
	bool put_off;                    // it is busy, and gets the rest of a file later
	uint64_t put_off_at, put_off_ms; // with so much of the file there, and for how long
};

enum { MAIL_PATIENCE_OVER = -1 };

void mail_patience_begin(struct mail_patience *patience, uint64_t now_ms, bool has_other);
// The relay has answered.
void mail_patience_heard(struct mail_patience *patience, uint64_t now_ms);

// The next two return ms until the next try, or MAIL_PATIENCE_OVER. done: bytes of a file that have
// come or gone; with some, it is worth waiting for the rest.
int64_t mail_patience_silent(struct mail_patience *patience, uint64_t now_ms, uint64_t done);
// leaves_file: it is one for a contact. Relays count by the hour what a network leaves.
int64_t mail_patience_busy(struct mail_patience *patience, uint64_t now_ms, uint64_t done,
	unsigned busy_s, bool leaves_file);

// No answer for so long that people should be told.
bool mail_patience_is_long(const struct mail_patience *patience);
