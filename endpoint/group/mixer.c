// SPDX-License-Identifier: BSD-3-Clause
// See mixer.h.
#include "endpoint/group/mixer.h"

#include <math.h>
#include <stdlib.h>

enum {
	IDLE_MS = 700, // longer than a jitter buffer's delay and a packet
	KNEE = 24000,  // the limiter leaves smaller samples alone
};

unsigned mixer_loudness(const int16_t *pcm)
{
	double energy = 0, sum = 0;

	for (unsigned i = 0; i < VOICE_FRAME_SAMPLES; i++) {
		energy += pcm[i] * pcm[i];
		sum += pcm[i];
	}
	energy -= sum * sum / VOICE_FRAME_SAMPLES; // a microphone's DC offset is not heard
	return (unsigned)fmax(GROUP_MUTED + 1, 10 * log10(1 + energy / VOICE_FRAME_SAMPLES));
}

void mixer_encode(struct mixer *mixer, unsigned layers, const int16_t *pcm,
	struct held_packet out[static ROOM_LAYERS])
{
	const struct voice_sender_config config = {.first_number = mixer->number++};

	for (unsigned layer = 0; layer < ROOM_LAYERS; layer++) {
		struct voice_sender **sender = &mixer->senders[layer];
		if (!(layers >> layer & 1)) {
			voice_sender_free(*sender);
			*sender = NULL;
		} else if (*sender == NULL && voice_sender_create(sender, &config) == 0) {
			(void)voice_sender_set_packet(
				*sender, group_level(layer).ms, group_level(layer).bytes);
		}
		out[layer] = (struct held_packet){.layer = layer};
		if (*sender != NULL)
			out[layer].size = voice_sender_encode(*sender, pcm, out[layer].payload);
	}
}

void mixer_receive(
	struct mixer *mixer, unsigned seat, const uint8_t *payload, size_t size, uint64_t now)
{
	struct mixer_input *input = &mixer->inputs[seat];

	if (input->receiver == NULL &&
		voice_receiver_create(&input->receiver, &(struct voice_receiver_config){0}) != 0)
		return;
	input->heard_at = now;
	if (voice_receiver_receive(input->receiver, payload, size, now) != VOICE_TAKEN)
		return;
	const unsigned ms = levels_packet_ms(payload + VOICE_NUMBER_SIZE, size - VOICE_NUMBER_SIZE);
	for (unsigned layer = 0; layer < ROOM_LAYERS; layer++)
		if (group_level(layer).ms == ms)
			input->layer = layer;
}

static int16_t limited(int32_t sum)
{
	const int64_t above = abs(sum) - KNEE, room = INT16_MAX - KNEE;

	if (above <= 0)
		return (int16_t)sum;
	const int64_t size = KNEE + room * above / (room + above);
	return (int16_t)(sum < 0 ? -size : size);
}

void mixer_play(struct mixer *mixer, int16_t *pcm, uint64_t now)
{
	int32_t sum[VOICE_FRAME_SAMPLES] = {0};

	for (unsigned seat = 0; seat < ROOM_MEMBERS; seat++) {
		struct mixer_input *input = &mixer->inputs[seat];
		if (input->receiver == NULL)
			continue;
		voice_receiver_play(input->receiver, pcm, now);
		for (unsigned i = 0; i < VOICE_FRAME_SAMPLES; i++)
			sum[i] += pcm[i];
		if (now >= input->heard_at + IDLE_MS) {
			input->earlier = mixer_counts(mixer, seat);
			voice_receiver_free(input->receiver);
			input->receiver = NULL;
		}
	}
	for (unsigned i = 0; i < VOICE_FRAME_SAMPLES; i++)
		pcm[i] = limited(sum[i]);
}

struct mixer_counts mixer_counts(const struct mixer *mixer, unsigned seat)
{
	const struct mixer_input *input = &mixer->inputs[seat];
	struct voice_statistics now = {0};

	if (input->receiver != NULL)
		voice_receiver_statistics(input->receiver, &now);
	return (struct mixer_counts){
		input->earlier.received + now.received, input->earlier.lost + now.lost};
}

void mixer_forget(struct mixer *mixer, unsigned seat)
{
	voice_receiver_free(mixer->inputs[seat].receiver);
	mixer->inputs[seat] = (struct mixer_input){0};
}

void mixer_end(struct mixer *mixer)
{
	for (unsigned seat = 0; seat < ROOM_MEMBERS; seat++)
		mixer_forget(mixer, seat);
	for (unsigned layer = 0; layer < ROOM_LAYERS; layer++)
		voice_sender_free(mixer->senders[layer]);
	*mixer = (struct mixer){0};
}
