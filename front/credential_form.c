// SPDX-License-Identifier: BSD-3-Clause
// See credential_form.h.
#include "front/credential_form.h"

#include <string.h>
#include <strings.h>

bool credential_form_add(struct credential_form *form, const char *data, size_t size)
{
	if (size > sizeof(form->body) - form->length)
		return false;
	memcpy(form->body + form->length, data, size);
	form->length += size;
	return true;
}

// Stores a piece of a value. What does not fit is left out, and the field then ends with no zero.
static void take_piece(struct credential_form *form, const char *name, const char *data,
	uint64_t offset, size_t size)
{
	const struct {
		const char *name;
		char *text;
		size_t size;
	} fields[] = {
		{"service", form->service, sizeof(form->service)},
		{"username", form->request.user, sizeof(form->request.user)},
		{"key", form->request.key, sizeof(form->request.key)},
		{"api", form->request.key, sizeof(form->request.key)}, // Janus's own name for it
	};

	for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
		if (strcmp(name, fields[i].name) != 0 || offset >= fields[i].size)
			continue;
		const size_t room = fields[i].size - offset;
		memset(fields[i].text + offset, 0, room);
		if (size == 0)
			continue;
		memcpy(fields[i].text + offset, data, size < room ? size : room);
		form->has_zero_byte |= memchr(data, 0, size) != nullptr;
	}
}

static enum MHD_Result take_argument(
	void *form, enum MHD_ValueKind, const char *name, size_t, const char *value, size_t size)
{
	take_piece(form, name, value, 0, size);
	return MHD_YES;
}

static enum MHD_Result take_posted(void *form, enum MHD_ValueKind, const char *name, const char *,
	const char *, const char *, const char *data, uint64_t offset, size_t size)
{
	take_piece(form, name, data, offset, size);
	return MHD_YES;
}

static bool read_body(struct credential_form *form, struct MHD_Connection *connection)
{
	static const char expected[] = MHD_HTTP_POST_ENCODING_FORM_URLENCODED;
	const char *type = MHD_lookup_connection_value(
		connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_CONTENT_TYPE);

	if (!type || strncasecmp(type, expected, strlen(expected)) != 0)
		return false;
	struct MHD_PostProcessor *reader =
		MHD_create_post_processor(connection, CREDENTIAL_FORM_MAX, take_posted, form);
	if (!reader)
		return false;
	const bool is_read = MHD_post_process(reader, form->body, form->length) == MHD_YES;
	return MHD_destroy_post_processor(reader) == MHD_YES && is_read;
}

const char *credential_form_read(struct credential_form *form, struct MHD_Connection *connection)
{
	MHD_get_connection_values_n(connection, MHD_GET_ARGUMENT_KIND, take_argument, form);
	if (form->length > 0 && !read_body(form, connection))
		return "the body is not a form; expected " MHD_HTTP_POST_ENCODING_FORM_URLENCODED
		       "\n";
	if (form->has_zero_byte)
		return "a parameter has a zero byte; expected text\n";
	if (form->service[0] != 0 && strncmp(form->service, "turn", sizeof(form->service)) != 0)
		return "the service is not known; expected service=turn\n";
	return nullptr;
}
