// SPDX-License-Identifier: BSD-3-Clause
// What keeps the relay from serving its clients, or soon may: a list that is gathered anew each
// time (node_warnings.c), told by `relayctl status`, and written to the log once when a warning
// appears and once when it is gone. No warning names a client or a peer. The event loop's thread.
#pragma once

#include "controlplane/admin/messages.h"

#include <stdbool.h>
#include <syslog.h>

struct warnings {
	struct admin_warning *list;
	unsigned count, room;
	bool cut; // there was no memory for one
};

// One more warning. It says what is wrong, then the command that mends it. Without memory for it,
// it is left out.
void status_warn(struct warnings *warnings, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
// The same with a priority of its own: LOG_CRIT: no client is served; LOG_ERR: some are not;
// LOG_WARNING; LOG_INFO: it passes by itself, so it is not written to the log.
void status_tell(struct warnings *warnings, int priority, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

// Frees the list and zeroes it.
void warnings_clear(struct warnings *warnings);

// What the log knows.
struct warnings_log {
	struct warnings told; // and not taken back yet
	struct warnings last; // of the last comparison
	bool begun;
};

// Compares the warnings of now, which are taken over, with those that the log knows. Calls tell for
// each one that has been there twice in a row and is new to the log, and with gone for each that
// has been missing twice in a row: what comes and goes at once is not worth a line. At the first
// comparison once is enough. Two warnings that differ in a count only are one.
void warnings_log_update(struct warnings_log *log, struct warnings *now,
	void (*tell)(void *context, const struct admin_warning *warning, bool gone), void *context);
void warnings_log_clear(struct warnings_log *log);
