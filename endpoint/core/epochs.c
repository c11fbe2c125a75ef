// SPDX-License-Identifier: BSD-3-Clause
// Which epochs' addresses are wanted. Peers go by their own clocks, so around the turn of an epoch
// they may use either side's address:
//
//     epoch e-1  ......|
//     epoch e          |---------------------------|
//     lease of e-1     ============================|      kept while e lasts
//     lease of e       ============================|=======
//     lease of e+1                        ^=======|=======  from a moment of the last quarter
//
// The moment looks random, so that a relay under whose eyes many clients turn does not see them in
// one burst, and the order of bursts tells nothing. All endpoints of an identity have the same one:
// otherwise a caller could reach only one that does not take what it sends. A start in the first
// quarter registers e-1 too.
#include "endpoint/core/private.h"

#include "lib/crypto/epoch.h"

#include <sodium.h>

uint32_t core_epoch(const struct endpoint *e)
{
	return epoch_at(e->now.wall_s, e->config.epoch_seconds);
}

static uint64_t start_of(const struct endpoint *e, uint32_t epoch)
{
	return (uint64_t)epoch * e->config.epoch_seconds;
}

// Seconds after the third quarter.
static uint64_t moment_of(const struct endpoint *e, uint32_t epoch)
{
	struct {
		char what[12];
		uint32_t epoch;
	} input = {"next epoch", epoch};
	uint8_t hash[16];
	uint64_t number;
	crypto_generichash(hash, sizeof(hash), (const uint8_t *)&input, sizeof(input),
		e->secret.prefix, sizeof(e->secret.prefix));
	memcpy(&number, hash, sizeof(number));
	return number % (e->config.epoch_seconds / 5 + 1);
}

static void enter_epoch(struct endpoint *e, uint32_t epoch)
{
	e->epoch = epoch;
	e->next_epoch_s = start_of(e, epoch) + (uint64_t)e->config.epoch_seconds * 3 / 4 +
			  moment_of(e, epoch);
	e->next_epoch_wanted = false;
}

static void want(struct endpoint *e, uint32_t epoch)
{
	if (core_lease_of_epoch(e, epoch) != NULL)
		return;
	for (unsigned i = 0; i < CORE_LEASES_MAX; i++) {
		struct lease *lease = &e->leases[i];
		if (lease->state == LEASE_FREE) {
			core_lease_make(e, lease, epoch);
			core_lease_want(e, lease);
			return;
		}
	}
}

void core_epochs_begin(struct endpoint *e)
{
	enter_epoch(e, core_epoch(e));
	want(e, e->epoch);
	if (e->now.wall_s - start_of(e, e->epoch) < e->config.epoch_seconds / 4 && e->epoch > 0)
		want(e, e->epoch - 1);
}

void core_epochs_tick(struct endpoint *e)
{
	if (!e->registering)
		return;
	uint32_t epoch = core_epoch(e);
	if (epoch != e->epoch)
		enter_epoch(e, epoch);
	for (unsigned i = 0; i < CORE_LEASES_MAX; i++) {
		int32_t ahead = (int32_t)(e->leases[i].epoch - epoch);
		if (e->leases[i].state != LEASE_FREE && (ahead < -1 || ahead > 1))
			core_lease_drop(&e->leases[i]);
	}
	want(e, epoch);
	if (e->now.wall_s >= e->next_epoch_s) {
		e->next_epoch_wanted = true;
		want(e, epoch + 1);
	}
}

uint64_t core_epochs_deadline(const struct endpoint *e)
{
	if (!e->registering)
		return ENDPOINT_NEVER;
	// Another entry may have seen the moment pass: it is due until a tick has been there.
	uint64_t at = e->next_epoch_wanted ? start_of(e, e->epoch + 1) : e->next_epoch_s;
	if (at <= e->now.wall_s)
		return e->now.monotonic_ms;
	uint64_t wait_s = number_min(at - e->now.wall_s, 3600);
	return e->now.monotonic_ms + wait_s * 1000;
}
