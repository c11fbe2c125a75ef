// SPDX-License-Identifier: BSD-3-Clause
// The native protocol's messages by which a client learns of relays. Each function below is a row
// of docs/protocol/native.md's tables, read and written alike (lib/wire/native_fields.h). No state,
// any thread.
#include "lib/wire/native_fields.h"

static void list_fields(struct native_fields *f, struct native_list *m)
{
	field_bytes(f, &m->cookie, NATIVE_COOKIE_SIZE);
	field_u8(f, &m->first);
	field_zero(f, 1);
	field_u16(f, &m->padding);
	fields_require(
		f, m->padding >= NATIVE_LIST_PADDING_MIN && m->padding <= NATIVE_LIST_PADDING_MAX);
	field_zero(f, m->padding);
}
NATIVE_MESSAGE(list, NATIVE_LIST)

static void relay_fields(struct native_fields *f, struct native_relay *relay)
{
	field_word(f, &relay->name, &relay->name_size, NATIVE_NAME_MAX);
	fields_require(f, relay->name_size > 0);
	field_word(f, &relay->region, &relay->region_size, NATIVE_REGION_MAX);
	field_bytes(f, &relay->key, NATIVE_KEY_SIZE);
	field_u8(f, &relay->address_count);
	fields_require(f, relay->address_count <= NATIVE_RELAY_ADDRESSES_MAX);
	for (unsigned i = 0; !f->failed && i < relay->address_count; i++)
		field_place(f, &relay->addresses[i]);
}

bool native_relay_read(const struct native_listed *listed, size_t *offset, struct native_relay *out)
{
	size_t left = listed->relays_size - *offset;
	if (left == 0)
		return false;
	struct native_fields f = {.in = cursor_make(listed->relays + *offset, left)};
	*out = (struct native_relay){0};
	relay_fields(&f, out);
	if (!f.failed)
		*offset += left - cursor_left(&f.in);
	return !f.failed;
}

size_t native_relay_write(uint8_t *out, size_t room, const struct native_relay *in)
{
	struct native_fields f = {.out = out, .room = room};
	struct native_relay copy = *in;
	relay_fields(&f, &copy);
	return fields_write_end(&f);
}

// Whether they are whole, no more than were announced, and only number 0 is the one that tells.
static bool relays_whole(const struct native_listed *m)
{
	struct native_relay relay;
	size_t offset = 0;
	unsigned number = m->first;
	while (native_relay_read(m, &offset, &relay))
		if ((relay.address_count == 0) != (number++ == 0))
			return false;
	return offset == m->relays_size && number <= m->total;
}

static void listed_fields(struct native_fields *f, struct native_listed *m)
{
	field_u8(f, &m->first);
	field_u8(f, &m->total);
	field_u16(f, &m->relays_size);
	field_bytes(f, &m->relays, m->relays_size);
	fields_require(f, m->total > 0 && m->total <= NATIVE_RELAYS_MAX);
	if (!f->failed)
		fields_require(f, relays_whole(m));
}
NATIVE_MESSAGE(listed, NATIVE_LISTED)
