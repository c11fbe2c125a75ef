// SPDX-License-Identifier: BSD-3-Clause
// What others have sent, as lines on stdout for people or programs.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/relaycall/relaycall.h"

// The sender, by the key that was proven.
struct shown_from {
	const uint8_t *delivery_key; // proven if there is no identity key, or if `live`
	const uint8_t *identity_key; // NULL: not proven, and the message is not post-quantum
	bool live;
	uint32_t written; // of a letter: when, s since 1970; 0: now
};

// The name for a person: the one that is noted with the proven key, else "unknown" and the first
// characters of that key.
enum { SHOWN_NAME_SIZE = CONTACTS_NAME_MAX + 1 };
const char *shown_name(const struct relaycall_options *options, const struct shown_from *from,
	char text[SHOWN_NAME_SIZE]);
// A text of `size` bytes, with room for one more. False: it could not be printed.
bool shown_text(const struct relaycall_options *options, const struct shown_from *from, char *text,
	size_t size);
// A file that lies in its folder now.
void shown_file(const struct relaycall_options *options, const struct shown_from *from,
	const char *path, uint64_t size, const uint8_t hash[32]);
// A file that is not taken, on stderr. The format tells why.
void shown_declined(const struct relaycall_options *options, const struct shown_from *from,
	const char *name, uint64_t size, const char *format, ...)
	__attribute__((format(printf, 5, 6)));
