// SPDX-License-Identifier: BSD-3-Clause
// Writes log lines to standard error. If that is systemd's journal, each line begins with its
// priority ("<4>", sd-daemon(3)), so that `journalctl -p warning` finds it. A terminal or a file
// gets no such prefix.
#pragma once

#include <stdarg.h>
#include <syslog.h>

// Prepares the process for logging. Call it before opening any file.
//  - Ignores SIGPIPE, so that the daemon survives if the reader of its log exits.
//  - Opens /dev/null on each of the descriptors 0 to 2 that is closed. Otherwise a file opened
//    later could become standard error.
void log_begin(void);

// Returns the journal's prefix for a priority, such as "<4>", or "" if the log does not go to the
// journal. It serves programs that write their own log lines.
const char *log_prefix(int priority);

// Suppresses lines that are less urgent than `priority`: LOG_ERR, LOG_WARNING, LOG_INFO or
// LOG_DEBUG. The value comes from the configuration key `log` in [node]. By default, all lines are
// written.
void log_limit(int priority);

// Writes "program: text" as one line, with a single fprintf, so that lines of different threads do
// not mix. `priority` is a syslog priority. A line longer than 2 KiB is cut.
void log_line(const char *program, int priority, const char *format, va_list arguments)
	__attribute__((format(printf, 3, 0)));
void log_say(const char *program, int priority, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
