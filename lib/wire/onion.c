// SPDX-License-Identifier: BSD-3-Clause
// The messages of onion.h. Each function below is a row of docs/protocol/native.md's tables, read
// and written alike (lib/wire/native_fields.h). No state, any thread.
#include "lib/wire/onion.h"

#include "lib/wire/native_fields.h"

// High four bits: which; low ones: of how many.
static void field_part(struct native_fields *f, struct onion_part *part)
{
	uint8_t both = (uint8_t)(part->number << 4 | (part->of & 15));
	field_u8(f, &both);
	if (!fields_writing(f)) {
		part->number = both >> 4;
		part->of = both & 15;
	}
	fields_require(f, part->of <= ONION_PARTS_MAX && part->number < part->of);
}

// To the message's end.
static void field_part_bytes(struct native_fields *f, struct onion_part *part)
{
	if (!fields_writing(f))
		part->size = (uint16_t)cursor_left(&f->in);
	fields_require(f, part->size > 0);
	field_bytes(f, &part->bytes, part->size);
}

bool onion_assembly_take(
	struct onion_assembly *assembly, size_t whole, const struct onion_part *part)
{
	size_t offset;
	if (assembly->have == 0)
		assembly->of = part->of;
	if (part->of != assembly->of ||
		part->size != onion_part_place(whole, part->of, part->number, &offset) ||
		assembly->have & 1 << part->number)
		return false;
	memcpy(assembly->bytes + offset, part->bytes, part->size);
	assembly->have |= (uint16_t)(1 << part->number);
	return assembly->have == (1 << assembly->of) - 1;
}

static void field_hops(struct native_fields *f, uint8_t *hops)
{
	field_u8(f, hops);
	fields_require(f, *hops < ONION_HOPS_MAX);
}

static void create_fields(struct native_fields *f, struct onion_create *m)
{
	field_bytes(f, &m->cookie, NATIVE_COOKIE_SIZE);
	field_bytes(f, &m->relay, NATIVE_RELAY_ID_SIZE);
	field_part(f, &m->part);
	field_hops(f, &m->hops);
	field_zero(f, 2);
	field_part_bytes(f, &m->part);
}
FIELDS_MESSAGE(onion, create, NATIVE_CREATE)

static void created_fields(struct native_fields *f, struct onion_created *m)
{
	field_part(f, &m->part);
	field_zero(f, 3);
	field_part_bytes(f, &m->part);
}
FIELDS_MESSAGE(onion, created, NATIVE_CREATED)

static void extend_fields(struct native_fields *f, struct onion_extend *m)
{
	field_handle(f, &m->asker);
	field_hops(f, &m->hops);
	field_part(f, &m->part);
	field_zero(f, 2);
	field_part_bytes(f, &m->part);
}
FIELDS_MESSAGE(onion, extend, ONION_EXTEND)

static void extended_fields(struct native_fields *f, struct onion_extended *m)
{
	field_handle(f, &m->asker);
	field_handle(f, &m->end);
	field_part(f, &m->part);
	field_zero(f, 3);
	field_part_bytes(f, &m->part);
}
FIELDS_MESSAGE(onion, extended, ONION_EXTENDED)

// ---- inside the handshake: no header ----

#define INSIDE(name)                                                                               \
	int onion_##name##_parse(const uint8_t *data, size_t size, struct onion_##name *out)       \
	{                                                                                          \
		struct native_fields f = {.in = cursor_make(data, size)};                          \
		*out = (struct onion_##name){0};                                                   \
		name##_fields(&f, out);                                                            \
		return fields_read_end(&f);                                                        \
	}                                                                                          \
	size_t onion_##name##_build(uint8_t *out, size_t room, const struct onion_##name *in)      \
	{                                                                                          \
		struct native_fields f = {.out = out, .room = room};                               \
		struct onion_##name copy = *in;                                                    \
		name##_fields(&f, &copy);                                                          \
		return fields_write_end(&f);                                                       \
	}

static void terms_fields(struct native_fields *f, struct onion_terms *m)
{
	field_u8(f, &m->class);
	fields_require(f, m->class == 1 || m->class == 2);
	field_u8(f, &m->paced);
	fields_require(f, m->paced <= 1);
	field_zero(f, 2);
}
INSIDE(terms)

static void grant_fields(struct native_fields *f, struct onion_grant *m)
{
	field_handle_or_none(f, &m->has_handle, &m->handle);
	field_u32(f, &m->lifetime);
	field_u16(f, &m->keepalive);
	field_zero(f, 2);
}
INSIDE(grant)

// ---- records ----

static void records_fields(struct native_fields *f, struct onion_records *m)
{
	field_bytes(f, &m->cookie, NATIVE_COOKIE_SIZE);
	field_bytes(f, &m->point, NATIVE_RELAY_ID_SIZE);
	field_u16(f, &m->padding);
	fields_require(f, m->padding <= ONION_PADDING_MAX);
	field_zero(f, 2);
	field_zero(f, m->padding);
}
FIELDS_MESSAGE(onion, records, NATIVE_RECORDS)

size_t onion_record_next(const uint8_t *records, size_t size, size_t *offset, struct record *out)
{
	const uint8_t *at = records + *offset;
	size_t left = size - *offset, its = left >= 4 ? (size_t)(at[2] << 8 | at[3]) : 0;
	if (its == 0 || its > left || record_parse(at, its, out) != 0)
		return 0;
	*offset += its;
	return its;
}

// Whether as many whole records as were announced fill them up.
static bool records_whole(const struct onion_recorded *m)
{
	struct record record;
	size_t offset = 0;
	unsigned count = 0;
	while (onion_record_next(m->records, m->records_size, &offset, &record) > 0)
		count++;
	return offset == m->records_size && count == m->count;
}

static void recorded_fields(struct native_fields *f, struct onion_recorded *m)
{
	field_u64(f, &m->time_ms);
	field_u8(f, &m->flags);
	field_u8(f, &m->count);
	field_u16(f, &m->records_size);
	field_zero(f, 4);
	field_bytes(f, &m->records, m->records_size);
	if (!f->failed)
		fields_require(f, records_whole(m));
}
FIELDS_MESSAGE(onion, recorded, NATIVE_RECORDED)
