// SPDX-License-Identifier: BSD-3-Clause
// Keeps a meeting's record equal to the stored one, and exchanges it by letters. See meeting.h.
//
// The group changes the record on the loop of calls. Only the main loop writes it to the storage.
#include "endpoint/account/contacts_keys.h"
#include "endpoint/account/trust.h"
#include "endpoint/client/mailbox/mailing.h"
#include "endpoint/client/room/meeting.h"
#include "endpoint/client/base/private.h"

#include <sodium.h>

#include <stdio.h>
#include <sys/param.h>
#include <time.h>

enum {
	LOOK_MS = 500,
	READ_MS = 3000,
	TELL_MS = 10000,
	RETRY_MS = 30000,
	PEEK_MS = 15000,
	PEEK_SHARE = 10
};

// ---- the group's callbacks ----

// Returns true if the owner has excluded this contact under a former key.
static bool was_excluded(
	const struct room_record *record, const struct contacts *book, const uint8_t *identity)
{
	uint8_t former[ENDPOINT_KEY_SIZE];

	for (unsigned i = 0; contacts_former_key(book, identity, i, former); i++) {
		const enum room_standing standing = room_record_standing(record, former);
		if (standing == ROOM_BLOCKED || standing == ROOM_EXCLUDED)
			return true;
	}
	return false;
}

enum group_standing meeting_trust(void *context, const uint8_t *identity)
{
	struct meeting *m = context;
	const struct contacts *book;

	if (memcmp(identity, m->op.self.identity_key, GROUP_KEY_SIZE) == 0)
		return GROUP_IN;
	if (operation_contacts(&m->op, &book) != BR_OK)
		return GROUP_OUT;
	const enum trust trust = trust_check(
		book, identity, NULL, m->op.settings.known_only ? TRUST_KNOWN_ONLY : 0, NULL);
	const bool is_out = !trust_admits(trust) || was_excluded(&m->room.record, book, identity);
	contacts_release(book);
	return is_out ? GROUP_OUT : trust == TRUST_CONTACT ? GROUP_IN : GROUP_UNDECIDED;
}

bool meeting_record_sign(void *context, const uint8_t *identity, bool in, bool by_user)
{
	struct meeting *m = context;
	const struct contacts_entry *contact;
	const struct contacts *book;
	bool is_signed = false;

	if (operation_contacts(&m->op, &book) != BR_OK)
		return false;
	const bool is_blocked = trust_check(book, identity, NULL, 0, &contact) == TRUST_BLOCKED;
	const bool is_new = room_record_find(&m->room.record, ROOM_PERSON, identity) == NULL;
	const enum room_standing out = by_user ? ROOM_EXCLUDED : ROOM_BLOCKED;
	if (in && is_blocked) {
		operation_warn(&m->op,
			REASON(MEMBER_BLOCKED, contact != NULL ? contact->name : "this person"));
	} else if (in || by_user || is_blocked) { // the setting "known" excludes nobody for good
		is_signed = room_record_decide(&m->room.record, identity, in ? ROOM_ADMITTED : out,
			in && is_new && contact != NULL ? ROOM_UNNAMED : NULL,
			in && !by_user ? 0 : (uint32_t)time(NULL), m->room.seed);
		if (!is_signed)
			operation_warn(&m->op, REASON(ROOM_RECORD_FULL));
	}
	contacts_release(book);
	return is_signed;
}

// ---- the storage ----

static void adopt_relays(struct meeting *m)
{
	struct endpoint_contact card;

	if (room_record_relays(&m->room.record, &card)) {
		m->op.contact = card;
		m->is_signed = true;
	}
	sodium_memzero(&card, sizeof(card));
}

// Returns true if the stored relays are at least as new as those of any card.
static bool hears_of_moves(const struct rooms *rooms, const struct room_record *record)
{
	return room_record_find(record, ROOM_FIRST_RELAY, NULL) != NULL &&
	       (rooms_is_own(rooms->op, record) ||
		       contacts_find_identity(rooms->contacts, record->card.identity_key) != NULL);
}

int meeting_record_load(struct meeting *m, const char *word)
{
	struct room_record *record = &m->room.record;
	struct reason why;
	struct rooms rooms;

	const bool may_move =
		strchr(word, ':') != NULL && !record_is_missing(m->op.storage, ROOM_BOOK_RECORD);
	int code = rooms_open(&rooms, &m->op, may_move);
	const struct room *named = room_book_find_name(&rooms.book, word);
	if (named != NULL)
		record->card = named->record.card;
	else if (code == BR_OK)
		code = rooms_report(&m->op, rooms_parse(&m->op, word, record, &why), &why);
	struct room *room = code == BR_OK ? rooms_keep(&rooms, record, NULL) : NULL;
	if (room != NULL) {
		if (named == NULL && !hears_of_moves(&rooms, &room->record))
			room_record_take_card(&room->record, record);
		if (!room_record_copy(record, &room->record))
			code = operation_fail(&m->op, BR_ERROR, REASON(NO_MEMORY));
		m->room.is_stored = true;
	}
	if (rooms_is_own(&m->op, record))
		memcpy(m->room.seed, rooms.identity.identity_seed, sizeof(m->room.seed));
	m->is_signed = room_record_relays(record, &m->op.contact);
	return rooms_close(&rooms, code);
}

// Merges the meeting's record and the stored one, if either or the contacts have changed.
static void store(struct meeting *m)
{
	struct meeting_room *r = &m->room;
	const uint64_t seen = room_book_digest(m->op.storage) + room_record_weight(&r->record) +
			      contacts_version(m->op.contacts);
	struct rooms rooms;

	if (seen == r->seen && host_now_ms() < r->retry_at)
		return;
	r->seen = seen;
	r->retry_at = ENDPOINT_NEVER;
	(void)operation_follow_key(&m->op, r->record.card.identity_key);
	memcpy(m->op.contact.identity_key, r->record.card.identity_key, ENDPOINT_KEY_SIZE);
	const bool adds =
		!r->is_stored &&
		(r->record.is_urgent || room_record_find(&r->record, ROOM_NAME, NULL) != NULL);
	if (adds || r->is_stored) {
		const int code = rooms_open(&rooms, &m->op, true);
		struct room *room =
			code == BR_OK ? rooms_keep(&rooms, &r->record, adds ? "room" : NULL) : NULL;
		if (room != NULL) {
			room_record_merge(&r->record, &room->record);
			r->tells = room->record.is_urgent |= r->record.is_urgent;
			r->record.is_urgent = false;
		} else if (code == BR_OK) {
			const struct room *newer = rooms_find_version(&rooms, &r->record, true);
			snprintf(r->successor, sizeof(r->successor), "%s",
				newer != NULL ? newer->name : "");
		}
		if (rooms_close(&rooms, code) == BR_OK) {
			r->is_stored |= room != NULL;
		} else {
			r->record.is_urgent |= r->tells;
			r->retry_at = host_now_ms() + RETRY_MS;
		}
	}
	adopt_relays(m);
	meeting_name_members(m);
	group_trust_changed(m->group, host_now_ms());
	// The owner may have replaced the room to be rid of a member.
	if (r->successor[0] != 0 && r->stage == MEETING_SITS && !m->ending)
		meeting_seat_leave(
			m, operation_fail(&m->op, BR_PEER, REASON(ROOM_OUTDATED, r->successor)));
}

// ---- letters ----

static void resume(void *context)
{
	struct meeting *m = context;

	m->op.notice = m->room.notice;
	operation_resume(&m->op, m->room.code);
}

static void begin_letters(struct meeting *m);

static void on_letters(void *context, const struct mailing_result *result)
{
	struct meeting *m = context;

	(void)result;
	mailing_close(m->room.mailing);
	m->room.mailing = NULL;
	// Each look downloads all waiting letters, which must not fill a narrow link.
	m->room.peek_at = host_now_ms() +
			  MAX((uint64_t)PEEK_MS, PEEK_SHARE * (host_now_ms() - m->room.begun_at));
	if (m->room.tells)
		begin_letters(m);
	if (m->room.mailing == NULL && m->op.stop == resume)
		resume(m);
}

static void begin_letters(struct meeting *m)
{
	struct identity identity;

	if (m->room.mailing != NULL || m->op.self.relay_count == 0)
		return;
	m->room.begun_at = host_now_ms();
	m->room.is_telling = m->room.tells;
	m->room.tells = false;
	if (operation_identity(&m->op, &identity) == BR_OK)
		m->room.mailing = mailing_open(&m->op, &identity, on_letters, m);
	identity_wipe(&identity);
	if (m->room.mailing != NULL && m->room.is_telling)
		mailing_announce(m->room.mailing, NULL, ROOMS_PATIENCE_MS);
	else if (m->room.mailing != NULL)
		mailing_peek(m->room.mailing, ROOMS_PATIENCE_MS);
}

// Runs a stage that ends with the round of letters, or after a time.
static void wait_for_letters(struct meeting *m, unsigned ms)
{
	m->op.state = OPERATION_RUNS;
	m->op.stage = m;
	m->op.stop = resume;
	timer_start(&m->op.timer, resume, m->room.mailing != NULL ? ms : 0);
}

// Returns true if only a letter can bring us the owner's latest decisions.
static bool should_peek(const struct meeting *m)
{
	for (unsigned seat = 0; seat < ROOM_MEMBERS; seat++)
		if (m->members[seat].id != 0 &&
			memcmp(m->members[seat].identity, m->op.contact.identity_key,
				GROUP_KEY_SIZE) == 0)
			return false;
	if (m->room.stage != MEETING_READS && rooms_is_own(&m->op, &m->room.record) &&
		!operation_has_devices(&m->op))
		return false;
	return m->room.is_stored && m->room.stage != MEETING_TELLS &&
	       !record_is_missing(m->op.storage, "letters");
}

static void on_look(void *context)
{
	struct meeting *m = context;

	store(m);
	if (m->op.br->closing && m->op.stop == resume)
		resume(m);
	else if (!m->op.br->closing &&
		 (m->room.tells || (host_now_ms() >= m->room.peek_at && should_peek(m))))
		begin_letters(m);
}

void meeting_record_begin(struct meeting *m)
{
	timer_init(&m->room.timer, m->op.host, m);
	timer_repeat(&m->room.timer, on_look, LOOK_MS);
	on_look(m);
	wait_for_letters(m, m->room.is_telling ? 0 : READ_MS);
}

void meeting_record_update(struct meeting *m)
{
	on_look(m);
}

void meeting_record_end(struct meeting *m)
{
	m->room.code = m->op.code;
	m->room.notice = m->op.notice;
	if (m->room.retry_at != ENDPOINT_NEVER)
		m->room.retry_at = 0;
	on_look(m);
	wait_for_letters(
		m, (m->room.tells || m->room.is_telling) && !m->op.br->closing ? TELL_MS : 0);
}
