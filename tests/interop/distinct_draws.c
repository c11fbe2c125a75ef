// SPDX-License-Identifier: BSD-3-Clause
// Replaces OpenSSL's RAND_bytes in turnutils_uclient (bin/turnutils_uclient loads it).
//
// Each of its clients draws channel numbers for two peers. One in 16,384 would draw the same number
// twice, get the error 400 that RFC 8656 demands, and end the program. A channel number is the low
// 14 bits of a 64-bit draw. Here these bits take all their values before one comes again.
#include <stdint.h>
#include <string.h>
#include <sys/random.h>

#define CHANNEL_BITS UINT64_C(0x3FFF)
#define STRIDE       10125 // odd, and large enough that a few draws cover the whole range

int RAND_bytes(unsigned char *out, int size);

int RAND_bytes(unsigned char *out, int size)
{
	static uint64_t draws;
	uint64_t number;
	if (getrandom(out, (size_t)size, 0) != size)
		return 0;
	if (size == sizeof(number)) {
		memcpy(&number, out, sizeof(number));
		number = (number & ~CHANNEL_BITS) | (++draws * STRIDE & CHANNEL_BITS);
		memcpy(out, &number, sizeof(number));
	}
	return 1;
}
