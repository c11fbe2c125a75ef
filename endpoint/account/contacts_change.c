// SPDX-License-Identifier: BSD-3-Clause
// Changes of the contacts book, each under its lock; see contacts.h.
#include "endpoint/account/private.h"

#include "endpoint/account/identity.h"
#include "endpoint/account/name_label.h"
#include "endpoint/contact/app.h"
#include "endpoint/account/threads.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct change {
	const char *name;
	const struct endpoint_contact *contact;
	const uint8_t *identity_key;
	bool hidden, covered, blocked;
	enum privacy privacy;
	bool lan;
	// Returns 1 if it has changed an entry, else 0 or a negative errno.
	int (*make)(struct contacts *book, const struct change *change, char *error);
};

static int save(const struct contacts *book, bool marks, char error[CONTACTS_ERROR_SIZE])
{
	size_t size;
	char *text = marks ? marks_format(&book->marks, &size) : contacts_format(book, &size);

	if (text == NULL)
		return contacts_fail(error, -ENOMEM, "there is no memory");
	const int result = record_write(
		book->storage, marks ? MARKS_RECORD : CONTACTS_RECORD, text, size, error);
	free(text);
	return result;
}

static int change_book(const struct br_storage *storage, const struct change *change, bool make,
	char error[CONTACTS_ERROR_SIZE])
{
	struct contacts book;

	if (!make && record_is_missing(storage, CONTACTS_RECORD))
		return contacts_fail(error, -ENOENT, "there are no contacts yet");
	const int lock = record_lock(storage, CONTACTS_RECORD, error);
	if (lock < 0)
		return lock;
	int result = contacts_load(&book, storage, error);
	if (result == 0) {
		const int made = change->make(&book, change, error);
		result = made < 0 ? made : 0;
		// The marks go first, so that a blocked contact's new card is never without its
		// mark.
		if (result == 0 && book.marks.changed)
			result = save(&book, true, error);
		if (result == 0 && made > 0)
			result = save(&book, false, error);
		contacts_free(&book);
	}
	record_unlock(storage, lock);
	return result;
}

static int unknown_name(const char *name, char error[CONTACTS_ERROR_SIZE])
{
	return contacts_fail(error, -ENOENT,
		"there is no contact \"%s\": list your contacts with relaycall contacts", name);
}

// ---- marks ----

static int mark(struct contacts *book, const char *kind, const char *value, bool set, char *error)
{
	const int result = marks_set(&book->marks, kind, value, set);
	char location[PATH_MAX];

	if (result == -ENOSPC)
		return contacts_fail(error, result, "%s is full: unblock some keys",
			record_location(book->storage, MARKS_RECORD, location));
	return result == 0 ? 0 : contacts_fail(error, result, "there is no memory");
}

static int mark_hybrid(
	struct contacts *book, const struct contacts_entry *entry, bool set, char *error)
{
	char key[MARK_VALUE_SIZE];
	return mark(book, MARK_HYBRID, marks_key(entry->contact.identity_key, key), set, error);
}

static int mark_relay(
	struct contacts *book, const struct endpoint_contact *card, bool set, char *error)
{
	char key[MARK_VALUE_SIZE];
	return mark(book, MARK_RELAY, marks_key(card->identity_key, key), set, error);
}

static int mark_named(
	struct contacts *book, const struct endpoint_contact *card, bool set, char *error)
{
	char key[MARK_VALUE_SIZE];
	return mark(book, MARK_NAMED, marks_key(card->identity_key, key), set, error);
}

static int forget_hybrid(struct contacts *book, const struct contacts_entry *entry, char *error)
{
	(void)mark_hybrid(book, entry, false, error);
	return threads_forget(book->storage, entry->contact.identity_key, error);
}

static int make_hybrid(struct contacts *book, const struct change *change, char *error)
{
	const struct contacts_entry *entry = contacts_find_identity(book, change->identity_key);
	return entry == NULL ? 0 : mark_hybrid(book, entry, true, error);
}

int contacts_note_hybrid(const struct br_storage *storage,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], char error[CONTACTS_ERROR_SIZE])
{
	const struct change change = {.identity_key = identity_key, .make = make_hybrid};
	const int result = change_book(storage, &change, false, error);

	return result == -ENOENT ? 0 : result;
}

static int make_token(struct contacts *book, const struct change *change, char *error)
{
	return mark(book, MARK_TOKEN, change->name, true, error);
}

int contacts_note_token(
	const struct br_storage *storage, const char *key_id, char error[CONTACTS_ERROR_SIZE])
{
	return change_book(
		storage, &(struct change){.name = key_id, .make = make_token}, true, error);
}

static int make_lan(struct contacts *book, const struct change *change, char *error)
{
	return mark(book, MARK_LAN, "on", change->lan, error);
}

int contacts_set_lan(const struct br_storage *storage, bool on, char error[CONTACTS_ERROR_SIZE])
{
	return change_book(storage, &(struct change){.lan = on, .make = make_lan}, true, error);
}

// Blocks the whole key, or unblocks each form of it.
static int block_key(struct contacts *book, const uint8_t *key, bool blocked, char *error)
{
	char forms[MARK_FORMS][MARK_VALUE_SIZE];

	marks_key_forms(key, forms);
	for (unsigned i = 1; i < MARK_FORMS && !blocked; i++)
		(void)mark(book, MARK_BLOCKED, forms[i], false, error);
	return mark(book, MARK_BLOCKED, forms[0], blocked, error);
}

static int block_form(struct contacts *book, const char *form, bool blocked, char *error)
{
	char text[MARK_VALUE_SIZE];

	if (!blocked && !marks_has(&book->marks, MARK_BLOCKED, form))
		return contacts_fail(
			error, -ENOENT, "%s is not blocked: see relaycall contacts blocked", form);
	for (size_t i = 0; i < book->count && blocked; i++) {
		const struct endpoint_contact *card = &book->entries[i].contact;
		if (strcmp(form, marks_key(card->identity_key, text)) == 0 ||
			strcmp(form, marks_key(card->peer.delivery_key, text)) == 0 ||
			strcmp(form, endpoint_contact_fingerprint(card->identity_key, text)) == 0)
			return contacts_fail(error, -EEXIST,
				"this identity is your contact %s: give that name to block it",
				book->entries[i].name);
	}
	return mark(book, MARK_BLOCKED, form, blocked, error);
}

static int make_block(struct contacts *book, const struct change *change, char *error)
{
	char form[MARK_VALUE_SIZE];
	struct endpoint_contact card;
	const char *name;

	int result = contacts_meant(book, change->name, &card, &name, error);
	if (result == -ENOENT && marks_form_parse(change->name, form))
		return block_form(book, form, change->blocked, error);
	if (result == -ENOENT)
		return contacts_fail(error, result,
			"there is no contact \"%s\": for a stranger, give the card, the "
			"fingerprint, or the text \"unknown ...\" that relaycall showed",
			change->name);
	if (result == 0)
		result = block_key(book, card.identity_key, change->blocked, error);
	// A contact's delivery key needs no mark, because it leads to the entry.
	if (result == 0 && (name == NULL || !change->blocked))
		result = block_key(book, card.peer.delivery_key, change->blocked, error);
	return result;
}

int contacts_block(const struct br_storage *storage, const char *word, bool blocked,
	char error[CONTACTS_ERROR_SIZE])
{
	const struct change change = {.name = word, .blocked = blocked, .make = make_block};
	return change_book(storage, &change, blocked, error);
}

// ---- add ----

static bool same_card(const struct endpoint_contact *a, const struct endpoint_contact *b)
{
	char text_a[ENDPOINT_CONTACT_TEXT_SIZE], text_b[ENDPOINT_CONTACT_TEXT_SIZE];

	return endpoint_contact_format(a, text_a) == 0 && endpoint_contact_format(b, text_b) == 0 &&
	       strcmp(text_a, text_b) == 0;
}

static int make_add(struct contacts *book, const struct change *change, char *error)
{
	const struct endpoint_contact *contact = change->contact;
	const struct contacts_entry *named = contacts_find_name(book, change->name), *entry;

	enum contacts_standing standing =
		contacts_check(book, contact->identity_key, &contact->peer, &entry);
	if (named != NULL && named == entry && standing != CONTACTS_CHANGED) {
		if (same_card(&named->contact, contact))
			return 0;
		return contacts_moved(named, error);
	}
	if (named != NULL || standing == CONTACTS_CHANGED) {
		contacts_explain(named != NULL ? named : entry, contact->identity_key, error);
		return -EEXIST;
	}
	if (entry != NULL)
		return contacts_fail(error, -EEXIST,
			"this is %s: the contact card's identity is already stored under that name",
			entry->name);
	int result = contacts_append(book, change->name, contact, error);
	if (result == 0)
		result = mark_named(book, contact, name_label_has_host(change->name), error);
	return result == 0 ? 1 : result;
}

// Names come from a person, cards from wherever.
static int check_new(const struct br_storage *storage, const char *name,
	const struct endpoint_contact *contact, char *error)
{
	char text[ENDPOINT_CONTACT_TEXT_SIZE];

	if (identity_has_other_app(storage, contact))
		return contacts_fail(error, -EINVAL, APP_OTHER);
	if (!contacts_name_valid(name))
		return contacts_fail(error, -EINVAL,
			"\"%s\" cannot be a name: use up to %d bytes without spaces or \"=\", and "
			"do not begin with \"-\", \"#\", \".\" or \"%s\"",
			name, CONTACTS_NAME_MAX, ENDPOINT_CONTACT_SCHEME);
	if (endpoint_contact_format(contact, text) != 0)
		return contacts_fail(error, -EINVAL, "the card cannot be written");
	return 0;
}

int contacts_add(const struct br_storage *storage, const char *name,
	const struct endpoint_contact *contact, char error[CONTACTS_ERROR_SIZE])
{
	const struct change change = {.name = name, .contact = contact, .make = make_add};

	int result = check_new(storage, name, contact, error);
	return result == 0 ? change_book(storage, &change, true, error) : result;
}

// ---- accept, update, remove ----

// entry becomes what the card says, unless that is somebody else of the book.
static int put_card(struct contacts *book, const struct contacts_entry *entry,
	const struct endpoint_contact *contact, char *error)
{
	const struct contacts_entry *found[] = {
		contacts_find_identity(book, contact->identity_key),
		contacts_find_delivery(book, contact->peer.delivery_key),
	};

	for (unsigned i = 0; i < 2; i++)
		if (found[i] != NULL && found[i] != entry)
			return contacts_fail(error, -EEXIST,
				"this is %s: that contact's card has the same %s; if %s and %s are "
				"one person, first run: relaycall contacts remove %s",
				found[i]->name, i == 0 ? "identity" : "delivery key",
				found[i]->name, entry->name, found[i]->name);
	if (same_card(&entry->contact, contact))
		return 0;
	book->entries[entry - book->entries].contact = *contact;
	return 1;
}

static int make_accept(struct contacts *book, const struct change *change, char *error)
{
	const struct contacts_entry *entry = contacts_find_name(book, change->name);

	if (entry == NULL)
		return unknown_name(change->name, error);
	int result = forget_hybrid(book, entry, error);
	if (result == 0 && entry->blocked)
		result = block_key(book, change->contact->identity_key, true, error);
	if (result == 0)
		result = mark_relay(book, change->contact, entry->relayed, error);
	if (result == 0)
		result = mark_named(book, change->contact, name_label_has_host(entry->name), error);
	return result != 0 ? result : put_card(book, entry, change->contact, error);
}

int contacts_accept(const struct br_storage *storage, const char *name,
	const struct endpoint_contact *contact, char error[CONTACTS_ERROR_SIZE])
{
	const struct change change = {.name = name, .contact = contact, .make = make_accept};

	int result = check_new(storage, name, contact, error);
	return result == 0 ? change_book(storage, &change, false, error) : result;
}

static int make_update(struct contacts *book, const struct change *change, char *error)
{
	const struct contacts_entry *entry =
		contacts_find_identity(book, change->contact->identity_key);
	return entry == NULL ? contacts_fail(error, -ENOENT, "no contact has this identity")
			     : put_card(book, entry, change->contact, error);
}

int contacts_update(const struct br_storage *storage, const struct endpoint_contact *contact,
	char error[CONTACTS_ERROR_SIZE])
{
	const struct change change = {.contact = contact, .make = make_update};

	int result = check_new(storage, "name", contact, error);
	return result == 0 ? change_book(storage, &change, false, error) : result;
}

static int make_remove(struct contacts *book, const struct change *change, char *error)
{
	const struct contacts_entry *entry = contacts_find_name(book, change->name);

	if (entry == NULL)
		return unknown_name(change->name, error);
	int result = forget_hybrid(book, entry, error);
	if (result == 0 && entry->blocked)
		result = block_key(book, entry->contact.peer.delivery_key, true, error);
	if (result != 0)
		return result;
	(void)mark_relay(book, &entry->contact, false, error);
	(void)mark_named(book, &entry->contact, false, error);
	size_t at = (size_t)(entry - book->entries);
	memmove(&book->entries[at], &book->entries[at + 1],
		(book->count - at - 1) * sizeof(*book->entries));
	book->count--;
	return 1;
}

int contacts_remove(
	const struct br_storage *storage, const char *name, char error[CONTACTS_ERROR_SIZE])
{
	const struct change change = {.name = name, .make = make_remove};
	return change_book(storage, &change, false, error);
}

static int make_hide(struct contacts *book, const struct change *change, char *error)
{
	const struct contacts_entry *entry = contacts_find_name(book, change->name);

	if (entry == NULL)
		return unknown_name(change->name, error);
	if (entry->hidden == change->hidden && entry->covered == change->covered)
		return 0;
	book->entries[entry - book->entries].hidden = change->hidden;
	book->entries[entry - book->entries].covered = change->covered;
	return 1;
}

int contacts_hide(const struct br_storage *storage, const char *name, bool hidden, bool covered,
	char error[CONTACTS_ERROR_SIZE])
{
	const struct change change = {
		.name = name, .hidden = hidden, .covered = covered, .make = make_hide};
	return change_book(storage, &change, false, error);
}

static int make_privacy(struct contacts *book, const struct change *change, char *error)
{
	const struct contacts_entry *entry = contacts_find_name(book, change->name);
	const bool hidden = change->privacy == PRIVACY_HIDDEN;

	if (entry == NULL)
		return unknown_name(change->name, error);
	const struct change hide = {
		.name = change->name, .hidden = hidden, .covered = hidden && entry->covered};
	// Hiding keeps the mark, so a crash between the two records never widens the setting.
	const int result =
		hidden ? 0
		       : mark_relay(book, &entry->contact, change->privacy == PRIVACY_RELAY, error);
	return result != 0 ? result : make_hide(book, &hide, error);
}

int contacts_set_privacy(const struct br_storage *storage, const char *name, enum privacy privacy,
	char error[CONTACTS_ERROR_SIZE])
{
	const struct change change = {.name = name, .privacy = privacy, .make = make_privacy};
	return change_book(storage, &change, false, error);
}
