// SPDX-License-Identifier: BSD-3-Clause
// Embeds a file in the program: EMBED("name", "path") defines name[] and the size_t name_length.
// The path is relative to the folder in which make runs, and the Makefile must list the dependency.
// The data is aligned to 8 bytes, because libelf reads headers in place.
#pragma once

#include <assert.h>
#include <stddef.h>

#define EMBED(symbol, file)                                                                        \
	__asm__(".pushsection .rodata\n"                                                           \
		".balign 8\n"                                                                      \
		".global " symbol "\n" symbol ":\n"                                                \
		".incbin \"" file "\"\n"                                                           \
		".Lend_" symbol ":\n"                                                              \
		".balign 8\n"                                                                      \
		".global " symbol "_length\n" symbol "_length:\n"                                  \
		".quad .Lend_" symbol " - " symbol "\n"                                            \
		".popsection\n")
static_assert(sizeof(size_t) == 8, "a .quad");
