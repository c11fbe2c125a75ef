// SPDX-License-Identifier: BSD-3-Clause
// A journal file in the state folder (the setting [node] state). The journal keeps the settings
// made with relayctl, with one line for each change. The sandbox forbids new files, so the control
// plane compacts and opens the journal at its start. A full disk must not keep the operator from
// blocking a source or a user. So a failed write only causes a warning, and is tried again later.
// Main thread only.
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

// Loads the journal file `name`, and passes each line to `take`, which returns false for a bad
// line. Then compacts the file: `print` writes the current settings, which replace the old lines.
// Call this function before the process enters its sandbox.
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
