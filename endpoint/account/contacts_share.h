// SPDX-License-Identifier: BSD-3-Clause
// Synchronizes the contacts, the list of blocked peers and the privacy settings between the user's
// devices (docs/users/accounts.md).
//
// The devices exchange items. An item holds what is stored about one person, such as the name and
// whether the person is blocked. Each item has a version vector, to detect concurrent changes.
// Functions return 0, or a negative errno and a reason.
#pragma once

#include "endpoint/account/contacts.h"

enum { CONTACTS_SHARE_MAX = 12000 }; // bytes of a batch of items

struct contacts_sharing {
	uint32_t device; // names this device in version vectors
	uint32_t now;
	// When this number changes, contacts_share sends the recent changes, the blocked peers and
	// the privacy settings again. The caller changes it periodically, before undelivered
	// messages expire (updates_round in client/identity/updates.h).
	uint32_t round;
	// If not 0, a device has confirmed nothing since this time. contacts_share then sends a
	// round at once, with all changes from that time on.
	uint32_t since;
	// If true, contacts_share sends just the blocked peers and the privacy settings, and marks
	// nothing as sent.
	bool only_limits;
	size_t most; // size limit of a batch in bytes, 4,096 to CONTACTS_SHARE_MAX
	// Queues a batch of items for the user's other devices. If `is_last` is true, no batch
	// follows, and the callback must write the queue to disk before it returns. Returns false
	// on a failure.
	bool (*send)(void *context, const uint8_t *items, size_t size, bool is_last);
	void *context;
};

// Returns true if contacts_share has items to send: a change is unsent, or `round` has changed
// since the last send. Pass the same `round` as in struct contacts_sharing.
bool contacts_share_is_due(const struct contacts *book, uint32_t round);
// Sends changes of the contacts to the user's other devices. Calls sharing->send with at least one
// batch of items, and then marks the items as sent. Returns -ECANCELED if `send` has failed.
int contacts_share(
	struct contacts_store *store, const struct contacts_sharing *sharing, struct reason *why);
// Merges a batch of items from another device into the contacts. Stops at the first malformed item.
int contacts_merge(
	struct contacts_store *store, const uint8_t *items, size_t size, struct reason *why);
