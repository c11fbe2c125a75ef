// SPDX-License-Identifier: BSD-3-Clause
// The lines of log.h.
#include "lib/log/log.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LINE_SIZE = 2048 };

void log_begin(void)
{
	int fd;

	signal(SIGPIPE, SIG_IGN);
	do
		fd = open("/dev/null", O_RDWR | O_CLOEXEC);
	while (fd >= 0 && fd <= STDERR_FILENO);
	if (fd >= 0)
		close(fd);
}

// systemd names the device and inode of the stream that it connected. If standard error was
// redirected since, they differ.
static bool leads_to_journal(void)
{
	const char *stream = getenv("JOURNAL_STREAM");
	unsigned long long device, inode;
	struct stat own;
	return stream && sscanf(stream, "%llu:%llu", &device, &inode) == 2 &&
	       fstat(fileno(stderr), &own) == 0 && own.st_dev == device && own.st_ino == inode;
}

static int limit = LOG_DEBUG;

void log_limit(int priority)
{
	limit = priority;
}

const char *log_prefix(int priority)
{
	static const char *const prefixes[] = {
		"<0>", "<1>", "<2>", "<3>", "<4>", "<5>", "<6>", "<7>"};
	return leads_to_journal() ? prefixes[priority & 7] : "";
}

void log_line(const char *program, int priority, const char *format, va_list arguments)
{
	char text[LINE_SIZE];
	if (priority > limit)
		return;
	vsnprintf(text, sizeof(text), format, arguments);
	fprintf(stderr, "%s%s: %s\n", log_prefix(priority), program, text);
}

void log_say(const char *program, int priority, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	log_line(program, priority, format, arguments);
	va_end(arguments);
}
