// SPDX-License-Identifier: BSD-3-Clause
// See contacts_share.h. Only a change by the user raises a version. So a lost or restored file
// removes and unblocks nothing on other devices.
#include "endpoint/account/contacts_share.h"

#include "endpoint/account/contacts_follow.h"
#include "endpoint/account/identity.h"
#include "endpoint/account/private.h"
#include "lib/crypto/blake3.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { BLOCKED = 1, RELAYED = 2, HIDDEN = 4, COVERED = 8, NAMED = 16 };
enum { VERSIONS_MAX = 64, STEM = 24, ITEM_MAX = 4096, RECENT_S = 120 * 86400, SKEW_S = 86400 };

struct item {
	char form[MARK_VALUE_SIZE]; // of the key
	uint8_t flags;
	char name[CONTACTS_NAME_MAX + 1], card[ENDPOINT_CONTACT_TEXT_SIZE]; // empty: no contact
	uint8_t count;
	struct version {
		uint32_t device, time;
	} versions[VERSIONS_MAX];
};

static void item_fields(struct native_fields *f, struct item *item)
{
	field_string(f, item->form, sizeof(item->form));
	field_u8(f, &item->flags);
	field_string(f, item->name, sizeof(item->name));
	field_string(f, item->card, sizeof(item->card));
	field_u8(f, &item->count);
	fields_require(f, item->count <= VERSIONS_MAX);
	for (unsigned i = 0; !f->failed && i < item->count; i++) {
		field_u32(f, &item->versions[i].device);
		field_u32(f, &item->versions[i].time);
	}
}

// ---- version vectors ----

static uint32_t time_of(const struct item *item, uint32_t device)
{
	for (unsigned i = 0; i < item->count; i++)
		if (item->versions[i].device == device)
			return item->versions[i].time;
	return 0;
}

static void raise_version(struct item *item, struct version version)
{
	unsigned at = 0;

	if (version.time <= time_of(item, version.device))
		return;
	while (at < item->count && at < VERSIONS_MAX - 1 &&
		item->versions[at].device != version.device)
		at++;
	item->versions[at] = version;
	if (at == item->count)
		item->count++;
}

// Returns true if `a` has a change that `b` lacks.
static bool has_change(const struct item *a, const struct item *b)
{
	for (unsigned i = 0; i < a->count; i++)
		if (a->versions[i].time > time_of(b, a->versions[i].device))
			return true;
	return false;
}

// ---- items in the book ----

static char *prefix_of(const char *form, char value[static MARK_VALUE_SIZE])
{
	uint8_t hash[BLAKE3_HASH_LENGTH];

	blake3_hash(form, strlen(form), hash);
	return sodium_bin2hex(value, MARK_VALUE_SIZE, hash, STEM / 2);
}

static const struct contacts_entry *entry_of(const struct contacts *book, const char *form)
{
	uint8_t key[ENDPOINT_KEY_SIZE];

	return identity_key_parse(form, key) ? contacts_find_identity(book, key) : NULL;
}

static void read_item(const struct contacts *book, const char *form, struct item *out)
{
	const struct contacts_entry *entry = entry_of(book, form);
	const struct marks *marks = &book->marks;
	char prefix[MARK_VALUE_SIZE];
	size_t at;

	*out = (struct item){.flags = marks_has(marks, MARK_BLOCKED, form) ? BLOCKED : 0};
	snprintf(out->form, sizeof(out->form), "%s", form);
	for (size_t left = marks_range(marks, MARK_VERSION, prefix_of(form, prefix), &at); left > 0;
		left--) {
		const uint64_t both = strtoull(marks->all[at++].value + STEM, NULL, 16);
		raise_version(out, (struct version){(uint32_t)(both >> 32), (uint32_t)both});
	}
	if (entry == NULL)
		return;
	out->flags |= (uint8_t)((marks_has(marks, MARK_RELAY, form) ? RELAYED : 0) |
				(marks_has(marks, MARK_NAMED, form) ? NAMED : 0) |
				(entry->hidden ? HIDDEN : 0) | (entry->covered ? COVERED : 0));
	memcpy(out->name, entry->name, sizeof(out->name));
	snprintf(out->card, sizeof(out->card), "%s", entry->card);
}

static int store_versions(struct contacts *book, const struct item *item, struct reason *why)
{
	char value[MARK_VALUE_SIZE];
	int result = contacts_mark(book, MARK_SHARED, item->form, item->count > 0, why);

	marks_clear(&book->marks, MARK_VERSION, prefix_of(item->form, value));
	for (unsigned i = 0; result == 0 && i < item->count; i++) {
		snprintf(value + STEM, sizeof(value) - STEM, "%08x%08x", item->versions[i].device,
			item->versions[i].time);
		result = contacts_mark(book, MARK_VERSION, value, true, why);
	}
	return result;
}

int contacts_move_versions(
	struct contacts *book, const char *from, const char *to, struct reason *why)
{
	struct item item = {0};

	if (to != NULL)
		read_item(book, from, &item);
	snprintf(item.form, sizeof(item.form), "%s", to != NULL ? to : from);
	return store_versions(book, &item, why);
}

// ---- sending ----

static char *round_of(uint32_t round, char value[static MARK_VALUE_SIZE])
{
	snprintf(value, MARK_VALUE_SIZE, "%08x", round);
	return value;
}

bool contacts_share_is_due(const struct contacts *book, uint32_t round)
{
	char value[MARK_VALUE_SIZE];
	size_t at;

	return marks_range(&book->marks, MARK_CHANGED, "", &at) > 0 ||
	       !marks_has(&book->marks, MARK_ROUND, round_of(round, value));
}

static bool is_repeated(
	const struct contacts *book, const struct mark *mark, const struct contacts_sharing *s)
{
	struct item item;

	if (s->only_limits || strcmp(mark->kind, MARK_SHARED) != 0)
		return strcmp(mark->kind, MARK_BLOCKED) == 0;
	read_item(book, mark->value, &item);
	for (unsigned i = 0; i < item.count; i++) {
		const uint64_t time = item.versions[i].time;
		if (time + RECENT_S > s->now || (s->since != 0 && time + SKEW_S > s->since))
			return true;
	}
	return false;
}

// Collects the keys to send. Removals sort first, because they may free a name.
static int choose(const struct contacts *book, const struct contacts_sharing *s, struct marks *out)
{
	char value[MARK_VALUE_SIZE];
	const bool repeats = s->only_limits || s->since != 0 ||
			     !marks_has(&book->marks, MARK_ROUND, round_of(s->round, value));
	int result = 0;

	for (size_t i = 0; result == 0 && i < book->marks.count; i++) {
		const struct mark *mark = &book->marks.all[i];
		if ((!s->only_limits && strcmp(mark->kind, MARK_CHANGED) == 0) ||
			(repeats && is_repeated(book, mark, s)))
			result = marks_set(out,
				entry_of(book, mark->value) == NULL ? "absent" : "contact",
				mark->value, true);
	}
	for (size_t i = 0; repeats && result == 0 && i < book->count; i++)
		if (privacy_of(&book->entries[i]) != PRIVACY_DIRECT)
			result = marks_set(out, "contact",
				marks_key(book->entries[i].identity_key, value), true);
	return result;
}

static int send_items(struct contacts *book, const struct contacts_sharing *s,
	const struct marks *chosen, struct reason *why)
{
	uint8_t batch[CONTACTS_SHARE_MAX + ITEM_MAX];
	struct item item;
	size_t size = 0;

	for (size_t i = 0; i < chosen->count; i++) {
		struct native_fields f = {.out = batch + size, .room = ITEM_MAX};
		read_item(book, chosen->all[i].value, &item);
		if (marks_has(&book->marks, MARK_CHANGED, item.form)) {
			raise_version(
				&item, (struct version){s->device, time_of(&item, s->device) + 1});
			raise_version(&item, (struct version){s->device, s->now});
			const int result = store_versions(book, &item, why);
			if (result != 0)
				return result;
		}
		item_fields(&f, &item);
		const size_t added = fields_write_end(&f);
		if (size + added > s->most) {
			if (!s->send(s->context, batch, size, false))
				return -ECANCELED;
			memmove(batch, batch + size, added);
			size = 0;
		}
		size += added;
	}
	return s->send(s->context, batch, size, true) ? 0 : -ECANCELED;
}

static int make_shared(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	const struct contacts_sharing *s = change->context;
	char value[MARK_VALUE_SIZE];
	struct marks chosen = {0};
	const int result = choose(book, s, &chosen) == 0
				   ? send_items(book, s, &chosen, why)
				   : reason_fail(why, -ENOMEM, REASON(NO_MEMORY));

	marks_free(&chosen);
	if (s->only_limits)
		return result;
	marks_clear(&book->marks, MARK_CHANGED, "");
	marks_clear(&book->marks, MARK_ROUND, "");
	return result != 0 ? result
			   : contacts_mark(book, MARK_ROUND, round_of(s->round, value), true, why);
}

int contacts_share(
	struct contacts_store *store, const struct contacts_sharing *sharing, struct reason *why)
{
	return contacts_apply(store,
		&(struct contacts_change){.context = sharing, .make = make_shared}, true, why);
}

// ---- merging ----

// Gives an item the keys that its contact has now, which the other device may not know yet.
static void follow_keys(const struct contacts *book, struct item *item)
{
	uint8_t key[ENDPOINT_KEY_SIZE];

	if (!identity_key_parse(item->form, key) || !contacts_is_retired(book, key))
		return;
	const struct contacts_entry *entry = contacts_find_account(book, key);
	if (entry == NULL)
		return;
	marks_key(entry->identity_key, item->form);
	if (item->card[0] != 0)
		snprintf(item->card, sizeof(item->card), "%s", entry->card);
}

// Checks an item, and parses its card if it has one.
static bool is_valid(const struct item *item, struct endpoint_contact *card)
{
	char word[MARK_VALUE_SIZE + 8], form[MARK_VALUE_SIZE];

	if (item->card[0] != 0)
		return endpoint_contact_parse(item->card, card) == 0 &&
		       contacts_name_valid(item->name) &&
		       strcmp(item->form, marks_key(card->identity_key, form)) == 0;
	snprintf(word, sizeof(word), "unknown %s", item->form);
	return marks_form_parse(word, form) && strcmp(form, item->form) == 0;
}

// Gives the book the item's name and card. A name that another contact has here stays with that
// contact, because the user's next message must not go to a different person.
static int put_contact(struct contacts *book, struct item *item,
	const struct endpoint_contact *card, struct reason *why)
{
	const struct contacts_entry *entry = entry_of(book, item->form);
	const struct contacts_entry *rival = contacts_find_delivery(book, card->peer.delivery_key);

	if (rival != NULL && rival != entry)
		return 0;
	if (entry == NULL && contacts_find_name(book, item->name) != NULL)
		snprintf(item->name, sizeof(item->name), "contact-%.12s", item->form);
	const bool is_free = contacts_find_name(book, item->name) == NULL;
	if (entry == NULL && (!is_free || book->count == CONTACTS_MAX))
		return 0;
	if (entry == NULL) {
		const int result = contacts_meet(book, card->identity_key, why);
		return result != 0 ? result
				   : contacts_append(book, item->name, card, reason_storage(why));
	}
	if (is_free) {
		memcpy(book->entries[entry - book->entries].name, item->name, sizeof(item->name));
		contacts_index_rebuild(book);
	}
	// The other device may not have heard of the contact's move yet.
	return contacts_is_former(book, card) ? 0 : contacts_put_card(book, entry, card, why);
}

static int put_flags(struct contacts *book, const struct item *item, struct reason *why)
{
	const struct contacts_entry *found = entry_of(book, item->form);
	int result = contacts_mark(book, MARK_BLOCKED, item->form, item->flags & BLOCKED, why);

	if (result != 0 || found == NULL)
		return result;
	struct contacts_entry *entry = &book->entries[found - book->entries];
	entry->hidden = (item->flags & (HIDDEN | COVERED)) != 0;
	entry->covered = (item->flags & COVERED) != 0;
	if (strcmp(entry->name, item->name) == 0)
		result = contacts_mark(book, MARK_NAMED, item->form, item->flags & NAMED, why);
	return result != 0
		       ? result
		       : contacts_mark(book, MARK_RELAY, item->form, item->flags & RELAYED, why);
}

struct merging {
	struct native_fields items;
	bool stores_versions;
};

// Returns 1 if the record "contacts" has changed, else 0 or a negative errno.
static int merge_item(
	struct contacts *book, struct item *item, bool stores_versions, struct reason *why)
{
	struct endpoint_contact card;
	struct item own;
	int result = 0;

	follow_keys(book, item);
	if (!is_valid(item, &card))
		return 0;
	read_item(book, item->form, &own);
	const bool is_ahead =
		has_change(&own, item) || marks_has(&book->marks, MARK_CHANGED, item->form);
	const bool is_behind = has_change(item, &own);
	if (is_ahead && !is_behind)
		return 0;
	// Equal versions differ after a restored file, or a change by an earlier release.
	const bool crosses = is_ahead || !is_behind;
	if (crosses)
		item->flags |= own.flags;
	if (item->card[0] != 0 && (!crosses || own.card[0] == 0))
		result = put_contact(book, item, &card, why);
	else if (!crosses && own.card[0] != 0)
		result = contacts_drop(book, entry_of(book, item->form), why);
	for (unsigned i = 0; i < own.count; i++)
		raise_version(item, own.versions[i]);
	if (result >= 0)
		result = put_flags(book, item, why);
	if (result == 0 && stores_versions)
		result = store_versions(book, item, why);
	read_item(book, own.form, item);
	return result != 0 ? result
			   : ((item->flags ^ own.flags) & (HIDDEN | COVERED)) != 0 ||
				     strcmp(item->name, own.name) != 0 ||
				     strcmp(item->card, own.card) != 0;
}

static int make_merged(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	const struct merging *merging = change->context;
	struct native_fields f = merging->items;
	int made = 0;

	while (made >= 0) {
		struct item item = {0};
		item_fields(&f, &item);
		if (f.failed)
			break;
		const int result = merge_item(book, &item, merging->stores_versions, why);
		made = result != 0 ? result : made;
	}
	return made;
}

int contacts_merge(
	struct contacts_store *store, const uint8_t *items, size_t size, struct reason *why)
{
	struct merging merging = {.items.in = cursor_make(items, size)};
	const struct contacts_change change = {.context = &merging, .make = make_merged};
	const int result = contacts_apply(store, &change, true, why);

	// The versions are written last, so that the same batch finishes the change after a crash.
	merging.stores_versions = true;
	return result != 0 ? result : contacts_apply(store, &change, true, why);
}
