// SPDX-License-Identifier: BSD-3-Clause
// Freed blocks hold nothing, whatever their size and however they were freed. The test reads them
// through /proc, because reading a freed block directly is undefined.
// NOLINTNEXTLINE(bugprone-suspicious-include): no archive has it
#include "lib/sandbox/freed_memory.c"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

enum { LARGEST = 100000, MARK = 'S' };

static bool holds_marks(uintptr_t address, size_t size)
{
	static uint8_t copy[LARGEST];
	const int memory = open("/proc/self/mem", O_RDONLY);
	assert_true(memory >= 0);
	const ssize_t length = pread(memory, copy, size, (off_t)address);
	close(memory);
	return length > 0 && memmem(copy, (size_t)length, "SSSSSSSS", 8);
}

static void test_all_sizes(void **state)
{
	(void)state;
	for (size_t size = 24; size <= LARGEST; size += size / 3) {
		uint8_t *block = memset(malloc(size), MARK, size);
		const volatile uintptr_t address = (uintptr_t)block;
		assert_true(holds_marks(address, size));
		free(block);
		assert_false(holds_marks(address, size));
	}
}

static void wipe_plainly(uint8_t *block, size_t size)
{
	wipe_pieces(block, size);
}

// The wipe skips what is zero, and must not overlook a byte at any place or alignment.
static void test_single_bytes(void **state)
{
	enum { SIZE = 5 * PIECE + 8 };
	static _Alignas(LINE) uint8_t bytes[LINE + SIZE];
	void (*const builds[])(uint8_t *, size_t) = {wipe, wipe_plainly};
	(void)state;
	for (size_t begin = 0; begin < LINE; begin += 8)
		for (size_t at = begin; at < begin + SIZE; at++)
			for (unsigned i = 0; i < 2; i++) {
				bytes[at] = bytes[begin + SIZE] = MARK;
				builds[i](bytes + begin, SIZE);
				assert_int_equal(bytes[at], 0);
				assert_int_equal(bytes[begin + SIZE], MARK);
			}
}

// glibc's reallocarray stands for a library that calls realloc.
static void test_growing_and_shrinking(void **state)
{
	(void)state;
	for (size_t size = 64; size <= LARGEST; size += size / 3) {
		for (size_t next = size / 4; next <= size * 4; next *= 4) {
			uint8_t *block = memset(malloc(size), MARK, size);
			const volatile uintptr_t address = (uintptr_t)block;
			block = reallocarray(block, next, 1);
			for (size_t i = 0; i < size && i < next; i++)
				assert_int_equal(block[i], MARK);
			free(block);
			assert_false(holds_marks(address, size));
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_all_sizes),
		cmocka_unit_test(test_single_bytes),
		cmocka_unit_test(test_growing_and_shrinking),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
