// SPDX-License-Identifier: BSD-3-Clause
// Copies of a loaded shared library, each with variables of its own.
//
// A copy maps the library's code and constants from its file once more, and duplicates its data as
// they are. The code finds its variables relative to itself, so it finds those of the copy.
// Pointers in the data still lead to the original, and so stay valid. A copy of IPsec-MB takes
// three pages of data, and shares all others with the original.
//
// dlmopen does the same, but has room for only about ten copies.
#pragma once

#include <stdint.h>

// Copies the library that has this function. Returns what to add to an address in the library to
// get the same place in the copy. Returns 0 without memory, or if an upgrade has replaced the
// library's file. Not for a packet path: it reads that file.
uintptr_t library_copy(const void *function);
