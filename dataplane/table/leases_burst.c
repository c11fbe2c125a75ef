// SPDX-License-Identifier: BSD-3-Clause
// See leases_burst.h. Any worker.
#include "dataplane/table/leases_burst.h"

#include "dataplane/table/fetch.h"

static_assert(BURST_MAX <= 64, "a bit for each address");

void leases_burst_hash(const struct leases *restrict leases, struct leases_burst *restrict burst)
{
	for (unsigned i = 0; i < burst->count; i++) {
		const uint64_t hash = leases_hash(leases, burst->address[i]);
		burst->place[i] = (struct lease_place){.hash = hash, .word = LEASES_NONE};
		burst->line[i] = leases_bucket(leases, hash, 0);
	}
	fetch_start_all(burst->line, burst->count);
}

void leases_burst_find(const struct leases *restrict leases, struct leases_burst *restrict burst)
{
	uint64_t second = 0;
	fetch_wait(burst->line, burst->count);
	for (unsigned i = 0; i < burst->count; i++) {
		const void *line = leases_candidate(leases, burst->line[i], &burst->place[i]);
		if (__builtin_expect(line == NULL, 0)) {
			line = leases_bucket(leases, burst->place[i].hash, 1);
			second |= 1ull << i;
		}
		burst->line[i] = line;
	}
	fetch_start_all(burst->line, burst->count);
	for (; second != 0; second &= second - 1) {
		const unsigned i = (unsigned)__builtin_ctzll(second);
		const struct lease *e = leases_candidate(leases, burst->line[i], &burst->place[i]);
		if (e != NULL) {
			burst->line[i] = e;
			fetch_start(e);
		}
	}
}

// Fetches the second lines of IPv6 devices. The family is only a hint here, so no seqlock is asked.
static void second_lines_fetch(const struct leases_burst *burst)
{
	const void *lines[BURST_MAX];
	unsigned count = 0;
	for (unsigned i = 0; i < burst->count; i++) {
		if (burst->place[i].word == LEASES_NONE)
			continue;
		const struct lease *e = burst->line[i];
		lines[count] = &e->issued;
		count += e->family == NET_IPV6;
	}
	fetch_wait(lines, count);
}

void leases_burst_read(
	const struct leases *restrict leases, struct leases_burst *restrict burst, uint32_t tick)
{
	fetch_wait(burst->line, burst->count);
	second_lines_fetch(burst);
	burst->unusual = 0;
	for (unsigned i = 0; i < burst->count; i++)
		if (__builtin_expect(!leases_one_device(leases, burst->address[i], &burst->place[i],
					     tick, &burst->device[i]),
			    0))
			burst->unusual |= 1ull << i;
}
