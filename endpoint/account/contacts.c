// SPDX-License-Identifier: BSD-3-Clause
// The contacts book in memory: read, looked up, written as text; see contacts.h.
#include "endpoint/account/contacts.h"

#include "endpoint/account/private.h"
#include "endpoint/account/lines.h"
#include "endpoint/account/name_label.h"
#include "endpoint/transfer.h"
#include "lib/crypto/blake3.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { ENTRY_TEXT_MAX = CONTACTS_NAME_MAX + ENDPOINT_CONTACT_TEXT_SIZE + 4 + 7 + 8 };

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

const struct contacts_entry *contacts_find_name(const struct contacts *contacts, const char *name)
{
	for (size_t i = 0; i < contacts->count; i++)
		if (strcasecmp(contacts->entries[i].name, name) == 0)
			return &contacts->entries[i];
	return NULL;
}

const struct contacts_entry *contacts_find_identity(
	const struct contacts *contacts, const uint8_t identity_key[ENDPOINT_KEY_SIZE])
{
	for (size_t i = 0; i < contacts->count; i++)
		if (memcmp(contacts->entries[i].contact.identity_key, identity_key,
			    ENDPOINT_KEY_SIZE) == 0)
			return &contacts->entries[i];
	return NULL;
}

const struct contacts_entry *contacts_find_delivery(
	const struct contacts *contacts, const uint8_t delivery_key[ENDPOINT_KEY_SIZE])
{
	for (size_t i = 0; i < contacts->count; i++)
		if (memcmp(contacts->entries[i].contact.peer.delivery_key, delivery_key,
			    ENDPOINT_KEY_SIZE) == 0)
			return &contacts->entries[i];
	return NULL;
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
	return there != NULL && memcmp(there->contact.peer.namespace_id, peer->namespace_id,
					ENDPOINT_KEY_SIZE) == 0
		       ? CONTACTS_KNOWN
		       : CONTACTS_MOVED;
}

// ---- reading ----

int contacts_append(struct contacts *contacts, const char *name,
	const struct endpoint_contact *contact, char error[CONTACTS_ERROR_SIZE])
{
	size_t count = contacts->count;

	if (count == CONTACTS_MAX)
		return contacts_fail(error, -ENOSPC, "%s is full: it already holds %d contacts",
			contacts->path, CONTACTS_MAX);
	if ((count & (count - 1)) == 0) { // 0, 1, 2, 4, 8: the room is used up
		size_t room = count == 0 ? 1 : 2 * count;
		void *more = realloc(contacts->entries, room * sizeof(*contacts->entries));
		if (more == NULL)
			return contacts_fail(error, -ENOMEM, "there is no memory");
		contacts->entries = more;
	}
	struct contacts_entry *entry = &contacts->entries[count];
	memset(entry, 0, sizeof(*entry));
	snprintf(entry->name, sizeof(entry->name), "%s", name);
	entry->contact = *contact;
	contacts->count++;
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

	while ((more = lines_next(&lines, &name, &card)) > 0) {
		const bool covered = take_word(card, " covered");
		const bool hidden = take_word(card, " hidden");
		int result = contacts_name_valid(name) && hidden >= covered
				     ? endpoint_contact_parse(card, &contact)
				     : -EINVAL;
		if (result == -EPROTONOSUPPORT)
			return contacts_fail(error, -EINVAL,
				"%s, line %u: the card has another version, which this relaycall "
				"cannot read",
				contacts->path, lines.number);
		if (result != 0)
			break;
		if (contacts_find_name(contacts, name) != NULL ||
			contacts_find_identity(contacts, contact.identity_key) != NULL ||
			contacts_find_delivery(contacts, contact.peer.delivery_key) != NULL)
			return contacts_fail(error, -EINVAL,
				"%s, line %u: an earlier line has the same name, or a card with "
				"the same key",
				contacts->path, lines.number);
		result = contacts_append(contacts, name, &contact, error);
		if (result != 0)
			return result;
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

static int parse_marks(
	struct contacts *contacts, char *text, size_t size, char error[CONTACTS_ERROR_SIZE])
{
	char key[MARK_VALUE_SIZE], location[PATH_MAX];
	unsigned line;

	const int result = marks_parse(&contacts->marks, text, size, &line);
	if (result != 0)
		return contacts_fail(error, result, "%s, line %u: %s",
			record_location(contacts->storage, MARKS_RECORD, location), line,
			result == -EILSEQ   ? "not plain text: save the file as UTF-8"
			: result == -EINVAL ? "not understood (KIND = KEY is expected)"
					    : "the file has too many entries: remove some lines");
	for (size_t i = 0; i < contacts->count; i++) {
		struct contacts_entry *entry = &contacts->entries[i];
		marks_key(entry->contact.identity_key, key);
		entry->blocked = marks_has(&contacts->marks, MARK_BLOCKED, key);
		entry->hybrid = marks_has(&contacts->marks, MARK_HYBRID, key);
		entry->relayed = marks_has(&contacts->marks, MARK_RELAY, key);
	}
	return 0;
}

static int load_record(struct contacts *contacts, const char *name, size_t most,
	int (*parse)(struct contacts *contacts, char *text, size_t size, char *error), char *error)
{
	char *text;
	size_t size;

	int result = record_read(contacts->storage, name, most, &text, &size, error);
	if (result != 0)
		return result == -ENOENT ? 0 : result;
	result = parse(contacts, text, size, error);
	record_free(text, size);
	return result;
}

int contacts_load(struct contacts *contacts, const struct br_storage *storage,
	char error[CONTACTS_ERROR_SIZE])
{
	*contacts = (struct contacts){.storage = storage};
	record_location(storage, CONTACTS_RECORD, contacts->path);
	int result = load_record(contacts, CONTACTS_RECORD, (size_t)CONTACTS_MAX * ENTRY_TEXT_MAX,
		contacts_parse, error);
	if (result == 0)
		result = load_record(contacts, MARKS_RECORD, (size_t)MARKS_MAX * MARK_LINE_MAX,
			parse_marks, error);
	if (result == 0)
		name_label_correct(contacts);
	else
		contacts_free(contacts);
	return result;
}

void contacts_version(const struct br_storage *storage, uint8_t out[CONTACTS_VERSION_SIZE])
{
	static const char *const names[] = {CONTACTS_RECORD, MARKS_RECORD};
	char error[RECORD_ERROR_SIZE], *text;
	struct blake3 hash;
	size_t size;

	blake3_begin(&hash);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		const int result = record_read(storage, names[i],
			(size_t)CONTACTS_MAX * ENTRY_TEXT_MAX, &text, &size, error);
		blake3_add(&hash, &result, sizeof(result));
		if (result != 0)
			continue;
		blake3_add(&hash, text, size);
		record_free(text, size);
	}
	blake3_finish(&hash, out, CONTACTS_VERSION_SIZE);
	blake3_wipe(&hash);
}

void contacts_free(struct contacts *contacts)
{
	marks_free(&contacts->marks);
	free(contacts->entries);
	contacts->entries = NULL;
	contacts->count = 0;
}

// ---- writing ----

char *contacts_format(const struct contacts *contacts, size_t *size)
{
	char card[ENDPOINT_CONTACT_TEXT_SIZE];
	size_t room = sizeof(opening) + contacts->count * ENTRY_TEXT_MAX;
	char *text = malloc(room);

	if (text == NULL)
		return NULL;
	*size = (size_t)snprintf(text, room, "%s", opening);
	for (size_t i = 0; i < contacts->count; i++) {
		// What was parsed can be formatted.
		if (endpoint_contact_format(&contacts->entries[i].contact, card) != 0)
			continue;
		*size += (size_t)snprintf(text + *size, room - *size, "%s = %s%s%s\n",
			contacts->entries[i].name, card,
			contacts->entries[i].hidden ? " hidden" : "",
			contacts->entries[i].covered ? " covered" : "");
	}
	return text;
}
