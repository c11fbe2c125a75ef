// SPDX-License-Identifier: BSD-3-Clause
// The people of a room: their names, and the owner's decisions. See rooms.h.
#include "endpoint/account/trust.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/store/rooms.h"

#include <stdio.h>
#include <time.h>

// The owner's own name has a key of zeros, which outlasts new keys.
static const uint8_t owner_key[ENDPOINT_KEY_SIZE];

// Returns true if a contact or a member with another key has this name.
static bool is_anothers(const struct contacts *book, const struct room_record *record,
	const char *name, const uint8_t *key)
{
	const struct contacts_entry *contact = contacts_find_name(book, name);

	if (strcmp(name, ROOM_UNNAMED) == 0)
		return false;
	for (unsigned i = 0; i < record->count; i++) {
		const struct room_entry *e = &record->entries[i];
		if (e->subject == ROOM_PERSON && strcasecmp(e->text, name) == 0 &&
			memcmp(e->key, key, sizeof(e->key)) != 0)
			return true;
	}
	return contact != NULL && memcmp(contact->identity_key, key, ENDPOINT_KEY_SIZE) != 0;
}

bool rooms_name_person(const struct contacts *book, const struct room_record *record,
	const uint8_t *key, char out[static CONTACTS_NAME_MAX + 1])
{
	const bool is_owner = memcmp(key, record->card.identity_key, ENDPOINT_KEY_SIZE) == 0;
	const struct room_entry *e =
		room_record_find(record, ROOM_PERSON, is_owner ? owner_key : key);
	const struct contacts_entry *contact = contacts_find_identity(book, key);
	char fingerprint[ENDPOINT_CONTACT_FINGERPRINT_SIZE];
	const bool is_named = room_entry_name(e)[0] != 0;

	endpoint_contact_fingerprint(key, fingerprint);
	if (contact != NULL || (is_named && strcasecmp(e->text, "you") != 0 &&
				       !is_anothers(book, record, e->text, e->key)))
		snprintf(out, CONTACTS_NAME_MAX + 1, "%.64s",
			contact != NULL ? contact->name : e->text);
	else if (is_named && strlen(e->text) <= 54) // so nobody passes for a contact
		snprintf(out, CONTACTS_NAME_MAX + 1, "%.54s %.9s", e->text, fingerprint);
	else
		snprintf(out, CONTACTS_NAME_MAX + 1, "unknown %s", fingerprint);
	return contact != NULL;
}

json_t *rooms_list_people(const struct rooms *rooms, const struct room_record *record)
{
	static const char *const standings[] = {NULL, "admitted", "blocked", "excluded", NULL};
	char name[CONTACTS_NAME_MAX + 1];
	json_t *people = json_array();

	for (unsigned i = 0; i < record->count; i++) {
		const uint8_t *key = record->entries[i].key;
		const char *standing = standings[room_record_standing(record, key)];
		if (record->entries[i].subject != ROOM_PERSON || standing == NULL)
			continue;
		const bool known = rooms_name_person(rooms->contacts, record, key, name);
		const char *shown = room_entry_name(&record->entries[i]);
		if (!known && shown[0] == 0 && state_is_own(&rooms->op->br->state, key))
			strcpy(name, "you");
		json_array_append_new(people,
			json_pack("{s:s,s:s,s:s,s:b,s:o}", "name", name, "shown", shown, "standing",
				standing, "known", known, "identity_key", event_key(key)));
	}
	return people;
}

// Returns true if `word` is a name, or its first words.
static bool begins(const char *name, const char *word)
{
	const size_t length = strlen(word);

	return length > 0 && strncasecmp(name, word, length) == 0 &&
	       (name[length] == 0 || name[length] == ' ');
}

// Finds a person by a contact's name, a card, a name in the room, or the start of a fingerprint.
static bool find_person(const struct rooms *rooms, const struct room_record *record,
	const char *word, uint8_t key[static ENDPOINT_KEY_SIZE])
{
	char name[CONTACTS_NAME_MAX + 1], fingerprint[ENDPOINT_CONTACT_FINGERPRINT_SIZE];
	struct endpoint_contact card;
	const char *contact;
	struct reason why;
	unsigned found = 0;

	if (contacts_meant(rooms->contacts, word, &card, &contact, &why) == 0) {
		memcpy(key, card.identity_key, ENDPOINT_KEY_SIZE);
		return true;
	}
	for (unsigned i = 0; i < record->count; i++) {
		const struct room_entry *e = &record->entries[i];
		if (e->subject != ROOM_PERSON || e->standing == ROOM_RETIRED)
			continue;
		(void)rooms_name_person(rooms->contacts, record, e->key, name);
		if (begins(name, word) || begins(room_entry_name(e), word) ||
			begins(endpoint_contact_fingerprint(e->key, fingerprint), word)) {
			memcpy(key, e->key, ENDPOINT_KEY_SIZE);
			found++;
		}
	}
	return found == 1;
}

int rooms_decide(struct rooms *rooms, struct room_record *record, const char *person,
	enum room_standing standing)
{
	struct operation *op = rooms->op;
	char text[ENDPOINT_CONTACT_TEXT_SIZE], *name = text;
	uint8_t key[ENDPOINT_KEY_SIZE] = {0};

	snprintf(text, sizeof(text), "%s", person);
	const char *word = strsep(&name, "=");
	if (!rooms_is_own(op, record))
		return operation_fail(op, BR_INVALID, REASON(NOT_ROOM_OWNER));
	if (name != NULL && !contacts_name_valid(name))
		return operation_fail(op, BR_INVALID, REASON(BAD_MEMBER_NAME));
	if ((!find_person(rooms, record, word, key) && strcasecmp(word, "me") != 0) ||
		state_is_own(&op->br->state, key))
		return operation_fail(op, BR_INVALID, REASON(UNKNOWN_MEMBER, word));
	if (is_anothers(rooms->contacts, record, name != NULL ? name : word, key))
		return operation_fail(
			op, BR_INVALID, REASON(MEMBER_NAME_TAKEN, name != NULL ? name : word));
	if (memcmp(key, owner_key, sizeof(key)) == 0)
		standing = ROOM_UNDECIDED;
	if (standing == ROOM_ADMITTED &&
		trust_check(rooms->contacts, key, NULL, 0, NULL) == TRUST_BLOCKED)
		return operation_fail(op, BR_INVALID, REASON(MEMBER_BLOCKED, word));
	return room_record_decide(record, key, standing, name, (uint32_t)time(NULL),
		       rooms->identity.identity_seed)
		       ? BR_OK
		       : operation_fail(op, BR_ERROR, REASON(ROOM_RECORD_FULL));
}
