// SPDX-License-Identifier: BSD-3-Clause
// The messages of reach.h. Each function below is a row of docs/protocol/native.md's table, read
// and written alike (lib/wire/native_fields.h). No state, any thread.
#include "lib/wire/reach.h"

#include "lib/wire/native_fields.h"

static void field_lifetime(struct native_fields *f, uint32_t *lifetime)
{
	field_u32(f, lifetime);
	fields_require(f, *lifetime <= REACH_LIFETIME_MAX);
}

static void reserve_fields(struct native_fields *f, struct reach_reserve *m)
{
	field_lifetime(f, &m->lifetime);
}
FIELDS_MESSAGE(reach, reserve, REACH_RESERVE)

static void reserved_fields(struct native_fields *f, struct reach_reserved *m)
{
	field_lifetime(f, &m->lifetime);
	field_observed(f, &m->observed);
}
FIELDS_MESSAGE(reach, reserved, REACH_RESERVED)

static void meet_fields(struct native_fields *f, struct reach_meet *m)
{
	field_u32(f, &m->wait_ms);
	field_u8(f, &m->count);
	field_zero(f, 7);
	if (!fields_require(f,
		    m->wait_ms <= REACH_WAIT_MAX && m->count >= 1 && m->count <= REACH_PLACES_MAX))
		return;
	for (unsigned i = 0; i < m->count; i++) {
		field_place(f, &m->places[i]);
		if (m->places[i].address.family == NET_IPV4)
			field_zero(f, 12);
	}
}
FIELDS_MESSAGE(reach, meet, REACH_MEET)
