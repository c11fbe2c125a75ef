// SPDX-License-Identifier: BSD-3-Clause
// DPDK's headers include the compiler's header of this name, which declares some thousand functions
// for AVX-512 and others. Reading them takes longer than compiling most files. Without AVX few
// files can call them, so this one, which is found first, has only those of SSE4.2 and AES. A file
// with functions for other processors than its own defines X86_WHOLE before it includes this one;
// so there is no #pragma once.

// DPDK 24.11 calls the functions of RTM, which Clang has only in the whole header.
#if defined(__AVX__) || defined(X86_WHOLE) || (defined(__RTM__) && defined(__clang__))
#include_next <immintrin.h>
#else
#include <nmmintrin.h>
#include <wmmintrin.h>
#include <x86gprintrin.h>
#endif
