// SPDX-License-Identifier: BSD-3-Clause
// See room_book.h.
#include "endpoint/account/room_book.h"

#include "endpoint/account/lines.h"
#include "endpoint/account/private.h"
#include "endpoint/account/record.h"
#include "lib/crypto/derive.h"

#include <sodium.h>

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHOSEN "names:chosen "
#define SHARED "shared:"
#define URGENT "urgent: "

enum { RECORD_MAX = 1 << 25, LINE_BASE = CONTACTS_NAME_MAX + ROOM_CARD_SIZE + 96 };

// ---- rooms ----

struct room *room_book_find_name(const struct room_book *book, const char *name)
{
	for (size_t i = 0; i < book->count; i++)
		if (strcasecmp(book->rooms[i].name, name) == 0)
			return &book->rooms[i];
	return NULL;
}

static bool has_owner(const struct room *room, const struct endpoint_contact *card)
{
	return memcmp(room->record.card.identity_key, card->identity_key, ENDPOINT_KEY_SIZE) == 0;
}

static bool is_room(const struct room *room, const struct endpoint_contact *card)
{
	return has_owner(room, card) && memcmp(room->record.card.peer.delivery_key,
						card->peer.delivery_key, ENDPOINT_KEY_SIZE) == 0;
}

struct room *room_book_find_card(const struct room_book *book, const struct endpoint_contact *card)
{
	for (size_t i = 0; i < book->count; i++)
		if (is_room(&book->rooms[i], card))
			return &book->rooms[i];
	return NULL;
}

// Returns a new room without a card, or NULL. Cards are secret, so it does not use realloc.
static struct room *append(struct room_book *book, const char *name)
{
	if ((book->count & (book->count - 1)) == 0) {
		struct room *grown = calloc(2 * book->count + 1, sizeof(*grown));
		if (grown == NULL)
			return NULL;
		if (book->count > 0)
			memcpy(grown, book->rooms, book->count * sizeof(*grown));
		record_free(book->rooms, book->count * sizeof(*grown));
		book->rooms = grown;
	}
	struct room *room = &book->rooms[book->count++];
	snprintf(room->name, sizeof(room->name), "%s", name);
	return room;
}

// Removes a name. The room's next name, if it has one, gets the entries.
static void drop(struct room_book *book, struct room *room)
{
	struct room_record record = room->record;

	memmove(room, room + 1, (size_t)(book->rooms + --book->count - room) * sizeof(*room));
	sodium_memzero(&book->rooms[book->count], sizeof(*room));
	struct room *heir = room_book_find_card(book, &record.card);
	if (heir != NULL) {
		room_record_merge(&heir->record, &record);
		heir->record.is_urgent |= record.is_urgent;
	}
	room_record_free(&record);
}

int room_book_check_name(const char *name, struct reason *why)
{
	if (contacts_name_valid(name) && strchr(name, ':') == NULL)
		return 0;
	return reason_fail(why, -EINVAL, REASON(BAD_ROOM_NAME));
}

int room_book_set(struct room_book *book, const char *name, const struct endpoint_contact *card,
	struct reason *why)
{
	struct room *room = room_book_find_name(book, name);

	if (room_book_check_name(name, why) != 0)
		return -EINVAL;
	if (card == NULL && room == NULL)
		return reason_fail(why, -ENOENT, REASON(UNKNOWN_ROOM, name));
	if (card != NULL && room != NULL && !has_owner(room, card))
		return reason_fail(why, -EEXIST, REASON(ROOM_EXISTS, name));
	if (card != NULL && room != NULL && is_room(room, card))
		return 0;
	if (room != NULL)
		drop(book, room);
	if (card == NULL)
		return 0;
	room = append(book, name);
	if (room == NULL)
		return reason_fail(why, -ENOMEM, REASON(NO_MEMORY));
	room->record.card = *card;
	return 0;
}

// ---- the stored text ----

static uint64_t digest_of(const char *text, size_t size)
{
	uint64_t digest = 0;

	if (size > 0)
		DERIVE((uint8_t *)&digest, sizeof(digest), "Blindrelay 2027-01 rooms",
			{text, size});
	return digest;
}

uint64_t room_book_digest(const struct br_storage *storage)
{
	char *text, error[RECORD_ERROR_SIZE];
	size_t size;

	if (record_read(storage, ROOM_BOOK_RECORD, RECORD_MAX, &text, &size, error) != 0)
		return 0;
	const uint64_t digest = digest_of(text, size);
	record_free(text, size);
	return digest;
}

static bool parse_line(struct room_book *book, const char *name, const char *value)
{
	struct room *room = contacts_name_valid(name) ? append(book, name) : NULL;
	const char *shared = strstr(value, SHARED);

	if (room == NULL)
		return false;
	room->shared = shared != NULL ? strtoull(shared + strlen(SHARED), NULL, 10) : 0;
	room->record.is_urgent = strstr(value, URGENT) != NULL;
	book->has_contact_names |= strstr(value, CHOSEN) == NULL;
	return room_card_parse(value, &room->record.card) &&
	       room_text_read(&room->record, value, false);
}

int room_book_open(
	struct room_book *book, const struct br_storage *storage, bool locks, struct reason *why)
{
	char *text, *name, *value, path[PATH_MAX];
	size_t size;

	*book = (struct room_book){
		.lock = locks ? record_lock(storage, ROOM_BOOK_RECORD, reason_storage(why)) : 0};
	if (book->lock < 0)
		return reason_refine_storage(why, book->lock);
	book->storage = locks ? storage : NULL;
	int result = record_read(
		storage, ROOM_BOOK_RECORD, RECORD_MAX, &text, &size, reason_storage(why));
	if (result != 0)
		return result == -ENOENT ? 0 : reason_refine_storage(why, result);
	book->digest = digest_of(text, size);
	struct lines lines = lines_make(text, size);
	do
		result = lines_next(&lines, &name, &value);
	while (result > 0 && parse_line(book, name, value));
	record_free(text, size);
	if (result == 0)
		return 0;
	return reason_fail(why, -EBADMSG,
		REASON(ROOMS_DAMAGED, REASON_NUMBER(lines.number),
			record_location(storage, ROOM_BOOK_RECORD, path)));
}

// Writes a line, and returns its end. Release 0.3 skips all words before the card.
static char *format_line(const struct room *room, char *end, uint8_t *scratch)
{
	size_t size = 0;

	for (unsigned i = 0; i < room->record.count; i++)
		size += room_entry_write(&room->record.entries[i], scratch + size, ROOM_ENTRY_MAX);
	end += snprintf(end, LINE_BASE, "%s = %s" CHOSEN SHARED "%" PRIu64 " ", room->name,
		room->record.is_urgent ? URGENT : "", room->shared);
	end = stpcpy(room_text_write(end, scratch, size), " ");
	room_card_of(&room->record, end);
	return stpcpy(end + strlen(end), "\n");
}

static int store(const struct room_book *book, struct reason *why)
{
	size_t capacity = 1;
	int result = 0;

	for (size_t i = 0; i < book->count; i++)
		capacity += LINE_BASE +
			    (size_t)book->rooms[i].record.count * (ROOM_ENTRY_MAX / 3 + 1) * 4;
	char *text = malloc(capacity + (size_t)ROOM_ENTRIES_MAX * ROOM_ENTRY_MAX), *end = text;
	if (text == NULL)
		return reason_fail(why, -ENOMEM, REASON(NO_MEMORY));
	*end = 0;
	for (size_t i = 0; i < book->count; i++)
		end = format_line(&book->rooms[i], end, (uint8_t *)text + capacity);
	const size_t size = (size_t)(end - text);
	if (size >= RECORD_MAX)
		result = reason_fail(why, -ENOSPC, REASON(TOO_MANY_ROOMS));
	else if (digest_of(text, size) != book->digest)
		result = reason_refine_storage(why, record_write(book->storage, ROOM_BOOK_RECORD,
							    text, size, reason_storage(why)));
	record_free(text, size);
	return result;
}

int room_book_close(struct room_book *book, bool stores, struct reason *why)
{
	const int result = book->storage != NULL && stores ? store(book, why) : 0;

	if (book->storage != NULL)
		record_unlock(book->storage, book->lock);
	for (size_t i = 0; i < book->count; i++)
		room_record_free(&book->rooms[i].record);
	free(book->rooms);
	return result;
}
