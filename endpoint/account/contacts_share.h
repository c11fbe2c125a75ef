// SPDX-License-Identifier: BSD-3-Clause
// Keeps contacts, blocks and privacy settings equal on the user's devices (docs/users/accounts.md).
//
// The devices exchange items. An item holds all stored facts about one person's key, such as the
// name and a block. Its version vector lets a device tell a later change from a concurrent change.
// Functions return 0, or a negative errno and a reason.
#pragma once

#include "endpoint/account/contacts.h"

enum { CONTACTS_SHARE_MAX = 12000 }; // bytes of a batch of items

struct contacts_sharing {
	uint32_t device; // names this device in version vectors
	uint32_t now;
	// A number that changes periodically (news_round in client/news.h). Whenever it changes,
	// contacts_share resends recent changes, blocks and settings.
	uint32_t round;
	size_t most; // size limit of a batch in bytes, 4,096 to CONTACTS_SHARE_MAX
	// Sends a batch of items to the user's other devices. `is_last` is true for the last batch.
	// The callback must then store all batches so that they survive a crash. Returns false on a
	// failure.
	bool (*send)(void *context, const uint8_t *items, size_t size, bool is_last);
	void *context;
};

// Returns true if contacts_share has something to send: a change, or the periodic resend. `round`
// is the current value for contacts_sharing.round.
bool contacts_share_is_due(const struct contacts *book, uint32_t round);
// Sends changes of the contacts to the user's other devices. Calls sharing->send with at least one
// batch of items, and then marks the items as sent. Returns -ECANCELED if `send` has failed.
int contacts_share(
	struct contacts_store *store, const struct contacts_sharing *sharing, struct reason *why);
// Merges a batch of items from another device into the contacts. Stops at the first malformed item.
int contacts_merge(
	struct contacts_store *store, const uint8_t *items, size_t size, struct reason *why);
