// SPDX-License-Identifier: BSD-3-Clause
// See shell_word.h.
#include "lib/log/shell_word.h"

#include <string.h>

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789%+,-./:=@_"
#define QUOTE "'\\''" // ends the quotes, gives an escaped quote, and begins them again

const char *shell_word(const char *text, bool is_path, char word[static SHELL_WORD_SIZE])
{
	// zsh expands a leading "=".
	const bool is_plain = text[0] != 0 && text[0] != '=' && text[strspn(text, PLAIN)] == 0;
	char *end = stpcpy(word, is_path && text[0] == '-' ? "./" : "");

	if (!is_plain)
		*end++ = '\'';
	for (; *text != 0; text++) {
		if ((size_t)(end - word) + sizeof(QUOTE "'") > SHELL_WORD_SIZE)
			return memcpy(word, "TOO-LONG", sizeof("TOO-LONG"));
		if (*text == '\'')
			end = stpcpy(end, QUOTE);
		else
			*end++ = *text;
	}
	if (!is_plain)
		*end++ = '\'';
	*end = 0;
	return word;
}
