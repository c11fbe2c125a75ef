// SPDX-License-Identifier: BSD-3-Clause
// Makes copies of a loaded shared library within the process. Each copy has its own global
// variables.
//
// A copy maps the library's code and constants from its file once more, and duplicates its data
// unchanged. The code addresses its variables relative to itself, so the copied code uses the
// copied variables. Pointers in the data still lead to the original, and so stay valid. For
// example, a copy of the crypto library IPsec-MB takes three pages of data, and shares all other
// pages with the original.
//
// dlmopen does the same, but supports only about ten copies.
#pragma once

#include <stdint.h>

// Copies the loaded library that contains the address `function`. Returns the offset from an
// address in the library to the same address in the copy. Returns 0 if memory runs out, or if an
// upgrade has replaced the library's file. The function reads that file, so do not call it while
// forwarding packets.
uintptr_t library_copy(const void *function);
