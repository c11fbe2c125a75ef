// SPDX-License-Identifier: BSD-3-Clause
// Makes copies of a loaded shared library within the process, so that each copy has its own global
// variables. dlmopen does the same, but supports only about ten copies.
//
// A copy is a second mapping of the library's code and constants, plus a duplicate of its data. The
// code is position-independent, so it uses the duplicated variables. Pointers stored in those
// variables are not relocated: they still point into the original library.
//
// Only the data takes extra memory, for example three pages for the crypto library IPsec-MB.
#pragma once

#include <stdint.h>

// Copies the loaded library that contains the address `function`. Returns the offset from an
// address in the library to the same address in the copy. Returns 0 if memory runs out, or if an
// upgrade has replaced the library's file. The function reads that file, so do not call it while
// forwarding packets.
uintptr_t library_copy(const void *function);
