// SPDX-License-Identifier: BSD-3-Clause
// See mail_inbox.h.
#include "endpoint/client/mailbox/mail_inbox.h"

#include "lib/file/file.h"
#include "endpoint/account/contacts_keys.h"
#include "endpoint/account/trust.h"
#include "endpoint/client/mailbox/mail_handlers.h"
#include "endpoint/client/mailbox/mail_words.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/store/arrival.h"
#include "endpoint/client/base/call_loop.h"
#include "endpoint/transfer.h"
#include "endpoint/client/mailbox/outbox.h"

#include <sodium.h>

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct arrival_from from_of(const struct mail_person *person, uint32_t written)
{
	return (struct arrival_from){.delivery_key = person->delivery,
		.identity_key = person->identity,
		.letter = true,
		.written = written};
}

// Returns true if this device waits for a grant of that person.
static bool is_granter(const struct mail_inbox *inbox, const struct mail_person *person)
{
	return inbox->op->joins &&
	       memcmp(person->identity, inbox->op->contact.identity_key, MAIL_KEY_SIZE) == 0;
}

static enum trust check_trust(const struct mail_inbox *inbox, const struct mail_person *person)
{
	return trust_check(inbox->contacts, person->identity, NULL,
		inbox->op->settings.known_only && !is_granter(inbox, person) ? TRUST_KNOWN_ONLY : 0,
		NULL);
}

static bool load_contacts(struct mail_inbox *inbox)
{
	contacts_release(inbox->contacts);
	inbox->failed |= operation_contacts(inbox->op, &inbox->contacts) != BR_OK;
	return inbox->contacts != NULL;
}

static int find_contact(void *context, uint32_t number, const uint8_t **identity)
{
	struct mail_inbox *inbox = context;

	if (inbox->contacts == NULL && !load_contacts(inbox))
		return -1;
	const struct contacts *book = inbox->contacts;
	*identity = number < book->count && !book->entries[number].blocked
			    ? book->entries[number].identity_key
			    : NULL;
	return (int)book->count;
}

static enum mail_trust judge(void *context, const struct mail_person *person)
{
	struct mail_inbox *inbox = context;

	if (!load_contacts(inbox))
		return MAIL_TRUST_UNDECIDED;
	const enum trust trust = check_trust(inbox, person);
	// A contact's further device repeats its messages once it has the new keys.
	if (trust == TRUST_BLOCKED && !contacts_is_retired(inbox->contacts, person->identity))
		return MAIL_TRUST_BLOCKED;
	if (!trust_admits(trust))
		return MAIL_TRUST_REFUSED;
	return trust == TRUST_CONTACT ? MAIL_TRUST_CONTACT : MAIL_TRUST_STRANGER;
}

static bool is_retired(void *context, const uint8_t *identity)
{
	struct mail_inbox *inbox = context;

	return load_contacts(inbox) && contacts_is_retired(inbox->contacts, identity);
}

static void show_refused(void *context, const struct mail_person *person)
{
	const struct mail_inbox *inbox = context;
	const struct arrival_from from = from_of(person, 0);
	char who[ARRIVAL_NAME_SIZE];

	if (check_trust(inbox, person) == TRUST_UNKNOWN_REFUSED)
		operation_warn(
			inbox->op, REASON(LETTER_OF_STRANGER, arrival_name(inbox->op, &from, who)));
}

static void show_asked(void *context, const struct mail_person *person)
{
	const struct mail_inbox *inbox = context;
	const struct arrival_from from = from_of(person, 0);
	char who[ARRIVAL_NAME_SIZE];

	operation_warn(inbox->op, REASON(LETTER_KEY_LOST, arrival_name(inbox->op, &from, who)));
}

static void report_receipt(void *context, const struct mail_sent *sent)
{
	struct mail_inbox *inbox = context;

	if (load_contacts(inbox) && (sent->state == MAIL_RECEIVED || sent->received != 0))
		inbox->op->br->mail_handlers->note_receipt(
			inbox->op, inbox->contacts, sent->to.identity);
	if (!outbox_hides(inbox->op, sent->kind))
		arrival_deliver(inbox->op, (struct br_event){.type = BR_RECEIPT,
						   .fields = outbox_fields(inbox->contacts, sent)});
}

static void report_dequeued(void *context, const struct mail_sent *sent)
{
	struct mail_inbox *inbox = context;

	if (!outbox_hides(inbox->op, sent->kind) && load_contacts(inbox))
		operation_emit(inbox->op, (struct br_event){.type = BR_DEQUEUED,
						  .fields = outbox_fields(inbox->contacts, sent)});
}

static void show_expired(void *context, const struct mail_sent *sent)
{
	const struct mail_inbox *inbox = context;
	const struct arrival_from to = from_of(&sent->to, 0);
	char who[ARRIVAL_NAME_SIZE], day[MAIL_WORDS_DAY_SIZE];

	operation_warn(inbox->op,
		REASON(LETTER_EXPIRED, mail_words_kind(sent->kind), mail_words_day(sent->time, day),
			arrival_name(inbox->op, &to, who)));
	report_receipt(context, sent);
}

static void show_forgotten(void *context)
{
	const struct mail_inbox *inbox = context;

	operation_warn(inbox->op, REASON(OUTBOX_INCOMPLETE));
}

static bool show_text(void *context, const struct mail_person *person, const uint8_t *text,
	size_t size, uint32_t written, const uint8_t id[static MAIL_ID_SIZE])
{
	struct mail_inbox *inbox = context;
	struct arrival_from from = from_of(person, written);
	char copy[SERVICES_LETTER_MAX + 1];

	from.id = id;
	from.card = inbox->card;
	from.proof = inbox->proof;
	if (arrival_is_repeat(inbox->op, &from))
		return true;
	memcpy(copy, text, size);
	inbox->shown++;
	const bool shown = arrival_text(inbox->op, &from, copy, size);
	sodium_memzero(copy, sizeof(copy));
	inbox->failed = inbox->failed || !shown;
	return shown;
}

static bool show_data(void *context, const struct mail_person *person,
	const struct letter_content *content, const uint8_t id[static MAIL_ID_SIZE])
{
	struct mail_inbox *inbox = context;
	struct arrival_from from = from_of(person, content->time);

	from.id = id;
	from.card = inbox->card;
	from.proof = inbox->proof;
	if (arrival_is_repeat(inbox->op, &from))
		return true;
	inbox->shown += content->kind == 'b';
	const bool shown = (content->kind == 'b' ? arrival_bytes : arrival_card)(
		inbox->op, &from, content->data, content->size);
	inbox->failed = inbox->failed || !shown;
	return shown;
}

// Shows a stranger's card at once, because the file may be fetched by a later program.
static void show_announced(void *context, const struct mail_incoming *file)
{
	struct mail_inbox *inbox = context;
	struct arrival_from from = from_of(&file->from, 0);

	from.proof = inbox->proof;
	if (inbox->card[0] != 0 && !inbox->op->joins)
		(void)arrival_card(
			inbox->op, &from, (const uint8_t *)inbox->card, strlen(inbox->card));
	json_t *offer = inbox->op->settings.on_demand ? mail_inbox_offer(inbox, file) : NULL;
	if (offer == NULL)
		return;
	inbox->shown++;
	arrival_deliver(inbox->op, (struct br_event){.type = BR_FILE_OFFER, .fields = offer});
}

static void show_unreadable(void *context, unsigned count)
{
	const struct mail_inbox *inbox = context;

	operation_warn(inbox->op, REASON(LETTERS_UNREADABLE, REASON_NUMBER(count)));
}

static void note_behind(void *context)
{
	struct mail_inbox *inbox = context;

	inbox->is_behind = true;
	inbox->op->br->mail_handlers->note_restore(inbox->op);
}

static void show_elsewhere(void *context)
{
	struct mail_inbox *inbox = context;

	if (!inbox->warned)
		operation_warn(inbox->op, REASON(IDENTITY_COPIED));
	inbox->warned = true;
}

static void show_standing(void *context, enum mail_standing standing)
{
	struct mail_inbox *inbox = context;

	static_assert(MAIL_FIRST_AWAY_DAYS == 21, "as the message says");
	if (standing == MAIL_FORMER_TAKEN) {
		operation_warn(inbox->op, REASON(FORMER_CARD_TAKEN));
		return;
	}
	inbox->is_removed = standing == MAIL_REMOVED;
	// This dialog may have brought the keys.
	if (state_is_own(&inbox->op->br->state, inbox->own_key))
		inbox->op->br->mail_handlers->note_standing(inbox->op, standing);
	if (standing == MAIL_LISTED || standing == MAIL_KEYS_MISSED || inbox->op->changes_place)
		return;
	if (standing == MAIL_FIRST_AWAY)
		operation_warn(inbox->op, REASON(FIRST_DEVICE_AWAY));
	else
		operation_warn(inbox->op, REASON(DEVICE_UNLISTED));
}

// Takes a part of a grant, or inbox->grant if content is NULL.
static bool take_grant(
	void *context, const struct mail_person *from, const struct letter_content *content)
{
	struct mail_inbox *inbox = context;
	char error[RECORD_ERROR_SIZE];
	struct identity identity;
	int result = identity_read(&identity, inbox->op->storage, error);

	if (result == 0 && identity.is_joining &&
		memcmp(from->identity, identity.joins, MAIL_KEY_SIZE) == 0)
		result = content != NULL
				 ? grant_store_part(&identity, content->data, content->size, error)
				 : grant_install(&identity, &inbox->grant, error);
	identity_wipe(&identity);
	if (result != 0) {
		operation_warn(inbox->op, reason_of_storage(result, error));
		inbox->failed = true;
	} else if (content != NULL) { // the record may be our own now
		(void)inbox->op->br->mail_handlers->receive(
			inbox, from, content, &(struct mail_successor){0});
	}
	return result == 0;
}

// ---- files ----

static void close_file(struct mail_inbox *inbox)
{
	if (inbox->open)
		inbox_close(&inbox->file);
	inbox->open = false;
	grant_free(&inbox->grant);
}

static bool is_grant(const struct mail_inbox *inbox, const struct mail_incoming *file)
{
	return file->name_size == strlen(MAIL_GRANT_NAME) &&
	       memcmp(file->name, MAIL_GRANT_NAME, file->name_size) == 0 &&
	       (is_granter(inbox, &file->from) ||
		       memcmp(file->from.identity, inbox->op->self.identity_key, MAIL_KEY_SIZE) ==
			       0);
}

// As an offer of a call makes it safe.
static void safe_name(const struct mail_incoming *file, char name[ENDPOINT_OFFER_NAME_MAX + 1])
{
	struct endpoint_offer offer = {.kind = ENDPOINT_OFFER_FILE, .size = file->size};
	uint8_t bytes[ENDPOINT_OFFER_SIZE];

	memcpy(offer.name, file->name, file->name_size);
	const size_t size = endpoint_offer_build(bytes, &offer);
	if (!endpoint_offer_parse(bytes, size, &offer))
		snprintf(offer.name, sizeof(offer.name), "file");
	memcpy(name, offer.name, sizeof(offer.name));
}

json_t *mail_inbox_offer(struct mail_inbox *inbox, const struct mail_incoming *file)
{
	struct arrival_from from = from_of(&file->from, 0);
	char name[ENDPOINT_OFFER_NAME_MAX + 1], type[SERVICES_FILE_NAME_MAX];

	if (file->kept != MAIL_FILE_WAITS || file->size > INT64_MAX || is_grant(inbox, file) ||
		!load_contacts(inbox) || !trust_admits(check_trust(inbox, &file->from)))
		return NULL;
	safe_name(file, name);
	mail_incoming_type(file, type);
	from.id = file->id;
	from.card = inbox->card;
	from.proof = inbox->proof;
	from.media_type = type;
	json_t *fields = arrival_fields(inbox->op, "offer", &from);
	json_object_update_new(
		fields, json_pack("{s:s,s:I,s:I}", "file", name, "bytes", (json_int_t)file->size,
				"until", (json_int_t)file->expiry));
	return fields;
}

void mail_inbox_progress(const struct mail_inbox *inbox)
{
	json_t *fields = json_pack("{s:I,s:I}", "done", (json_int_t)inbox->have, "bytes",
		(json_int_t)inbox->open_size);

	operation_emit(inbox->op, (struct br_event){.type = BR_PROGRESS, .fields = fields});
}

bool mail_inbox_wants(const struct mail_inbox *inbox, const struct mail_incoming *file)
{
	return inbox->wanted == NULL ||
	       (inbox->shown == 0 && memcmp(inbox->wanted, file->id, MAIL_ID_SIZE) == 0);
}

// Opens the partial file in the folder. Returns the result of inbox_resume.
static int open_part(struct mail_inbox *inbox, const struct mail_incoming *file, uint64_t size)
{
	char name[ENDPOINT_OFFER_NAME_MAX + 1], id[2 * MAIL_ID_SIZE + 1];

	close_file(inbox);
	safe_name(file, name);
	sodium_bin2hex(id, sizeof(id), file->id, MAIL_ID_SIZE);
	const int result = inbox_resume(
		&inbox->file, inbox->op->settings.directory, name, size, id, &inbox->have);
	inbox->open = result == 0;
	return result;
}

static bool select_file(void *context, const struct mail_incoming *file)
{
	struct mail_inbox *inbox = context;

	if (!mail_inbox_wants(inbox, file) || (inbox->streams && file->kept != MAIL_FILE_WAITS))
		return false;
	if (file->kept != MAIL_FILE_WAITS && inbox->defers) {
		inbox->has_deferred = true;
		return false;
	}
	if (file->kept == MAIL_FILE_DROPPED && inbox->op->settings.directory != NULL &&
		open_part(inbox, file, 0) == 0) {
		inbox->file.stays = false;
		close_file(inbox);
	}
	return true;
}

static int64_t leave_there(
	struct mail_inbox *inbox, const struct mail_incoming *file, struct reason why)
{
	const struct arrival_from from = from_of(&file->from, 0);
	char name[ENDPOINT_OFFER_NAME_MAX + 1], who[ARRIVAL_NAME_SIZE], day[MAIL_WORDS_DAY_SIZE];

	if (id_set_has(&inbox->told, file->id))
		return -1;
	id_set_add(&inbox->told, file->id);
	safe_name(file, name);
	operation_warn(
		inbox->op, REASON_FROM(why, FILE_WAITS, arrival_name(inbox->op, &from, who), name,
				   REASON_NUMBER(file->size), mail_words_day(file->expiry, day)));
	return -1;
}

// Keeps a large grant in memory, because it holds the identity.
static int64_t open_grant(struct mail_inbox *inbox, const struct mail_incoming *file)
{
	if (inbox->grant.data != NULL && inbox->grant.size == file->size &&
		memcmp(inbox->grant_id, file->id, MAIL_ID_SIZE) == 0)
		return (int64_t)inbox->grant_have;
	close_file(inbox);
	inbox->grant = (struct grant){malloc((size_t)file->size), (size_t)file->size};
	inbox->grant_have = 0;
	memcpy(inbox->grant_id, file->id, MAIL_ID_SIZE);
	inbox->failed |= inbox->grant.data == NULL;
	return inbox->grant.data != NULL ? 0 : operation_fail(inbox->op, -1, REASON(NO_MEMORY));
}

static int64_t open_file(void *context, const struct mail_incoming *file)
{
	struct mail_inbox *inbox = context;
	struct operation *op = inbox->op;

	// The user may have blocked the sender since the letter came.
	const enum mail_trust trust = judge(inbox, &file->from);
	if (trust != MAIL_TRUST_CONTACT && trust != MAIL_TRUST_STRANGER)
		return -1;
	if (is_grant(inbox, file)) // only a joining device needs one, and none may reach a folder
		return is_granter(inbox, &file->from) && file->size <= GRANT_MAX
			       ? open_grant(inbox, file)
			       : -1;
	inbox->open_size = file->size;
	if (inbox->streams) // a stream cannot begin again
		return inbox->have == 0 ? 0 : -1;
	if (op->settings.on_demand && inbox->wanted == NULL)
		return -1;
	if (op->settings.directory == NULL || (op->settings.ask && inbox->wanted == NULL))
		return inbox->is_quiet ? -1 : leave_there(inbox, file, REASON(FETCH_NEEDS_FOLDER));
	if (file->size > op->settings.limit)
		return inbox->is_quiet ? -1 : leave_there(inbox, file, REASON(OVER_LIMIT));
	if (inbox->defers) {
		inbox->has_deferred = true;
		return -1;
	}
	const int result = open_part(inbox, file, file->size);
	if (result == -EBUSY)
		return inbox->wanted != NULL ? operation_fail(op, -1, REASON(ALREADY_RECEIVING))
					     : -1;
	if (result == -ENOSPC) {
		inbox->failed = true;
		return leave_there(inbox, file, REASON(FOLDER_FULL));
	}
	if (result != 0) {
		inbox->failed = true;
		return leave_there(inbox, file,
			REASON(CANNOT_SAVE, op->settings.directory, strerror(-result)));
	}
	return (int64_t)inbox->have;
}

static bool write_file(void *context, uint64_t offset, const uint8_t *data, size_t size)
{
	struct mail_inbox *inbox = context;

	if (inbox->grant.data != NULL) {
		memcpy(inbox->grant.data + offset, data, size);
		inbox->grant_have = offset + size;
		return true;
	}
	inbox->have = offset + size;
	if (inbox->streams) {
		operation_emit(
			inbox->op, (struct br_event){.type = BR_PART,
					   .fields = json_pack("{s:I}", "bytes", (json_int_t)size),
					   .text = (const char *)data});
		return true;
	}
	while (size > 0) {
		const ssize_t put = pwrite(inbox->file.fd, data, size, (off_t)offset);
		if (put < 0 && errno == EINTR)
			continue;
		if (put <= 0) {
			operation_warn(
				inbox->op, REASON(FETCH_CANNOT_WRITE, inbox->op->settings.directory,
						   strerror(errno)));
			inbox->failed = true;
			return false;
		}
		data += put;
		offset += (uint64_t)put;
		size -= (size_t)put;
	}
	return true;
}

static bool read_file(void *context, uint64_t offset, uint8_t *out, size_t size)
{
	const struct mail_inbox *inbox = context;

	if (inbox->grant.data == NULL)
		return file_read_at(inbox->file.fd, offset, out, size);
	memcpy(out, inbox->grant.data + offset, size);
	return true;
}

static bool keep_file(void *context, const struct mail_incoming *file, bool damaged)
{
	struct mail_inbox *inbox = context;
	struct arrival_from from = from_of(&file->from, 0);
	char name[ENDPOINT_OFFER_NAME_MAX + 1], who[ARRIVAL_NAME_SIZE];
	char type[SERVICES_FILE_NAME_MAX];
	int result = 0;

	if (inbox->wanted != NULL)
		mail_inbox_progress(inbox);
	if (inbox->streams && !damaged) {
		inbox->shown++;
		return false; // it stays until br_discard
	}
	mail_incoming_type(file, type);
	from.media_type = type;
	from.id = file->id;
	if (!damaged && inbox->grant.data != NULL) {
		result = take_grant(inbox, &file->from, NULL) ? 0 : -EIO;
	} else if (!damaged && arrival_is_repeat(inbox->op, &from)) {
		inbox->file.stays = false;
	} else if (damaged) {
		safe_name(file, name);
		operation_warn(inbox->op,
			REASON(FETCH_DAMAGED, name, arrival_name(inbox->op, &from, who)));
		inbox->file.stays = false;
	} else {
		result = call_loop_keep(inbox->op->br, &inbox->file);
		if (result != 0)
			operation_warn(
				inbox->op, REASON(FETCH_CANNOT_KEEP, inbox->op->settings.directory,
						   strerror(-result)));
		else
			arrival_file(inbox->op, &from, inbox->file.path, file->size, file->hash);
	}
	close_file(inbox);
	inbox->shown++;
	inbox->failed = inbox->failed || damaged || result != 0;
	return result == 0;
}

// What has come of it is of no use to anybody.
static void lose_file(void *context, const struct mail_incoming *file)
{
	struct mail_inbox *inbox = context;
	const struct arrival_from from = from_of(&file->from, 0);
	char name[ENDPOINT_OFFER_NAME_MAX + 1], who[ARRIVAL_NAME_SIZE];

	safe_name(file, name);
	operation_warn(inbox->op, REASON(FILE_LOST, name, arrival_name(inbox->op, &from, who)));
	inbox->file.stays = false;
	close_file(inbox);
	inbox->failed = true;
}

struct mail_calls mail_inbox_calls(struct mail_inbox *inbox)
{
	return (struct mail_calls){
		.context = inbox,
		.trust = judge,
		.is_retired = is_retired,
		.contact = find_contact,
		.refused = show_refused,
		.asked = show_asked,
		.received = report_receipt,
		.expired = show_expired,
		.forgotten = show_forgotten,
		.text = show_text,
		.data = show_data,
		.unreadable = show_unreadable,
		.elsewhere = show_elsewhere,
		.behind = note_behind,
		.standing = show_standing,
		.update = inbox->op->br->mail_handlers->receive,
		.own_keys = inbox->op->br->mail_handlers->own_keys,
		.announced = show_announced,
		.grant = take_grant,
		.dequeued = report_dequeued,
		.selects = select_file,
		.open = open_file,
		.write = write_file,
		.read = inbox->streams || !inbox_is_readable() ? NULL : read_file,
		.keep = keep_file,
		.lost = lose_file,
	};
}

void mail_inbox_end(struct mail_inbox *inbox)
{
	contacts_release(inbox->contacts);
	inbox->contacts = NULL;
	close_file(inbox);
}
