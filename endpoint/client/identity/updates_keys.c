// SPDX-License-Identifier: BSD-3-Clause
// Replaces the account's keys after a removal, and brings them to the other devices. See updates.h.
//
// The removed device can sign prekeys under the former identity key. So a letter of kind 'k' is
// also sealed for the device's own key, and its reader checks the keys against the record.
//
// A device that has the new card shows it to the contacts at once, but gets shared changes only
// after its new prekeys. So the blocks and privacy settings go ahead, sealed as the keys are.
#include "endpoint/account/contacts_keys.h"
#include "endpoint/client/mailbox/mailing_dialog.h"
#include "endpoint/client/identity/naming.h"
#include "endpoint/client/identity/updates.h"
#include "endpoint/client/base/private.h"

#include <sodium.h>

#include <time.h>

enum {
	AHEAD_S = 3600, // a later keys_due shows that the clock has gone back
	SKEW_S = 86400, // between the clocks of two devices
	PLAIN_MAX = 1 + sizeof(struct keyring),
};

static const uint8_t nonce[crypto_aead_xchacha20poly1305_ietf_NPUBBYTES]; // each key is used once

// ---- replacing ----

bool updates_keys_are_due(const struct mailing *g, const struct own_account *own)
{
	const uint32_t now = (uint32_t)time(NULL);

	return own->keys_due != 0 &&
	       (g->announces || own->keys_due <= now || own->keys_due > now + AHEAD_S);
}

static void replace(struct own_account *own, const void *context)
{
	(void)context;
	if (own->keys_due == 0) // another program was faster
		return;
	own->keys_due = 0;
	keyring_replace(&own->ring);
	own->replaced = (uint32_t)time(NULL);
	own->untold |= OWN_TELLS_KEYS;
}

bool updates_replace_keys(struct mailing *g)
{
	const bool may_replace = g->updates.may_replace;
	struct own_account own;

	g->updates.may_replace = false;
	if (!may_replace || (g->updates.is_displaced && g->senior == NULL))
		return false;
	names_plan_reclaims(g->op);
	const int code = operation_change_account(g->op, &own, replace, nullptr);
	own_account_wipe(&own);
	if (code != BR_OK)
		g->result.code = code;
	else
		operation_emit_reason(g->op, BR_NOTICE, NULL, REASON(KEYS_REPLACED));
	return code == BR_OK;
}

// ---- the first device ----

// Returns false if the device's key is invalid.
static bool seal(const uint8_t *plain, size_t size, const uint8_t *device, uint8_t *out)
{
	uint8_t seed[ENDPOINT_KEY_SIZE], key[PQXDH_KEY_SIZE];

	randombytes_buf(seed, sizeof(seed));
	device_key(seed, out);
	const int result = pqxdh_pair_key(seed, device, key, NULL);
	if (result == 0)
		crypto_aead_xchacha20poly1305_ietf_encrypt(
			out + ENDPOINT_KEY_SIZE, NULL, plain, size, NULL, 0, NULL, nonce, key);
	sodium_memzero(seed, sizeof(seed));
	sodium_memzero(key, sizeof(key));
	return result == 0;
}

bool updates_add_sealed(struct mailing *g, const struct own_account *own, const uint8_t *plain,
	size_t size, bool skips_current)
{
	const struct device_list *devices = &account_record_last(&own->record)->devices;
	uint8_t data[SERVICES_LETTER_MAX];
	const struct letter_content content = {.kind = 'k',
		.time = (uint32_t)time(NULL),
		.data = data,
		.size = size + UPDATES_SEAL_SIZE};
	bool is_added = true;

	for (unsigned at = 0; is_added && at < devices->count; at++) {
		struct mail_person to;
		memcpy(to.identity, own->ring.keys[0].identity_key, MAIL_KEY_SIZE);
		memcpy(to.delivery, devices->keys[at], MAIL_KEY_SIZE);
		if ((skips_current && !mail_move_is_unconfirmed(&g->file.state, &to)) ||
			!seal(plain, size, to.delivery, data))
			continue;
		for (unsigned i = 0; is_added && i < own->ring.count; i++) {
			memcpy(to.identity, own->ring.keys[i].identity_key, MAIL_KEY_SIZE);
			is_added = mail_add_update(&g->file.state, &to, &content, 0);
		}
	}
	return is_added;
}

static bool add_keys(struct mailing *g, struct own_account *own)
{
	uint8_t plain[PLAIN_MAX];
	struct native_fields f = {.out = plain, .room = sizeof(plain)};

	field_u8(&f, &(uint8_t){(uint8_t)own_formers_served(own, (uint32_t)time(NULL))});
	keyring_fields(&f, &own->ring);
	const bool is_added = updates_add_sealed(g, own, plain, fields_write_end(&f), false);
	sodium_memzero(plain, sizeof(plain));
	return is_added;
}

static void note_round(struct own_account *own, const void *round)
{
	own->keys_round = *(const uint32_t *)round;
}

void updates_tell_keys(struct mailing *g, struct own_account *own)
{
	if (own->record.count == 0 || (own->ring.count < 2 && !own->record.has_moved) ||
		g->op->br->state.is_further || own->keys_due != 0)
		return;
	const uint32_t round = updates_round(own);
	if (account_record_last(&own->record)->devices.count == 0 || own->keys_round == round ||
		mail_file_open(&g->file) != 0)
		return;
	// Unreadable contacts must not keep the keys from the devices.
	const bool has_limits = updates_share_limits(g, own);
	const bool is_added = own->ring.count < 2 ? has_limits : add_keys(g, own);
	if (mail_file_close(&g->file) == 0 && is_added)
		(void)operation_change_account(g->op, own, note_round, &round);
}

// ---- a further device ----

size_t updates_unseal(const struct own_account *own, const struct letter_content *content,
	uint8_t plain[static SERVICES_LETTER_MAX])
{
	uint8_t key[PQXDH_KEY_SIZE];
	const bool opens = content->kind == 'k' && content->size >= UPDATES_SEAL_SIZE &&
			   pqxdh_pair_key(own->seed, content->data, key, NULL) == 0 &&
			   crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL,
				   content->data + ENDPOINT_KEY_SIZE,
				   content->size - ENDPOINT_KEY_SIZE, NULL, 0, nonce, key) == 0;

	sodium_memzero(key, sizeof(key));
	return opens ? content->size - UPDATES_SEAL_SIZE : 0;
}

static void note_standing(struct own_account *own, const void *context)
{
	const enum mail_standing standing = *(const enum mail_standing *)context;
	const uint32_t now = (uint32_t)time(NULL);

	own->was_behind |= own_account_may_be_behind(own, now);
	if (standing == MAIL_KEYS_MISSED)
		own->current = 1;
	else if (standing == MAIL_LISTED || !own_account_may_be_behind(own, now))
		own->current = now;
}

void updates_note_standing(struct operation *op, enum mail_standing standing)
{
	char error[RECORD_ERROR_SIZE];
	struct own_account own;

	if (standing == MAIL_KEYS_MISSED && !op->changes_place)
		operation_warn(op, REASON(KEYS_MISSED));
	// updates_load reports an unusable account.
	if (standing != MAIL_UNLISTED && standing != MAIL_REMOVED)
		(void)own_account_change(
			&own, op->storage, (uint32_t)time(NULL), note_standing, &standing, error);
	own_account_wipe(&own);
}

bool updates_repeat_messages(struct mailing *g, const struct own_account *own)
{
	if (mail_file_open(&g->file) != 0)
		return false;
	mail_repeat_since(&g->file.state, own->replaced > SKEW_S ? own->replaced - SKEW_S : 0);
	return mail_file_close(&g->file) == 0;
}

// ---- the keys that a contact knows ----

const struct card_keys *updates_own_keys(
	void *context, const struct keyring *ring, const uint8_t *identity_key, bool has_record)
{
	struct operation *op = ((struct mail_inbox *)context)->op;
	const struct card_keys *keys = NULL;
	const struct contacts *book;

	if (keyring_find(ring, identity_key) != NULL || operation_contacts(op, &book) != BR_OK)
		return NULL;
	if (contacts_find_identity(book, identity_key) == NULL)
		keys = keyring_find(ring, op->self.identity_key);
	else if (has_record)
		operation_note_known(op, identity_key, ring->keys[0].identity_key);
	else if (!contacts_is_follower(book, identity_key))
		keys = contacts_known_keys(book, identity_key, ring);
	contacts_release(book);
	return keys;
}
