// SPDX-License-Identifier: BSD-3-Clause
// What relaycall prints: results on stdout, and one status line on a terminal's stderr.
#pragma once

#include "endpoint/relaycall/relaycall.h"

#include <jansson.h>

// Prints a line of JSON at once, and releases the object.
void output_json(json_t *object);
// Returns a new object with the fields of an event, or NULL without memory.
json_t *output_fields(const struct br_event *event);
// Prints a line at once.
void output_line(const char *format, ...) __attribute__((format(printf, 1, 2)));
// Replaces the status line. stays: later output goes below it, and else in its place.
void output_status(const char *text, bool stays);
// Ends the status line. The other functions and relaycall_fail do that themselves.
void output_end_status(void);
// Prints an event as JSON. It is a br_event_fn.
bool output_item(void *context, const struct br_event *item);
