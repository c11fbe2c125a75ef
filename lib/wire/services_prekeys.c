// SPDX-License-Identifier: BSD-3-Clause
// See services_prekeys.h. Each *_fields function is a table of docs/protocol/services.md.
#include "lib/wire/services_prekeys.h"

#include "lib/wire/services_fields.h"

static void prekeys_fields(struct native_fields *f, struct services_prekeys *m)
{
	field_bytes(f, &m->cookie, SERVICES_COOKIE_SIZE);
	field_bytes(f, &m->credit, SERVICES_CREDIT_SIZE);
	field_u32(f, &m->month);
	field_bytes(f, &m->address, EPOCH_ADDRESS_SIZE);
	field_bytes(f, &m->key, BLINDING_KEY_SIZE);
	field_u32(f, &m->version);
	fields_require(f, m->version > 0);
	field_u8(f, &m->count);
	fields_require(f, m->count <= SERVICES_ITEMS_MAX);
	field_zero(f, 3);
	field_bytes(f, &m->bundle, SERVICES_BUNDLE_SIZE);
	if (!f->failed)
		field_bytes(f, &m->items, (size_t)m->count * SERVICES_ITEM_SIZE);
	field_computed(f, &m->proof, BLINDING_SIGNATURE_SIZE);
}
BODY(prekeys)

static void take_fields(struct native_fields *f, struct services_take *m)
{
	field_bytes(f, &m->credit, SERVICES_CREDIT_SIZE);
	field_bytes(f, &m->address, EPOCH_ADDRESS_SIZE);
}
BODY(take)

static void taken_fields(struct native_fields *f, struct services_taken *m)
{
	bool has_item = m->item != NULL;
	field_u32(f, &m->version);
	fields_require(f, m->version > 0);
	field_bool(f, &has_item);
	field_zero(f, 3);
	field_bytes(f, &m->bundle, SERVICES_BUNDLE_SIZE);
	if (fields_writing(f) ? m->item != NULL : has_item)
		field_bytes(f, &m->item, SERVICES_ITEM_SIZE);
	else
		field_zero(f, SERVICES_ITEM_SIZE);
}
BODY(taken)

static void ask_left_fields(struct native_fields *f, struct services_ask_left *m)
{
	field_bytes(f, &m->cookie, SERVICES_COOKIE_SIZE);
	field_u32(f, &m->month);
	field_bytes(f, &m->address, EPOCH_ADDRESS_SIZE);
	field_bytes(f, &m->key, BLINDING_KEY_SIZE);
	field_computed(f, &m->proof, BLINDING_SIGNATURE_SIZE);
}
BODY(ask_left)

static void left_fields(struct native_fields *f, struct services_left *m)
{
	field_u32(f, &m->version);
	field_u8(f, &m->items);
	fields_require(f, m->items <= SERVICES_ITEMS_MAX && m->missed <= SERVICES_TAKES_MAX);
	m->missed = fields_number(f, m->missed, 3);
}
BODY(left)
