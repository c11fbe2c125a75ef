// SPDX-License-Identifier: BSD-3-Clause
// See announcer.h.
#include "controlplane/site/announcer.h"

#include "controlplane/machine/entrance.h"
#include "controlplane/site/grace.h"
#include "lib/log/log.h"

#include <errno.h>

enum {
	LOOK_MS = 1000,
	WITHDRAWN_MS = 5000, // the least delay after `relayctl site withdraw`
	SHARED_MS = 5000,    // until all machines have noticed and told a shared fault
};

static const struct net_address *entrances(const struct config *config)
{
	return &config->address
			.listen[config->address.listen_count - config->address.entrance_count];
}

static void hold_down(
	uint64_t *until_ms, const struct config *config, uint64_t now, uint64_t least_ms)
{
	const uint64_t delay_ms = config->address.entrance_delay * 1000ull;
	const uint64_t until = now + (delay_ms > least_ms ? delay_ms : least_ms);
	if (until > *until_ms)
		*until_ms = until;
}

static void note(struct announcer *self, bool announced, const char *reason)
{
	if (announced && !self->announced)
		log_say("relay-controlplane", LOG_NOTICE, "the entrances are announced");
	else if (!announced && self->announced)
		log_say("relay-controlplane", LOG_NOTICE, "the entrances are withdrawn: %s",
			reason);
	self->announced = announced;
}

static void drop_rank(struct announcer *self)
{
	entrance_drop_ranks(ENTRANCE_RANKS);
	self->ranked = false;
}

static void renew_addresses(struct announcer *self, const struct config *config)
{
	const int added = entrance_renew(entrances(config), config->address.entrance_count);
	self->error = added < 0 ? added : 0;
	if (added <= 0)
		return;
	self->repairs++;
	log_say("relay-controlplane", LOG_WARNING,
		"an address of " ENTRANCE_LINK " or its route was missing, and is restored; keep "
		"network managers away from this interface");
}

// Makes the interface if it is missing, and notices what other programs have done.
static void look(struct announcer *self, const struct config *config, uint64_t now)
{
	const unsigned count = config->address.entrance_count;
	const int carrier = self->made ? entrance_carrier() : -ENODEV;
	self->look_ms = now + LOOK_MS;
	if (carrier == -ENODEV) {
		self->repairs += self->made;
		self->error = entrance_make(entrances(config), count);
		self->made = self->error == 0;
		note(self, false, "another program has deleted " ENTRANCE_LINK);
		hold_down(&self->announce_ms, config, now, 0);
		hold_down(&self->rank_ms, config, now, 0);
	} else if (carrier == 0 && self->announced) {
		note(self, false, "another program has switched " ENTRANCE_LINK " off");
		hold_down(&self->announce_ms, config, now, WITHDRAWN_MS);
		hold_down(&self->rank_ms, config, now, WITHDRAWN_MS);
		self->ranked = false;
	} else if (carrier == 1 && !self->announced) {
		self->error = entrance_switch(false);
	} else {
		renew_addresses(self, config);
	}
	if (self->ranked && entrance_renew_rank(self->rank, entrances(config), count) != 0) {
		hold_down(&self->rank_ms, config, now, WITHDRAWN_MS);
		self->ranked = false;
	}
	if (!self->ranked)
		drop_rank(self);
}

static void follow_rank(struct announcer *self, const struct config *config,
	const struct announcer_wish *wish, uint64_t now)
{
	const unsigned rank = wish->rank;
	if (rank <= self->rank)
		self->worse_ms = now;
	if (rank >= self->rank)
		self->better_ms = now;
	if (now < self->rank_ms || (wish->waits && (!self->ranked || rank < self->rank)) ||
		(self->ranked && now <= self->worse_ms + SHARED_MS &&
			now <= self->better_ms + config->address.entrance_delay * 1000ull))
		return;
	self->error = entrance_make_rank(rank, entrances(config), config->address.entrance_count);
	if (self->error != 0) {
		self->rank_ms = now + LOOK_MS;
		return;
	}
	if (rank != self->rank)
		log_say("relay-controlplane", LOG_NOTICE,
			"the entrances have rank %u, where 0 is the best; see relayctl site", rank);
	self->ranked = true;
	self->rank = rank;
	self->worse_ms = self->better_ms = now;
}

void announcer_start(struct announcer *self, const struct config *config, uint64_t now_ms)
{
	const struct entrance_state left =
		entrance_read_state(entrances(config), config->address.entrance_count);
	self->made = left.announced || left.ranked;
	self->announced = left.announced;
	self->ranked = left.ranked;
	self->rank = left.rank;
	self->worse_ms = self->better_ms = now_ms;
	hold_down(&self->announce_ms, config, now_ms, 0);
	if (self->ranked) // the probes may have failed for lack of a control plane
		self->rank_ms = now_ms + GRACE_SETTLE_MS;
	else
		hold_down(&self->rank_ms, config, now_ms, 0);
	if (self->made)
		log_say("relay-controlplane", LOG_NOTICE,
			"the entrances are still announced from before the restart");
}

void announcer_tick(struct announcer *self, const struct config *config,
	const struct announcer_wish *wish, uint64_t now_ms)
{
	if (now_ms >= self->look_ms)
		look(self, config, now_ms);
	if (wish->unfit)
		hold_down(&self->announce_ms, config, now_ms, 0);
	if (!wish->is_usable)
		hold_down(&self->rank_ms, config, now_ms, 0);
	if (wish->is_usable && self->made)
		follow_rank(self, config, wish, now_ms);
	else if (self->ranked)
		drop_rank(self);
	const bool may_begin = !wish->waits && now_ms >= self->announce_ms;
	const bool wanted = !wish->unfit && (self->announced || may_begin);
	if (self->made && wanted != self->announced) {
		self->error = entrance_switch(wanted);
		if (self->error == 0)
			note(self, wanted, wish->unfit);
	}
}

void announcer_stop(const struct announcer *self, const struct config *config)
{
	const unsigned count = config->address.entrance_count;
	if (self->look_ms == 0) // a control plane that has never served prolongs nothing
		return;
	if (self->ranked)
		entrance_renew_rank(self->rank, entrances(config), count);
	if (self->announced)
		entrance_expire_soon(entrances(config), count);
}
