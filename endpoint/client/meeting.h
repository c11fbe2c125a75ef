// SPDX-License-Identifier: BSD-3-Clause
// The operation of br_room_join. op.contact is the room's card.
#pragma once

#include "endpoint/client/session.h"
#include "endpoint/voice/echo.h"
#include "endpoint/group/mixer.h"
#include "endpoint/voice/beat.h"

enum { MEETING_STATUS_MS = 1000 };

struct meeting_member {
	br_id id; // 0: the seat has no proven member
	uint8_t identity[GROUP_KEY_SIZE];
	char name[CONTACTS_NAME_MAX + 1];
	bool known;
};

struct meeting {
	struct operation op;
	bool is_signed; // the owner has signed the room; else op.contact only claims an owner
	struct session session;
	struct group *group;
	struct mixer mixer;
	struct echo *echo; // NULL: not cancelled
	struct timer clock;
	struct beat beat;
	struct meeting_member members[ROOM_MEMBERS];
	uint64_t call;                          // the seat at the relay; 0: none is asked for
	uint64_t enter_at, status_at, leave_at; // or ENDPOINT_NEVER
	uint64_t answered_at; // the relay's last MEASURED; ENDPOINT_NEVER: its silence was told
	uint64_t contacts_version; // that the group has applied
	unsigned first_hop;        // which own relay begins the circuits
	bool was_seated;
	bool refused, removed; // by the relay; by the owner
	int shown;             // presence.h
};

// Starts the clock at the first seat.
void meeting_begin(struct meeting *m, uint64_t now);

// ---- meeting_seat.c ----

// Chooses the privacy setting. Returns a code of client.h.
int meeting_seat_prepare(struct operation *op);
void meeting_seat_start(struct operation *op);
void meeting_seat_resume(struct operation *op);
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

// Work as the callbacks of struct group_output.
enum group_standing meeting_trust(void *context, const uint8_t *identity);
void meeting_member_event(
	void *context, enum group_event event, unsigned seat, const uint8_t *identity);
// Emit a BR_ROOM.
void meeting_tell(struct meeting *m, const char *event, const char *description);
void meeting_tell_status(struct meeting *m);
