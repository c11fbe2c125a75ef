// SPDX-License-Identifier: BSD-3-Clause
// Changes of the contacts book, each under its lock; see contacts.h.
#include "endpoint/account/private.h"

#include "endpoint/account/contacts_follow.h"
#include "endpoint/account/identity.h"
#include "endpoint/account/name_label.h"
#include "endpoint/contact/app.h"
#include "endpoint/account/threads.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool has_devices(const struct br_storage *storage)
{
	char error[IDENTITY_ERROR_SIZE];
	struct identity own;
	const bool has =
		identity_read(&own, storage, error) == 0 && devices_are_several(&own.devices);

	identity_wipe(&own);
	return has;
}

// Applies a change to a draft, and writes the records that it has changed.
static int apply(struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	book->is_shared = change->context == NULL && has_devices(book->storage);
	const int made = change->make(book, change, why);
	int result = made < 0 ? made : 0;

	// The marks go first, so that a blocked contact's new card is never without its mark.
	if (result == 0 && book->marks.changed)
		result = contacts_write(book, CONTACTS_MARKS, reason_storage(why));
	if (result == 0 && made > 0)
		result = contacts_write(book, CONTACTS_CARDS, reason_storage(why));
	book->marks.changed = false;
	contacts_apply_marks(book);
	return result;
}

int contacts_apply(struct contacts_store *store, const struct contacts_change *change, bool make,
	struct reason *why)
{
	const bool has_contacts = store->newest != NULL && store->newest->count > 0;
	struct contacts *book;

	if (!make && !has_contacts && record_is_missing(store->storage, CONTACTS_RECORD))
		return reason_fail(why, -ENOENT, REASON(NO_CONTACTS));
	const int lock = record_lock(store->storage, CONTACTS_RECORD, reason_storage(why));
	if (lock < 0)
		return reason_refine_storage(why, lock);
	int result = contacts_draft(store, &book, reason_storage(why));
	if (result == 0)
		result = contacts_commit(store, book, apply(book, change, why));
	record_unlock(store->storage, lock);
	return reason_refine_storage(why, result);
}

static int unknown_name(const char *name, struct reason *why)
{
	return reason_fail(why, -ENOENT, REASON(UNKNOWN_CONTACT, name));
}

// ---- marks ----

int contacts_mark(
	struct contacts *book, const char *kind, const char *value, bool set, struct reason *why)
{
	const int result = marks_set(&book->marks, kind, value, set);
	char location[PATH_MAX];

	if (result == -ENOSPC)
		return reason_fail(why, result,
			REASON(BLOCKS_FULL,
				record_location(book->storage, MARKS_RECORD, location)));
	return result == 0 ? 0 : reason_fail(why, result, REASON(NO_MEMORY));
}

static int mark_key(
	struct contacts *book, const char *kind, const uint8_t *key, bool set, struct reason *why)
{
	char text[MARK_VALUE_SIZE];
	return contacts_mark(book, kind, marks_key(key, text), set, why);
}

// Notes that the user's other devices have to hear of this key.
static int touch(struct contacts *book, const uint8_t *key, struct reason *why)
{
	return book->is_shared ? mark_key(book, MARK_CHANGED, key, true, why) : 0;
}

static int mark_blocked(struct contacts *book, const char *form, bool blocked, struct reason *why)
{
	const bool is_shared_change =
		book->is_shared && (blocked || marks_has(&book->marks, MARK_BLOCKED, form));
	const int result =
		is_shared_change ? contacts_mark(book, MARK_CHANGED, form, true, why) : 0;

	return result != 0 ? result : contacts_mark(book, MARK_BLOCKED, form, blocked, why);
}

static int forget_history(
	struct contacts *book, const struct contacts_entry *entry, struct reason *why)
{
	(void)mark_key(book, MARK_HYBRID, entry->identity_key, false, why);
	(void)mark_key(book, MARK_FORMAT_2, entry->identity_key, false, why);
	(void)mark_key(book, MARK_CONFIRMED, entry->identity_key, false, why);
	contacts_forget_record(book, entry->identity_key);
	const int result = touch(book, entry->identity_key, why);
	return result != 0
		       ? result
		       : threads_forget(book->storage, entry->identity_key, reason_storage(why));
}

static int make_mark(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	const struct contacts_entry *entry = contacts_find_identity(book, change->identity_key);
	return entry == NULL ? 0 : mark_key(book, change->context, entry->identity_key, true, why);
}

static int note_mark(struct contacts_store *store, const char *kind, const uint8_t *identity_key,
	struct reason *why)
{
	const struct contacts_change change = {
		.identity_key = identity_key, .context = kind, .make = make_mark};
	const int result = contacts_apply(store, &change, false, why);

	return result == -ENOENT ? 0 : result;
}

int contacts_note_hybrid(struct contacts_store *store,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], struct reason *why)
{
	return note_mark(store, MARK_HYBRID, identity_key, why);
}

int contacts_note_format_2(struct contacts_store *store,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], struct reason *why)
{
	return note_mark(store, MARK_FORMAT_2, identity_key, why);
}

static int make_confirmed(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	char name[CONTACTS_NAME_MAX + 1];
	int result = 0;

	for (const char *at = change->name; result == 0 && *at != 0; at += strspn(at, " ")) {
		const size_t length = strcspn(at, " ");
		snprintf(name, sizeof(name), "%.*s", (int)length, at);
		at += length;
		const struct contacts_entry *entry = contacts_find_name(book, name);
		if (entry != NULL)
			result = mark_key(book, MARK_CONFIRMED, entry->identity_key, true, why);
	}
	return result;
}

int contacts_confirm(struct contacts_store *store, const char *names, struct reason *why)
{
	return contacts_apply(
		store, &(struct contacts_change){.name = names, .make = make_confirmed}, true, why);
}

static int make_token(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	return contacts_mark(book, MARK_TOKEN, change->name, true, why);
}

int contacts_note_token(struct contacts_store *store, const char *key_id, struct reason *why)
{
	return contacts_apply(
		store, &(struct contacts_change){.name = key_id, .make = make_token}, true, why);
}

static int make_lan(struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	return contacts_mark(book, MARK_LAN, "on", change->lan, why);
}

int contacts_set_lan(struct contacts_store *store, bool on, struct reason *why)
{
	return contacts_apply(
		store, &(struct contacts_change){.lan = on, .make = make_lan}, true, why);
}

// Blocks the whole key, or unblocks each form of it.
static int block_key(struct contacts *book, const uint8_t *key, bool blocked, struct reason *why)
{
	char forms[MARK_FORMS][MARK_VALUE_SIZE];

	marks_key_forms(key, forms);
	for (unsigned i = 1; i < MARK_FORMS && !blocked; i++)
		(void)mark_blocked(book, forms[i], false, why);
	return mark_blocked(book, forms[0], blocked, why);
}

static int block_form(struct contacts *book, const char *form, bool blocked, struct reason *why)
{
	char text[MARK_VALUE_SIZE];

	if (!blocked && !marks_has(&book->marks, MARK_BLOCKED, form))
		return reason_fail(why, -ENOENT, REASON(NOT_BLOCKED, form));
	for (size_t i = 0; i < book->count && blocked; i++) {
		const struct contacts_entry *card = &book->entries[i];
		if (strcmp(form, marks_key(card->identity_key, text)) == 0 ||
			strcmp(form, marks_key(card->peer.delivery_key, text)) == 0 ||
			strcmp(form, endpoint_contact_fingerprint(card->identity_key, text)) == 0)
			return reason_fail(
				why, -EEXIST, REASON(BLOCK_BY_NAME, book->entries[i].name));
	}
	return mark_blocked(book, form, blocked, why);
}

static int make_block(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	char form[MARK_VALUE_SIZE];
	struct endpoint_contact card;
	const char *name;

	int result = contacts_meant(book, change->name, &card, &name, why);
	if (result == -ENOENT && marks_form_parse(change->name, form))
		return block_form(book, form, change->blocked, why);
	if (result == -ENOENT)
		return reason_fail(why, result, REASON(UNKNOWN_STRANGER, change->name));
	if (result == 0)
		result = block_key(book, card.identity_key, change->blocked, why);
	// A contact's delivery key needs no mark, because it leads to the entry.
	if (result == 0 && (name == NULL || !change->blocked))
		result = block_key(book, card.peer.delivery_key, change->blocked, why);
	return result;
}

int contacts_block(struct contacts_store *store, const char *word, bool blocked, struct reason *why)
{
	const struct contacts_change change = {
		.name = word, .blocked = blocked, .make = make_block};
	return contacts_apply(store, &change, blocked, why);
}

// ---- add ----

static bool same_card(const struct contacts_entry *entry, const struct endpoint_contact *b)
{
	const struct endpoint_contact a = contacts_entry_card(entry);
	char text_a[ENDPOINT_CONTACT_TEXT_SIZE], text_b[ENDPOINT_CONTACT_TEXT_SIZE];

	return endpoint_contact_format(&a, text_a) == 0 &&
	       endpoint_contact_format(b, text_b) == 0 && strcmp(text_a, text_b) == 0;
}

static int make_add(struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	const struct endpoint_contact *contact = change->contact;
	const struct contacts_entry *named = contacts_find_name(book, change->name), *entry;

	entry = contacts_find_account(book, contact->identity_key);
	if (entry != NULL && contacts_is_retired(book, contact->identity_key))
		return entry == named
			       ? 0
			       : reason_fail(why, -EEXIST, REASON(CONTACT_EXISTS, entry->name));
	enum contacts_standing standing =
		contacts_check(book, contact->identity_key, &contact->peer, &entry);
	if (named != NULL && named == entry && standing != CONTACTS_CHANGED) {
		if (same_card(named, contact) || contacts_is_former(book, contact))
			return 0;
		return contacts_moved(named, why);
	}
	if (named != NULL || standing == CONTACTS_CHANGED) {
		contacts_explain(named != NULL ? named : entry, contact->identity_key, why);
		return -EEXIST;
	}
	if (entry != NULL)
		return reason_fail(why, -EEXIST, REASON(CONTACT_EXISTS, entry->name));
	int result = contacts_append(book, change->name, contact, reason_storage(why));
	if (result == -ENOSPC)
		why->code = REASON_CONTACTS_FULL;
	if (result == 0)
		result = mark_key(book, MARK_NAMED, contact->identity_key,
			name_label_has_host(change->name), why);
	if (result == 0)
		result = touch(book, contact->identity_key, why);
	if (result == 0)
		result = contacts_meet(book, contact->identity_key, why);
	return result == 0 ? 1 : result;
}

// Names come from a person, cards from wherever.
static int check_new(const struct br_storage *storage, const char *name,
	const struct endpoint_contact *contact, struct reason *why)
{
	char text[ENDPOINT_CONTACT_TEXT_SIZE];

	if (identity_has_other_app(storage, contact))
		return reason_fail(why, -EINVAL, REASON(CARD_OF_OTHER_APP));
	if (!contacts_name_valid(name))
		return reason_fail(why, -EINVAL,
			REASON(BAD_CONTACT_NAME, name, REASON_NUMBER(CONTACTS_NAME_MAX),
				ENDPOINT_CONTACT_SCHEME));
	if (endpoint_contact_format(contact, text) != 0)
		return reason_fail(why, -EINVAL, REASON(CARD_TOO_LONG));
	return 0;
}

int contacts_add(struct contacts_store *store, const char *name,
	const struct endpoint_contact *contact, struct reason *why)
{
	const struct contacts_change change = {.name = name, .contact = contact, .make = make_add};

	int result = check_new(store->storage, name, contact, why);
	return result == 0 ? contacts_apply(store, &change, true, why) : result;
}

// ---- accept, remove ----

int contacts_put_card(struct contacts *book, const struct contacts_entry *entry,
	const struct endpoint_contact *contact, struct reason *why)
{
	const struct contacts_entry *found[] = {
		contacts_find_identity(book, contact->identity_key),
		contacts_find_delivery(book, contact->peer.delivery_key),
	};

	for (unsigned i = 0; i < 2; i++)
		if (found[i] != NULL && found[i] != entry)
			return reason_fail(why, -EEXIST,
				REASON(CONTACT_CONFLICT, found[i]->name,
					i == 0 ? "identity" : "delivery key", entry->name));
	if (same_card(entry, contact))
		return 0;
	const int result = contacts_replace(
		book, (size_t)(entry - book->entries), contact, reason_storage(why));
	return result == 0 ? 1 : result;
}

static int make_accept(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	const struct contacts_entry *entry = contacts_find_name(book, change->name);

	if (entry == NULL)
		return unknown_name(change->name, why);
	if (contacts_find_identity(book, change->contact->identity_key) != entry)
		contacts_forget_keys(book, entry->identity_key, false);
	else if (contacts_is_follower(book, entry->identity_key)) // its mark is outdated
		marks_clear(&book->marks, MARK_KNOWS,
			contacts_stem(entry->identity_key, (char[MARK_VALUE_SIZE]){0}));
	int result = forget_history(book, entry, why);
	if (result == 0 && entry->blocked)
		result = block_key(book, change->contact->identity_key, true, why);
	if (result == 0)
		result = mark_key(
			book, MARK_RELAY, change->contact->identity_key, entry->relayed, why);
	if (result == 0)
		result = mark_key(book, MARK_NAMED, change->contact->identity_key,
			name_label_has_host(entry->name), why);
	if (result == 0)
		result = touch(book, change->contact->identity_key, why);
	if (result == 0)
		result = contacts_meet(book, change->contact->identity_key, why);
	return result != 0 ? result : contacts_put_card(book, entry, change->contact, why);
}

int contacts_accept(struct contacts_store *store, const char *name,
	const struct endpoint_contact *contact, struct reason *why)
{
	const struct contacts_change change = {
		.name = name, .contact = contact, .make = make_accept};

	int result = check_new(store->storage, name, contact, why);
	return result == 0 ? contacts_apply(store, &change, false, why) : result;
}

int contacts_drop(struct contacts *book, const struct contacts_entry *entry, struct reason *why)
{
	contacts_forget_keys(book, entry->identity_key, false);
	int result = forget_history(book, entry, why);
	if (result == 0 && entry->blocked)
		result = block_key(book, entry->peer.delivery_key, true, why);
	if (result != 0)
		return result;
	(void)mark_key(book, MARK_RELAY, entry->identity_key, false, why);
	(void)mark_key(book, MARK_NAMED, entry->identity_key, false, why);
	size_t at = (size_t)(entry - book->entries);
	free(entry->card);
	memmove(&book->entries[at], &book->entries[at + 1],
		(book->count - at - 1) * sizeof(*book->entries));
	book->count--;
	contacts_index_rebuild(book);
	return 1;
}

static int make_remove(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	const struct contacts_entry *entry = contacts_find_name(book, change->name);

	return entry != NULL ? contacts_drop(book, entry, why) : unknown_name(change->name, why);
}

int contacts_remove(struct contacts_store *store, const char *name, struct reason *why)
{
	const struct contacts_change change = {.name = name, .make = make_remove};
	return contacts_apply(store, &change, false, why);
}

static int make_hide(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	const struct contacts_entry *entry = contacts_find_name(book, change->name);

	if (entry == NULL)
		return unknown_name(change->name, why);
	const int result = touch(book, entry->identity_key, why);
	if (result != 0 || (entry->hidden == change->hidden && entry->covered == change->covered))
		return result;
	book->entries[entry - book->entries].hidden = change->hidden;
	book->entries[entry - book->entries].covered = change->covered;
	return 1;
}

int contacts_hide(struct contacts_store *store, const char *name, bool hidden, bool covered,
	struct reason *why)
{
	const struct contacts_change change = {
		.name = name, .hidden = hidden, .covered = covered, .make = make_hide};
	return contacts_apply(store, &change, false, why);
}

static int make_privacy(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	const struct contacts_entry *entry = contacts_find_name(book, change->name);
	const bool hidden = change->privacy == PRIVACY_HIDDEN;

	if (entry == NULL)
		return unknown_name(change->name, why);
	const struct contacts_change hide = {
		.name = change->name, .hidden = hidden, .covered = hidden && entry->covered};
	// Hiding keeps the mark, so a crash between the two records never widens the setting.
	const int result = hidden ? 0
				  : mark_key(book, MARK_RELAY, entry->identity_key,
					    change->privacy == PRIVACY_RELAY, why);
	return result != 0 ? result : make_hide(book, &hide, why);
}

int contacts_set_privacy(
	struct contacts_store *store, const char *name, enum privacy privacy, struct reason *why)
{
	const struct contacts_change change = {
		.name = name, .privacy = privacy, .make = make_privacy};
	return contacts_apply(store, &change, false, why);
}
