// SPDX-License-Identifier: BSD-3-Clause
// Signs the entries of a room that follow from its owner's account and contacts. See rooms.h.
#include "endpoint/account/contacts_keys.h"
#include "endpoint/account/trust.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/store/rooms.h"
#include "endpoint/contact/contact_address.h"

#include <sodium.h>

#include <time.h>

enum { DAY_S = 86400 };

bool rooms_is_own(const struct operation *op, const struct room_record *record)
{
	return state_is_own(&op->br->state, record->card.identity_key);
}

// ---- relays ----

// Returns a relay's place on a card, or card->relay_count.
static size_t place_of(
	const struct endpoint_contact *card, const struct endpoint_contact_relay *relay)
{
	size_t at = 0;

	while (at < card->relay_count && !contact_same_relay(&card->relays[at], relay))
		at++;
	return at;
}

// Gives the room the owner's relays. Keeps the first one if it can, because cards name only that.
static void sign_relays(const struct rooms *rooms, struct room_record *record,
	const struct endpoint_contact *owner, uint32_t number)
{
	const struct endpoint_contact *stored = &rooms->op->br->state.card;
	struct endpoint_contact card;

	(void)room_record_relays(record, &card);
	const size_t first = place_of(owner, &card.relays[0]) % owner->relay_count;
	sodium_memzero(&card, sizeof(card));
	for (unsigned i = 0; i < ENDPOINT_CONTACT_RELAYS_MAX; i++) {
		const struct room_entry *before =
			room_record_find(record, ROOM_FIRST_RELAY + i, NULL);
		struct room_entry entry = room_entry_of_relay(ROOM_FIRST_RELAY + i,
			i < owner->relay_count ? &owner->relays[first ^ i] : NULL);
		entry.number = number;
		entry.standing = place_of(stored, &owner->relays[first]) < stored->relay_count;
		if (before == NULL || strcmp(before->text, entry.text) != 0 ||
			memcmp(before->key, entry.key, sizeof(entry.key)) != 0)
			(void)room_record_sign(record, entry, rooms->identity.identity_seed);
	}
}

void rooms_sign_head(const struct rooms *rooms, struct room *room,
	const struct endpoint_contact *owner, uint32_t number)
{
	struct room_entry name = {.subject = ROOM_NAME, .number = number};

	memcpy(name.text, room->name, sizeof(room->name));
	if (room_record_find(&room->record, ROOM_NAME, NULL) == NULL)
		(void)room_record_sign(&room->record, name, rooms->identity.identity_seed);
	// Another person may have made this card, so its relay may not be ours.
	if (place_of(owner, &room->record.card.relays[0]) < owner->relay_count)
		sign_relays(rooms, &room->record, owner, number);
}

// ---- people ----

static bool is_blocked(const struct contacts *book, const uint8_t *key)
{
	return trust_check(book, key, NULL, 0, NULL) == TRUST_BLOCKED;
}

static void review_person(
	const struct rooms *rooms, struct room_record *record, struct room_entry e, uint32_t now)
{
	const struct contacts_entry *contact = contacts_find_account(rooms->contacts, e.key);
	const uint8_t *seed = rooms->identity.identity_seed;

	if (rooms->book.has_contact_names && contact != NULL &&
		strcmp(e.text, contact->name) == 0) {
		strcpy(e.text, ROOM_UNNAMED);
		record->is_urgent |= room_record_sign(record, e, seed);
	}
	if (contact != NULL && contacts_is_retired(rooms->contacts, e.key)) {
		(void)room_record_decide(record, e.key, ROOM_RETIRED, "", 0, seed);
		memcpy(e.key, contact->identity_key, sizeof(e.key));
		const struct room_entry *later = room_record_find(record, ROOM_PERSON, e.key);
		if (later != NULL && later->number >= e.number)
			return;
		(void)room_record_sign(record, e, seed);
	}
	if (e.standing == ROOM_ADMITTED && is_blocked(rooms->contacts, e.key))
		(void)room_record_decide(record, e.key, ROOM_BLOCKED, NULL, now, seed);
	else if (e.standing == ROOM_ADMITTED && e.text[0] == 0 && contact != NULL)
		(void)room_record_decide(record, e.key, ROOM_ADMITTED, ROOM_UNNAMED, 0, seed);
}

// Both loops run backwards, because a signed entry moves to the end.
void rooms_review(const struct rooms *rooms, struct room *room)
{
	const struct state *state = &rooms->op->br->state;
	struct room_record *record = &room->record;
	const uint32_t now = (uint32_t)time(NULL);
	const bool was_urgent = record->is_urgent;

	for (unsigned i = record->count; i-- > 0;) {
		struct room_entry entry = record->entries[i];
		if (entry.number > now + DAY_S) // a thief of the former key has chosen it
			entry.number = now;
		if (!room_record_is_current(record, &entry))
			(void)room_record_sign(record, entry, rooms->identity.identity_seed);
	}
	// The first device tells the members of new keys. This one may have missed a block.
	if (state->is_further)
		record->is_urgent = was_urgent;
	for (unsigned i = record->count; i-- > 0;)
		if (record->entries[i].subject == ROOM_PERSON &&
			record->entries[i].standing != ROOM_RETIRED)
			review_person(rooms, record, record->entries[i], now);
	const struct room_entry *relay = room_record_find(record, ROOM_FIRST_RELAY, NULL);
	if (relay == NULL)
		rooms_sign_head(rooms, room, &state->card, 0);
	else if (relay->standing != 0 && !state->is_further && state->card.relay_count > 0)
		sign_relays(rooms, record, &state->card, now);
}

// A missing block alone undoes nothing, because this device may never have heard of it.
static void readmit(
	const struct rooms *rooms, struct room_record *record, const struct contacts *before)
{
	for (unsigned i = record->count; i-- > 0;) {
		const struct room_entry *e = &record->entries[i];
		if (e->standing == ROOM_BLOCKED && is_blocked(before, e->key) &&
			!is_blocked(rooms->contacts, e->key))
			(void)room_record_decide(record, e->key,
				e->text[0] != 0 ? ROOM_ADMITTED : ROOM_UNDECIDED, NULL, 0,
				rooms->identity.identity_seed);
	}
}

int rooms_follow_blocks(struct operation *op, const struct contacts *before)
{
	struct rooms rooms;

	if (record_is_missing(op->storage, ROOM_BOOK_RECORD))
		return BR_OK;
	const int code = rooms_open(&rooms, op, true);
	for (size_t i = 0; code == BR_OK && i < rooms.book.count; i++)
		if (rooms_is_own(op, &rooms.book.rooms[i].record))
			readmit(&rooms, &rooms.book.rooms[i].record, before);
	return rooms_close(&rooms, code);
}
