// SPDX-License-Identifier: BSD-3-Clause
// See group_wire.h.
#include "endpoint/group/group_wire.h"

#include "lib/wire/native_fields.h"

static void rest_field(struct native_fields *f, struct group_word *m)
{
	if (!fields_writing(f))
		m->entries_size = cursor_left(&f->in);
	field_bytes(f, &m->entries, m->entries_size);
}

static void word_fields(struct native_fields *f, struct group_word *m)
{
	field_u8(f, &m->kind);
	field_u32(f, &m->version);
	field_u32(f, &m->position);
	if (m->kind == GROUP_ACK)
		return;
	if (m->kind == GROUP_ASK || m->kind == GROUP_PAGE) {
		field_u64(f, &m->weight);
		field_u64(f, &m->echo);
		rest_field(f, m);
		return;
	}
	field_u8(f, &m->standing);
	fields_require(f, m->kind == GROUP_STATE && m->standing <= GROUP_OUT);
	if (m->standing != GROUP_IN)
		return;
	for (unsigned i = 0; i < 2; i++) {
		field_u16(f, &m->generation[i]);
		field_bytes(f, &m->key[i], GROUP_KEY_SIZE);
	}
	rest_field(f, m);
}

bool group_word_parse(const uint8_t *data, size_t size, struct group_word *out)
{
	struct native_fields f = {.in = cursor_make(data, size)};
	*out = (struct group_word){0};
	word_fields(&f, out);
	return fields_read_end(&f) == 0;
}

size_t group_word_build(uint8_t *out, size_t room, struct group_word word)
{
	struct native_fields f = {.out = out, .room = room};
	word_fields(&f, &word);
	return fields_write_end(&f);
}

static void frame_fields(struct native_fields *f, struct group_frame *m)
{
	field_u8(f, &m->loudness);
	field_bool(f, &m->narrow);
	field_bytes(f, &m->loudest, GROUP_SPEAKERS);
	field_u32(f, &m->roster);
	if (!fields_writing(f))
		m->voice_size = cursor_left(&f->in);
	fields_require(f, m->voice_size <= GROUP_VOICE_MAX);
	field_bytes(f, &m->voice, m->voice_size);
}

bool group_frame_parse(const uint8_t *data, size_t size, struct group_frame *out)
{
	struct native_fields f = {.in = cursor_make(data, size)};
	*out = (struct group_frame){0};
	frame_fields(&f, out);
	return fields_read_end(&f) == 0;
}

size_t group_frame_build(uint8_t *out, size_t room, struct group_frame frame)
{
	struct native_fields f = {.out = out, .room = room};
	frame_fields(&f, &frame);
	return fields_write_end(&f);
}
