// SPDX-License-Identifier: BSD-3-Clause
// The operator can block source addresses and users. This module saves those rules in a journal
// file, so that they survive a restart. Each change appends one line. The file is in the state
// folder (the setting [node] state).
//
// A failed write only causes a warning, and is retried later, so that blocking works on a full
// disk. Only the main thread calls these functions.
#pragma once

#include "lib/config/config.h"

#include <stdio.h>

struct warnings;

struct saved_lines {
	char path[2 * CONFIG_PATH_SIZE];
	int fd;            // the open journal, or a negative errno
	off_t size;        // bytes of the complete lines in the file
	char *pending;     // lines that are not on the disk yet, or NULL
	int error;         // errno of a failure to load or save a line
	unsigned bad_line; // number of the first line that could not be loaded, or 0
};

// Opens the journal file `name`, replays it, and then compacts it. Call it before the process
// enters its sandbox, which forbids new files.
// - `take` is called for each line, to apply it. It returns false if the line is invalid.
// - `print` is called afterwards, to write all current rules. Its output replaces the file.
void saved_lines_open(struct saved_lines *file, const struct config *config, const char *name,
	bool (*take)(void *context, const char *line),
	void (*print)(const void *context, FILE *out), void *context);
void saved_lines_close(struct saved_lines *file);
// Queues a line that consists of `verb`, a space and `object`. The next saved_lines_flush writes it
// to the journal.
void saved_lines_add(struct saved_lines *file, const char *verb, const char *object);
// Writes the queued lines, if there are any, and waits for the disk.
void saved_lines_flush(struct saved_lines *file);
void saved_lines_warn(const struct saved_lines *file, struct warnings *warnings);
