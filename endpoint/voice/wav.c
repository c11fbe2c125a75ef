// SPDX-License-Identifier: BSD-3-Clause
// The WAV format: finds what is in a file, and makes headers. Numbers are little endian. (Microsoft
// and IBM, "Multimedia Programming Interface and Data Specifications 1.0", 1991, and
// WAVEFORMATEXTENSIBLE.)
#include "endpoint/voice/wav.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum {
	RIFF_SIZE = 12,
	CHUNK_SIZE = 8, // id and length
	FORMAT_SIZE = 16,
	FORMAT_EXTENSIBLE_SIZE = 40,
	FORMAT_EXTENSIBLE = 0xfffe,
	SIZES_SIZE = 16, // of the chunk "ds64" that is looked at
	RATE_MIN = 8000,
	RATE_MAX = 192000,
};

static uint32_t get(const uint8_t *in, unsigned size)
{
	uint32_t number = 0;

	for (unsigned i = size; i-- > 0;)
		number = number << 8 | in[i];
	return number;
}

static void put(uint8_t *out, uint32_t number, unsigned size)
{
	for (unsigned i = 0; i < size; i++)
		out[i] = (uint8_t)(number >> (8 * i));
}

static int refuse(char error[static WAV_ERROR_SIZE], const char *what)
{
	snprintf(error, WAV_ERROR_SIZE, "%s", what);
	return -EINVAL;
}

static bool known(uint32_t format, uint32_t bits)
{
	switch (format) {
	case WAV_PCM:
		return bits == 8 || bits == 16 || bits == 24 || bits == 32;
	case WAV_FLOAT:
		return bits == 32 || bits == 64;
	case WAV_A_LAW:
	case WAV_MU_LAW:
		return bits == 8;
	default:
		return false;
	}
}

// The bytes of a chunk "fmt ".
static int parse_format(
	const uint8_t *data, size_t size, struct wav_format *out, char error[static WAV_ERROR_SIZE])
{
	// The second half of each sub-format that stands for an old format's number.
	static const uint8_t guid[14] = {
		0, 0, 0, 0, 0x10, 0, 0x80, 0, 0, 0xaa, 0, 0x38, 0x9b, 0x71};
	uint32_t format, bits;

	if (size < FORMAT_SIZE)
		return refuse(error, "its format chunk is too short");
	format = get(data, 2);
	if (format == FORMAT_EXTENSIBLE && size >= FORMAT_EXTENSIBLE_SIZE &&
		memcmp(data + 26, guid, sizeof(guid)) == 0)
		format = get(data + 24, 2);
	out->channels = get(data + 2, 2);
	out->rate = get(data + 4, 4);
	bits = get(data + 14, 2);
	if (!known(format, bits)) {
		snprintf(error, WAV_ERROR_SIZE,
			"it has samples of format %u with %u bits, which relaycall cannot read; "
			"save it as PCM",
			format, bits);
		return -EINVAL;
	}
	out->kind = (enum wav_kind)format;
	out->size = bits / 8;
	if (out->channels < 1 || out->channels > WAV_CHANNELS_MAX) {
		snprintf(error, WAV_ERROR_SIZE, "it has %u channels; only 1 to %d are supported",
			out->channels, WAV_CHANNELS_MAX);
		return -EINVAL;
	}
	if (out->rate < RATE_MIN || out->rate > RATE_MAX) {
		snprintf(error, WAV_ERROR_SIZE,
			"it has %u samples a second; only %d to %d are supported", out->rate,
			RATE_MIN, RATE_MAX);
		return -EINVAL;
	}
	if (get(data + 12, 2) != out->channels * out->size)
		return refuse(error, "its samples have a size that does not fit their format");
	return 0;
}

// A chunk of an odd length has a zero behind it. Some programs forget it, so the next one's name
// begins there.
static uint64_t padded(const uint8_t *data, size_t size, uint64_t end, uint64_t length)
{
	return (length & 1) != 0 && (end >= size || data[end] == 0) ? end + 1 : end;
}

int wav_format_parse(
	const uint8_t *data, size_t size, struct wav_format *out, char error[static WAV_ERROR_SIZE])
{
	bool has_format = false;
	uint64_t at = RIFF_SIZE, large = 0; // large: the size that 32 bits do not hold

	*out = (struct wav_format){0};
	if (size < RIFF_SIZE) {
		snprintf(error, WAV_ERROR_SIZE, "it is too short for a WAV file");
		return -EAGAIN;
	}
	if ((memcmp(data, "RIFF", 4) != 0 && memcmp(data, "RF64", 4) != 0 &&
		    memcmp(data, "BW64", 4) != 0) ||
		memcmp(data + 8, "WAVE", 4) != 0)
		return refuse(error, "it is not a WAV file; ffmpeg can make one of it");
	while (at + CHUNK_SIZE <= size) {
		const uint8_t *chunk = data + at;
		uint64_t length = get(chunk + 4, 4);
		at += CHUNK_SIZE;
		if (memcmp(chunk, "data", 4) == 0) {
			if (!has_format)
				return refuse(error, "its samples come before their format");
			out->data_at = at;
			if (length == UINT32_MAX && large > 0)
				length = large;
			else
				// What programs write that do not come back to say it.
				length = length == 0 || length >= INT32_MAX - 0xfff ? UINT64_MAX
										    : length;
			out->data_size = length;
			return 0;
		}
		if (memcmp(chunk, "fmt ", 4) == 0 && !has_format) {
			if (at + length > size)
				break;
			if (parse_format(chunk + CHUNK_SIZE, (size_t)length, out, error) != 0)
				return -EINVAL;
			has_format = true;
		}
		// EBU Tech 3306: the sizes of the file and of its samples.
		if (memcmp(chunk, "ds64", 4) == 0 && length >= SIZES_SIZE &&
			at + SIZES_SIZE <= size)
			large = get(data + at + 8, 4) | (uint64_t)get(data + at + 12, 4) << 32;
		at = padded(data, size, at + length, length);
	}
	snprintf(error, WAV_ERROR_SIZE, "it has no samples, or too much other data before them");
	return -EAGAIN;
}

void wav_header_write(uint8_t out[static WAV_HEADER_SIZE], uint64_t data_size)
{
	static const uint8_t names[WAV_HEADER_SIZE] = {[0] = 'R',
		[1] = 'I',
		[2] = 'F',
		[3] = 'F',
		[8] = 'W',
		[9] = 'A',
		[10] = 'V',
		[11] = 'E',
		[12] = 'f',
		[13] = 'm',
		[14] = 't',
		[15] = ' ',
		[36] = 'd',
		[37] = 'a',
		[38] = 't',
		[39] = 'a'};
	const uint32_t header = WAV_HEADER_SIZE - CHUNK_SIZE;
	const bool known = data_size <= UINT32_MAX - header;

	memcpy(out, names, WAV_HEADER_SIZE);
	put(out + 4, known ? (uint32_t)data_size + header : UINT32_MAX, 4);
	put(out + 16, FORMAT_SIZE, 4);
	put(out + 20, WAV_PCM, 2);
	put(out + 22, 1, 2);
	put(out + 24, VOICE_RATE, 4);
	put(out + 28, VOICE_RATE * 2, 4);
	put(out + 32, 2, 2);
	put(out + 34, 16, 2);
	put(out + 40, known ? (uint32_t)data_size : UINT32_MAX, 4);
}
