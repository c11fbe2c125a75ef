// SPDX-License-Identifier: BSD-3-Clause
// See output.h.
#include "endpoint/relaycall/output.h"

#include "endpoint/transfer.h"

#include "lib/log/log.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define ERASE "\r\033[K"

enum { FAIL_TEXT_SIZE = 2048 };

static const char *status_end; // ends the status line; NULL: there is none

void output_end_status(void)
{
	if (status_end != NULL)
		fputs(status_end, stderr);
	status_end = NULL;
}

void output_status(const char *text, bool stays)
{
	struct winsize size;

	if (ioctl(STDERR_FILENO, TIOCGWINSZ, &size) != 0)
		return;
	// A line that the terminal has broken cannot be erased.
	fprintf(stderr, "%s%.*s", stays ? "\r" : ERASE, size.ws_col > 1 ? size.ws_col - 1 : 79,
		text);
	status_end = stays ? "\n" : ERASE;
}

void output_line(const char *format, ...)
{
	va_list list;

	output_end_status();
	va_start(list, format);
	vprintf(format, list);
	va_end(list);
	putchar('\n');
	fflush(stdout);
}

json_t *output_fields(const struct br_event *event)
{
	char *text = br_event_json(event);
	json_t *object = json_loads(text, JSON_ALLOW_NUL, NULL);

	free(text);
	return object;
}

int relaycall_fail(int code, const char *format, ...)
{
	char text[FAIL_TEXT_SIZE];
	va_list list;

	va_start(list, format);
	vsnprintf(text, sizeof(text), format, list);
	va_end(list);
	endpoint_printable(text, true);
	output_end_status();
	log_say("relaycall", LOG_ERR, "%s", text);
	return code;
}

void output_json(struct json_t *object)
{
	char *text = json_dumps(object, JSON_COMPACT);
	char *shown = text != NULL ? strdup(text) : NULL;

	// JSON escapes no control characters above ASCII and no marks of direction by itself.
	if (shown != NULL)
		endpoint_printable(shown, false);
	if (shown != NULL && strcmp(shown, text) == 0)
		fputs(text, stdout);
	else
		json_dumpf(object, stdout, JSON_COMPACT | JSON_ENSURE_ASCII);
	free(shown);
	free(text);
	json_decref(object);
	fputc('\n', stdout);
	fflush(stdout);
}

bool output_item(void *context, const struct br_event *item)
{
	(void)context;
	output_json(output_fields(item));
	return true;
}
