// SPDX-License-Identifier: BSD-3-Clause
// See own_account.h.
#include "endpoint/account/own_account.h"

#include "endpoint/account/account_heirs.h"
#include "endpoint/contact/stored_card.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>

enum { LETTER_S = 30 * 86400 };
enum { FORM = 3, STORED_MAX = sizeof(struct own_account) + 16 };

// ---- storing ----

static void own_fields(struct native_fields *f, struct own_account *own)
{
	uint8_t version = FORM;

	field_u8(f, &version);
	field_array(f, own->seed, sizeof(own->seed));
	field_array(f, own->code, sizeof(own->code));
	field_array(f, own->export_key, sizeof(own->export_key));
	keyring_fields(f, &own->ring);
	field_string(f, own->card, sizeof(own->card));
	field_u32(f, &own->devices);
	field_u32(f, &own->term);
	field_u32(f, &own->keys_due);
	field_u32(f, &own->keys_round);
	field_u32(f, &own->replaced);
	if (version == FORM) {
		field_u32(f, &own->current);
		field_bool(f, &own->was_behind);
		field_bool(f, &own->doubts_first);
	}
	field_array(f, own->joins, sizeof(own->joins));
	field_u8(f, &own->untold);
	account_record_fields(f, &own->record);
	field_u8(f, &own->former_count);
	fields_require(f, version >= 2 && version <= FORM && own->former_count <= OWN_FORMERS_MAX);
	for (unsigned i = 0; !f->failed && i < own->former_count; i++) {
		struct own_former *former = &own->formers[i];
		field_string(f, former->card, sizeof(former->card));
		field_u32(f, &former->used);
		field_u32(f, &former->failed);
		field_u32(f, &former->retry);
		field_bool(f, &former->is_taken);
	}
}

bool own_account_parse(struct own_account *out, const void *data, size_t size)
{
	struct native_fields f = {.in = cursor_make(data, size)};

	memset(out, 0, sizeof(*out));
	own_fields(&f, out);
	return fields_read_end(&f) == 0;
}

static int read_own(struct own_account *out, const struct br_storage *storage, char *error)
{
	char *data, location[PATH_MAX];
	size_t size;

	memset(out, 0, sizeof(*out));
	const int result =
		record_read(storage, OWN_ACCOUNT_RECORD, STORED_MAX, &data, &size, error);
	if (result != 0)
		return result == -ENOENT ? 0 : result;
	const bool is_valid = size == 0 || own_account_parse(out, data, size);
	record_free(data, size);
	if (is_valid)
		return 0;
	snprintf(error, RECORD_ERROR_SIZE,
		"%.300s is damaged, or was written by a later release: restore it from a backup, "
		"or "
		"remove it",
		record_location(storage, OWN_ACCOUNT_RECORD, location));
	return -EINVAL;
}

static int write_own(struct own_account *own, const struct br_storage *storage, char *error)
{
	uint8_t data[STORED_MAX];
	struct native_fields f = {.out = data, .room = sizeof(data)};

	own_fields(&f, own);
	const int result =
		record_write(storage, OWN_ACCOUNT_RECORD, data, fields_write_end(&f), error);
	sodium_memzero(data, sizeof(data));
	return result;
}

void own_account_wipe(struct own_account *own)
{
	sodium_memzero(own, offsetof(struct own_account, card));
}

// ---- following the identity ----

static bool has_key(const struct own_account *own, const struct devices *devices)
{
	return !devices->is_further ||
	       sodium_memcmp(own->seed, devices->seed, sizeof(own->seed)) == 0;
}

// Returns false also for an identity that has no card. Sets `text` otherwise.
static bool is_outdated(const struct own_account *own, const struct identity *identity,
	const struct endpoint_contact *card, char text[static ENDPOINT_CONTACT_TEXT_SIZE])
{
	return !identity->is_joining && endpoint_contact_format(card, text) == 0 &&
	       (strcmp(text, own->card) != 0 || !has_key(own, &identity->devices) ||
		       keyring_find(&own->ring, card->identity_key) != own->ring.keys ||
		       own->devices != devices_digest(&identity->devices));
}

static void forget_other_identity(struct own_account *own, const struct endpoint_contact *card)
{
	if (keyring_find(&own->ring, card->identity_key) == NULL)
		memset(own, 0, sizeof(*own));
}

// Signs the first device's card and list. A removal makes new keys due.
static void sign(struct own_account *own, const struct devices *devices, bool removes, uint32_t now)
{
	const bool moves = own->record.count > 0 && strcmp(own->record.card, own->card) != 0;

	if (removes)
		own->keys_due = now;
	if (moves) {
		own->record.has_moved = true;
		own->untold |= OWN_TELLS_DEVICES | OWN_TELLS_CONTACTS;
	}
	memcpy(own->record.card, own->card, sizeof(own->card));
	// The backup of an only device has to move the account, also if it is older than an export.
	account_record_sign(&own->record, own->seed, &own->ring, &devices->others,
		removes || (moves && devices->others.count == 0), now);
}

static void update(struct own_account *own, const struct identity *identity, uint32_t now)
{
	const struct devices *devices = &identity->devices;
	char text[ENDPOINT_CONTACT_TEXT_SIZE] = "";
	struct endpoint_contact card, old;

	identity_contact(identity, &card);
	forget_other_identity(own, &card);
	if (!is_outdated(own, identity, &card, text))
		return;
	if (own->ring.count == 0) {
		randombytes_buf(own->seed, sizeof(own->seed));
		card_keys_read(&own->ring.keys[own->ring.count++], identity);
		memcpy(own->joins, card.identity_key, sizeof(own->joins));
		own->term = devices->term;
	}
	if (!has_key(own, devices)) { // it has joined, and keeps this key if it becomes the first
		memcpy(own->seed, devices->seed, sizeof(own->seed));
		own->record.count = own->untold = 0;
		own->keys_due = 0;
	}
	if (contact_parse_stored(own->card, &old) == 0)
		own_formers_add(own, &old, &card, now);
	memcpy(own->card, text, sizeof(text));
	own->devices = devices_digest(devices);
	if (!devices->is_further)
		sign(own, devices, devices->term > own->term, now);
	own->term = devices->is_further ? 0 : devices->term;
}

// The list comes from the record, because a restored identity may list a removed device.
static void take_keys(struct identity *identity, const void *context)
{
	const struct own_account *own = context;

	card_keys_write(own->ring.keys, identity);
	if (identity->devices.is_further || own->record.count == 0)
		return;
	identity->devices.others = account_record_last(&own->record)->devices;
	// A thief may have used up the terms of the former card.
	identity->devices.term = own->term < DEVICES_TERM_MAX / 2 ? own->term : 1;
}

static bool is_behind(const struct own_account *own, const struct identity *identity)
{
	for (unsigned i = 1; i < own->ring.count; i++)
		if (sodium_memcmp(own->ring.keys[i].identity_seed, identity->identity_seed,
			    ENDPOINT_KEY_SIZE) == 0)
			return true;
	return false;
}

static int change_once(struct own_account *own, struct identity *identity, uint32_t now,
	own_change_fn *change, const void *context, char *error)
{
	const int result =
		is_behind(own, identity) ? identity_change(identity, take_keys, own, error) : 0;

	if (result != 0)
		return result;
	update(own, identity, now);
	if (change != NULL)
		change(own, context);
	return write_own(own, identity->storage, error);
}

int own_account_change(struct own_account *out, const struct br_storage *storage, uint32_t now,
	own_change_fn *change, const void *context, char error[RECORD_ERROR_SIZE])
{
	const int lock = record_lock(storage, OWN_ACCOUNT_RECORD, error);
	struct identity identity;

	if (lock < 0)
		return lock;
	// An identity that was read before the lock could undo another program's move.
	int result = identity_read(&identity, storage, error);
	if (result == 0)
		result = read_own(out, storage, error);
	if (result == 0)
		result = change_once(out, &identity, now, change, context, error);
	if (result == 0 && is_behind(out, &identity))
		result = change_once(out, &identity, now, NULL, NULL, error);
	identity_wipe(&identity);
	record_unlock(storage, lock);
	return result;
}

int own_account_load(struct own_account *out, const struct identity *identity,
	const struct endpoint_contact *card, uint32_t now, char error[RECORD_ERROR_SIZE])
{
	char text[ENDPOINT_CONTACT_TEXT_SIZE];
	const int result = read_own(out, identity->storage, error);

	forget_other_identity(out, card);
	return result == 0 && is_outdated(out, identity, card, text)
		       ? own_account_change(out, identity->storage, now, NULL, NULL, error)
		       : result;
}

void own_account_delegate(struct own_account *own, const uint8_t code[static ENDPOINT_KEY_SIZE],
	const struct device_list *devices, uint32_t now)
{
	const struct device_list others = *devices; // they may lie in the record
	struct device_list heir = {.count = 1};

	device_key(own->seed, heir.keys[0]);
	account_record_sign(&own->record, code, &own->ring, &heir, true, now);
	account_record_sign(&own->record, own->seed, &own->ring, &others, false, now);
}

// ---- following the first device ----

bool own_update_parse(struct own_update *update, const uint8_t *data, size_t size)
{
	struct native_fields f = {.in = cursor_make(data, size)};
	struct keyring *ring = &update->ring;
	struct endpoint_contact card;

	field_u8(&f, &update->served);
	keyring_fields(&f, ring);
	bool is_valid = fields_read_end(&f) == 0 && ring->count == update->record->key_count;
	for (unsigned i = 0; is_valid && i < ring->count; i++) {
		card_keys_to_card(&ring->keys[i], &card);
		is_valid =
			memcmp(card.identity_key, update->record->keys[i], ENDPOINT_KEY_SIZE) ==
				0 &&
			memcmp(card.identity_key, ring->keys[i].identity_key, ENDPOINT_KEY_SIZE) ==
				0 &&
			(i > 0 || memcmp(&card.peer, &update->card.peer, sizeof(card.peer)) == 0);
	}
	if (!is_valid)
		sodium_memzero(ring, sizeof(*ring));
	return is_valid;
}

enum account_order own_account_compare(
	const struct own_account *own, const struct account_record *record)
{
	const struct card_keys *keys = keyring_find(&own->ring, record->keys[0]);
	struct account_heirs known = {0};

	if (keys != NULL && keys != own->ring.keys)
		return ACCOUNT_OLDER;
	if (own->record.count == 0)
		return account_record_has_key(record, own->joins) ? ACCOUNT_NEWER : ACCOUNT_FOREIGN;
	(void)account_heirs_follow(&known, &own->record);
	// This device keeps only one record, so that alone has to keep removed devices out.
	if (!account_record_has_key(record, own->ring.keys[0].identity_key) &&
		account_record_last(record)->term == 0)
		known.count = 0;
	return account_heirs_follow(&known, record);
}

bool own_account_may_be_behind(const struct own_account *own, uint32_t now)
{
	return own->current != 0 && now >= (uint64_t)own->current + LETTER_S;
}

void own_account_adopt(struct own_account *own, const void *context)
{
	const struct own_update *heard = context;

	if (own_account_compare(own, heard->record) < ACCOUNT_SAME)
		return;
	if (own->record.count == 0 || heard->record->links[0].term > own->record.links[0].term)
		own->doubts_first = false;
	else if (account_record_find_signer(&own->record,
			 account_record_last(heard->record)->signer) == own->record.count)
		own->doubts_first |= own->was_behind || own_account_may_be_behind(own, heard->now);
	own->record = *heard->record;
	if (heard->ring.count == 0)
		return;
	struct card_keys current = own->ring.keys[0];
	if (keyring_find(&heard->ring, current.identity_key) != heard->ring.keys) {
		own->untold |= OWN_TELLS_CONTACTS | OWN_TELLS_KEYS;
		own->replaced = heard->written;
	}
	own->ring = heard->ring;
	own->current = heard->now;
	own->was_behind = false;
	keyring_add_former(&own->ring, &current);
	sodium_memzero(&current, sizeof(current));
	for (unsigned i = heard->ring.count; i-- > 1;)
		if ((heard->served >> i & 1) != 0)
			own_formers_add_keys(own, &heard->ring.keys[i], heard->now);
}
