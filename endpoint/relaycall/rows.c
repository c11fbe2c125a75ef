// SPDX-License-Identifier: BSD-3-Clause
// See rows.h.
#include "endpoint/relaycall/rows.h"

#include <ctype.h>
#include <limits.h>
#include <string.h>

enum { INDENT = 4, TAB = 8 };

// How many columns a byte takes at most. Letters below U+1000 take one, others perhaps two.
static unsigned width(char c)
{
	const unsigned char byte = (unsigned char)c;

	if (byte < 0x80)
		return byte == '\t' ? TAB : 1;
	return byte < 0xc0 ? 0 : byte < 0xe1 ? 1 : 2;
}

static unsigned width_of(const char *text, size_t size)
{
	unsigned sum = 0;

	for (size_t i = 0; i < size; i++)
		sum += width(text[i]);
	return sum;
}

int rows_fit(const char *text, unsigned *columns)
{
	int size = 0;

	while (text[size] != 0 && text[size] != '\n' && width(text[size]) <= *columns)
		*columns -= width(text[size++]);
	return size;
}

struct row {
	FILE *out;
	unsigned columns;
	unsigned column, slack; // the cursor is up to `slack` before `column`
};

static void put(struct row *row, const char *text, size_t size)
{
	fwrite(text, 1, size, row->out);
	row->column += width_of(text, size);
	for (size_t i = 0; i < size; i++)
		row->slack += isprint((unsigned char)text[i]) ? 0 : width(text[i]);
}

// joined: blanks make the terminal wrap, so that it copies both rows as one line.
static void next_row(struct row *row, bool joined)
{
	unsigned blanks = INDENT;

	if (joined && row->slack < row->columns / 4) {
		blanks += (row->columns - row->column % row->columns) % row->columns + row->slack;
	} else {
		putc('\n', row->out);
		row->slack = 0;
	}
	fprintf(row->out, "%*s", (int)blanks, "");
	row->column = INDENT + row->slack;
}

static bool may_be_command(const char *line, size_t size)
{
	return memmem(line, size, "relaycall ", strlen("relaycall ")) != NULL ||
	       memmem(line, size, " -", 2) != NULL || memchr(line, '/', size) != NULL;
}

// Returns the size of the next piece that is never cut. A long piece wraps to the left edge. It
// cannot pass for "sender: " there, because it has no blank and does not end with a colon.
static size_t piece_size(const char *text)
{
	size_t size = 1;

	for (size_t i = 0; text[0] != ':' && isgraph((unsigned char)text[i]); i++)
		if (text[i] != ':')
			size = i + 1;
	return size;
}

static void print_line(struct row *row, const char *text, const char *end)
{
	const bool joined = may_be_command(text, (size_t)(end - text));

	for (size_t size; text < end; text += size) {
		size = piece_size(text);
		const unsigned own = width_of(text, size);
		const unsigned word =
			*text == ' ' ? width_of(text + 1, strcspn(text + 1, " \n")) : own;
		const bool moves = INDENT + word <= row->columns &&
				   row->column + (*text == ' ') + word > row->columns;
		if (own > 0 && (moves || row->column + width(*text) > row->columns)) {
			next_row(row, joined);
			if (*text == ' ' || *text == '\t')
				continue;
		}
		put(row, text, size);
	}
}

void rows_print(FILE *out, const char *first, const char *text, unsigned columns)
{
	struct row row = {.out = out, .columns = columns > 0 ? columns : UINT_MAX};

	put(&row, first, strlen(first));
	for (;;) {
		const char *end = strchrnul(text, '\n');
		print_line(&row, text, end);
		if (*end == 0)
			break;
		next_row(&row, false);
		text = end + 1;
	}
	putc('\n', out);
}
