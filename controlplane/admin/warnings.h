// SPDX-License-Identifier: BSD-3-Clause
// A warning names a fault that keeps the relay from serving clients, now or soon. node_warnings.c
// rebuilds the list of warnings for each check, and `relayctl status` shows the list. The log gets
// one line when a warning appears, and one when it is gone. No warning names a client or a peer.
// Only the event loop's thread calls these functions.
#pragma once

#include "controlplane/admin/messages.h"

#include <syslog.h>

struct warnings {
	struct admin_warning *list;
	unsigned count, room;
	bool cut; // a warning was dropped for lack of memory
};

// Adds a warning. Its text should name the fault, and then the command that fixes it. Drops the
// warning if memory runs out.
void status_warn(struct warnings *warnings, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
// Adds a warning with a syslog priority. LOG_CRIT means that no client is served, and LOG_ERR that
// some clients are not served. LOG_WARNING is for other faults. LOG_INFO marks a transient fault,
// which is not written to the log.
void status_warn_priority(struct warnings *warnings, int priority, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

// Frees the list and zeroes it.
void warnings_clear(struct warnings *warnings);

// Tracks which warnings have been logged.
struct warnings_log {
	struct warnings told; // warnings that were logged, and not yet reported as gone
	struct warnings last; // the warnings at the last update
	bool begun;
};

// Logs the warnings that have appeared or disappeared, by calling `tell` for each. `now` is the
// current list of warnings, and this function takes ownership of it.
// - A change is logged only if it lasts for two calls, so brief faults stay out of the log.
// - The very first call logs its warnings at once.
// - Warnings that differ only in a count ("3 errors", "4 errors") are the same warning.
void warnings_log_update(struct warnings_log *log, struct warnings *now,
	void (*tell)(void *context, const struct admin_warning *warning, bool gone), void *context);
void warnings_log_clear(struct warnings_log *log);
