// SPDX-License-Identifier: BSD-3-Clause
// Takes commands from a standard input that may be meant for a script's later commands, as in a
// "while read" loop. It looks at each line without consuming it, and takes only a command. The
// first other line stays in the input and hides all later ones, so the user gets a notice.
#pragma once

#include <uv.h>

struct shared_input {
	// Gets a trimmed line. Returns false if it is no command.
	bool (*command)(void *context, const char *line);
	void *context;
	uv_poll_t poll;
	int watch; // an epoll with the input in it
	bool open; // poll and watch are in use
};

// The caller sets `command` and `context`, and zeroes the rest. The input must be no terminal.
void shared_input_begin(struct shared_input *input, uv_loop_t *loop);
// May be called without shared_input_begin, and more than once.
void shared_input_end(struct shared_input *input);
