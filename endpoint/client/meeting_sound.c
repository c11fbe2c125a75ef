// SPDX-License-Identifier: BSD-3-Clause
// Moves a meeting's sound, a frame each way every 20 ms. See meeting.h.
#include "endpoint/client/meeting.h"

#include <string.h>

enum {
	TAIL_MS = 500,       // for the last words to arrive
	FRAMES_AT_ONCE = 25, // after a late timer
};

void meeting_sound_receive(void *context, unsigned seat, const uint8_t *payload, size_t size)
{
	mixer_receive(&((struct meeting *)context)->mixer, seat, payload, size, host_now_ms());
}

static void move_frame(struct meeting *m, uint64_t now)
{
	int16_t said[BR_FRAME_SAMPLES] = {0}, heard[BR_FRAME_SAMPLES];
	const struct br_sound *sound = &m->op.sound;
	const bool sent = group_status(m->group).audible != 0;

	mixer_play(&m->mixer, heard, now);
	if (sound->play != NULL)
		sound->play(sound->context, m->op.id, heard);
	if (sound->capture != NULL && !sound->capture(sound->context, m->op.id, said, sent) &&
		m->leave_at > now + TAIL_MS)
		m->leave_at = now + TAIL_MS;
	if (!sent)
		memset(said, 0, sizeof(said));
	if (m->echo != NULL)
		echo_cancel(m->echo, said, heard);
	mixer_send(&m->mixer, m->group, said, now);
}

uint64_t meeting_sound_tick(struct meeting *m, uint64_t now)
{
	for (unsigned due = beat_due(&m->beat, now, FRAMES_AT_ONCE); due > 0; due--)
		move_frame(m, now);
	return m->beat.next_ms;
}
