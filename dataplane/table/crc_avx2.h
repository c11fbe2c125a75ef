// SPDX-License-Identifier: BSD-3-Clause
// A fast CRC-32 for STUN's FINGERPRINT, on processors that have AVX2 but not AVX-512. It uses
// 256-bit carry-less multiplication, where the IPsec-MB library uses only 128 bits. The speed
// matters for Firefox's video packets: with the library, the CRC is most of the work of relaying
// them. Any thread may call these functions.
#pragma once

#include <stdint.h>

// Returns the same CRC-32 as zlib's crc32. The processor must have AVX2 and VPCLMULQDQ.
uint32_t crc_avx2(const void *data, uint64_t size);

// Returns the same CRC as crc_avx2, and meanwhile prefetches `later`, the buffer that the caller
// needs next. The first cache line of `later` is not prefetched. The prefetches are spread over the
// computation, because issuing them all at once would stall the processor.
uint32_t crc_avx2_fetching(
	const void *data, uint64_t size, const uint8_t *later, uint64_t later_size);
