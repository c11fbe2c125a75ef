// SPDX-License-Identifier: BSD-3-Clause
// See hello.h. Each part is a cursor of its own, so nothing is read behind the length that the part
// around it allows.
#include "front/hello.h"

#include <errno.h>
#include <string.h>

enum {
	HANDSHAKE_CLIENT_HELLO = 1,
	VERSION_AND_RANDOM = 2 + 32,
	EXTENSION_ALPN = 16,
	EXTENSION_SUPPORTED_VERSIONS = 43,
	TLS_1_3 = 0x0304,
};

struct part {
	const uint8_t *at, *end;
};

static bool skip(struct part *part, size_t count)
{
	if ((size_t)(part->end - part->at) < count)
		return false;
	part->at += count;
	return true;
}

// A number of `bytes` bytes. False: it is not there.
static bool take_number(struct part *part, unsigned bytes, size_t *out)
{
	*out = 0;
	if ((size_t)(part->end - part->at) < bytes)
		return false;
	while (bytes-- > 0)
		*out = *out << 8 | *part->at++;
	return true;
}

// What a length of `bytes` bytes stands before.
static bool take_part(struct part *part, unsigned bytes, struct part *out)
{
	size_t length;
	if (!take_number(part, bytes, &length))
		return false;
	*out = (struct part){part->at, part->at};
	if (!skip(part, length))
		return false;
	out->end = part->at;
	return true;
}

static bool is(const struct part *name, const char *text)
{
	size_t length = strlen(text);
	return (size_t)(name->end - name->at) == length && memcmp(name->at, text, length) == 0;
}

// Recognises the values of RFC 8701, which name no protocol: 0A0A, 1A1A, ... FAFA.
static bool is_grease(const struct part *name)
{
	return name->end - name->at == 2 && name->at[0] == name->at[1] &&
	       (name->at[0] & 0xF) == 0xA;
}

static bool read_alpn(struct part extension, struct hello *hello)
{
	struct part names, name;
	if (!take_part(&extension, 2, &names))
		return false;
	while (names.at < names.end) {
		if (!take_part(&names, 1, &name))
			return false;
		if (is(&name, "http/1.1"))
			hello->http = true;
		else if (!is_grease(&name))
			hello->other_protocol = true;
	}
	return true;
}

static bool read_versions(struct part extension, struct hello *hello)
{
	struct part versions;
	size_t version;
	if (!take_part(&extension, 1, &versions))
		return false;
	while (take_number(&versions, 2, &version))
		hello->tls13 |= version == TLS_1_3;
	return versions.at == versions.end;
}

static bool read_extensions(struct part extensions, struct hello *hello)
{
	size_t type;
	struct part extension;
	while (extensions.at < extensions.end) {
		if (!take_number(&extensions, 2, &type) || !take_part(&extensions, 2, &extension))
			return false;
		if (type == EXTENSION_ALPN && !read_alpn(extension, hello))
			return false;
		if (type == EXTENSION_SUPPORTED_VERSIONS && !read_versions(extension, hello))
			return false;
	}
	return true;
}

static bool read_body(struct part body, struct hello *hello)
{
	struct part session, suites, compression, extensions;
	if (!skip(&body, VERSION_AND_RANDOM) || !take_part(&body, 1, &session) ||
		!take_part(&body, 2, &suites) || !take_part(&body, 1, &compression))
		return false;
	if (body.at == body.end)
		return true; // none, as old clients have it
	return take_part(&body, 2, &extensions) && read_extensions(extensions, hello);
}

// Checks the record that begins at `at`, and sets *end. Returns as hello_read does.
static int find_record(const uint8_t *bytes, size_t count, size_t at, size_t *end)
{
	*end = at + HELLO_RECORD_HEADER + 1;
	if (count > at && bytes[at] != HELLO_FIRST)
		return -EBADMSG;
	if (count < *end)
		return 0;
	const size_t length = (size_t)bytes[at + 3] << 8 | bytes[at + 4];
	if (bytes[at + 1] != 3 || length == 0 || length > HELLO_MAX - HELLO_RECORD_HEADER ||
		bytes[HELLO_RECORD_HEADER] != HANDSHAKE_CLIENT_HELLO)
		return -EBADMSG;
	*end = at + HELLO_RECORD_HEADER + length;
	return count >= *end;
}

int hello_read(const uint8_t *bytes, size_t count, struct hello *hello, size_t *needed)
{
	uint8_t message[HELLO_MAX];
	size_t length = 0;
	*hello = (struct hello){0};
	for (size_t at = 0;; at = *needed) {
		const int found = find_record(bytes, count, at, needed);
		if (found >= 0 && *needed > HELLO_MAX) { // left to the TLS library
			*needed = count;
			return 1;
		}
		if (found <= 0)
			return found;
		at += HELLO_RECORD_HEADER;
		memcpy(message + length, bytes + at, *needed - at);
		length += *needed - at;
		struct part after_type = {message + 1, message + length}, body;
		if (take_part(&after_type, 3, &body))
			return read_body(body, hello) ? 1 : -EBADMSG;
	}
}

bool hello_is_for_services(const struct hello *hello)
{
	return hello->http && !hello->other_protocol && hello->tls13;
}
