// SPDX-License-Identifier: BSD-3-Clause
// The observer of observer.h, for the headers of captured packets. Each line of its input is one
// packet: its kind (0 or 1), a space, and its unencrypted bytes in hex. Prints the area under the
// ROC curve.
//
// The observer knows no format. It sees each byte, and how much each 16-bit word has grown since
// the packet before, which shows counters.
//
// With the argument "numbers", each line has a kind and then its features as decimal numbers.
#include "tests/unit/fixtures/observer.h"

#include <sodium.h>
#include <stdio.h>

enum { BYTES = 80, FEATURES = BYTES + BYTES / 2, PACKETS_MAX = 20000 };

static int judge_headers(void)
{
	static float values[PACKETS_MAX * FEATURES];
	struct observer observer = {0};
	uint16_t before[BYTES / 2] = {0};
	char line[2 * BYTES + 8];
	for (float *value = values; fgets(line, sizeof(line), stdin);) {
		uint8_t bytes[BYTES] = {0};
		size_t size;
		if (observer.count == PACKETS_MAX ||
			sodium_hex2bin(
				bytes, BYTES, line + 1, strlen(line + 1), " \n", &size, NULL)) {
			fprintf(stderr,
				"give at most %d packets, each with up to %d bytes in hex\n",
				PACKETS_MAX, BYTES);
			exit(2);
		}
		observer_see(&observer, 0, true, size, line[0] == '1');
		for (unsigned i = 0; i < BYTES; i += 2) {
			const uint16_t word = (uint16_t)(bytes[i] << 8 | bytes[i + 1]);
			*value++ = bytes[i];
			*value++ = bytes[i + 1];
			*value++ = (uint16_t)(word - before[i / 2]);
			before[i / 2] = word;
		}
	}
	if (observer.count < 2) {
		fputs("give at least two packets\n", stderr);
		exit(2);
	}
	printf("%.3f\n", observer_judge_by(&observer, values, FEATURES));
	return 0;
}

static int judge_numbers(void)
{
	enum { NUMBERS = 40, SAMPLES_MAX = 200000 };
	static float values[SAMPLES_MAX * NUMBERS];
	struct observer observer = {0};
	char line[32 * NUMBERS];

	for (float *value = values; fgets(line, sizeof(line), stdin);) {
		char *rest = line + 1;
		for (unsigned i = 0; i < NUMBERS && observer.count < SAMPLES_MAX; i++)
			*value++ = strtof(rest, &rest);
		if (*rest != '\n') {
			fprintf(stderr, "give at most %d lines of %d numbers\n", SAMPLES_MAX,
				NUMBERS);
			exit(2);
		}
		observer_see(&observer, 0, true, 0, line[0] == '1');
	}
	printf("%.3f\n", observer_judge_by(&observer, values, NUMBERS));
	return 0;
}

int main(int argc, char **argv)
{
	return argc == 2 && strcmp(argv[1], "numbers") == 0 ? judge_numbers() : judge_headers();
}
