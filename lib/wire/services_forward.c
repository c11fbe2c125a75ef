// SPDX-License-Identifier: BSD-3-Clause
// See services_forward.h.
#include "lib/wire/services_forward.h"

#include "lib/wire/services_fields.h"

static void forward_fields(struct native_fields *f, struct services_forward *m)
{
	field_or_none(f, &m->credit, SERVICES_CREDIT_SIZE);
	field_bytes(f, &m->relay, SERVICES_RELAY_ID_SIZE);
	field_u8(f, &m->hops);
	fields_require(f, m->hops <= SERVICES_HOPS_MAX);
	field_zero(f, 3);
}
BODY(forward)

static void forwarded_fields(struct native_fields *f, struct services_forwarded *m)
{
	field_u32(f, &m->cost);
	field_bytes(f, &m->pass, SERVICES_CREDIT_SIZE);
	field_bytes(f, &m->tls_key, SERVICES_KEY_SIZE);
	field_u32(f, &m->size);
	fields_require(f, m->size <= SERVICES_FORWARDED_MAX - SERVICES_FORWARDED_SIZE);
	field_bytes(f, &m->sealed, m->size);
}
BODY(forwarded)

// Reads or writes a string that one or more zeros fill up to `size` bytes.
static void field_string(struct native_fields *f, const char **text, size_t size)
{
	if (f->failed || !fields_require(f, fields_writing(f) || cursor_left(&f->in) >= size))
		return;
	const uint8_t *bytes = fields_writing(f) ? (const uint8_t *)*text : f->in.position;
	// NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): the reader has `size` bytes left
	const size_t length = strnlen((const char *)bytes, size);
	fields_require(f, length < size);
	field_bytes(f, &bytes, length);
	field_zero(f, size - length);
	*text = (const char *)bytes;
}

static void head_fields(struct native_fields *f, struct services_head *m)
{
	field_string(f, &m->method, SERVICES_METHOD_SIZE);
	field_string(f, &m->path, SERVICES_CHUNK_PATH_SIZE);
	field_string(f, &m->range, SERVICES_RANGE_SIZE);
}
BODY(head)
