// SPDX-License-Identifier: BSD-3-Clause
// See shared_input.h.
#include "endpoint/relaycall/shared_input.h"

#include "endpoint/relaycall/output.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LINE_SIZE = 64 };

enum step { TAKEN, INCOMPLETE, OVER };

static ssize_t peek_pipe(char *bytes, size_t size)
{
	int copy[2];

	if (pipe2(copy, O_CLOEXEC) != 0)
		return -errno;
	ssize_t got = tee(STDIN_FILENO, copy[1], size, SPLICE_F_NONBLOCK);
	if (got > 0)
		got = read(copy[0], bytes, size);
	if (got < 0)
		got = -errno;
	close(copy[0]);
	close(copy[1]);
	return got == 0 ? -EAGAIN : got;
}

// Copies the input's next bytes, and never waits. Returns their count, 0 at the end, or a negative
// errno. A device such as /dev/null counts as ended. A pipe never does, because a named one may get
// another writer.
static ssize_t peek(char *bytes, size_t size)
{
	struct stat input;
	ssize_t got = 0;

	if (fstat(STDIN_FILENO, &input) != 0)
		return 0;
	if (S_ISFIFO(input.st_mode))
		return peek_pipe(bytes, size);
	if (S_ISSOCK(input.st_mode))
		got = recv(STDIN_FILENO, bytes, size, MSG_PEEK | MSG_DONTWAIT);
	else if (S_ISREG(input.st_mode))
		got = pread(STDIN_FILENO, bytes, size, lseek(STDIN_FILENO, 0, SEEK_CUR));
	return got < 0 ? -errno : got;
}

static const char *trim(char *line, size_t length)
{
	while (length > 0 && isspace((unsigned char)line[length - 1]))
		length--;
	line[length] = 0;
	return line + strspn(line, " \t");
}

static enum step take_line(const struct shared_input *input, bool is_complete)
{
	char line[LINE_SIZE + 1];
	const ssize_t got = peek(line, LINE_SIZE);

	if (got == 0)
		return OVER;
	const char *end = got > 0 ? memchr(line, '\n', (size_t)got) : NULL;
	if (got == -EAGAIN || (got > 0 && got < LINE_SIZE && end == NULL && !is_complete))
		return INCOMPLETE;
	const size_t length = (size_t)(end != NULL ? end + 1 - line : got);
	if (got > 0 && input->command(input->context, trim(line, length)) &&
		read(STDIN_FILENO, line, length) > 0)
		return TAKEN;
	relaycall_fail(0, "the standard input has a line that is no command; it stays unread, so "
			  "mute and unmute no longer work there");
	return OVER;
}

// Edge-triggered, because an unfinished line stays in the input. Each call makes epoll report input
// that is already there.
static bool watch(const struct shared_input *input, int operation)
{
	struct epoll_event wanted = {.events = EPOLLIN | EPOLLRDHUP | EPOLLET};

	return epoll_ctl(input->watch, operation, STDIN_FILENO, &wanted) == 0;
}

static void on_input(uv_poll_t *handle, int status, int events)
{
	struct shared_input *input = handle->data;
	struct epoll_event event = {0};

	(void)status, (void)events;
	if (epoll_wait(input->watch, &event, 1, 0) != 1)
		return;
	const enum step step = take_line(input, event.events & (EPOLLHUP | EPOLLRDHUP));
	if (step == TAKEN)
		watch(input, EPOLL_CTL_MOD);
	else if (step == OVER)
		shared_input_end(input);
}

void shared_input_begin(struct shared_input *input, uv_loop_t *loop)
{
	// libuv gets an epoll of ours, because it would make the input non-blocking for the script.
	input->watch = epoll_create1(EPOLL_CLOEXEC);
	input->open =
		watch(input, EPOLL_CTL_ADD) && uv_poll_init(loop, &input->poll, input->watch) == 0;
	if (input->open) {
		input->poll.data = input;
		uv_poll_start(&input->poll, UV_READABLE, on_input);
		return;
	}
	if (input->watch >= 0)
		close(input->watch);
	while (take_line(input, true) == TAKEN) // epoll takes no file
		;
}

void shared_input_end(struct shared_input *input)
{
	if (!input->open)
		return;
	uv_close((uv_handle_t *)&input->poll, NULL);
	close(input->watch);
	input->open = false;
}
