// SPDX-License-Identifier: BSD-3-Clause
// See trunk_forward.h.
#include "lib/wire/trunk_forward.h"

#include "lib/wire/native_fields.h"

static void forward_fields(struct native_fields *f, struct trunk_forward *m)
{
	field_u8(f, &m->kind);
	fields_require(f, m->kind <= FORWARD_REFUSAL);
	field_zero(f, 1);
	field_u16(f, &m->number);
	field_u32(f, &m->total);
	if ((m->kind == FORWARD_REQUEST || m->kind == FORWARD_ANSWER) &&
		fields_require(f, (size_t)m->number * FORWARD_PIECE < m->total))
		field_bytes(f, &m->bytes, forward_piece_size(m));
}
FIELDS_MESSAGE(trunk, forward, TRUNK_FORWARD)
