// SPDX-License-Identifier: BSD-3-Clause
// See question.h.
#include "endpoint/relaycall/question.h"

#include "endpoint/relaycall/keyboard.h"
#include "endpoint/relaycall/output.h"
#include "lib/host/clock_ms.h"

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
enum { BACKGROUND_MS = 200 }; // between two looks at input that is meant for another job

static bool is_answer(const char *line)
{
	return strcasecmp(line, "y") == 0 || strcasecmp(line, "yes") == 0 ||
	       strcasecmp(line, "n") == 0 || strcasecmp(line, "no") == 0;
}

static const char *prompt_of(const struct questions *q)
{
	if (q->has_no_default)
		return q->count > 0 ? "[y/n] " : "> ";
	return q->count > 0 ? "[y/N] " : "";
}

static void show_input(const struct questions *q)
{
	if (q->is_terminal)
		output_input(q->over ? NULL : prompt_of(q), q->line);
}

static void print_question(const struct questions *q)
{
	output_end_status();
	fprintf(stderr, "%s %s %s", q->queue[0].text, q->asks ? q->asks : "Accept?",
		q->is_terminal ? "\n" : prompt_of(q));
}

static void show_first(struct questions *q)
{
	int unread = 0;

	show_input(q); // takes the keyboard, so that FIONREAD counts an unfinished line
	if (q->count == 0)
		return;
	(void)ioctl(STDIN_FILENO, FIONREAD, &unread);
	q->asked_at = q->read_at + (unsigned)unread;
	print_question(q);
	show_input(q);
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
	if (q->has_no_default) // in a room, the owner's no would last
		q->count = 0;
	show_input(q);
	while (q->count > 0)
		answer(q, false);
}

static void end_of_line(struct questions *q)
{
	char whole[QUESTION_LINE_SIZE];

	while (q->typed > 0 && q->line[q->typed - 1] == ' ')
		q->line[--q->typed] = 0;
	memcpy(whole, q->line, sizeof(whole));
	q->typed = 0;
	q->line[0] = 0;
	if (q->is_terminal && isatty(STDERR_FILENO)) {
		output_end_status();
		fprintf(stderr, "%s%s\n", prompt_of(q), whole);
	}
	const char *line = whole + strspn(whole, " ");
	if (q->command != NULL && !is_answer(line) && q->command(q->context, line)) {
		if (q->count > 0)
			print_question(q);
	} else if (q->count > 0 && q->line_at >= q->asked_at &&
		   clock_ms(CLOCK_MONOTONIC) >= q->noticed_at) {
		answer(q, line[0] == 'y' || line[0] == 'Y');
	} else if (q->count > 0 && q->is_terminal) {
		fputs("This question is new; answer again.\n", stderr);
		print_question(q);
	}
}

// Returns true if a terminal's key has edited the line, or is to be ignored.
static bool edit(struct questions *q, char key)
{
	if (key == '\033') {
		q->escape = ESCAPE_BEGUN;
		return true;
	}
	if (q->escape == ESCAPE_BEGUN && (key == '[' || key == 'O')) {
		q->escape = ESCAPE_LONG;
		return true;
	}
	if (q->escape == ESCAPE_LONG && isprint((unsigned char)key)) {
		q->escape = key < '@' ? ESCAPE_LONG : ESCAPE_NONE;
		return true;
	}
	q->escape = ESCAPE_NONE;
	if (keyboard_is(key, VERASE) || key == '\b') {
		while (q->typed > 0 && (q->line[--q->typed] & 0xc0) == 0x80)
			;
	} else if (keyboard_is(key, VWERASE)) {
		while (q->typed > 0 && q->line[q->typed - 1] == ' ')
			q->typed--;
		while (q->typed > 0 && q->line[q->typed - 1] != ' ')
			q->typed--;
	} else if (keyboard_is(key, VKILL)) {
		q->typed = 0;
	} else if (keyboard_is(key, VEOF) && q->typed == 0) {
		if (q->command == NULL) // otherwise the user would lose mute
			end_of_input(q);
		while (q->count > 0 && !q->has_no_default)
			answer(q, false);
	} else {
		return false;
	}
	q->line[q->typed] = 0;
	return true;
}

static void take_byte(struct questions *q, char byte, uint64_t at)
{
	if (q->is_terminal && edit(q, byte))
		return;
	if (q->typed == 0)
		q->line_at = at;
	if (byte == '\t')
		byte = ' ';
	if (byte == '\n') {
		end_of_line(q);
	} else if (!iscntrl((unsigned char)byte) && q->typed < sizeof(q->line) - 1) {
		q->line[q->typed++] = byte;
		q->line[q->typed] = 0;
	}
}

static void on_readable(uv_poll_t *handle, int status, int events);

static void on_pause_over(uv_timer_t *timer)
{
	struct questions *q = timer->data;

	uv_poll_start(&q->poll, UV_READABLE, on_readable);
}

static void on_readable(uv_poll_t *handle, int status, int events)
{
	struct questions *q = handle->data;
	struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
	char bytes[256];

	(void)events;
	if (status == 0 && !keyboard_is_ours()) {
		uv_poll_stop(&q->poll);
		uv_timer_start(&q->pause, on_pause_over, BACKGROUND_MS, 0);
		return;
	}
	// The input may block, and may have been discarded since the loop has looked.
	if (status == 0 && poll(&input, 1, 0) <= 0)
		return;
	const ssize_t got = status < 0 ? 0 : read(STDIN_FILENO, bytes, sizeof(bytes));
	if (got < 0 && (errno == EINTR || errno == EAGAIN))
		return;
	if (got <= 0) {
		// A pipe's last command may lack its newline.
		if (q->typed > 0 && q->command != NULL && !q->is_terminal && !is_answer(q->line))
			end_of_line(q);
		end_of_input(q);
		if (got == 0 && !q->is_terminal && q->closed != NULL)
			q->closed(q->context);
		return;
	}
	const uint64_t at = q->read_at;
	q->read_at += (size_t)got;
	for (size_t i = 0; i < (size_t)got && !q->over; i++)
		take_byte(q, bytes[i], at + i);
	show_input(q);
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
	questions->is_terminal = isatty(STDIN_FILENO);
	show_input(questions);
	if (questions->open) {
		uv_timer_init(loop, &questions->pause);
		questions->poll.data = questions->pause.data = questions;
		uv_poll_start(&questions->poll, UV_READABLE, on_readable);
	} else if (questions->watch >= 0) {
		close(questions->watch);
	}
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
	output_end_status();
	fputs("(gone)\n", stderr);
	if (questions->is_terminal)
		questions->noticed_at = clock_ms(CLOCK_MONOTONIC) + NOTICE_MS;
	show_first(questions);
}

void questions_end(struct questions *questions)
{
	if (!questions->open)
		return;
	uv_close((uv_handle_t *)&questions->poll, NULL);
	uv_close((uv_handle_t *)&questions->pause, NULL);
	close(questions->watch);
	questions->open = false;
	questions->over = true;
	show_input(questions);
}
