// SPDX-License-Identifier: BSD-3-Clause
// See reply_key.h.
#include "endpoint/mail/reply_key.h"

#include "lib/wire/owned_fields.h"

#include <sodium.h>

enum { SECRET_LABEL = REPLY_PARTS }; // the lower labels make the parts

void reply_key_start(struct reply_key *key, const uint8_t seed[static REPLY_SECRET_SIZE])
{
	uint8_t id[REPLY_SECRET_SIZE];

	seed_tree_child(seed, SECRET_LABEL, id);
	*key = (struct reply_key){.id = 1U << 31 | (uint32_t)(id[0] << 16 | id[1] << 8 | id[2])};
	for (unsigned part = 0; part < REPLY_PARTS; part++)
		seed_tree_child(seed, (uint8_t)part, key->parts[part]);
}

bool reply_key_advance(struct reply_key *key, uint64_t position)
{
	if (position <= key->position)
		return false;
	for (unsigned part = 0; part < REPLY_PARTS; part++) {
		const unsigned shift = 8U * (REPLY_PARTS - 1U - part);
		uint64_t steps = (position >> shift) - (key->position >> shift);
		if (steps == 0)
			continue;
		// Only the last step has to make the later parts anew.
		for (; steps > 1; steps--)
			seed_tree_child(key->parts[part], (uint8_t)part, key->parts[part]);
		for (uint8_t later = REPLY_PARTS; later-- > part;)
			seed_tree_child(key->parts[part], later, key->parts[later]);
		key->position = position >> shift << shift;
	}
	return true;
}

bool reply_key_secret(
	const struct reply_key *key, uint64_t position, uint8_t out[static REPLY_SECRET_SIZE])
{
	if (position < key->position)
		return false;
	struct reply_key copy = *key;
	(void)reply_key_advance(&copy, position);
	seed_tree_child(copy.parts[REPLY_PARTS - 1], SECRET_LABEL, out);
	sodium_memzero(&copy, sizeof(copy));
	return true;
}

void reply_position_field(struct native_fields *f, uint64_t *position)
{
	field_u64(f, position);
	fields_require(f, *position <= REPLY_POSITION_MAX);
}

void reply_key_fields(struct native_fields *f, struct reply_key *key)
{
	field_u32(f, &key->id);
	reply_position_field(f, &key->position);
	field_array(f, key->parts, sizeof(key->parts));
}

static void note_fields(struct native_fields *f, struct reply_note *note)
{
	field_u32(f, &note->held_id);
	reply_position_field(f, &note->held_position);
	field_u8(f, &note->lost_count);
	if (!fields_require(f, note->lost_count <= REPLY_LOST_MAX))
		return;
	for (unsigned i = 0; i < note->lost_count; i++)
		field_u32(f, &note->lost[i]);
	field_u16(f, &note->installation);
	field_u32(f, &note->key.id);
	reply_position_field(f, &note->key.position);
	field_bool(f, &note->has_parts);
	fields_require(f, note->key.id != 0);
	if (note->has_parts)
		field_array(f, note->key.parts, sizeof(note->key.parts));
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
