// SPDX-License-Identifier: BSD-3-Clause
// See descriptors.h.
#include "endpoint/relaycall/descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

// Writes everything. Returns less than `size` after an error, as stdio expects.
static ssize_t write_waiting(void *cookie, const char *data, size_t size)
{
	struct pollfd room = {.fd = *(const int *)cookie, .events = POLLOUT};
	size_t done = 0;

	while (done < size) {
		const ssize_t put = write(room.fd, data + done, size - done);
		if (put > 0)
			done += (size_t)put;
		else if (put < 0 && errno == EAGAIN)
			(void)poll(&room, 1, -1);
		else if (put == 0 || errno != EINTR)
			break;
	}
	return (ssize_t)done;
}

// Returns a stream that waits for the descriptor, or `usual` if the descriptor blocks by itself.
static FILE *waiting_stream(int *fd, FILE *usual, int buffering)
{
	if ((fcntl(*fd, F_GETFL) & O_NONBLOCK) == 0)
		return usual;
	FILE *stream = fopencookie(fd, "w", (cookie_io_functions_t){.write = write_waiting});
	if (stream == NULL)
		return usual;
	setvbuf(stream, NULL, buffering, BUFSIZ);
	return stream;
}

void descriptors_adopt(void)
{
	static int out = STDOUT_FILENO, error = STDERR_FILENO;

	// open takes the lowest free number. In the wrong direction, each use fails as it would
	// have.
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		if (fcntl(fd, F_GETFD) < 0)
			(void)open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
	stdout = waiting_stream(&out, stdout, _IOLBF);
	stderr = waiting_stream(&error, stderr, _IONBF);
}
