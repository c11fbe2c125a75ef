// SPDX-License-Identifier: BSD-3-Clause
// The list of warnings.h, and what of it is new to the log.
#include "controlplane/admin/warnings.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

static bool append(struct warnings *warnings, const struct admin_warning *warning)
{
	if (warnings->count == warnings->room) {
		unsigned room = warnings->room ? warnings->room * 2 : 8;
		void *list = reallocarray(warnings->list, room, sizeof(*warnings->list));
		if (!list)
			return false;
		warnings->list = list;
		warnings->room = room;
	}
	warnings->list[warnings->count++] = *warning;
	return true;
}

__attribute__((format(printf, 3, 0))) static void add(
	struct warnings *warnings, int priority, const char *format, va_list arguments)
{
	struct admin_warning warning = {.priority = (uint32_t)priority};
	vsnprintf(warning.text, sizeof(warning.text), format, arguments);
	warnings->cut |= !append(warnings, &warning);
}

void status_warn(struct warnings *warnings, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	add(warnings, LOG_WARNING, format, arguments);
	va_end(arguments);
}

void status_warn_priority(struct warnings *warnings, int priority, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	add(warnings, priority, format, arguments);
	va_end(arguments);
}

void warnings_clear(struct warnings *warnings)
{
	free(warnings->list);
	*warnings = (struct warnings){0};
}

// ---- the log ----

// The end of a number that stands alone, as counts do; text itself if there is none. The numbers in
// "eth0", "10.0.0.5" and "3480-3495" are names.
static const char *skip_count(const char *text, char before)
{
	const char *end = text;
	while (isdigit((unsigned char)*end))
		end++;
	bool alone = end > text && (before == ' ' || before == '(') &&
		     (*end == 0 || *end == ' ' || *end == ')' || *end == ',' || *end == ':');
	return alone ? end : text;
}

static bool same(const char *a, const char *b)
{
	for (char before = ' ';; before = *a++, b++) {
		const char *a_end = skip_count(a, before), *b_end = skip_count(b, before);
		if (a_end > a && b_end > b) {
			a = a_end;
			b = b_end;
		}
		if (*a != *b)
			return false;
		if (*a == 0)
			return true;
	}
}

static unsigned count_same(const struct warnings *warnings, unsigned end, const char *text)
{
	unsigned count = 0;
	for (unsigned i = 0; i < end; i++)
		count += same(warnings->list[i].text, text);
	return count;
}

// Whether `others` has a partner for warnings->list[i]: of several that are the same, each needs
// one of its own.
static bool has(const struct warnings *others, const struct warnings *warnings, unsigned i)
{
	const char *text = warnings->list[i].text;
	return count_same(others, others->count, text) > count_same(warnings, i, text);
}

void warnings_log_update(struct warnings_log *log, struct warnings *now,
	void (*tell)(void *context, const struct admin_warning *warning, bool gone), void *context)
{
	struct warnings told = {0};
	for (unsigned i = 0; i < log->told.count; i++) {
		if (has(now, &log->told, i) || has(&log->last, &log->told, i))
			append(&told, &log->told.list[i]);
		else
			tell(context, &log->told.list[i], true);
	}
	for (unsigned i = 0; i < now->count; i++)
		if (now->list[i].priority < LOG_INFO && (!log->begun || has(&log->last, now, i)) &&
			!has(&told, now, i) && append(&told, &now->list[i]))
			tell(context, &now->list[i], false);
	warnings_clear(&log->told);
	warnings_clear(&log->last);
	log->told = told;
	log->last = *now;
	log->begun = true;
	*now = (struct warnings){0};
}

void warnings_log_clear(struct warnings_log *log)
{
	log->begun = false;
	warnings_clear(&log->told);
	warnings_clear(&log->last);
}
