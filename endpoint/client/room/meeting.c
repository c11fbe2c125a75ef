// SPDX-License-Identifier: BSD-3-Clause
// br_room_join: begins and ends a meeting, and runs its clock.
#include "endpoint/client/room/meeting.h"

#include "endpoint/client/mailbox/mailing.h"
#include "endpoint/client/base/presence.h"
#include "endpoint/client/base/private.h"

#include <string.h>

static void on_due(void *context)
{
	struct meeting *m = context;
	const uint64_t now = host_now_ms();

	if (m->ending)
		return;
	const uint64_t next = meeting_sound_tick(m, now);
	if (now >= m->status_at) {
		m->status_at = now + MEETING_STATUS_MS;
		meeting_tell_status(m);
	}
	if (m->removed)
		meeting_seat_leave(m, operation_fail(&m->op, BR_PEER, REASON(ROOM_NOT_ADMITTED)));
	else if (now >= m->leave_at)
		meeting_seat_leave(m, BR_OK);
	else
		meeting_seat_tick(m, now);
	timer_start_at(&m->clock, on_due, next);
}

void meeting_begin(struct meeting *m, uint64_t now)
{
	m->was_seated = true;
	m->shown = presence_announce(m->op.settings.identity, PRESENCE_TALKS);
	m->beat = (struct beat){now, VOICE_FRAME_MS};
	if (m->op.settings.duration_s > 0)
		m->leave_at = now + 1000ull * m->op.settings.duration_s;
	m->op.br->calls.talks++;
	timer_start_at(&m->clock, on_due, now);
}

// ---- the operation ----

// Loads a room by its name or card, and makes the group.
static int open_room(struct meeting *m, const char *room)
{
	struct operation *op = &m->op;
	struct identity identity;

	int code = meeting_record_load(m, room);
	if (code == BR_OK)
		code = operation_find_self(op);
	if (code == BR_OK)
		code = meeting_seat_prepare(op);
	if (code == BR_OK)
		code = operation_keys(op, &identity);
	if (code != BR_OK)
		return code;
	m->group = group_create(&(struct group_config){identity.identity_seed, &m->room.record},
		&(struct group_output){m, meeting_seat_send, meeting_seat_measure, meeting_trust,
			meeting_member_event, meeting_sound_receive, meeting_record_sign});
	identity_wipe(&identity);
	return m->group != NULL ? BR_OK : operation_fail(op, BR_ERROR, REASON(NO_MEMORY));
}

// Changes to the room that a waiting invitation has brought. No seat is taken yet.
static int open_successor(struct meeting *m)
{
	group_free(m->group);
	m->group = NULL;
	room_record_free(&m->room.record);
	m->room.record = (struct room_record){0};
	const int code = open_room(m, m->room.successor);
	m->room.successor[0] = 0;
	return code;
}

static void start(struct operation *op)
{
	if (op->sound.open != NULL && !op->sound.open(op->sound.context, op->id))
		operation_resume(op, operation_fail(op, BR_ERROR, REASON(NO_AUDIO)));
	else
		meeting_record_begin((struct meeting *)op);
}

static void resume(struct operation *op)
{
	struct meeting *m = (struct meeting *)op;

	if (m->room.stage == MEETING_SITS) {
		meeting_seat_resume(op);
		if (op->state != OPERATION_OVER)
			return;
		m->room.stage = MEETING_TELLS;
		meeting_record_end(m);
		return;
	}
	int code = op->code;
	if (m->room.stage == MEETING_READS && code == BR_OK) {
		meeting_record_update(m);
		code = op->stopped                 ? BR_STOPPED
		       : m->room.successor[0] != 0 ? open_successor(m)
						   : BR_OK;
		m->room.stage = MEETING_SITS;
	}
	if (m->room.stage == MEETING_SITS && code == BR_OK) {
		meeting_seat_start(op);
		return;
	}
	timer_stop(&m->room.timer);
	mailing_close(m->room.mailing);
	operation_finish(op, code);
}

static void answer(struct operation *op, br_id id, bool yes)
{
	struct meeting *m = (struct meeting *)op;

	for (unsigned seat = 0; seat < ROOM_MEMBERS; seat++) {
		const uint8_t *identity = m->members[seat].identity;
		if (m->members[seat].id != id)
			continue;
		if (!yes && memcmp(identity, op->self.identity_key, GROUP_KEY_SIZE) == 0)
			operation_warn(op, REASON(ROOM_OTHER_DEVICE));
		else
			group_decide(m->group, identity, yes, host_now_ms());
		meeting_record_update(m);
	}
}

static void destroy(struct operation *op)
{
	struct meeting *m = (struct meeting *)op;

	timer_stop(&m->clock);
	op->br->calls.talks -= m->was_seated;
	presence_withdraw(&m->shown);
	group_free(m->group);
	room_record_free(&m->room.record);
	mixer_end(&m->mixer);
	echo_free(m->echo);
}

static int prepare(struct meeting *m, const char *room)
{
	struct operation *op = &m->op;

	if (room == NULL)
		return operation_fail(op, BR_INVALID, REASON(NULL_ARGUMENT, "the room"));
	if ((op->flags & ~(unsigned)BR_HIDDEN) != 0 || op->settings.cover_call)
		return operation_fail(op, BR_INVALID, REASON(ROOM_NO_COVER));
	// Listeners hear the sum of all members' background noise.
	m->echo = op->settings.cancel_echo ? echo_create(true) : NULL;
	if (op->settings.cancel_echo && m->echo == NULL)
		return operation_fail(op, BR_ERROR, REASON(NO_MEMORY));
	return open_room(m, room);
}

const struct operation_kind meeting_kind = {.size = sizeof(struct meeting),
	.start = start,
	.resume = resume,
	.answer = answer,
	.destroy = destroy};

int br_room_join(
	struct br *br, const char *room, const struct br_sound *sound, unsigned flags, br_id *id)
{
	struct meeting *m = operation_create(br, &meeting_kind, id);

	if (m == NULL)
		return BR_ERROR;
	m->shown = -1;
	m->leave_at = ENDPOINT_NEVER;
	m->op.flags = flags;
	operation_set_sound(&m->op, sound);
	timer_init(&m->clock, m->op.media_host, m);
	return operation_submit(&m->op, prepare(m, room), id);
}
