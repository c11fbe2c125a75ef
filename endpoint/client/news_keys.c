// SPDX-License-Identifier: BSD-3-Clause
// Replaces the account's keys after a removal, and brings them to the other devices. See news.h.
//
// The removed device can sign prekeys under the former identity key. So a letter of kind 'k' is
// also sealed for the device's own key, and its reader checks the keys against the record.
#include "endpoint/account/contacts_keys.h"
#include "endpoint/client/mailing_visit.h"
#include "endpoint/client/naming.h"
#include "endpoint/client/private.h"

#include <sodium.h>

#include <time.h>

enum {
	RETRY_S = 3600,
	SKEW_S = 86400, // between the clocks of two devices
	TAG_SIZE = crypto_aead_xchacha20poly1305_ietf_ABYTES,
	PLAIN_MAX = 1 + sizeof(struct keyring),
};

static const uint8_t nonce[crypto_aead_xchacha20poly1305_ietf_NPUBBYTES]; // each key is used once

// ---- replacing ----

bool news_keys_are_due(const struct mailing *g, const struct own_account *own)
{
	const uint32_t now = (uint32_t)time(NULL);

	return own->keys_due != 0 &&
	       (g->announces || own->keys_due <= now || own->keys_due > now + RETRY_S);
}

static void replace(struct own_account *own, const void *context)
{
	const struct mail_survey *survey = context;

	if (own->keys_due == 0) // another program was faster
		return;
	own->keys_due = survey->outdated[0] != 0 ? (uint32_t)time(NULL) + RETRY_S : 0;
	if (own->keys_due != 0)
		return;
	keyring_replace(&own->ring);
	own->replaced = (uint32_t)time(NULL);
}

bool news_replace_keys(struct mailing *g)
{
	const struct mail_survey survey = g->news.survey;
	struct own_account own;

	g->news.survey = (struct mail_survey){0};
	if (!survey.is_done || (g->news.is_displaced && g->senior == NULL))
		return false;
	if (survey.outdated[0] == 0)
		names_plan_reclaims(g->op);
	const int code = operation_change_account(g->op, &own, replace, &survey);
	own_account_wipe(&own);
	if (code != BR_OK)
		g->result.code = code;
	else if (own.keys_due != 0)
		operation_warn(g->op, REASON(KEYS_WAIT, survey.outdated));
	else
		operation_emit_reason(g->op, BR_NOTICE, NULL, REASON(KEYS_REPLACED));
	return code == BR_OK && own.keys_due == 0;
}

// ---- the first device ----

// Returns the size of the letter's data, or 0 if the device's key is invalid.
static size_t seal(struct own_account *own, const uint8_t *device, uint8_t *out)
{
	uint8_t seed[ENDPOINT_KEY_SIZE], key[PQXDH_KEY_SIZE], *plain = out + ENDPOINT_KEY_SIZE;
	struct native_fields f = {.out = plain, .room = PLAIN_MAX};

	randombytes_buf(seed, sizeof(seed));
	device_key(seed, out);
	const int result = pqxdh_pair_key(seed, device, key, NULL);
	sodium_memzero(seed, sizeof(seed));
	if (result != 0)
		return 0;
	field_u8(&f, &(uint8_t){(uint8_t)own_formers_served(own, (uint32_t)time(NULL))});
	keyring_fields(&f, &own->ring);
	const size_t size = fields_write_end(&f);
	crypto_aead_xchacha20poly1305_ietf_encrypt(
		plain, NULL, plain, size, NULL, 0, NULL, nonce, key);
	sodium_memzero(key, sizeof(key));
	return ENDPOINT_KEY_SIZE + size + TAG_SIZE;
}

// Adds a letter for each card that a device may be using. Returns false without memory.
static bool add_for_device(struct mail_state *state, struct own_account *own, const uint8_t *device)
{
	uint8_t data[ENDPOINT_KEY_SIZE + PLAIN_MAX + TAG_SIZE];
	const struct letter_content content = {.kind = 'k',
		.time = (uint32_t)time(NULL),
		.data = data,
		.size = seal(own, device, data)};
	struct mail_person to;
	bool is_added = true;

	memcpy(to.delivery, device, MAIL_KEY_SIZE);
	for (unsigned i = 0; is_added && content.size > 0 && i < own->ring.count; i++) {
		memcpy(to.identity, own->ring.keys[i].identity_key, MAIL_KEY_SIZE);
		is_added = mail_add_news(state, &to, &content, 0);
	}
	return is_added;
}

static void note_round(struct own_account *own, const void *round)
{
	own->keys_round = *(const uint32_t *)round;
}

void news_tell_keys(struct mailing *g, struct own_account *own)
{
	if (own->ring.count < 2 || own->record.count == 0 || g->op->br->state.is_further ||
		own->keys_due != 0)
		return;
	const struct device_list *devices = &account_record_last(&own->record)->devices;
	const uint32_t round = news_round(own);
	bool is_added = true;
	if (devices->count == 0 || own->keys_round == round || mail_file_open(&g->file) != 0)
		return;
	for (unsigned i = 0; is_added && i < devices->count; i++)
		is_added = add_for_device(&g->file.state, own, devices->keys[i]);
	if (mail_file_close(&g->file) == 0 && is_added)
		(void)operation_change_account(g->op, own, note_round, &round);
}

// ---- a further device ----

bool news_open_keys(const struct own_account *own, const struct letter_content *content,
	struct own_update *update)
{
	uint8_t key[PQXDH_KEY_SIZE], plain[PLAIN_MAX];
	const size_t size = content->size - ENDPOINT_KEY_SIZE - TAG_SIZE;
	const bool opens = content->kind == 'k' && size <= PLAIN_MAX &&
			   pqxdh_pair_key(own->seed, content->data, key, NULL) == 0 &&
			   crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL,
				   content->data + ENDPOINT_KEY_SIZE, size + TAG_SIZE, NULL, 0,
				   nonce, key) == 0 &&
			   own_update_parse(update, plain, size);

	sodium_memzero(key, sizeof(key));
	sodium_memzero(plain, sizeof(plain));
	return opens;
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

void news_note_standing(struct operation *op, enum mail_standing standing)
{
	char error[RECORD_ERROR_SIZE];
	struct own_account own;

	if (standing == MAIL_KEYS_MISSED && !op->changes_place)
		operation_warn(op, REASON(KEYS_MISSED));
	// news_load reports an unusable account.
	if (standing != MAIL_UNLISTED && standing != MAIL_REMOVED)
		(void)own_account_change(
			&own, op->storage, (uint32_t)time(NULL), note_standing, &standing, error);
	own_account_wipe(&own);
}

bool news_repeat_messages(struct mailing *g, const struct own_account *own)
{
	if (mail_file_open(&g->file) != 0)
		return false;
	mail_repeat_since(&g->file.state, own->replaced > SKEW_S ? own->replaced - SKEW_S : 0);
	return mail_file_close(&g->file) == 0;
}

// ---- the keys that a contact knows ----

const struct card_keys *news_own_keys(void *context, const struct keyring *ring,
	const uint8_t *identity_key, bool reads_records, bool has_record)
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
	else if (!reads_records || !contacts_is_follower(book, identity_key))
		keys = contacts_known_keys(book, identity_key, ring);
	contacts_release(book);
	return keys;
}
