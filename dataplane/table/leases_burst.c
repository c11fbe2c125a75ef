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
		fetch_start(burst->line[i] = leases_bucket(leases, hash, 0));
	}
}

void leases_burst_find(const struct leases *restrict leases, struct leases_burst *restrict burst)
{
	// A copy stays in registers. The table's own members would be read again after each word.
	const struct leases index = {.entries = leases->entries, .words = leases->words};
	const unsigned count = burst->count;
	uint64_t second = 0;
	fetch_wait(burst->line, count);
	for (unsigned i = 0; i < count; i++) {
		const void *line = leases_candidate(&index, burst->line[i], &burst->place[i]);
		if (__builtin_expect(line == NULL, 0)) {
			line = leases_bucket(leases, burst->place[i].hash, 1);
			fetch_start(line); // before the entries, because one more line follows it
			second |= 1ull << i;
		}
		burst->line[i] = line;
	}
	fetch_start_all(burst->line, count);
	for (; second != 0; second &= second - 1) {
		const unsigned i = (unsigned)__builtin_ctzll(second);
		const struct lease *e = leases_candidate(leases, burst->line[i], &burst->place[i]);
		// Without a candidate any entry will do, because it has another address.
		fetch_start(burst->line[i] = e != NULL ? e : leases->entries);
	}
}

// Waits for the entries, and then for the second lines of IPv6 devices. The family is only a hint
// here, so no seqlock is asked.
static void entries_wait(const struct leases_burst *burst)
{
	const void *lines[BURST_MAX];
	unsigned count = 0;
	for (unsigned i = 0; i < burst->count; i++) {
		const struct lease *e = burst->line[i];
		lines[count] = &e->issued;
		count += e->family == NET_IPV6;
	}
	fetch_wait(lines, count);
}

void leases_burst_read(struct leases_burst *restrict burst, uint32_t tick)
{
	entries_wait(burst);
	const unsigned count = burst->count;
	uint64_t unusual = 0;
	for (unsigned i = 0; i < count; i++)
		if (__builtin_expect(!lease_only_device(burst->line[i], burst->address[i], tick,
					     &burst->device[i]),
			    0))
			unusual |= 1ull << i;
	burst->unusual = unusual;
}
