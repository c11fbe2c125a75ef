// SPDX-License-Identifier: BSD-3-Clause
// Asks on the terminal, one question after the other, whether a call is to be accepted, or made. A
// line that begins with y is a yes; the end of input is a no to everything. If there are commands,
// Ctrl-D is a no only to the questions that wait, and the terminal stays open.
//
// An answer counts only for the question that was shown before its first letter was typed. On a
// terminal, none counts in the second after a question has gone by itself. No input is discarded.
#pragma once

#include <uv.h>

#include <stdint.h>

enum { QUESTIONS_MAX = 16, QUESTION_SIZE = 512, QUESTION_LINE_SIZE = 130 };

struct questions {
	uv_poll_t poll;
	uv_timer_t pause; // of poll, while relaycall is a background job
	int watch;        // an epoll with the input in it
	bool open;        // poll, pause and watch are in use
	bool over;        // no more input
	const char *asks; // NULL: "Accept?"
	unsigned count;
	struct {
		uint64_t call;
		char text[QUESTION_SIZE];
	} queue[QUESTIONS_MAX];
	bool is_terminal;
	enum { ESCAPE_NONE, ESCAPE_BEGUN, ESCAPE_LONG } escape; // of a key such as an arrow
	// Offsets in the input: of the next read, of the line, and of the first byte that may
	// answer.
	uint64_t read_at, line_at, asked_at;
	uint64_t noticed_at; // monotonic ms: answers count from then on
	void (*answered)(void *context, uint64_t call, bool yes);
	// Gets each line but y, yes, n and no, trimmed. Returns false to leave the line to the
	// question that waits. May be NULL.
	bool (*command)(void *context, const char *line);
	void (*closed)(void *context); // an input that is no terminal has ended; may be NULL
	// No is not the default, so the end of input answers nothing. Also shows a prompt for
	// commands.
	bool has_no_default;
	char line[QUESTION_LINE_SIZE]; // that is being typed
	size_t typed;
	void *context;
};

void questions_begin(struct questions *questions, uv_loop_t *loop,
	void (*answered)(void *context, uint64_t call, bool yes), void *context);
// False: too many wait, or nobody can answer; it is a no then.
bool questions_ask(struct questions *questions, uint64_t call, const char *text);
// The call has ended by itself.
void questions_forget(struct questions *questions, uint64_t call);
void questions_end(struct questions *questions);
