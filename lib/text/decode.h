// SPDX-License-Identifier: BSD-3-Clause
// Turns the bytes of a file or of an argument into UTF-8 text. No other code knows byte-order
// marks. Any thread.
#pragma once

#include <stddef.h>
#include <stdint.h>

// For a message about a control character. UTF-16 without a mark is the usual cause.
#define TEXT_EXPECTED "text in UTF-8, or in UTF-16 with a byte-order mark"

enum text_encodings : uint8_t {
	TEXT_UTF8, // for C strings, and for files that the program also writes
	TEXT_UTF8_OR_UTF16,
};

struct text {
	const char *at; // nullptr: out of memory, and size is 0
	size_t size;
	char *converted; // the memory that text_free releases, or nullptr
};

// Returns the text without its byte-order mark. Only a mark makes bytes UTF-16. All other bytes
// count as UTF-8, and the result points into them. If a 0 follows the bytes, a 0 follows the text.
//
// The caller judges the characters, because it can name the line. Zero bytes and ill-formed UTF-8
// stay as they are. Ill-formed UTF-16 becomes the byte 0xff, which UTF-8 never has.
//
// With TEXT_UTF8 the call cannot fail, and the result needs no text_free.
[[nodiscard]] struct text text_decode(const char *bytes, size_t size, enum text_encodings accepted);

// Wipes and frees a converted text. The caller wipes its own bytes.
void text_free(struct text *text);
