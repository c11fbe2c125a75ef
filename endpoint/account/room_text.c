// SPDX-License-Identifier: BSD-3-Clause
// Writes and parses room cards and invitations. See room_book.h.
#include "endpoint/account/room_book.h"

#include "lib/wire/base64.h"

#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>

#define ENTRIES ROOM_ENTRIES_SCHEME
#define COMMAND "relaycall room join "
#define BASE64  "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

enum { VARIANT = sodium_base64_VARIANT_URLSAFE_NO_PADDING };

// ---- cards ----

void room_card_make(struct endpoint_contact *out, const uint8_t owner[static ENDPOINT_KEY_SIZE],
	const struct endpoint_contact_relay *relay)
{
	uint8_t seed[ENDPOINT_KEY_SIZE];

	randombytes_buf(seed, sizeof(seed));
	endpoint_contact_make(out, seed, seed, seed);
	sodium_memzero(seed, sizeof(seed));
	memcpy(out->identity_key, owner, ENDPOINT_KEY_SIZE);
	out->relays[0] = *relay;
	out->relay_count = 1;
}

bool room_card_parse(const char *text, struct endpoint_contact *out)
{
	const char *scheme = strcasestr(text, ROOM_CARD_SCHEME);
	const uint8_t *seed = out->peer.namespace_id;
	struct endpoint_contact derived;
	char card[ROOM_CARD_SIZE];

	if (scheme == NULL)
		return false;
	snprintf(card, sizeof(card), ENDPOINT_CONTACT_SCHEME "%s",
		scheme + strlen(ROOM_CARD_SCHEME));
	card[strcspn(card, "\"'>")] = 0;
	const int result = endpoint_contact_parse(card, out);
	sodium_memzero(card, sizeof(card));
	if (result != 0 || out->relay_count != 1)
		return false;
	endpoint_contact_make(&derived, seed, seed, seed);
	sodium_memzero(derived.peer.namespace_id, ENDPOINT_KEY_SIZE);
	return memcmp(derived.peer.delivery_key, out->peer.delivery_key, ENDPOINT_KEY_SIZE) == 0;
}

bool room_card_format(const struct endpoint_contact *room, char text[ROOM_CARD_SIZE])
{
	enum { LONGER = sizeof(ROOM_CARD_SCHEME) - sizeof(ENDPOINT_CONTACT_SCHEME) };

	if (endpoint_contact_format(room, text + LONGER) != 0)
		return false;
	memcpy(text, ROOM_CARD_SCHEME, sizeof(ROOM_CARD_SCHEME) - 1);
	return true;
}

void room_card_of(const struct room_record *record, char text[ROOM_CARD_SIZE])
{
	struct endpoint_contact card;

	(void)room_record_relays(record, &card);
	card.relay_count = 1;
	if (!room_card_format(&card, text) && !room_card_format(&record->card, text))
		text[0] = 0;
	sodium_memzero(&card, sizeof(card));
}

// ---- entries ----

char *room_text_write(char *text, const uint8_t *entries, size_t size)
{
	text = stpcpy(text, ENTRIES);
	sodium_bin2base64(text, sodium_base64_encoded_len(size, VARIANT), entries, size, VARIANT);
	return text + strlen(text);
}

bool room_text_read(struct room_record *record, const char *text, bool verifies)
{
	const char *word = strstr(text, ENTRIES);
	size_t size;

	if (word == NULL)
		return true;
	word += strlen(ENTRIES);
	const size_t length = strspn(word, BASE64);
	uint8_t *bytes = malloc(length + 1);
	const bool is_read = bytes != NULL &&
			     base64_decode_public(word, length, bytes, length, &size) &&
			     room_record_read(record, bytes, size, verifies);
	free(bytes);
	return is_read;
}

void room_invitation_write(
	const struct room_record *record, unsigned *position, char text[ROOM_INVITATION_SIZE])
{
	enum { HEAD_MAX = 3 * ROOM_ENTRY_MAX };
	uint8_t bytes[ROOM_INVITATION_ENTRIES];
	size_t size = room_record_write(record, position, bytes, sizeof(bytes) - HEAD_MAX);

	for (unsigned i = 0; i + *position < record->count; i++)
		if (record->entries[i].subject != ROOM_PERSON)
			size += room_entry_write(
				&record->entries[i], bytes + size, sizeof(bytes) - size);
	if (size > 0)
		text = stpcpy(room_text_write(text, bytes, size), "\n");
	room_card_of(record, stpcpy(text, COMMAND));
}

// Returns the end of a prefix and the base64 behind it, or NULL if the text lacks the prefix.
static const char *skip_word(const char *text, const char *prefix)
{
	const size_t length = strlen(prefix);

	return strncmp(text, prefix, length) == 0 ? text + length + strspn(text + length, BASE64)
						  : NULL;
}

const char *room_invitation_command(const char *text)
{
	const char *end = skip_word(text, ENTRIES);

	if (end != NULL && *end == '\n')
		text = end + 1;
	end = skip_word(text, COMMAND ROOM_CARD_SCHEME);
	return end != NULL && *end == 0 ? text : NULL;
}
