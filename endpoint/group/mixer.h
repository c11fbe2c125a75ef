// SPDX-License-Identifier: BSD-3-Clause
// Encodes and mixes the audio of a room (a group call). The user's voice is sent in one or more
// qualities, called layers, each with its own encoder. Each member who is heard has a decoder with
// a jitter buffer, and the mixer adds up their output. Encoders and decoders exist only while they
// are needed. A zeroed struct mixer is an empty mixer.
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
	unsigned layer; // the layer of this member's last packet
	// The frame counts from this member's earlier decoders, which have been freed.
	struct mixer_counts earlier;
};

struct mixer {
	struct voice_sender *senders[ROOM_LAYERS];
	uint32_t number;
	struct mixer_input inputs[ROOM_MEMBERS];
};

// Returns the RMS level of 20 ms of audio, in dB above a sample value of 1. The result is always
// above GROUP_MUTED, the value that stands for a muted microphone.
unsigned mixer_loudness(const int16_t *pcm);
// Encodes 20 ms of audio in each layer whose bit is set in `layers`. Writes the packet of layer n
// to out[n]. A packet may hold more than 20 ms; until it is complete, out[n] has the size 0.
void mixer_encode(struct mixer *mixer, unsigned layers, const int16_t *pcm,
	struct held_packet out[static ROOM_LAYERS]);
void mixer_receive(
	struct mixer *mixer, unsigned seat, const uint8_t *payload, size_t size, uint64_t now);
// Mixes the next 20 ms of all members' audio into pcm.
void mixer_play(struct mixer *mixer, int16_t *pcm, uint64_t now);
struct mixer_counts mixer_counts(const struct mixer *mixer, unsigned seat);
void mixer_forget(struct mixer *mixer, unsigned seat);
void mixer_end(struct mixer *mixer);
