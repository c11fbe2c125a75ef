// SPDX-License-Identifier: BSD-3-Clause
// Puts moves and changes of the contacts into the outbox. See updates.h.
//
// The outbox is written before the note that an update is told, so a crash only repeats it.
#include "endpoint/account/contacts_follow.h"
#include "endpoint/account/contacts_share.h"
#include "endpoint/client/mailbox/mailing_dialog.h"
#include "endpoint/client/identity/naming.h"
#include "endpoint/client/identity/updates.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/store/rooms.h"

#include <sodium.h>

#include <errno.h>
#include <sys/param.h>
#include <time.h>

enum {
	ROUND_S = 25 * 86400,     // shorter than a letter's life
	BACKDATED_S = 31 * 86400, // longer than that; still older updates would be repeated seldom
};

bool updates_load(struct mailing *g, const struct identity *identity, struct own_account *own)
{
	char error[RECORD_ERROR_SIZE];
	struct identity read;

	if (identity == NULL && operation_identity(g->op, &read) != BR_OK)
		return false;
	const int result = own_account_load(own, identity != NULL ? identity : &read,
		&g->op->br->state.card, (uint32_t)time(NULL), error);
	identity_wipe(&read);
	if (result == 0) {
		g->updates.record_size = account_record_write(&own->record, g->updates.record);
		g->updates.may_wait = own->record.has_moved ||
				      !sodium_is_zero(own->export_key, sizeof(own->export_key));
		g->updates.guards_names =
			own->record.count > 0 && (own->ring.count > 1 || own->keys_due != 0 ||
							 own->record.links[0].devices.count > 0);
		g->updates.untold = own->untold;
		g->inbox.warned |= (own->untold & OWN_TELLS_IMPORT) != 0; // of the replaced device
		return true;
	}
	own_account_wipe(own);
	// The state of letters reports a storage that takes nothing.
	if (!g->updates.has_warned && result != -ENOSPC &&
		!record_is_missing(g->op->storage, OWN_ACCOUNT_RECORD))
		operation_emit_reason(g->op, BR_NOTICE, NULL, REASON(ACCOUNT_UNUSABLE, error));
	g->updates.has_warned = true;
	return false;
}

void updates_set_record(struct mailing *g)
{
	const size_t size = g->updates.record_size;
	const struct contacts *book;

	mail_set_record(g->mail, g->updates.record, size, 0);
	if (size == 0 || g->plan.at == g->plan.count || mailing_dialog(g)->place != MAIL_CONTACT ||
		operation_contacts(g->op, &book) != BR_OK)
		return;
	const struct contacts_entry *entry = contacts_find_identity(book, g->plan.to.identity_key);
	if (entry == NULL || !contacts_is_follower(book, entry->identity_key)) {
		if (names_own_proof(g->op, &g->plan.to, (void *)(g->updates.record + size)))
			mail_set_record(
				g->mail, g->updates.record, size, sizeof(struct name_proof));
	} else if (g->leaving && (g->updates.untold & ~OWN_TELLS_RESTORE) == OWN_TELLS_CODE) {
		// The record would outrank a takeover by a device that does not have it yet.
		mail_set_record(g->mail, NULL, 0, 0);
	} else if (g->op->br->state.has_new_keys && !entry->blocked) {
		mail_show_record(
			g->mail); // a message may overtake the update, which has the card, too
	}
	contacts_release(book);
}

uint32_t updates_round(const struct own_account *own)
{
	const struct account_link *link = account_record_last(&own->record);
	uint32_t signature;

	memcpy(&signature, link->signature, sizeof(signature));
	return (uint32_t)time(NULL) / ROUND_S + signature;
}

bool updates_add_for_devices(struct mailing *g, const struct own_account *own,
	const struct letter_content *content, uint32_t since)
{
	const struct device_list *devices = &account_record_last(&own->record)->devices;
	struct mail_person to = mail_person_of(&g->op->br->state.card);
	uint8_t key[ENDPOINT_KEY_SIZE];
	bool is_added = g->op->br->state.is_further
				? mail_add_update(&g->file.state, &to, content, since)
				: mail_note_devices(&g->file.state, &to, devices);

	device_key(own->seed, key);
	for (unsigned i = 0; is_added && i < devices->count; i++) {
		memcpy(to.delivery, devices->keys[i], MAIL_KEY_SIZE);
		is_added = memcmp(to.delivery, key, sizeof(key)) == 0 ||
			   mail_add_update(&g->file.state, &to, content, since);
	}
	return is_added;
}

bool updates_add_for_contact(struct mailing *g, const struct contacts_entry *entry,
	const struct letter_content *content, uint32_t since)
{
	struct mail_person to;

	memcpy(to.identity, entry->identity_key, MAIL_KEY_SIZE);
	memcpy(to.delivery, entry->peer.delivery_key, MAIL_KEY_SIZE);
	g->updates.has_told = true;
	// A blocked contact has had no chance to confirm.
	return mail_add_update(&g->file.state, &to, content, entry->blocked ? 0 : since);
}

bool updates_make_room(struct mailing *g)
{
	return g->file.state.sent_count < MAIL_TABLE_MAX / 2 ||
	       (mail_file_close(&g->file) == 0 && mail_file_open(&g->file) == 0);
}

// ---- moves ----

struct letter_content updates_move(void)
{
	static const uint8_t move = LETTER_MOVE;

	return (struct letter_content){
		.kind = 'm', .time = (uint32_t)time(NULL), .data = &move, .size = 1};
}

bool updates_may_know_card(
	const struct mailing *g, const struct contacts *book, const struct contacts_entry *entry)
{
	return contacts_is_follower(book, entry->identity_key) ||
	       operation_privacy(g->op, entry) != PRIVACY_HIDDEN;
}

// The update for a blocked contact waits in the outbox until the block ends.
static bool is_told(
	const struct mailing *g, const struct contacts *book, const struct contacts_entry *entry)
{
	return contacts_is_follower(book, entry->identity_key) ||
	       ((g->updates.untold & (OWN_TELLS_CONTACTS | OWN_TELLS_IMPORT)) != 0 &&
		       updates_may_know_card(g, book, entry));
}

static bool add_for_contacts(
	struct mailing *g, const struct letter_content *content, uint32_t since)
{
	const struct contacts *book;
	bool is_added = operation_contacts(g->op, &book) == BR_OK;

	g->updates.has_told = true;
	for (size_t i = 0; is_added && i < book->count; i++)
		if (is_told(g, book, &book->entries[i]))
			is_added = updates_add_for_contact(g, &book->entries[i], content, since) &&
				   updates_make_room(g);
	contacts_release(book);
	return is_added;
}

// An import and a further device repeat what the first device has told of the new keys. Their
// letter has the time of that change, so a returning contact drops the younger waiting texts. An
// import also needs a letter of today, by which contacts notice an export from before a move.
static bool tell_contacts(
	struct mailing *g, const struct own_account *own, const struct letter_content *content)
{
	const bool is_import = (own->untold & OWN_TELLS_IMPORT) != 0;
	const bool passes_on = g->op->br->state.is_further && (own->untold & OWN_TELLS_KEYS) != 0;

	if (own->replaced == 0 || !(is_import || passes_on))
		return add_for_contacts(g, content, 0);
	return add_for_contacts(g, content, MAX(own->replaced, content->time - BACKDATED_S)) &&
	       (!is_import || add_for_contacts(g, content, 0));
}

struct told {
	uint32_t number;
	uint8_t whom;
};

static void note_told(struct own_account *own, const void *context)
{
	const struct told *told = context;

	if (own->record.count > 0 && account_record_last(&own->record)->number == told->number)
		own->untold &= (uint8_t)~told->whom;
}

void updates_tell_move(struct mailing *g, struct own_account *own, uint8_t whom)
{
	static const uint8_t query = LETTER_QUERY;
	struct letter_content content = updates_move();

	if ((own->untold & whom) == OWN_TELLS_RESTORE)
		content.data = &query;
	if ((own->untold & whom) == 0 || own->record.count == 0 ||
		((own->untold & whom & OWN_TELLS_KEYS) != 0 && !updates_repeat_messages(g, own)) ||
		mail_file_open(&g->file) != 0)
		return;
	const bool is_added = (whom & OWN_TELLS_CONTACTS) == 0
				      ? updates_add_for_devices(g, own, &content, 0)
				      : tell_contacts(g, own, &content);
	if (g->file.state.store == NULL || mail_file_close(&g->file) != 0 || !is_added)
		return;
	(void)operation_change_account(g->op, own, note_told,
		&(struct told){account_record_last(&own->record)->number, whom});
}

static void mark_restored(struct own_account *own, const void *unused)
{
	(void)unused;
	own->untold |= OWN_TELLS_RESTORE;
}

void updates_note_restore(struct operation *op)
{
	struct own_account own;

	(void)operation_change_account(op, &own, mark_restored, NULL);
	own_account_wipe(&own);
}

// ---- contacts, blocks, privacy settings and names ----

struct sharing {
	struct mailing *mailing;
	const struct own_account *own;
	uint8_t kind;
	uint32_t since;
	uint8_t data[UPDATES_SHARE_HEAD + CONTACTS_SHARE_MAX];
};

static struct letter_content sign_batch(struct sharing *s, const uint8_t *items, size_t size)
{
	device_key(s->own->seed, s->data);
	account_sign(s->data + ENDPOINT_KEY_SIZE,
		s->kind == 's' ? UPDATES_SHARE_CONTEXT : UPDATES_NAMES_CONTEXT, items, size,
		s->own->seed);
	memcpy(s->data + UPDATES_SHARE_HEAD, items, size);
	return (struct letter_content){.kind = s->kind,
		.time = (uint32_t)time(NULL),
		.data = s->data,
		.size = UPDATES_SHARE_HEAD + size};
}

// Returns the settings of contacts_share, for letters with so many `extra` bytes.
static struct contacts_sharing prepare_sharing(struct sharing *s, size_t extra)
{
	const size_t room = SERVICES_LETTER_MAX - LETTER_FORMAT_2_OVERHEAD - UPDATES_SHARE_HEAD -
			    s->mailing->updates.record_size - extra;
	struct contacts_sharing sharing = {.now = (uint32_t)time(NULL),
		.round = updates_round(s->own),
		.since = s->since,
		.most = room < CONTACTS_SHARE_MAX ? room : CONTACTS_SHARE_MAX,
		.context = s};

	device_key(s->own->seed, s->data);
	memcpy(&sharing.device, s->data, sizeof(sharing.device));
	return sharing;
}

static bool send_batch(void *context, const uint8_t *items, size_t size, bool is_last)
{
	struct sharing *s = context;
	const struct letter_content content = sign_batch(s, items, size);

	return updates_add_for_devices(s->mailing, s->own, &content, s->since) &&
	       (!is_last || mail_file_close(&s->mailing->file) == 0);
}

bool updates_share_contacts(struct mailing *g, const struct own_account *own, uint32_t since)
{
	struct sharing s = {.mailing = g, .own = own, .kind = 's', .since = since};
	struct contacts_sharing sharing = prepare_sharing(&s, 0);
	const struct contacts *book;
	struct reason why;

	if (operation_contacts(g->op, &book) != BR_OK)
		return false;
	const bool is_due = since != 0 || contacts_share_is_due(book, sharing.round);
	contacts_release(book);
	// An arriving letter takes the locks in this order, too.
	if (!is_due || mail_file_open(&g->file) != 0)
		return !is_due;
	sharing.send = send_batch;
	const int result = contacts_share(g->op->contacts, &sharing, &why);
	if (g->file.state.store != NULL)
		(void)mail_file_close(&g->file);
	if (result != 0 && result != -ECANCELED)
		operation_warn(g->op, why);
	return result == 0;
}

static bool send_limits(void *context, const uint8_t *items, size_t size, bool is_last)
{
	struct sharing *s = context;
	const struct letter_content content = sign_batch(s, items, size);

	(void)is_last;
	return size == 0 ||
	       updates_add_sealed(s->mailing, s->own, content.data, content.size, true);
}

bool updates_share_limits(struct mailing *g, const struct own_account *own)
{
	struct sharing s = {.mailing = g, .own = own, .kind = 's'};
	struct contacts_sharing sharing = prepare_sharing(&s, UPDATES_SEAL_SIZE);
	struct reason why;

	sharing.send = send_limits;
	sharing.only_limits = true;
	const int result = contacts_share(g->op->contacts, &sharing, &why);
	if (result != 0 && result != -ECANCELED)
		operation_warn(g->op, why);
	return result == 0;
}

static bool send_names(void *context, const uint8_t *items, size_t size)
{
	struct sharing *s = context;

	if (mail_file_open(&s->mailing->file) != 0)
		return false;
	const bool is_added = send_batch(s, items, size, false);
	return mail_file_close(&s->mailing->file) == 0 && is_added;
}

static void share_names(struct mailing *g, const struct own_account *own)
{
	struct sharing s = {.mailing = g, .own = own, .kind = 'n'};

	names_share(g->op, updates_round(own), send_names, &s);
}

static void tell_changes(struct mailing *g)
{
	const struct state *state = &g->op->br->state;
	const bool has_rooms = !record_is_missing(g->op->storage, ROOM_BOOK_RECORD);
	struct own_account own;

	if ((g->updates.untold == 0 && !g->inbox.is_behind && !state->has_devices && !has_rooms) ||
		!updates_load(g, NULL, &own))
		return;
	// An export lacks the outbox with its unconfirmed updates, so an import tells everything
	// again.
	const bool is_import = (own.untold & OWN_TELLS_IMPORT) != 0;
	if (state->has_devices && own.record.count > 0) {
		(void)updates_share_contacts(g, &own, is_import ? 1 : 0);
		share_names(g, &own);
	}
	if (is_import)
		updates_return_rooms(g->op, state->card.identity_key);
	updates_tell_move(g, &own, OWN_TELLS_CODE);
	updates_tell_move(g, &own,
		OWN_TELLS_CONTACTS | OWN_TELLS_KEYS | OWN_TELLS_IMPORT | OWN_TELLS_RESTORE);
	if (has_rooms)
		updates_tell_rooms(g, &own);
	own_account_wipe(&own);
}

void updates_plan_devices(struct mailing *g)
{
	const struct state *state = &g->op->br->state;

	tell_changes(g);
	if (!g->announces) // it has fetched no receipts
		updates_repeat_lapsed(g);
	if (!state->has_devices || mail_file_read(&g->file) != 0)
		return;
	const struct mail_person card = mail_person_of(&state->card);
	const bool waits = mail_needs_dialog(&g->file.state, &card, (uint32_t)time(NULL));
	if (mail_file_close(&g->file) != 0 || !waits)
		return;
	struct endpoint_contact to = state->card;
	memcpy(to.relays, g->plan.own, sizeof(to.relays));
	to.relay_count = g->plan.own_count;
	(void)mail_plan_add_contact(&g->plan, &to, PRIVACY_RELAY);
}
