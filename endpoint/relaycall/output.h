// SPDX-License-Identifier: BSD-3-Clause
// What relaycall prints: results on stdout, and a footer on a terminal's stderr. The footer is a
// status, and below it the line that the user types. Other output goes above that line.
#pragma once

#include "endpoint/relaycall/relaycall.h"

#include <jansson.h>
#include <sys/ioctl.h>

enum { OUTPUT_STATUS_SIZE = 8192 };

// Flushes stdout. Returns 0, or the errno of the write that failed first.
int output_flush(void);
// Prints a line of JSON at once, and releases the object.
void output_json(json_t *object);
// Returns a new object with the fields of an event, or NULL without memory.
json_t *output_fields(const struct br_event *event);
// Prints a line at once.
void output_line(const char *format, ...) __attribute__((format(printf, 1, 2)));
// Returns the size of the terminal on stderr, or 80 by 24.
struct winsize output_window(void);
// Replaces the status, which may have several lines. stays: later output goes below it, and else in
// its place.
void output_status(const char *text, bool stays);
// Shows the line that the user types. Both strings are kept, not copied. prompt NULL: no line.
void output_input(const char *prompt, const char *typed);
// Ends the status and erases the footer, before other output. The functions here and relaycall_fail
// do that themselves.
void output_end_status(void);
// Draws the footer again after such output.
void output_redraw(void);
// Prints an event as JSON. It is a br_event_fn.
bool output_item(void *context, const struct br_event *item);
