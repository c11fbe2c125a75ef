// SPDX-License-Identifier: BSD-3-Clause
// See wav_samples.h.
#include "endpoint/voice/wav_samples.h"

#include <math.h>
#include <string.h>

#define OPPOSITE 16 // times the energy
#define FADE     (1.0f / 512)

static int16_t clip(double value)
{
	if (isnan(value))
		return 0;
	return (int16_t)lrint(value > 32767 ? 32767 : value < -32768 ? -32768 : value);
}

// ITU-T G.711: the number of a segment, four bits within it, all bits turned over.
static int16_t mu_law(uint8_t byte)
{
	unsigned bits = ~(unsigned)byte & 0x7fu;
	int value = (int)(((bits & 15) * 2 + 33) << (bits >> 4)) - 33;

	return (int16_t)((byte & 0x80) != 0 ? value * 4 : -value * 4);
}

// The same with each second bit turned over, and a first segment as wide as the second.
static int16_t a_law(uint8_t byte)
{
	unsigned bits = byte ^ 0x55u, segment = bits >> 4 & 7;
	unsigned value = (bits & 15) * 2 + 1;

	if (segment > 0)
		value = (value + 32) << (segment - 1);
	return (int16_t)((bits & 0x80) != 0 ? (int)value * 8 : -(int)value * 8);
}

int16_t wav_sample(enum wav_kind kind, unsigned size, const uint8_t *bytes)
{
	float single;
	double number;

	switch (kind) {
	case WAV_FLOAT:
		if (size == sizeof(single)) {
			memcpy(&single, bytes, sizeof(single));
			return clip(32767.0 * (double)single);
		}
		memcpy(&number, bytes, sizeof(number));
		return clip(32767.0 * number);
	case WAV_MU_LAW:
		return mu_law(bytes[0]);
	case WAV_A_LAW:
		return a_law(bytes[0]);
	default:
		if (size == 1) // without a sign
			return (int16_t)((bytes[0] - 128) * 256);
		// The upper 16 bits are what is heard.
		return (int16_t)(bytes[size - 2] | bytes[size - 1] << 8);
	}
}

int16_t wav_mix(struct wav_mixer *mixer, int16_t left, int16_t right)
{
	float sum = (float)(left + right) / 2, difference = (float)(left - right) / 2;

	mixer->sum += (sum * sum - mixer->sum) * FADE;
	mixer->difference += (difference * difference - mixer->difference) * FADE;
	if (mixer->difference > mixer->sum * OPPOSITE)
		mixer->turned = true;
	else if (mixer->sum > mixer->difference)
		mixer->turned = false;
	return (int16_t)((mixer->turned ? left - right : left + right) / 2);
}

void wav_halver_begin(struct wav_halver *halver)
{
	const int middle = WAV_HALVE_TAPS / 2;
	double sum = 0, taps[WAV_HALVE_TAPS];

	memset(halver, 0, sizeof(*halver));
	halver->early = WAV_HALVE_TAPS / 4;
	for (int i = 0; i < WAV_HALVE_TAPS; i++) {
		double x = i - middle, angle = M_PI * x / (middle + 1);
		double window = 0.42 + 0.5 * cos(angle) + 0.08 * cos(2 * angle);
		taps[i] = (i == middle ? 1 : sin(M_PI * 0.46 * x) / (M_PI * 0.46 * x)) * window;
		sum += taps[i];
	}
	for (int i = 0; i < WAV_HALVE_TAPS; i++)
		halver->taps[i] = (float)(taps[i] / sum);
}

bool wav_halve(struct wav_halver *halver, int16_t in, int16_t *out)
{
	float sum = 0;

	halver->window[halver->next] = in;
	halver->next = (halver->next + 1) % WAV_HALVE_TAPS;
	halver->odd = !halver->odd;
	if (halver->odd)
		return false;
	if (halver->early > 0) {
		halver->early--;
		return false;
	}
	for (unsigned i = 0; i < WAV_HALVE_TAPS; i++)
		sum += halver->window[(halver->next + i) % WAV_HALVE_TAPS] * halver->taps[i];
	*out = clip((double)sum);
	return true;
}
