// SPDX-License-Identifier: BSD-3-Clause
// The messages of gossip.h. Each function below is a row of docs/protocol/native.md's table, read
// and written alike (lib/wire/native_fields.h). No state, any thread.
#include "lib/wire/gossip.h"

#include "lib/wire/native_fields.h"
#include "lib/wire/record.h"

static void update_fields(struct native_fields *f, struct gossip_update *m)
{
	if (!fields_writing(f))
		m->size = cursor_left(&f->in);
	if (fields_require(f, m->size > 0 && m->size <= RECORD_MAX))
		field_bytes(f, &m->record, m->size);
}
FIELDS_MESSAGE(gossip, update, GOSSIP_UPDATE)

static void have_fields(struct native_fields *f, struct gossip_have *m)
{
	field_u8(f, &m->kind);
	field_zero(f, 1);
	field_u16(f, &m->count);
	if (fields_require(f, m->count > 0 && m->count <= GOSSIP_HAVE_MAX))
		field_bytes(f, &m->items, (size_t)m->count * GOSSIP_HAVE_ITEM);
}
FIELDS_MESSAGE(gossip, have, GOSSIP_HAVE)

static void want_fields(struct native_fields *f, struct gossip_want *m)
{
	field_u16(f, &m->count);
	field_zero(f, 2);
	if (fields_require(f, m->count > 0 && m->count <= GOSSIP_WANT_MAX))
		field_bytes(f, &m->ids, (size_t)m->count * GOSSIP_PART_SIZE);
}
FIELDS_MESSAGE(gossip, want, GOSSIP_WANT)

static void sum_fields(struct native_fields *f, struct gossip_sum *m)
{
	field_bytes(f, &m->sums, GOSSIP_SUM_BYTES);
}
FIELDS_MESSAGE(gossip, sum, GOSSIP_SUM)

void gossip_item_write(uint8_t out[static GOSSIP_HAVE_ITEM], const uint8_t *id, uint32_t made_s)
{
	memcpy(out, id, GOSSIP_PART_SIZE);
	for (unsigned i = 0; i < 4; i++)
		out[GOSSIP_PART_SIZE + i] = (uint8_t)(made_s >> 8 * (3 - i));
}

uint32_t gossip_item_made(const uint8_t item[static GOSSIP_HAVE_ITEM])
{
	uint32_t made = 0;
	for (unsigned i = 0; i < 4; i++)
		made = made << 8 | item[GOSSIP_PART_SIZE + i];
	return made;
}
