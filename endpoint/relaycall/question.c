// SPDX-License-Identifier: BSD-3-Clause
// See question.h.
#include "endpoint/relaycall/question.h"

#include <ctype.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

// A person needs about so long to notice that the question is another one now.
enum { NOTICE_MS = 1000 };

static uint64_t now_ms(void)
{
	return uv_hrtime() / 1000000;
}

static bool is_answer(const char *line)
{
	return strcasecmp(line, "y") == 0 || strcasecmp(line, "yes") == 0 ||
	       strcasecmp(line, "n") == 0 || strcasecmp(line, "no") == 0;
}

// Passes on the commands among whole lines. Returns the first letter of the first answer, or 0.
static char take_commands(struct questions *q, const char *bytes, size_t size)
{
	char first = 0;

	for (size_t i = 0; i < size; i++) {
		if (q->typed < sizeof(q->line) - 1)
			q->line[q->typed++] = bytes[i];
		if (bytes[i] != '\n')
			continue;
		while (q->typed > 0 && isspace((unsigned char)q->line[q->typed - 1]))
			q->typed--;
		q->line[q->typed] = 0;
		q->typed = 0;
		const char *line = q->line + strspn(q->line, " \t");
		if (q->count == 0 || !is_answer(line))
			q->command(q->context, line);
		else if (first == 0)
			first = line[0];
	}
	return first;
}

// Discards the answers that were typed so far, also the line that the terminal still holds.
static void discard_input(struct questions *q)
{
	char bytes[4096];
	int left = 0;

	q->first = 0;
	if (isatty(STDIN_FILENO)) {
		const pid_t foreground = tcgetpgrp(STDIN_FILENO);
		if (foreground < 0 || foreground == getpgrp()) // or the input is the shell's
			(void)tcflush(STDIN_FILENO, TCIFLUSH);
		return;
	}
	(void)ioctl(STDIN_FILENO, FIONREAD, &left);
	for (ssize_t got = 1; left > 0 && got > 0; left -= (int)got) {
		got = read(STDIN_FILENO, bytes,
			left < (int)sizeof(bytes) ? (size_t)left : sizeof(bytes));
		if (got > 0 && q->command != NULL)
			(void)take_commands(q, bytes, (size_t)got);
	}
}

static void prompt(const struct questions *q)
{
	fprintf(stderr, "%s %s [y/%c] ", q->queue[0].text, q->asks ? q->asks : "Accept?",
		q->command != NULL ? 'n' : 'N');
	fflush(stderr);
}

static void show_first(struct questions *q)
{
	if (q->count == 0)
		return;
	discard_input(q);
	prompt(q);
}

static void remove_at(struct questions *q, unsigned i)
{
	q->count--;
	memmove(q->queue + i, q->queue + i + 1, (q->count - i) * sizeof(q->queue[0]));
}

static void answer(struct questions *q, bool yes)
{
	const uint64_t call = q->queue[0].call;

	remove_at(q, 0);
	show_first(q);
	q->answered(q->context, call, yes);
}

static void end_of_input(struct questions *q)
{
	q->over = true;
	uv_poll_stop(&q->poll);
	while (q->count > 0)
		answer(q, false);
}

static void end_of_line(struct questions *q)
{
	if (now_ms() >= q->noticed_at) {
		answer(q, q->first == 'y' || q->first == 'Y');
		return;
	}
	fputs("The question has just changed; answer again.\n", stderr);
	show_first(q);
}

static void on_readable(uv_poll_t *handle, int status, int events)
{
	struct questions *q = handle->data;
	struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
	char bytes[256];

	(void)events;
	// The input may block, and may have been discarded since the loop has looked.
	if (status == 0 && poll(&input, 1, 0) <= 0)
		return;
	const ssize_t got = status < 0 ? 0 : read(STDIN_FILENO, bytes, sizeof(bytes));
	if (got < 0 && (errno == EINTR || errno == EAGAIN))
		return;
	if (got <= 0) {
		end_of_input(q);
		return;
	}
	if (q->command != NULL)
		q->first = take_commands(q, bytes, (size_t)got);
	else if (q->count > 0 && q->first == 0)
		q->first = bytes[0];
	if (q->count == 0 || memchr(bytes, '\n', (size_t)got) == NULL)
		return;
	// Further lines were written before the next question was shown.
	if (q->command == NULL || q->first != 0)
		end_of_line(q);
	else
		prompt(q);
}

void questions_begin(struct questions *questions, uv_loop_t *loop,
	void (*answered)(void *context, uint64_t call, bool yes), void *context)
{
	struct epoll_event wanted = {.events = EPOLLIN};

	questions->answered = answered;
	questions->context = context;
	// libuv makes what it polls non-blocking, and the shell shares that flag. So libuv polls an
	// epoll of ours. That takes no file and no /dev/null, which cannot answer anyway.
	questions->watch = epoll_create1(EPOLL_CLOEXEC);
	questions->open = epoll_ctl(questions->watch, EPOLL_CTL_ADD, STDIN_FILENO, &wanted) == 0 &&
			  uv_poll_init(loop, &questions->poll, questions->watch) == 0;
	questions->over = !questions->open;
	questions->poll.data = questions;
	if (questions->open)
		uv_poll_start(&questions->poll, UV_READABLE, on_readable);
	else if (questions->watch >= 0)
		close(questions->watch);
}

bool questions_ask(struct questions *questions, uint64_t call, const char *text)
{
	if (questions->over || questions->count == QUESTIONS_MAX)
		return false;
	questions->queue[questions->count].call = call;
	snprintf(questions->queue[questions->count].text, QUESTION_SIZE, "%s", text);
	if (questions->count++ == 0)
		show_first(questions);
	return true;
}

void questions_forget(struct questions *questions, uint64_t call)
{
	unsigned i = 0;

	while (i < questions->count && questions->queue[i].call != call)
		i++;
	if (i == questions->count)
		return;
	remove_at(questions, i);
	if (i > 0)
		return;
	fputs("(gone)\n", stderr);
	if (isatty(STDIN_FILENO))
		questions->noticed_at = now_ms() + NOTICE_MS;
	show_first(questions);
}

void questions_end(struct questions *questions)
{
	if (!questions->open)
		return;
	uv_close((uv_handle_t *)&questions->poll, NULL);
	close(questions->watch);
	questions->open = false;
}
