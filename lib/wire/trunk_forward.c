// SPDX-License-Identifier: BSD-3-Clause
// See trunk_forward.h.
#include "lib/wire/trunk_forward.h"

#include "lib/wire/native_fields.h"

static void parcel_fields(struct native_fields *f, struct trunk_parcel *m)
{
	field_u8(f, &m->kind);
	fields_require(f, m->kind <= PARCEL_REFUSAL);
	field_zero(f, 1);
	field_u16(f, &m->number);
	field_u32(f, &m->total);
	if ((m->kind == PARCEL_REQUEST || m->kind == PARCEL_ANSWER) &&
		fields_require(f, (size_t)m->number * PARCEL_PIECE < m->total))
		field_bytes(f, &m->bytes, parcel_piece_size(m));
}
FIELDS_MESSAGE(trunk, parcel, TRUNK_PARCEL)
