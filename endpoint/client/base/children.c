// SPDX-License-Identifier: BSD-3-Clause
// See twins.h.
#include "endpoint/client/base/children.h"

#include "endpoint/client/base/private.h"

#include <time.h>

struct operation *twins_next(const struct operation *op, const struct operation *after)
{
	struct operation *other =
		after != NULL ? TAILQ_NEXT(after, link) : TAILQ_FIRST(&op->br->operations);

	while (other != NULL && (other == op || other->id != op->id))
		other = TAILQ_NEXT(other, link);
	return other;
}

void twins_stop(const struct operation *op)
{
	for (struct operation *other = NULL; (other = twins_next(op, other)) != NULL;)
		if (!other->stopped)
			client_stop(other);
}

static unsigned bit_of(const struct keyring *ring, const struct operation *op)
{
	const struct card_keys *keys = keyring_find(ring, op->self.identity_key);

	return keys != NULL ? 1U << (keys - ring->keys) : 0;
}

void *twins_create(struct operation *leader, const struct operation_kind *kind)
{
	struct operation *twin = operation_create(leader->br, kind, NULL);

	if (twin == NULL)
		return NULL;
	leader->has_twins = true;
	twin->leader = leader;
	twin->settings = leader->settings;
	twin->media_host = leader->media_host;
	return twin;
}

static void start_twin(struct operation *leader, const struct card_keys *keys)
{
	struct operation *twin = twins_create(leader, leader->kind);

	if (twin == NULL)
		return;
	twin->sound = leader->sound;
	twin->stun = leader->stun;
	const int code = operation_prepare_listening(twin);
	card_keys_to_card(keys, &twin->self);
	(void)operation_submit(twin, code, NULL);
}

void twins_update(struct operation *leader)
{
	struct own_account own;

	// Cover traffic has one rate and one registration.
	if (!state_has_new_keys(&leader->br->state) || leader->stopped ||
		leader->settings.cover_always || operation_account(leader, &own) != BR_OK)
		return;
	unsigned missing =
		own_formers_served(&own, (uint32_t)time(NULL)) & ~bit_of(&own.ring, leader);
	for (struct operation *twin = NULL; (twin = twins_next(leader, twin)) != NULL;) {
		if ((missing & bit_of(&own.ring, twin)) == 0 && !twin->stopped)
			client_stop(twin);
		missing &= ~bit_of(&own.ring, twin);
	}
	for (unsigned i = 0; i < own.ring.count; i++)
		if ((missing >> i & 1) != 0)
			start_twin(leader, &own.ring.keys[i]);
	own_account_wipe(&own);
}
