// SPDX-License-Identifier: BSD-3-Clause
// Quotes a name or a path for a command that a message offers for pasting into a POSIX shell. Pure
// functions, any thread.
#pragma once

enum { SHELL_WORD_SIZE = 4352 }; // the longest path with some quotes in it

// Writes `text` as one word of a shell, and returns `word`. Text that needs no quotes stays as it
// is. If `is_path` is true, a leading dash gets "./" before it, so that it begins no option. Text
// that does not fit becomes TOO-LONG, because a part of it could name something else.
const char *shell_word(const char *text, bool is_path, char word[static SHELL_WORD_SIZE]);

// Both results last until the end of the enclosing block.
#define SHELL_WORD(text) shell_word(text, false, (char[SHELL_WORD_SIZE]){0})
#define SHELL_PATH(path) shell_word(path, true, (char[SHELL_WORD_SIZE]){0})
