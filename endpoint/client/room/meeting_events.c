// SPDX-License-Identifier: BSD-3-Clause
// Names the members of a room by the contacts, and emits its events. See meeting.h.
#include "endpoint/client/room/meeting.h"

#include <stdio.h>
#include <string.h>

static bool same(const uint8_t *identity, const struct endpoint_contact *card)
{
	return memcmp(identity, card->identity_key, GROUP_KEY_SIZE) == 0;
}

static void name(struct meeting *m, struct meeting_member *member, const uint8_t *identity)
{
	const struct contacts *contacts;

	if (member->id == 0) {
		*member =
			(struct meeting_member){.id = operation_new_id(&m->op), .name = "unknown"};
		memcpy(member->identity, identity, GROUP_KEY_SIZE);
	}
	if (same(identity, &m->op.self)) {
		member->known = true;
		snprintf(member->name, sizeof(member->name), "your other device");
	} else if (operation_contacts(&m->op, &contacts) == BR_OK) {
		member->known =
			rooms_name_person(contacts, &m->room.record, identity, member->name);
		contacts_release(contacts);
	}
}

void meeting_name_members(struct meeting *m)
{
	for (struct meeting_member *member = m->members; member < m->members + ROOM_MEMBERS;
		member++)
		if (member->id != 0)
			name(m, member, member->identity);
}

static bool has_other_seat(const struct meeting *m, unsigned seat)
{
	for (unsigned other = 0; other < ROOM_MEMBERS; other++)
		if (other != seat && m->members[other].id != 0 &&
			memcmp(m->members[other].identity, m->members[seat].identity,
				GROUP_KEY_SIZE) == 0)
			return true;
	return false;
}

// Returns a more exact description of an event, or `usual`.
static const char *describe(
	const struct meeting *m, enum group_event event, unsigned seat, const char *usual)
{
	const uint8_t *identity = m->members[seat].identity, *self = m->op.self.identity_key;
	const bool is_ours = same(self, &m->op.contact);

	if (event == GROUP_LEFT && has_other_seat(m, seat))
		return "has closed one connection, and is still here";
	if (event == GROUP_ASKS && is_ours)
		return "is not a contact, and asks to join. The room remembers your answer.";
	if (event == GROUP_REFUSED &&
		room_record_standing(&m->room.record, identity) <= ROOM_ADMITTED)
		return "cannot hear you, but may hear the others";
	if (event == GROUP_ADMITTED && m->members[seat].refuses)
		return "has your permission to listen, but still refuses you";
	if (event == GROUP_ADMITTED && !is_ours && same(identity, &m->op.contact) &&
		room_record_standing(&m->room.record, self) != ROOM_ADMITTED)
		return "sees that you wait to be admitted";
	return usual;
}

void meeting_member_event(
	void *context, enum group_event event, unsigned seat, const uint8_t *identity)
{
	static const struct {
		const char *event, *text;
	} words[] = {
		[GROUP_ASKS] = {"asks", "is not a contact, and asks to join."},
		[GROUP_ADMITTED] = {"admitted", "is admitted"},
		[GROUP_REFUSED] = {"removed", "is excluded from the room, and cannot hear you"},
		[GROUP_AUDIBLE] = {"joined", "is here"},
		[GROUP_LEFT] = {"left", "has left"},
		[GROUP_REFUSES_US] = {"refuses", "does not let you listen: this member has said "
						 "no, or the owner has removed you"},
		[GROUP_DIFFERS] = {"differs",
			"is not heard by the same members as you: another member is joining, has "
			"lost its connection, or was let in by only one of you two"},
		[GROUP_OUTDATED] = {"removed", "cannot hear you, because this member's program is "
					       "too old: ask the member to upgrade"},
	};
	struct meeting *m = context;
	struct meeting_member *member = &m->members[seat];
	const bool owner = same(identity, &m->op.contact);
	char text[OPERATION_TEXT_SIZE];

	name(m, member, identity);
	if (event == GROUP_REFUSES_US || event == GROUP_AUDIBLE)
		member->refuses = event == GROUP_REFUSES_US;
	snprintf(text, sizeof(text), "%s%s %s", member->name,
		owner && !member->known ? " (the owner)" : "",
		describe(m, event, seat, words[event].text));
	operation_emit(&m->op,
		(struct br_event){.type = BR_MEMBER,
			.id = member->id,
			.description = text,
			.fields = json_pack("{s:s,s:I,s:i,s:s,s:o,s:b,s:b,s:b}", "event",
				words[event].event, "room", (json_int_t)m->op.id, "seat", (int)seat,
				"name", member->name, "identity_key", event_key(identity), "known",
				member->known, "owner", owner, "refuses", member->refuses)});
	m->removed = m->removed || (owner && event == GROUP_REFUSES_US);
	if (event == GROUP_LEFT) {
		member->id = 0;
		mixer_forget(&m->mixer, seat);
	}
}

void meeting_tell(struct meeting *m, const char *event, const char *description)
{
	operation_emit(&m->op, (struct br_event){.type = BR_ROOM,
				       .description = description,
				       .fields = json_pack("{s:s}", "event", event)});
}

void meeting_tell_status(struct meeting *m)
{
	const struct group_status status = group_status(m->group);
	const int waiting = __builtin_popcount(status.present & ~status.audible);
	const char *speaker = "nobody";
	char text[OPERATION_TEXT_SIZE];
	json_t *members = json_array();

	for (unsigned seat = 0; seat < ROOM_MEMBERS; seat++) {
		if (!(status.audible >> seat & 1))
			continue;
		const struct mixer_counts counts = mixer_counts(&m->mixer, seat);
		const bool speaks = status.speaking >> seat & 1;
		speaker = speaks ? m->members[seat].name : speaker;
		json_array_append_new(members,
			json_pack("{s:i,s:s,s:b,s:b,s:b,s:i,s:I,s:I}", "seat", (int)seat, "name",
				m->members[seat].name, "speaks", speaks, "muted",
				(int)(status.muted >> seat & 1), "disconnected",
				(int)(status.lost >> seat & 1), "layer",
				(int)m->mixer.inputs[seat].layer, "received",
				(json_int_t)counts.received, "lost", (json_int_t)counts.lost));
	}
	snprintf(text, sizeof(text), "%d with you, %d waiting   layer %u   %s speaks",
		__builtin_popcount(status.audible), waiting, status.layer, speaker);
	operation_emit(&m->op,
		(struct br_event){.type = BR_ROOM,
			.description = text,
			.fields = json_pack("{s:s,s:i,s:i,s:i,s:b,s:o}", "event", "status", "layer",
				(int)status.layer, "sent_layer", (int)status.sent_layer, "waiting",
				waiting, "muted", operation_is_muted(&m->op), "members", members)});
}
