// SPDX-License-Identifier: BSD-3-Clause
// Computes the CRC-32 of STUN's FINGERPRINT by carry-less multiplication of 256 bits. Without
// AVX-512, the library IPsec-MB multiplies only 128 bits at once. That library's CRC is then most
// of the work of relaying Firefox's video packets. Any thread may call these functions.
#pragma once

#include <stdint.h>

// Returns the same CRC-32 as zlib's crc32. The processor must have AVX2 and VPCLMULQDQ.
uint32_t crc_avx2(const void *data, uint64_t size);

// Computes the CRC as crc_avx2 does, and prefetches the buffer `later`, which the caller needs
// next, except for its first cache line. It spreads the prefetches over its loop, because the
// processor stalls if they all come at once.
uint32_t crc_avx2_fetching(
	const void *data, uint64_t size, const uint8_t *later, uint64_t later_size);
