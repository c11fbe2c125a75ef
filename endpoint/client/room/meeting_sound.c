// SPDX-License-Identifier: BSD-3-Clause
// Moves a meeting's sound, a frame each way every 20 ms. See meeting.h.
#include "endpoint/client/room/meeting.h"

#include "endpoint/client/base/private.h"

#include <string.h>

enum {
	TAIL_MS = 500,       // for the last words to arrive
	FRAMES_AT_ONCE = 25, // after a late timer
	ENCODE_MS = 8, // longer than it takes to mix, to cancel echo, and to encode all layers
};

void meeting_sound_receive(void *context, unsigned seat, const uint8_t *payload, size_t size)
{
	mixer_receive(&((struct meeting *)context)->mixer, seat, payload, size, host_now_ms());
}

static void send_packet(void *group, const struct held_packet *packet)
{
	group_voice(group, packet->layer, packet->payload, packet->size);
}

// A muted member encodes and sends silence, so that the relay sees no change.
static void encode(struct meeting *m, const int16_t *said)
{
	const unsigned layers = group_speak(
		m->group, operation_is_muted(&m->op) ? GROUP_MUTED : mixer_loudness(said));
	struct held_packet packets[ROOM_LAYERS];

	mixer_encode(&m->mixer, layers, said, packets);
	for (unsigned layer = 0; layer < ROOM_LAYERS; layer++) {
		packets[layer].at_ms = m->beat.next_ms - VOICE_FRAME_MS + ENCODE_MS;
		if (packets[layer].size > 0)
			held_add(&m->held, &packets[layer], send_packet, m->group);
	}
}

static void move_frame(struct meeting *m, uint64_t now)
{
	int16_t said[BR_FRAME_SAMPLES] = {0}, heard[BR_FRAME_SAMPLES];
	const struct br_sound *sound = &m->op.sound;
	const bool sent = group_status(m->group).audible != 0;

	group_tick(m->group, now);
	mixer_play(&m->mixer, heard, now);
	if (sound->play != NULL)
		sound->play(sound->context, m->op.id, heard);
	if (sound->capture != NULL && !sound->capture(sound->context, m->op.id, said, sent) &&
		m->leave_at > now + TAIL_MS)
		m->leave_at = now + TAIL_MS;
	if (!sent || operation_is_muted(&m->op))
		memset(said, 0, sizeof(said));
	if (m->echo != NULL)
		echo_cancel(m->echo, said, heard);
	encode(m, said);
}

uint64_t meeting_sound_tick(struct meeting *m, uint64_t now)
{
	held_send_due(&m->held, now, send_packet, m->group);
	for (unsigned due = beat_due(&m->beat, now, FRAMES_AT_ONCE); due > 0; due--)
		move_frame(m, now);
	return held_next_ms(&m->held, m->beat.next_ms);
}

int br_room_mute(struct br *br, br_id id, bool muted)
{
	for (struct operation *op = TAILQ_FIRST(&br->operations); op != NULL;
		op = TAILQ_NEXT(op, link)) {
		if (op->id == id && op->kind == &meeting_kind)
			return br_mute(br, id, muted);
	}
	return operation_fail(&br->base, BR_INVALID, REASON(NOT_IN_ROOM));
}
