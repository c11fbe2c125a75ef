// SPDX-License-Identifier: BSD-3-Clause
// See room_record.h.
#include "endpoint/account/room_record.h"

#include "endpoint/account/contacts.h"
#include "endpoint/contact/contact_address.h"

#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

#define CONTEXT "Blindrelay 2027-01 room entry"

enum { SIGNED_MAX = ENDPOINT_KEY_SIZE + ROOM_ENTRY_MAX, GROWTH = 16 };

// ---- one entry ----

static void entry_fields(struct native_fields *f, struct room_entry *e)
{
	field_u8(f, &e->subject);
	field_u8(f, &e->standing);
	field_u32(f, &e->number);
	field_array(f, e->key, sizeof(e->key));
	field_string(f, e->text, sizeof(e->text));
	field_array(f, e->signer, sizeof(e->signer));
	field_array(f, e->signature, sizeof(e->signature));
	fields_require(f, e->subject <= ROOM_SECOND_RELAY && e->standing <= ROOM_RETIRED);
	fields_require(
		f, e->subject > ROOM_NAME || e->text[0] == 0 || contacts_name_valid(e->text));
}

size_t room_entry_write(const struct room_entry *entry, uint8_t *out, size_t capacity)
{
	struct native_fields f = {.out = out, .room = capacity};
	struct room_entry copy = *entry;

	entry_fields(&f, &copy);
	return fields_write_end(&f);
}

// Writes what a signature covers, and returns the size. 0: the entry is malformed.
static size_t covered(const struct room_record *record, const struct room_entry *entry,
	uint8_t out[static SIGNED_MAX])
{
	const size_t size = room_entry_write(entry, out + ENDPOINT_KEY_SIZE, ROOM_ENTRY_MAX);

	memcpy(out, record->card.peer.delivery_key, ENDPOINT_KEY_SIZE);
	return size > 0 ? ENDPOINT_KEY_SIZE + size - ACCOUNT_SIGNATURE_SIZE : 0;
}

static uint64_t rank_of(const struct room_entry *e)
{
	const uint32_t tie =
		(uint32_t)(e->signature[0] << 12 | e->signature[1] << 4 | e->signature[2] >> 4);

	return (uint64_t)e->number << 23 | (uint64_t)e->standing << 20 | tie;
}

// ---- reading ----

void room_record_free(struct room_record *record)
{
	free(record->entries);
	sodium_memzero(record, sizeof(*record));
}

const struct room_entry *room_record_find(
	const struct room_record *record, enum room_subject subject, const uint8_t *key)
{
	for (unsigned i = 0; i < record->count; i++) {
		const struct room_entry *e = &record->entries[i];
		if (e->subject == subject &&
			(subject != ROOM_PERSON || memcmp(e->key, key, sizeof(e->key)) == 0))
			return e;
	}
	return NULL;
}

bool room_record_is_current(const struct room_record *record, const struct room_entry *entry)
{
	return memcmp(entry->signer, record->card.identity_key, ROOM_SIGNER_SIZE) == 0;
}

const char *room_entry_name(const struct room_entry *entry)
{
	return entry != NULL && strcmp(entry->text, ROOM_UNNAMED) != 0 ? entry->text : "";
}

enum room_standing room_record_standing(const struct room_record *record, const uint8_t *key)
{
	const struct room_entry *e = room_record_find(record, ROOM_PERSON, key);

	return e != NULL && (e->standing != ROOM_ADMITTED || room_record_is_current(record, e))
		       ? e->standing
		       : ROOM_UNDECIDED;
}

uint64_t room_record_weight(const struct room_record *record)
{
	uint64_t sum = 0;

	for (unsigned i = 0; i < record->count; i++)
		if (room_record_is_current(record, &record->entries[i]))
			sum += rank_of(&record->entries[i]);
	return sum;
}

size_t room_record_write(
	const struct room_record *record, unsigned *position, uint8_t *out, size_t capacity)
{
	size_t size = 0;

	for (; *position < record->count; ++*position) {
		const size_t more =
			room_entry_write(&record->entries[record->count - 1 - *position],
				out + size, capacity - size);
		if (more == 0)
			break;
		size += more;
	}
	return size;
}

// ---- changing ----

// Removes an entry, unless it is NULL.
static void drop(struct room_record *record, const struct room_entry *entry)
{
	if (entry == NULL)
		return;
	const size_t at = (size_t)(entry - record->entries);
	memmove(&record->entries[at], entry + 1, (--record->count - at) * sizeof(*entry));
}

static bool put(struct room_record *record, const struct room_entry *entry)
{
	const struct room_entry *before = room_record_find(record, entry->subject, entry->key);

	if (before == NULL && record->count % GROWTH == 0) {
		struct room_entry *grown = record->count < ROOM_ENTRIES_MAX
						   ? reallocarray(record->entries,
							     record->count + GROWTH, sizeof(*grown))
						   : NULL;
		if (grown == NULL)
			return false;
		record->entries = grown;
	}
	drop(record, before);
	record->entries[record->count++] = *entry;
	return true;
}

bool room_record_copy(struct room_record *record, const struct room_record *from)
{
	record->count = 0;
	record->card = from->card;
	for (unsigned i = 0; i < from->count; i++)
		if (!put(record, &from->entries[i]))
			return false;
	return true;
}

bool room_record_sign(struct room_record *record, struct room_entry entry, const uint8_t *seed)
{
	const struct room_entry *before = room_record_find(record, entry.subject, entry.key);
	const bool replaces = before != NULL && room_record_is_current(record, before);
	uint8_t bytes[SIGNED_MAX];

	// A newly admitted person shows its entry to the members itself.
	if (before == NULL)
		record->is_urgent |= entry.standing > ROOM_ADMITTED;
	else
		record->is_urgent |= !replaces || entry.subject > ROOM_NAME ||
				     before->standing != entry.standing;
	if (replaces)
		entry.number = MAX(entry.number, before->number + (before->number < UINT32_MAX));
	memcpy(entry.signer, record->card.identity_key, ROOM_SIGNER_SIZE);
	const size_t size = covered(record, &entry, bytes);
	account_sign(entry.signature, CONTEXT, bytes, size, seed);
	return size > 0 && put(record, &entry);
}

bool room_record_decide(struct room_record *record, const uint8_t *key, enum room_standing standing,
	const char *name, uint32_t number, const uint8_t *seed)
{
	const struct room_entry *before = room_record_find(record, ROOM_PERSON, key);
	struct room_entry entry = {.standing = (uint8_t)standing, .number = number};

	if (before == NULL && standing == ROOM_ADMITTED && record->count >= ROOM_ADMISSIONS_MAX)
		return false;
	memcpy(entry.key, key, sizeof(entry.key));
	if (name != NULL || before != NULL)
		snprintf(entry.text, sizeof(entry.text), "%s", name != NULL ? name : before->text);
	return room_record_sign(record, entry, seed);
}

static bool stays(const struct room_record *record, const struct room_entry *before,
	const struct room_entry *entry)
{
	if (room_record_is_current(record, before))
		return rank_of(before) >= rank_of(entry);
	// The device that has made the new key may have missed an exclusion.
	return before->standing > ROOM_ADMITTED && before->number > entry->number &&
	       before->number <= time(NULL);
}

// Stores an entry if it is newer. Returns false for a forgery, or if the record is full.
static bool take(struct room_record *record, const struct room_entry *entry)
{
	const struct room_entry *before = room_record_find(record, entry->subject, entry->key);
	uint8_t bytes[SIGNED_MAX];

	if (!room_record_is_current(record, entry) ||
		(before != NULL && stays(record, before, entry)))
		return true;
	return account_is_signed(entry->signature, CONTEXT, bytes, covered(record, entry, bytes),
		       record->card.identity_key) &&
	       put(record, entry);
}

bool room_record_read(struct room_record *record, const uint8_t *data, size_t size, bool verifies)
{
	struct native_fields f = {.in = cursor_make(data, size)};

	while (cursor_left(&f.in) > 0) {
		struct room_entry entry = {0};
		entry_fields(&f, &entry);
		if (f.failed || !(verifies ? take : put)(record, &entry))
			return false;
	}
	return true;
}

void room_record_merge(struct room_record *record, const struct room_record *from)
{
	for (unsigned i = 0; i < from->count; i++)
		(void)take(record, &from->entries[i]);
}

// ---- relays ----

struct room_entry room_entry_of_relay(
	enum room_subject subject, const struct endpoint_contact_relay *relay)
{
	struct room_entry entry = {.subject = (uint8_t)subject};
	char address[ENDPOINT_CONTACT_NAME_MAX + 10], *end = entry.text;

	for (size_t i = 0; relay != NULL && i < relay->address_count; i++) {
		endpoint_contact_address_format(&relay->addresses[i], address, sizeof(address));
		if (strlen(entry.text) + 1 + strlen(address) < sizeof(entry.text))
			end = stpcpy(stpcpy(end, i > 0 ? " " : ""), address);
	}
	if (relay != NULL && relay->has_key)
		memcpy(entry.key, relay->key, sizeof(entry.key));
	return entry;
}

// Reads a relay's entry, which may be NULL. Leaves *out alone if it has no address.
static bool read_relay(const struct room_entry *entry, struct endpoint_contact_relay *out)
{
	struct endpoint_contact_relay relay;
	char text[ROOM_TEXT_SIZE], *rest = text;

	if (entry == NULL)
		return false;
	memset(&relay, 0, sizeof(relay));
	memcpy(text, entry->text, sizeof(text));
	while (rest != NULL && relay.address_count < ENDPOINT_CONTACT_ADDRESSES_MAX)
		if (endpoint_contact_address_parse(
			    strsep(&rest, " "), &relay.addresses[relay.address_count++]) != 0)
			return false;
	relay.has_key = !sodium_is_zero(entry->key, sizeof(entry->key));
	memcpy(relay.key, entry->key, sizeof(relay.key));
	*out = relay;
	return true;
}

bool room_record_relays(const struct room_record *record, struct endpoint_contact *out)
{
	const struct room_entry *first = room_record_find(record, ROOM_FIRST_RELAY, NULL);
	const struct room_entry *second = room_record_find(record, ROOM_SECOND_RELAY, NULL);

	*out = record->card;
	if (!read_relay(first, &out->relays[0]))
		return false;
	out->relay_count = 1U + read_relay(second, &out->relays[1]);
	return room_record_is_current(record, first) &&
	       (second == NULL || room_record_is_current(record, second));
}

void room_record_take_card(struct room_record *record, const struct room_record *given)
{
	struct endpoint_contact_relay first;

	if (given->count > 0)
		return;
	record->card = given->card;

	if (!read_relay(room_record_find(record, ROOM_FIRST_RELAY, NULL), &first) ||
		contact_same_relay(&first, &record->card.relays[0]))
		return;
	drop(record, room_record_find(record, ROOM_FIRST_RELAY, NULL));
	drop(record, room_record_find(record, ROOM_SECOND_RELAY, NULL));
}
