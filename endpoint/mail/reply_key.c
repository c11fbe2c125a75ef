// SPDX-License-Identifier: BSD-3-Clause
// See reply_key.h.
#include "endpoint/mail/reply_key.h"

#include "lib/crypto/blake3.h"
#include "lib/wire/owned_fields.h"

void reply_key_fields(struct native_fields *f, struct reply_key *key)
{
	field_u32(f, &key->number);
	fields_require(f, key->number != 0);
	field_u16(f, &key->installation);
	field_array(f, key->x25519, sizeof(key->x25519));
	field_array(f, key->kem, sizeof(key->kem));
	field_array(f, key->seed, sizeof(key->seed));
}

void reply_key_secret(const uint8_t seed[static PQXDH_KEY_SIZE], uint8_t index,
	uint8_t out[static PQXDH_KEY_SIZE])
{
	struct blake3 hash;

	blake3_begin_keyed(&hash, seed);
	blake3_add(&hash, &index, sizeof(index));
	blake3_finish(&hash, out, PQXDH_KEY_SIZE);
	blake3_wipe(&hash);
}

static void note_fields(struct native_fields *f, struct reply_note *note)
{
	field_u32(f, &note->held);
	field_u8(f, &note->used);
	field_u8(f, &note->lost_count);
	if (!fields_require(f, note->used <= REPLY_SECRETS && note->lost_count <= REPLY_LOST_MAX))
		return;
	for (unsigned i = 0; i < note->lost_count; i++)
		field_u32(f, &note->lost[i]);
	field_bool(f, &note->has_key);
	if (note->has_key)
		reply_key_fields(f, &note->key);
}

size_t reply_note_build(uint8_t out[static REPLY_NOTE_MAX], struct reply_note *note)
{
	struct native_fields f = {.out = out, .room = REPLY_NOTE_MAX};

	note_fields(&f, note);
	return fields_write_end(&f);
}

int reply_note_parse(const uint8_t *data, size_t size, struct reply_note *out)
{
	struct native_fields f = {.in = cursor_make(data, size)};

	*out = (struct reply_note){0};
	note_fields(&f, out);
	return fields_read_end(&f);
}
