// SPDX-License-Identifier: BSD-3-Clause
// See children.h.
#include "endpoint/client/base/children.h"

#include "endpoint/client/base/private.h"

#include <time.h>

struct operation *children_next(const struct operation *op, const struct operation *after)
{
	struct operation *other =
		after != NULL ? TAILQ_NEXT(after, link) : TAILQ_FIRST(&op->br->operations);

	while (other != NULL && (other == op || other->id != op->id))
		other = TAILQ_NEXT(other, link);
	return other;
}

void children_stop(const struct operation *op)
{
	for (struct operation *other = NULL; (other = children_next(op, other)) != NULL;)
		if (!other->stopped)
			client_stop(other);
}

static unsigned bit_of(const struct keyring *ring, const struct operation *op)
{
	const struct card_keys *keys = keyring_find(ring, op->self.identity_key);

	return keys != NULL ? 1U << (keys - ring->keys) : 0;
}

void *children_create(struct operation *leader, const struct operation_kind *kind)
{
	struct operation *child = operation_create(leader->br, kind, NULL);

	if (child == NULL)
		return NULL;
	leader->has_children = true;
	child->leader = leader;
	child->settings = leader->settings;
	child->media_host = leader->media_host;
	return child;
}

static void start_child(struct operation *leader, const struct card_keys *keys)
{
	struct operation *child = children_create(leader, leader->kind);

	if (child == NULL)
		return;
	child->sound = leader->sound;
	child->stun = leader->stun;
	const int code = operation_prepare_listening(child);
	card_keys_to_card(keys, &child->self);
	(void)operation_submit(child, code, NULL);
}

void children_update(struct operation *leader)
{
	struct own_account own;

	// Cover traffic has one rate and one registration.
	if (!state_has_new_keys(&leader->br->state) || leader->stopped ||
		leader->settings.cover_always || operation_account(leader, &own) != BR_OK)
		return;
	unsigned missing =
		own_formers_served(&own, (uint32_t)time(NULL)) & ~bit_of(&own.ring, leader);
	for (struct operation *child = NULL; (child = children_next(leader, child)) != NULL;) {
		if ((missing & bit_of(&own.ring, child)) == 0 && !child->stopped)
			client_stop(child);
		missing &= ~bit_of(&own.ring, child);
	}
	for (unsigned i = 0; i < own.ring.count; i++)
		if ((missing >> i & 1) != 0)
			start_child(leader, &own.ring.keys[i]);
	own_account_wipe(&own);
}
