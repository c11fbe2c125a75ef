// SPDX-License-Identifier: BSD-3-Clause
// The operation of br_room_join. op.contact is the room's card.
#pragma once

#include "endpoint/client/store/rooms.h"
#include "endpoint/client/relay/session.h"
#include "endpoint/voice/echo.h"
#include "endpoint/group/mixer.h"
#include "endpoint/voice/beat.h"

enum { MEETING_STATUS_MS = 1000 };

struct meeting_member {
	br_id id; // 0: the seat has no proven member
	uint8_t identity[GROUP_KEY_SIZE];
	char name[CONTACTS_NAME_MAX + 1];
	bool known, refuses;
};

// The state of meeting_record.c.
struct meeting_room {
	struct room_record record;
	uint8_t seed[GROUP_KEY_SIZE]; // of the identity, if the user owns the room
	struct timer timer;
	struct mailing *mailing;    // NULL: no round of letters runs
	uint64_t seen;              // changes with the record, the stored rooms and the contacts
	uint64_t retry_at;          // after a failed write; else ENDPOINT_NEVER
	uint64_t begun_at, peek_at; // the last round of letters; the next look at them
	char successor[CONTACTS_NAME_MAX + 1]; // the stored room that has replaced this one, or ""
	bool is_stored;
	bool tells, is_telling; // absent members need a further round; they need this one
	int code;               // the meeting's result, while letters leave
	struct reason notice;   // and its reason
	enum { MEETING_READS, MEETING_SITS, MEETING_TELLS } stage;
};

struct meeting {
	struct operation op;
	bool is_signed; // the owner has signed the room; else op.contact only claims an owner
	struct seat *seats[ENDPOINT_CONTACT_RELAYS_MAX]; // by the room's relays; NULL: not started
	struct seat *talking;                            // the group's seat, or NULL
	struct meeting_room room;
	struct group *group;
	struct mixer mixer;
	struct echo *echo; // NULL: not cancelled
	struct timer clock;
	struct beat beat;
	struct held held;
	struct meeting_member members[ROOM_MEMBERS];
	uint64_t status_at, leave_at; // or ENDPOINT_NEVER
	uint64_t second_at;           // when the second seat starts
	uint64_t settled_at;          // when the other relay was last no better
	unsigned moves;               // away from a relay that answered
	bool was_seated, at_second, ending;
	bool told_silence, told_waiting;
	bool removed; // by the owner
	int shown;    // presence.h
};

extern const struct operation_kind meeting_kind;

// Starts the clock at the first seat.
void meeting_begin(struct meeting *m, uint64_t now);

// ---- meeting_record.c ----

// Sets the record, op.contact and is_signed from a room's name or card. Returns a code of client.h.
[[nodiscard]] int meeting_record_load(struct meeting *m, const char *word);
// Run the stages that read the owner's letters before the meeting, and send ours after it.
void meeting_record_begin(struct meeting *m);
void meeting_record_end(struct meeting *m);
// Merges the record with the stored one, and begins the letters that are due.
void meeting_record_update(struct meeting *m);
// Work as the callbacks of struct group_output.
enum group_standing meeting_trust(void *context, const uint8_t *identity);
bool meeting_record_sign(void *context, const uint8_t *identity, bool in, bool by_user);

// ---- meeting_seat.c ----

// Chooses the privacy setting, and a second relay for an unsigned card. Returns a code of client.h.
int meeting_seat_prepare(struct operation *op);
void meeting_seat_start(struct operation *op);
void meeting_seat_resume(struct operation *op);
// Ends the meeting. The first code counts.
void meeting_seat_leave(struct meeting *m, int code);
// Notes that a seat was taken, lost or refused.
void meeting_seat_changed(struct seat *s);
// Takes any other event of a seat's call.
void meeting_seat_event(struct seat *s, const struct endpoint_event *event);
void meeting_seat_tick(struct meeting *m, uint64_t now);
// Work as the callbacks of struct group_output.
void meeting_seat_send(void *context, const uint8_t *data, size_t size);
void meeting_seat_measure(void *context, uint32_t want, unsigned layer);

// ---- meeting_sound.c ----

// Moves the frames that are due. Returns the time of the next call.
uint64_t meeting_sound_tick(struct meeting *m, uint64_t now);
// Works as group_output.voice.
void meeting_sound_receive(void *context, unsigned seat, const uint8_t *payload, size_t size);

// ---- meeting_events.c ----

// Renews the names after a change of the contacts or the record.
void meeting_name_members(struct meeting *m);
// Works as group_output.event.
void meeting_member_event(
	void *context, enum group_event event, unsigned seat, const uint8_t *identity);
// Emit a BR_ROOM.
void meeting_tell(struct meeting *m, const char *event, const char *description);
void meeting_tell_status(struct meeting *m);
