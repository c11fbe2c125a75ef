// SPDX-License-Identifier: BSD-3-Clause
// The contacts book in memory: read, looked up, written as text; see contacts.h.
#include "endpoint/account/contacts.h"

#include "endpoint/account/private.h"
#include "endpoint/account/lines.h"
#include "endpoint/account/name_label.h"
#include "endpoint/contact/stored_card.h"
#include "endpoint/transfer.h"
#include "lib/crypto/blake3.h"
#include "lib/wire/base64.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { RECORD_MAX = 256 << 20, LINE_MIN = 160 };

static const char *const records[] = {[CONTACTS_CARDS] = CONTACTS_RECORD,
	[CONTACTS_MARKS] = MARKS_RECORD,
	[CONTACTS_NAMES] = NAMES_RECORD};

static const char opening[] =
	"# The contacts of relaycall(1): name = card. To change it: relaycall contacts\n";

int contacts_fail(char error[CONTACTS_ERROR_SIZE], int result, const char *format, ...)
{
	va_list list;
	va_start(list, format);
	vsnprintf(error, CONTACTS_ERROR_SIZE, format, list);
	va_end(list);
	return result;
}

static bool begins_like_card(const char *word)
{
	word += strspn(word, " \t\r\n<");
	return strncasecmp(word, ENDPOINT_CONTACT_SCHEME, sizeof(ENDPOINT_CONTACT_SCHEME) - 1) == 0;
}

bool contacts_name_valid(const char *name)
{
	char shown[CONTACTS_NAME_MAX + 1];
	size_t length = strnlen(name, CONTACTS_NAME_MAX + 1);

	if (length == 0 || length > CONTACTS_NAME_MAX || strpbrk(name, " =") != NULL ||
		strchr("-#.", name[0]) != NULL || begins_like_card(name))
		return false;
	memcpy(shown, name, length + 1);
	endpoint_printable(shown, false);
	return strcmp(shown, name) == 0;
}

// ---- looking up ----

struct endpoint_contact contacts_entry_card(const struct contacts_entry *entry)
{
	struct endpoint_contact card;

	(void)contact_parse_stored(entry->card, &card); // it has been parsed or formatted before
	return card;
}

enum contacts_standing contacts_check(const struct contacts *contacts,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], const struct endpoint_peer *peer,
	const struct contacts_entry **entry)
{
	const struct contacts_entry *there = contacts_find_delivery(contacts, peer->delivery_key);

	*entry = contacts_find_identity(contacts, identity_key);
	if (there != NULL && there != *entry) {
		*entry = there;
		return CONTACTS_CHANGED;
	}
	if (*entry == NULL)
		return CONTACTS_UNKNOWN;
	return there != NULL && memcmp(there->peer.namespace_id, peer->namespace_id,
					ENDPOINT_KEY_SIZE) == 0
		       ? CONTACTS_KNOWN
		       : CONTACTS_MOVED;
}

// ---- reading ----

// Sets the card of an entry. text: that of the card, or NULL. Returns false without memory.
static bool set_card(
	struct contacts_entry *entry, const struct endpoint_contact *contact, const char *text)
{
	char formatted[ENDPOINT_CONTACT_TEXT_SIZE];

	formatted[0] = 0;
	if (text == NULL)
		(void)endpoint_contact_format(contact, formatted);
	char *card = strdup(text != NULL ? text : formatted);
	if (card == NULL)
		return false;
	free(entry->card);
	entry->card = card;
	entry->peer = contact->peer;
	memcpy(entry->identity_key, contact->identity_key, ENDPOINT_KEY_SIZE);
	return true;
}

static int append(struct contacts *contacts, const char *name,
	const struct endpoint_contact *contact, const char *text, char error[CONTACTS_ERROR_SIZE])
{
	struct contacts_entry entry = {0};

	if (contacts->count == CONTACTS_MAX)
		return contacts_fail(error, -ENOSPC,
			"%s is full: an identity can have %d contacts; remove some, or use a "
			"second identity",
			contacts->path, CONTACTS_MAX);
	if (!contacts_reserve(contacts, contacts->count + 1) || !set_card(&entry, contact, text))
		return contacts_fail(error, -ENOMEM, "there is no memory");
	memcpy(entry.name, name, strnlen(name, CONTACTS_NAME_MAX));
	contacts->entries[contacts->count++] = entry;
	contacts_index_add(contacts, contacts->count - 1);
	return 0;
}

int contacts_append(struct contacts *contacts, const char *name,
	const struct endpoint_contact *contact, char error[CONTACTS_ERROR_SIZE])
{
	return append(contacts, name, contact, NULL, error);
}

int contacts_replace(struct contacts *contacts, size_t at, const struct endpoint_contact *contact,
	char error[CONTACTS_ERROR_SIZE])
{
	if (!set_card(&contacts->entries[at], contact, NULL))
		return contacts_fail(error, -ENOMEM, "there is no memory");
	contacts_index_add(contacts, at);
	return 0;
}

// Cuts the word behind a card off, if it is this one.
static bool take_word(char *card, const char *word)
{
	const size_t size = strlen(card), behind = strlen(word);
	const bool there = size > behind && strcmp(card + size - behind, word) == 0;

	if (there)
		card[size - behind] = '\0';
	return there;
}

int contacts_parse(
	struct contacts *contacts, char *text, size_t size, char error[CONTACTS_ERROR_SIZE])
{
	struct lines lines = lines_make(text, size);
	struct endpoint_contact contact;
	char *name, *card;
	int more;

	// Saves rebuilding the index while it grows. A failure shows when an entry is added.
	(void)contacts_reserve(
		contacts, size / LINE_MIN < CONTACTS_MAX ? size / LINE_MIN : CONTACTS_MAX);
	while ((more = lines_next(&lines, &name, &card)) > 0) {
		const char *blank = strchr(card, ' ');
		const bool covered = blank != NULL && take_word(card, " covered");
		const bool hidden = blank != NULL && take_word(card, " hidden");
		int result = contacts_name_valid(name) && hidden >= covered
				     ? contact_parse_stored(card, &contact)
				     : -EINVAL;
		if (result == -EPROTONOSUPPORT)
			return contacts_fail(error, -EINVAL,
				"%s, line %u: the card has another version, which this program "
				"cannot read",
				contacts->path, lines.number);
		if (result != 0)
			break;
		// Behind a blank, the end of a card could be taken for a setting later.
		result = append(contacts, name, &contact,
			blank == NULL || *blank == 0 ? card : NULL, error);
		if (result != 0)
			return result;
		if (contacts->index.repeats > 0)
			return contacts_fail(error, -EINVAL,
				"%s, line %u: an earlier line has the same name, or a card with "
				"the same key",
				contacts->path, lines.number);
		contacts->entries[contacts->count - 1].hidden = hidden;
		contacts->entries[contacts->count - 1].covered = covered;
	}
	if (more == -EILSEQ)
		return contacts_fail(
			error, -EINVAL, "%s is not plain text: save it as UTF-8", contacts->path);
	return more == 0 ? 0
			 : contacts_fail(error, -EINVAL,
				   "%s, line %u: not understood (NAME = CARD is expected)",
				   contacts->path, lines.number);
}

void contacts_apply_marks(struct contacts *contacts)
{
	struct contacts_entry *entries = contacts->entries;
	uint8_t key[ENDPOINT_KEY_SIZE];
	size_t size;

	for (size_t i = 0; i < contacts->count; i++)
		entries[i].blocked = entries[i].hybrid = entries[i].format_2 = entries[i].relayed =
			false;
	for (size_t i = 0; i < contacts->marks.count; i++) {
		const struct mark *mark = &contacts->marks.all[i];
		if (!base64_decode_public(
			    mark->value, strlen(mark->value), key, sizeof(key), &size) ||
			size != sizeof(key))
			continue;
		const struct contacts_entry *found = contacts_find_identity(contacts, key);
		if (found == NULL)
			continue;
		struct contacts_entry *entry = &entries[found - entries];
		entry->blocked |= strcmp(mark->kind, MARK_BLOCKED) == 0;
		entry->hybrid |= strcmp(mark->kind, MARK_HYBRID) == 0;
		entry->format_2 |= strcmp(mark->kind, MARK_FORMAT_2) == 0;
		entry->relayed |= strcmp(mark->kind, MARK_RELAY) == 0;
	}
	contacts->strictest = contacts->widest = PRIVACY_DIRECT;
	for (size_t i = 0; i < contacts->count; i++) {
		const enum privacy privacy = privacy_of(&entries[i]);
		if (privacy > contacts->strictest)
			contacts->strictest = privacy;
		if (i == 0 || privacy < contacts->widest)
			contacts->widest = privacy;
	}
}

static int parse_marks(
	struct contacts *contacts, char *text, size_t size, char error[CONTACTS_ERROR_SIZE])
{
	char location[PATH_MAX];
	unsigned line;

	marks_free(&contacts->marks);
	const int result = marks_parse(&contacts->marks, text, size, &line);
	if (result != 0)
		return contacts_fail(error, result, "%s, line %u: %s",
			record_location(contacts->storage, MARKS_RECORD, location), line,
			result == -EILSEQ   ? "not plain text: save the file as UTF-8"
			: result == -EINVAL ? "not understood (KIND = KEY is expected)"
					    : "the file has too many entries: remove some lines");
	contacts_apply_marks(contacts);
	name_label_correct(contacts);
	return 0;
}

// Reads and hashes a record. A missing one is empty, and *text is NULL.
static int read_text(const struct br_storage *storage, enum contacts_record record, char **text,
	size_t *size, uint8_t *digest, char *error)
{
	const int result = record_read(storage, records[record], RECORD_MAX, text, size, error);

	blake3_hash(*text != NULL ? *text : "", *size, digest);
	return result == -ENOENT ? 0 : result;
}

int contacts_read(
	struct contacts *contacts, enum contacts_record record, char error[CONTACTS_ERROR_SIZE])
{
	char *text, empty[4] = "";
	size_t size;

	int result = read_text(
		contacts->storage, record, &text, &size, contacts->digests[record], error);
	if (result == 0 && record != CONTACTS_NAMES)
		result = (record == CONTACTS_MARKS ? parse_marks : contacts_parse)(
			contacts, text != NULL ? text : empty, size, error);
	record_free(text, size);
	return result;
}

bool contacts_match_storage(const struct contacts *contacts, enum contacts_record record)
{
	uint8_t digest[BLAKE3_HASH_LENGTH];
	char error[RECORD_ERROR_SIZE], *text;
	size_t size;

	const int result = read_text(contacts->storage, record, &text, &size, digest, error);
	record_free(text, size);
	return result == 0 && memcmp(digest, contacts->digests[record], sizeof(digest)) == 0;
}

int contacts_load(struct contacts *contacts, const struct br_storage *storage,
	char error[CONTACTS_ERROR_SIZE])
{
	*contacts = (struct contacts){.storage = storage};
	record_location(storage, CONTACTS_RECORD, contacts->path);
	int result = contacts_read(contacts, CONTACTS_CARDS, error);
	if (result == 0)
		result = contacts_read(contacts, CONTACTS_MARKS, error);
	if (result != 0)
		contacts_free(contacts);
	return result;
}

void contacts_free(struct contacts *contacts)
{
	marks_free(&contacts->marks);
	while (contacts->count > 0)
		free(contacts->entries[--contacts->count].card);
	free(contacts->entries);
	free(contacts->index.slots);
	contacts->entries = NULL;
	contacts->index = (struct contacts_index){0};
}

// ---- writing ----

char *contacts_format(const struct contacts *contacts, size_t *size)
{
	const struct contacts_entry *entries = contacts->entries;
	size_t room = sizeof(opening);

	for (size_t i = 0; i < contacts->count; i++)
		room += strlen(entries[i].name) + strlen(entries[i].card) +
			strlen(" =  hidden covered\n");
	char *text = malloc(room);
	if (text == NULL)
		return NULL;
	*size = (size_t)snprintf(text, room, "%s", opening);
	for (size_t i = 0; i < contacts->count; i++)
		*size += (size_t)snprintf(text + *size, room - *size, "%s = %s%s%s\n",
			entries[i].name, entries[i].card, entries[i].hidden ? " hidden" : "",
			entries[i].covered ? " covered" : "");
	return text;
}

int contacts_write(
	struct contacts *contacts, enum contacts_record record, char error[CONTACTS_ERROR_SIZE])
{
	size_t size;
	char *text = record == CONTACTS_MARKS ? marks_format(&contacts->marks, &size)
					      : contacts_format(contacts, &size);

	if (text == NULL)
		return contacts_fail(error, -ENOMEM, "there is no memory");
	blake3_hash(text, size, contacts->digests[record]);
	const int result =
		size <= RECORD_MAX
			? record_write(contacts->storage, records[record], text, size, error)
			: contacts_fail(error, -ENOSPC,
				  "%s is full: it can have 256 MiB; remove some contacts",
				  contacts->path);
	free(text);
	return result;
}
