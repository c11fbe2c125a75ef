// SPDX-License-Identifier: BSD-3-Clause
// How fast this machine's memory gives cache lines in random order: the part of a look-up that no
// code can save. A burst of 64 packets needs a line of each table for every packet. All 64 lines of
// a table are sent for at once, and what is read there leads to the line in the next table, as a
// bucket leads to its entry. Nothing is hashed or compared.
//
//   lines ROUNDS MIB...      one table of each size, in hugepages
//
// Prints a JSON line: cycles per packet, the median of all bursts; and how many cycles a second
// has.
#include "dataplane/table/fetch.h"

#include <rte_cycles.h>

#include <sys/mman.h>

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { BURST = 64, LINE = 64, TABLES_MAX = 4, BURSTS = 256 };

struct table {
	uint8_t *memory;
	uint64_t lines;
};

static uint64_t random_next(uint64_t *state)
{
	*state ^= *state << 13;
	*state ^= *state >> 7;
	*state ^= *state << 17;
	return *state;
}

static struct table table_open(uint64_t mib, uint64_t *random)
{
	const uint64_t bytes = mib << 20;
	uint8_t *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE,
		MAP_PRIVATE | MAP_ANONYMOUS | MAP_HUGETLB, -1, 0);
	if (bytes == 0 || memory == MAP_FAILED) {
		fprintf(stderr, "lines: no hugepages for a table of %lu MiB\n", mib);
		exit(1);
	}
	for (uint64_t at = 0; at < bytes; at += LINE)
		*(uint64_t *)(void *)(memory + at) = random_next(random);
	return (struct table){memory, bytes / LINE};
}

static inline const uint64_t *line_of(const struct table *table, uint64_t number)
{
	// The high half of a product is as even as a remainder, and cheaper.
	const uint64_t at = (uint64_t)((unsigned __int128)number * table->lines >> 64);
	return (const uint64_t *)(const void *)(table->memory + at * LINE);
}

static uint64_t burst(const struct table *tables, unsigned count, uint64_t numbers[static BURST])
{
	const void *lines[BURST];
	const uint64_t start = rte_rdtsc_precise();
	for (unsigned t = 0; t < count; t++) {
		for (unsigned i = 0; i < BURST; i++) {
			lines[i] = line_of(&tables[t], numbers[i]);
			fetch_start(lines[i]);
		}
		for (unsigned i = 0; i < BURST; i++)
			numbers[i] = *(const uint64_t *)lines[i];
	}
	return rte_rdtsc_precise() - start;
}

static double seconds(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static int compare(const void *a, const void *b)
{
	const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
	return (x > y) - (x < y);
}

int main(int argc, char **argv)
{
	const unsigned rounds = argc > 1 ? (unsigned)strtoul(argv[1], NULL, 10) : 0;
	const unsigned count = argc > 2 ? (unsigned)argc - 2 : 0;
	if (rounds == 0 || count == 0 || count > TABLES_MAX) {
		fprintf(stderr, "usage: lines ROUNDS MIB...\n");
		return 2;
	}
	const double began = seconds();
	const uint64_t first = rte_rdtsc();
	uint64_t random = 88172645463325252u, numbers[BURST];
	struct table tables[TABLES_MAX];
	for (unsigned t = 0; t < count; t++)
		tables[t] = table_open(strtoul(argv[2 + t], NULL, 10), &random);
	uint64_t *cycles = calloc((size_t)rounds * BURSTS, sizeof(*cycles));
	if (cycles == NULL)
		return 1;
	for (size_t b = 0; b < (size_t)rounds * BURSTS; b++) {
		for (unsigned i = 0; i < BURST; i++)
			numbers[i] = random_next(&random);
		cycles[b] = burst(tables, count, numbers);
	}
	qsort(cycles, (size_t)rounds * BURSTS, sizeof(*cycles), compare);
	const size_t middle = (size_t)rounds * BURSTS / 2;
	printf("{\"cycles\":%.1f,\"hz\":%.0f}\n", (double)cycles[middle] / BURST,
		(double)(rte_rdtsc() - first) / (seconds() - began));
	free(cycles);
	for (unsigned t = 0; t < count; t++)
		munmap(tables[t].memory, tables[t].lines * LINE);
	return 0;
}
