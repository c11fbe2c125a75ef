// SPDX-License-Identifier: BSD-3-Clause
// Prints another person's text in rows that fit a terminal. Later rows are indented, so none can be
// taken for another contact's. Cards, links and commands get no line break, so they can be pasted.
#pragma once

#include <stdio.h>

// first: the sender, and a blank. columns: of the terminal; 0: there is none, so rows end only
// where lines of the text do.
void rows_print(FILE *out, const char *first, const char *text, unsigned columns);
// Returns how many bytes of a text's first line surely fit into *columns, and subtracts their
// width.
int rows_fit(const char *text, unsigned *columns);
