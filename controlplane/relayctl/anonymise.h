// SPDX-License-Identifier: BSD-3-Clause
// Takes out of a text what its reader need not know: strings that the caller names, addresses, and
// whatever looks like a key. The same address becomes the same word everywhere, so a reader still
// sees what belongs together. No I/O but the given stream. One thread; without memory the program
// ends, because half a text would tell what the other half hides.
#pragma once

#include <stddef.h>
#include <stdio.h>

struct anonymiser;

struct anonymiser *anonymiser_new(void);
void anonymiser_free(struct anonymiser *anonymiser);
// From now on `text` (of any content) is written as <label>. label: static. Whole words only,
// unless label is "secret". Letter case does not count.
void anonymiser_know(
	struct anonymiser *anonymiser, const char *text, size_t length, const char *label);
// Control characters become "?", but for the ends of lines and tabs.
void anonymiser_write(struct anonymiser *anonymiser, const char *text, size_t length, FILE *out);
// Does the same, but keeps what looks like an IP address, such as the firmware 223.0.161.0.
void anonymiser_write_version(
	struct anonymiser *anonymiser, const char *text, size_t length, FILE *out);
