// SPDX-License-Identifier: BSD-3-Clause
// Embeds a file in the program at build time. EMBED("logo", "path") defines two symbols: the array
// `logo` with the file's bytes, aligned to 8 bytes, and the size_t `logo_length`. The alignment is
// needed because libelf reads the headers of an embedded BPF object in place.
//
// The path is relative to the folder in which make runs. The Makefile must list the file as a
// dependency.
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
