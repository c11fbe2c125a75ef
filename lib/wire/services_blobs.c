// SPDX-License-Identifier: BSD-3-Clause
// See services_blobs.h.
#include "lib/wire/services_blobs.h"

#include "lib/wire/services_fields.h"

#include <sodium.h>

#include <stdckdint.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

// ---- bodies ----

static void chunk_fields(struct native_fields *f, struct services_chunk *m)
{
	field_bytes(f, &m->credit, SERVICES_CREDIT_SIZE);
	field_u32(f, &m->epoch);
	field_bytes(f, &m->id, SERVICES_CHUNK_ID_SIZE);
	field_bytes(f, &m->writer, SERVICES_SECRET_SIZE);
	field_u8(f, &m->size);
	fields_require(f, m->size < SERVICES_CHUNK_SIZES);
	field_u8(f, &m->readers);
	fields_require(f, m->readers > 0 && m->readers <= SERVICES_READERS_MAX);
	field_zero(f, 2);
	field_bytes(f, &m->secrets, (size_t)m->readers * SERVICES_SECRET_SIZE);
}
BODY(chunk)

static void stored_fields(struct native_fields *f, struct services_stored *m)
{
	field_u32(f, &m->bytes);
}
BODY(stored)

static void file_fields(struct native_fields *f, struct services_file *m)
{
	field_u64(f, &m->size);
	field_u32(f, &m->epoch);
	field_bytes(f, &m->key, 32);
	field_bytes(f, &m->reader_seed, 32);
	field_bytes(f, &m->hash, 32);
	if (!fields_writing(f) && fields_require(f, cursor_left(&f->in) <= SERVICES_FILE_NAME_MAX))
		m->name_size = (uint8_t)cursor_left(&f->in);
	field_bytes(f, &m->name, m->name_size);
}
BODY(file)

// ---- texts ----

// Each takes one thing from the text's beginning, and returns false if it is not there.

static bool take_word(const char **text, const char *word)
{
	const size_t size = strlen(word);
	if (strncmp(*text, word, size) != 0)
		return false;
	*text += size;
	return true;
}

// Without leading zeros, so that there is one form only.
static bool take_number(const char **text, uint32_t *out)
{
	const char *at = *text;
	uint32_t value = 0;
	for (; *at >= '0' && *at <= '9'; at++)
		if (ckd_mul(&value, value, 10) || ckd_add(&value, value, *at - '0'))
			return false;
	if (at == *text || (**text == '0' && at - *text > 1))
		return false;
	*text = at;
	*out = value;
	return true;
}

static bool take_hex(const char **text, uint8_t *out, size_t size)
{
	for (size_t i = 0; i < 2 * size; i++, (*text)++) {
		const char c = **text;
		const int digit = c >= '0' && c <= '9'   ? c - '0'
				  : c >= 'a' && c <= 'f' ? c - 'a' + 10
							 : -1;
		if (digit < 0)
			return false;
		out[i / 2] = (uint8_t)(out[i / 2] << 4 | digit);
	}
	return true;
}

int services_chunk_path_parse(const char *text, struct services_chunk_path *out)
{
	*out = (struct services_chunk_path){0};
	return take_word(&text, "/v1/blobs/") && take_number(&text, &out->epoch) &&
			       take_word(&text, "/") && take_hex(&text, out->id, sizeof(out->id)) &&
			       take_word(&text, "/") &&
			       take_hex(&text, out->secret, sizeof(out->secret)) && !*text
		       ? 0
		       : -EBADMSG;
}

void services_chunk_path_build(
	char out[static SERVICES_CHUNK_PATH_SIZE], const struct services_chunk_path *in)
{
	char id[2 * SERVICES_CHUNK_ID_SIZE + 1], secret[2 * SERVICES_SECRET_SIZE + 1];
	sodium_bin2hex(id, sizeof(id), in->id, sizeof(in->id));
	sodium_bin2hex(secret, sizeof(secret), in->secret, sizeof(in->secret));
	snprintf(out, SERVICES_CHUNK_PATH_SIZE, "/v1/blobs/%u/%s/%s", in->epoch, id, secret);
}

int services_content_range_parse(const char *text, struct services_range *out, uint32_t *size)
{
	uint32_t last;
	*out = (struct services_range){0};
	*size = 0;
	if (!take_word(&text, "bytes ") || !take_number(&text, &out->begin) ||
		!take_word(&text, "-") || !take_number(&text, &last) || !take_word(&text, "/") ||
		!take_number(&text, size) || *text || last < out->begin || last >= *size)
		return -EBADMSG;
	out->end = last + 1;
	return 0;
}

void services_content_range_build(
	char out[static SERVICES_RANGE_SIZE], const struct services_range *in, uint32_t size)
{
	snprintf(out, SERVICES_RANGE_SIZE, "bytes %u-%u/%u", in->begin, in->end - 1, size);
}

int services_range_parse(const char *text, uint32_t size, struct services_range *out)
{
	uint32_t last = UINT32_MAX;
	*out = (struct services_range){.end = size};
	if (!take_word(&text, "bytes="))
		return -EBADMSG;
	const bool is_end = take_word(&text, "-");
	if (!take_number(&text, &out->begin) || (!is_end && !take_word(&text, "-")) ||
		(!is_end && *text && !take_number(&text, &last)) || *text || last < out->begin)
		return -EBADMSG;
	if (is_end)
		out->begin = out->begin < size ? size - out->begin : 0;
	else if (last < size)
		out->end = last + 1;
	return out->begin < size ? 0 : -ERANGE;
}

void services_range_build(char out[static SERVICES_RANGE_SIZE], const struct services_range *in)
{
	snprintf(out, SERVICES_RANGE_SIZE, "bytes=%u-%u", in->begin, in->end - 1);
}
