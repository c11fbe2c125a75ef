// SPDX-License-Identifier: BSD-3-Clause
// See room.h.
#include "lib/wire/room.h"

#include "lib/crypto/derive.h"
#include "lib/wire/native_fields.h"

static void enter_fields(struct native_fields *f, struct room_enter *m)
{
	bool far = m->relay != NULL;
	field_bytes(f, &m->cookie, NATIVE_COOKIE_SIZE);
	field_bytes(f, &m->open_id, NATIVE_OPEN_ID_SIZE);
	field_bytes(f, &m->address, NATIVE_ADDRESS_SIZE);
	field_bytes(f, &m->ephemeral, NATIVE_KEY_SIZE);
	for (unsigned i = 0; i < ROOM_KEYS; i++)
		field_bytes(f, &m->key[i], NATIVE_KEY_SIZE);
	field_u8(f, &m->again);
	fields_require(f, m->again <= 1);
	field_bool(f, &far);
	field_zero(f, 2);
	if (far)
		field_computed(f, &m->relay, NATIVE_RELAY_ID_SIZE);
	for (unsigned i = 0; i < ROOM_KEYS; i++)
		field_signature(f, &m->signature[i]);
}
FIELDS_MESSAGE(room, enter, NATIVE_ENTER)

void room_enter_mask(uint8_t out[static ROOM_ENTER_FAR_SIZE], const struct room_enter *in,
	const uint8_t home[static NATIVE_RELAY_ID_SIZE])
{
	static const uint8_t zeros[NATIVE_COOKIE_SIZE];
	uint8_t address[NATIVE_ADDRESS_SIZE];
	struct room_enter masked = *in;
	memcpy(address, home, NATIVE_RELAY_ID_SIZE);
	DERIVE(address + NATIVE_RELAY_ID_SIZE, NATIVE_ADDRESS_SIZE - NATIVE_RELAY_ID_SIZE,
		"Blindrelay 2027-01 masked enter", {in->transaction, NATIVE_TRANSACTION_SIZE},
		{in->cookie, NATIVE_COOKIE_SIZE}, {in->address, NATIVE_ADDRESS_SIZE});
	masked.transaction = masked.cookie = zeros;
	masked.address = address;
	(void)room_enter_build(out, ROOM_ENTER_FAR_SIZE, &masked);
}

static void measure_fields(struct native_fields *f, struct room_measure *m)
{
	field_bytes(f, &m->cookie, NATIVE_COOKIE_SIZE);
	field_handle(f, &m->handle);
	field_u32(f, &m->want);
	field_u8(f, &m->layer);
	fields_require(f, m->layer < ROOM_LAYERS);
	field_bool(f, &m->far);
	field_zero(f, 10);
}
FIELDS_MESSAGE(room, measure, NATIVE_MEASURE)

static void measured_fields(struct native_fields *f, struct room_measured *m)
{
	field_u32(f, &m->time);
	field_u32(f, &m->in);
	field_u32(f, &m->out);
	field_u32(f, &m->present);
	field_u8(f, &m->layers);
	fields_require(f, m->layers <= ROOM_ALL_LAYERS);
	field_zero(f, 3);
	field_handle_or_none(f, &m->has_handle, &m->handle);
}
FIELDS_MESSAGE(room, measured, NATIVE_MEASURED)
