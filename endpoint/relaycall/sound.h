// SPDX-License-Identifier: BSD-3-Clause
// The sound of calls as the options name it: devices, WAV files and test signals.
#pragma once

#include "endpoint/relaycall/relaycall.h"
#include "endpoint/voice/audio.h"

struct sound {
	const struct relaycall_options *options;
	struct uv_loop_s *loop;
	struct audio_source *source; // NULL: not open
	struct audio_sink *sink;
	unsigned number; // of the next answered call, from 1
	bool sink_failed;
	bool incomplete;                  // a recording of any call
	int source_trouble, sink_trouble; // of devices, as reported
};

// Opens source and sink, unless they are open. Returns false after a message.
[[nodiscard]] bool sound_open(struct sound *c);
// Makes the file of --out, when the call is answered.
void sound_begin_recording(struct sound *c);
// Work as the callbacks of struct br_sound.
bool sound_capture(struct sound *c, int16_t *frame, bool sent);
void sound_play(struct sound *c, const int16_t *frame);
void sound_close(struct sound *c);
