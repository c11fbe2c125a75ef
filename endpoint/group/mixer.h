// SPDX-License-Identifier: BSD-3-Clause
// The sound of a room: an encoder for each layer that is sent, a jitter buffer for each member that
// is heard, and their sum. Each exists only while it is needed. Zeros are an empty mixer.
#pragma once

#include "endpoint/group/group.h"
#include "endpoint/voice/held.h"

// Counts one member's audio in frames of 20 ms.
struct mixer_counts {
	uint64_t received, lost;
};

struct mixer_input {
	struct voice_receiver *receiver;
	uint64_t heard_at;
	unsigned layer;              // of the last packet
	struct mixer_counts earlier; // of receivers that have ended
};

struct mixer {
	struct voice_sender *senders[ROOM_LAYERS];
	uint32_t number;
	struct mixer_input inputs[ROOM_MEMBERS];
};

// Returns the loudness of 20 ms of audio for group_speak, which is above GROUP_MUTED.
unsigned mixer_loudness(const int16_t *pcm);
// Encodes 20 ms of audio in a set of layers. A layer without a full packet gets the size 0.
void mixer_encode(struct mixer *mixer, unsigned layers, const int16_t *pcm,
	struct held_packet out[static ROOM_LAYERS]);
void mixer_receive(
	struct mixer *mixer, unsigned seat, const uint8_t *payload, size_t size, uint64_t now);
// Mixes the next 20 ms of all members' audio into pcm.
void mixer_play(struct mixer *mixer, int16_t *pcm, uint64_t now);
struct mixer_counts mixer_counts(const struct mixer *mixer, unsigned seat);
void mixer_forget(struct mixer *mixer, unsigned seat);
void mixer_end(struct mixer *mixer);
