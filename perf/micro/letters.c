// SPDX-License-Identifier: BSD-3-Clause
// Scenario letters: letters of 960 bytes that the store of relay-services takes in a second, each
// on disk before it counts. Baseline: a loop that only appends and syncs as many bytes, in pieces
// as large as the store's groups were. Everything runs on one core, on the disk of the folder.
//   letters FOLDER LETTERS
#include "services/store/store.h"
#include "lib/wire/services.h"

#include <sodium.h>
#include <uv.h>

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

enum { EPOCH = 500000, BODY = 960, AT_ONCE = SERVICES_PUT_COUNT, LETTER_ON_DISK = 1024 };

static uint64_t durable, failed;

static double seconds(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static double processor_seconds(void)
{
	struct rusage usage;
	getrusage(RUSAGE_SELF, &usage);
	return (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
	       (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

static void done(void *context, int result)
{
	(void)context;
	durable += result == 0 ? AT_ONCE : 0;
	failed += result != 0;
}

// Each to an address of its own. The numbers make addresses and letters different.
static bool put(struct store *store, uint64_t first)
{
	static uint8_t addresses[AT_ONCE][32], bodies[AT_ONCE][BODY];
	struct store_letter letters[AT_ONCE];
	for (unsigned i = 0; i < AT_ONCE; i++) {
		const uint64_t number = (first + i) * 0x9E3779B97F4A7C15u;
		memcpy(addresses[i], &number, sizeof(number));
		memcpy(bodies[i], &number, sizeof(number));
		letters[i] = (struct store_letter){.address = addresses[i], .body = bodies[i]};
	}
	return store_put(store, letters, AT_ONCE, done, NULL) == 0;
}

static struct store *open_store(const char *folder, uv_loop_t *loop)
{
	const struct store_config config = {
		.folder = folder, .epochs = 720, .count = 512, .kib = 2048};
	char error[STORE_ERROR_SIZE];
	struct store *store;
	uv_loop_init(loop);
	if (store_open(&config, loop, EPOCH, &store, error) == 0)
		return store;
	fprintf(stderr, "%s\n", error);
	exit(EXIT_FAILURE);
}

static void close_store(struct store *store, uv_loop_t *loop)
{
	store_close(store);
	uv_run(loop, UV_RUN_DEFAULT);
	uv_loop_close(loop);
}

static void put_all(struct store *store, uv_loop_t *loop, uint64_t to)
{
	for (uint64_t number = 0; durable < to && !failed;) {
		// As requests come: some, then the loop looks after the disk.
		for (unsigned i = 0; i < 16 && number < to && put(store, number); i++)
			number += AT_ONCE;
		uv_run(loop, number < to ? UV_RUN_NOWAIT : UV_RUN_ONCE);
	}
}

static double store_all(const char *folder, uint64_t count, uint64_t *groups, double *processor)
{
	uv_loop_t loop;
	struct store *store = open_store(folder, &loop);
	const double begin = seconds(), used = processor_seconds();
	put_all(store, &loop, count);
	const double end = seconds();
	*processor = processor_seconds() - used;
	*groups = store_counts(store).groups;
	close_store(store, &loop);
	return end - begin;
}

static double append_all(const char *folder, uint64_t size, uint64_t piece)
{
	char path[512];
	snprintf(path, sizeof(path), "%s/baseline", folder);
	uint8_t *bytes = malloc(piece);
	int fd = open(path, O_RDWR | O_CREAT | O_TRUNC, 0600);
	if (fd < 0 || !bytes)
		exit(EXIT_FAILURE);
	randombytes_buf(bytes, piece);
	const double begin = seconds();
	for (uint64_t at = 0; at < size; at += piece)
		if (pwrite(fd, bytes, piece, (off_t)at) != (ssize_t)piece || fdatasync(fd) != 0)
			exit(EXIT_FAILURE);
	const double end = seconds();
	close(fd);
	free(bytes);
	return end - begin;
}

int main(int argc, char **argv)
{
	if (argc != 3 || sodium_init() < 0) {
		fputs("usage: letters FOLDER LETTERS\n", stderr);
		return 2;
	}
	const uint64_t count = strtoull(argv[2], NULL, 10) / AT_ONCE * AT_ONCE;
	cpu_set_t core;
	uint64_t groups;
	double processor;
	CPU_ZERO(&core);
	CPU_SET((size_t)sched_getcpu(), &core);
	sched_setaffinity(0, sizeof(core), &core);
	const double taken = store_all(argv[1], count, &groups, &processor);
	if (failed)
		return EXIT_FAILURE;
	const uint64_t size = count * LETTER_ON_DISK, piece = size / groups / 4096 * 4096 + 4096;
	const double alone = append_all(argv[1], size, piece);
	printf("{\"letters\": %.0f, \"alone\": %.0f, \"processor_us\": %.2f, \"group\": %.0f}\n",
		(double)count / taken, (double)count / alone, processor / (double)count * 1e6,
		(double)count / (double)groups);
	return 0;
}
