// SPDX-License-Identifier: BSD-3-Clause
// See output.h.
#include "endpoint/relaycall/output.h"

#include "endpoint/relaycall/keyboard.h"
#include "endpoint/relaycall/rows.h"
#include "endpoint/transfer.h"

#include "lib/log/log.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ERASE "\r\033[K"

enum { FAIL_TEXT_SIZE = 2048 };

static struct {
	char status[OUTPUT_STATUS_SIZE];
	bool stays;
	const char *prompt, *typed;
	unsigned rows; // on the screen; the cursor is in the last one
} footer;

struct winsize output_window(void)
{
	struct winsize size = {0};

	(void)ioctl(STDERR_FILENO, TIOCGWINSZ, &size);
	return (struct winsize){.ws_row = size.ws_row > 1 ? size.ws_row : 24,
		.ws_col = size.ws_col > 1 ? size.ws_col : 80};
}

// Returns false if no footer may be drawn now.
static bool erase(void)
{
	const enum keyboard_state state = footer.prompt != NULL ? keyboard_take() : KEYBOARD_KEPT;

	for (unsigned row = 0; state == KEYBOARD_KEPT && row < footer.rows; row++)
		fputs(row > 0 ? "\033[A" ERASE : ERASE, stderr);
	footer.rows = 0;
	return state != KEYBOARD_NONE && isatty(STDERR_FILENO);
}

// Returns the columns that are left. A line that the terminal has broken could not be erased.
static unsigned draw_row(const char *text)
{
	unsigned columns = output_window().ws_col - 1u;
	const int size = rows_fit(text, &columns);

	fprintf(stderr, "%s%.*s", footer.rows++ > 0 ? "\n" : ERASE, size, text);
	return columns;
}

// Returns the longest end of a line that fits.
static const char *end_of(const char *line, unsigned columns)
{
	while ((*line & 0xc0) == 0x80 || line[rows_fit(line, &(unsigned){columns})] != 0)
		line++;
	return line;
}

void output_redraw(void)
{
	if (!erase())
		return;
	for (const char *row = footer.status; *row != 0 && footer.rows + 1 < output_window().ws_row;
		row += *row == '\n') {
		(void)draw_row(row);
		row = strchrnul(row, '\n');
	}
	if (footer.prompt != NULL && (footer.prompt[0] != 0 || footer.typed[0] != 0))
		fputs(end_of(footer.typed, draw_row(footer.prompt)), stderr);
}

void output_end_status(void)
{
	if (footer.stays && footer.rows > 0) {
		fputc('\n', stderr);
		footer.rows = 0;
	}
	footer.status[0] = 0;
	(void)erase();
}

void output_status(const char *text, bool stays)
{
	snprintf(footer.status, sizeof(footer.status), "%s", text);
	footer.stays = stays;
	output_redraw();
}

void output_input(const char *prompt, const char *typed)
{
	if (prompt == NULL)
		output_end_status();
	footer.prompt = prompt;
	footer.typed = typed;
	output_redraw();
	if (prompt == NULL)
		keyboard_release();
}

int output_flush(void)
{
	static int error; // stdio keeps only a flag, and later calls overwrite errno

	if (fflush(stdout) == 0 && !ferror(stdout))
		error = 0;
	else if (error == 0)
		error = errno != 0 ? errno : EIO;
	return error;
}

void output_line(const char *format, ...)
{
	va_list list;

	output_end_status();
	va_start(list, format);
	vprintf(format, list);
	va_end(list);
	putchar('\n');
	output_flush();
	output_redraw();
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
	output_redraw();
	return code;
}

void output_json(struct json_t *object)
{
	char *text = json_dumps(object, JSON_COMPACT);
	char *shown = text != NULL ? strdup(text) : NULL;

	output_end_status();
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
	output_flush();
	output_redraw();
}

bool output_item(void *context, const struct br_event *item)
{
	(void)context;
	output_json(output_fields(item));
	return true;
}
