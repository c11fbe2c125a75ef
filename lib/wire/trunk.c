// SPDX-License-Identifier: BSD-3-Clause
// The datagrams and messages of trunk.h. Each layout below is read and written by one function
// (lib/wire/native_fields.h), so a parser and its builder cannot differ. No state, any thread.
#include "lib/wire/trunk.h"

#include "lib/wire/native_fields.h"

// ---- datagrams of first byte 8: no version, no transaction ----

static void first_bytes(struct native_fields *f, enum trunk_type type)
{
	uint8_t first = TRUNK_FIRST, second = (uint8_t)type;
	field_u8(f, &first);
	field_u8(f, &second);
	fields_require(f, first == TRUNK_FIRST && second == type);
}

static void field_versions(struct native_fields *f, struct trunk_versions *versions)
{
	field_u8(f, &versions->lowest);
	field_u8(f, &versions->highest);
	fields_require(f, versions->lowest > 0 && versions->lowest <= versions->highest);
}

static void hello_fields(struct native_fields *f, struct trunk_hello *m)
{
	first_bytes(f, TRUNK_HELLO);
	field_versions(f, &m->versions);
	field_bytes(f, &m->cookie, TRUNK_COOKIE_SIZE);
	field_bytes(f, &m->session, TRUNK_SESSION_SIZE);
	field_bytes(f, &m->relay, TRUNK_ID_SIZE);
}

static void cookie_fields(struct native_fields *f, struct trunk_cookie *m)
{
	first_bytes(f, TRUNK_COOKIE);
	field_versions(f, &m->versions);
	field_bytes(f, &m->cookie, TRUNK_COOKIE_SIZE);
	field_bytes(f, &m->session, TRUNK_SESSION_SIZE);
	field_bytes(f, &m->fresh, TRUNK_COOKIE_SIZE);
}

static void transit_fields(struct native_fields *f, struct trunk_transit *m)
{
	uint8_t told = m->sender != NULL;
	first_bytes(f, TRUNK_TRANSIT);
	field_u8(f, &m->hops);
	field_u8(f, &told);
	fields_require(f, m->hops >= 1 && m->hops <= TRUNK_TRANSIT_HOPS && told <= 1);
	field_bytes(f, &m->relay, TRUNK_ID_SIZE);
	if (fields_writing(f) ? m->sender != NULL : told)
		field_bytes(f, &m->sender, TRUNK_ID_SIZE);
	if (!fields_writing(f))
		m->size = cursor_left(&f->in);
	if (fields_require(f, m->size >= 2))
		field_bytes(f, &m->datagram, m->size);
	fields_require(f, !f->failed && m->datagram[0] == TRUNK_FIRST &&
				  m->datagram[1] <= TRUNK_PART &&
				  told == (m->datagram[1] != TRUNK_FRAME));
}

static void part_fields(struct native_fields *f, struct trunk_part *m)
{
	uint8_t place = (uint8_t)(m->part << 4 | m->parts);
	first_bytes(f, TRUNK_PART);
	field_u8(f, &m->message);
	field_u8(f, &place);
	m->part = place >> 4;
	m->parts = place & 15;
	fields_require(f, m->message >= 1 && m->message <= 3 && m->part < m->parts);
	field_bytes(f, &m->cookie, TRUNK_COOKIE_SIZE);
	field_bytes(f, &m->session, TRUNK_SESSION_SIZE);
	field_bytes(f, &m->answer, TRUNK_COOKIE_SIZE);
	if (!fields_writing(f))
		m->size = cursor_left(&f->in);
	if (fields_require(f, m->size > 0 && m->size <= TRUNK_PART_BYTES_MAX))
		field_bytes(f, &m->bytes, m->size);
}

static void terms_fields(struct native_fields *f, struct trunk_terms *m)
{
	field_u32(f, &m->capabilities);
	field_u32(f, &m->index);
	field_u8(f, &m->sequence_spaces);
	fields_require(f, m->sequence_spaces > 0 && m->sequence_spaces <= TRUNK_SPACES_MAX);
	field_zero(f, 3);
	field_u64(f, &m->instance);
	field_u64(f, &m->time);
}

#define TRUNK_DATAGRAM(name)                                                                       \
	int trunk_##name##_parse(const uint8_t *data, size_t size, struct trunk_##name *out)       \
	{                                                                                          \
		struct native_fields f = {.in = cursor_make(data, size)};                          \
		*out = (struct trunk_##name){0};                                                   \
		name##_fields(&f, out);                                                            \
		return fields_read_end(&f);                                                        \
	}                                                                                          \
	size_t trunk_##name##_build(uint8_t *out, size_t room, const struct trunk_##name *in)      \
	{                                                                                          \
		struct trunk_##name copy = *in;                                                    \
		struct native_fields f = {.out = out, .room = room};                               \
		name##_fields(&f, &copy);                                                          \
		return fields_write_end(&f);                                                       \
	}
TRUNK_DATAGRAM(hello)
TRUNK_DATAGRAM(cookie)
TRUNK_DATAGRAM(part)
TRUNK_DATAGRAM(transit)
TRUNK_DATAGRAM(terms)

// ---- control ----

static void ping_fields(struct native_fields *f, struct trunk_ping *m)
{
	field_u64(f, &m->time);
	field_zero(f, 20);
}
FIELDS_MESSAGE(trunk, ping, TRUNK_PING)

static void pong_fields(struct native_fields *f, struct trunk_pong *m)
{
	field_u64(f, &m->time);
	field_observed(f, &m->observed);
}
FIELDS_MESSAGE(trunk, pong, TRUNK_PONG)

static void bye_fields(struct native_fields *f, struct trunk_bye *m)
{
	field_u8(f, &m->reason);
	fields_require(f, m->reason != 0);
	field_zero(f, 3);
}
FIELDS_MESSAGE(trunk, bye, TRUNK_BYE)

static void clone_fields(struct native_fields *f, const struct trunk_clone *m)
{
	(void)m;
	field_zero(f, 4);
}
FIELDS_MESSAGE(trunk, clone, TRUNK_CLONE)
