// SPDX-License-Identifier: BSD-3-Clause
// outbox IDENTITY MESSAGES
//
// Scenario outbox: prints the ms that each operation takes with so many messages in the outbox. The
// records are files beside the path IDENTITY, and the relay is played in memory.
// Before each operation it prints an empty line and reads a byte, so that two runs can take turns.
#include "endpoint/io/file_storage.h"
#include "tests/unit/fixtures/outbox_load.h"

#include <time.h>

enum { SAMPLES = 2 * MAIL_PAGE_SIZE }; // so that writing new pages counts

// Returns the time at the start and at the end of an operation.
static double now_ms(void)
{
	static bool running;
	struct timespec now;

	running = !running;
	if (running) {
		puts("");
		fflush(stdout);
		(void)getchar();
	}
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

int main(int argc, char **argv)
{
	double costs[LOAD_OPERATIONS] = {0};
	struct file_storage files = {0};

	if (argc != 3 || sodium_init() < 0 || file_storage_init(&files, argv[1]) != NULL) {
		fputs("usage: outbox IDENTITY MESSAGES\n", stderr);
		return 2;
	}
	setenv("CMOCKA_TEST_ABORT", "1", 1); // else the fixture's assertions end the run silently
	load_measure(&files.storage, (unsigned)strtoul(argv[2], NULL, 10), SAMPLES, now_ms, costs);
	for (unsigned i = 0; i < LOAD_OPERATIONS; i++)
		printf("%s %.3f\n", load_names[i], costs[i] / SAMPLES);
	return 0;
}
