// SPDX-License-Identifier: BSD-3-Clause
// See own_account.h.
#include "endpoint/account/own_account.h"

#include "endpoint/contact/contact_address.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>

enum { FORM = 1, STORED_MAX = sizeof(struct own_account) + 16 };

// ---- storing ----

static void own_fields(struct native_fields *f, struct own_account *own)
{
	uint8_t version = FORM;

	field_u8(f, &version);
	field_array(f, own->seed, sizeof(own->seed));
	field_array(f, own->identity_key, sizeof(own->identity_key));
	field_string(f, own->card, sizeof(own->card));
	field_u32(f, &own->devices);
	field_u8(f, &own->untold);
	account_record_fields(f, &own->record);
	field_u8(f, &own->former_count);
	fields_require(f, version == FORM && own->former_count <= OWN_FORMERS_MAX);
	for (unsigned i = 0; !f->failed && i < own->former_count; i++) {
		struct own_former *former = &own->formers[i];
		field_string(f, former->card, sizeof(former->card));
		field_u32(f, &former->used);
		field_u32(f, &former->failed);
		field_u32(f, &former->retry);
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
	sodium_memzero(own->seed, sizeof(own->seed));
}

// ---- following the identity ----

void own_account_drop_former(struct own_account *own, unsigned at)
{
	own->former_count--;
	memmove(own->formers + at, own->formers + at + 1,
		(own->former_count - at) * sizeof(own->formers[0]));
}

// Returns the former relay that is least likely to get letters.
static unsigned least_useful(const struct own_account *own)
{
	for (unsigned i = own->former_count; i-- > 0;)
		if (own->formers[i].failed != 0)
			return i;
	return 0;
}

static bool has_relay(
	const struct endpoint_contact *card, const struct endpoint_contact_relay *relay)
{
	return contact_same_relay(&card->relays[0], relay) ||
	       contact_same_relay(&card->relays[1], relay);
}

// Notes the relays of own->card that the new card lacks.
static void leave_relays(struct own_account *own, const struct endpoint_contact *card, uint32_t now)
{
	struct endpoint_contact old, one;

	for (unsigned i = own->former_count; i-- > 0;)
		if (endpoint_contact_parse(own->formers[i].card, &one) != 0 ||
			has_relay(card, &one.relays[0]))
			own_account_drop_former(own, i);
	if (endpoint_contact_parse(own->card, &old) != 0)
		return;
	for (size_t i = 0; i < old.relay_count; i++) {
		struct own_former former = {.used = now};
		one = *card;
		one.relays[0] = old.relays[i];
		one.relay_count = 1;
		if (has_relay(card, &old.relays[i]) ||
			endpoint_contact_format(&one, former.card) != 0)
			continue;
		if (own->former_count == OWN_FORMERS_MAX)
			own_account_drop_former(own, least_useful(own));
		own->formers[own->former_count++] = former;
	}
}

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
		       own->devices != devices_digest(&identity->devices));
}

static void forget_other_identity(struct own_account *own, const struct endpoint_contact *card)
{
	if (memcmp(own->identity_key, card->identity_key, ENDPOINT_KEY_SIZE) != 0)
		memset(own, 0, sizeof(*own));
}

static void update(struct own_account *own, const struct identity *identity, uint32_t now)
{
	const struct devices *devices = &identity->devices;
	char text[ENDPOINT_CONTACT_TEXT_SIZE] = "";
	struct endpoint_contact card;

	identity_contact(identity, &card);
	forget_other_identity(own, &card);
	if (!is_outdated(own, identity, &card, text))
		return;
	if (own->card[0] == 0)
		randombytes_buf(own->seed, sizeof(own->seed));
	if (!has_key(own, devices)) { // it has joined, and keeps this key if it becomes the first
		memcpy(own->seed, devices->seed, sizeof(own->seed));
		own->record.count = own->untold = 0;
	}
	leave_relays(own, &card, now);
	memcpy(own->identity_key, card.identity_key, ENDPOINT_KEY_SIZE);
	memcpy(own->card, text, sizeof(text));
	own->devices = devices_digest(devices);
	if (devices->is_further)
		return;
	if (own->record.count > 0 && strcmp(own->record.card, text) != 0) {
		own->record.has_moved = true;
		own->untold = OWN_TELLS_DEVICES | OWN_TELLS_CONTACTS;
	}
	memcpy(own->record.card, text, sizeof(text));
	account_record_sign(&own->record, own->seed, identity->identity_seed, devices, now);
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
	if (result == 0) {
		update(out, &identity, now);
		if (change != NULL)
			change(out, context);
		result = write_own(out, storage, error);
	}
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
