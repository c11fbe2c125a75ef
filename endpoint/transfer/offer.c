// SPDX-License-Identifier: BSD-3-Clause
// What a call offers that is no voice, sealed for the callee: one thing of a size, with a name.
//
//     version 1: 1    kind 1: 't' text, 'f' file    size 8, big endian    name, UTF-8
//
// What begins with 'V' is a call with voice (endpoint/phone). A text by address is the same header
// with the text in the place of the name. What comes from a peer is proven to be the peer's, not to
// be kind.
#include "endpoint/transfer.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { VERSION_1 = 1, VOICE = 'V', HEADER = 10 };

static_assert(HEADER + ENDPOINT_OFFER_NAME_MAX == ENDPOINT_OFFER_SIZE &&
		      HEADER + ENDPOINT_TEXT_MAX == ENDPOINT_MESSAGE_MAX,
	"transfer.h has the sizes without the header");

size_t endpoint_offer_build(uint8_t out[ENDPOINT_OFFER_SIZE], const struct endpoint_offer *offer)
{
	size_t length = strnlen(offer->name, ENDPOINT_OFFER_NAME_MAX);

	out[0] = VERSION_1;
	out[1] = (uint8_t)offer->kind;
	for (unsigned i = 0; i < 8; i++)
		out[2 + i] = (uint8_t)(offer->size >> (56 - 8 * i));
	memcpy(out + HEADER, offer->name, length);
	return HEADER + length;
}

// Bytes of the UTF-8 character at c and its code (RFC 3629 section 3); 0: it is none.
static size_t character(const unsigned char *c, uint32_t *code)
{
	static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
	size_t size = *c < 0x80   ? 1
		      : *c < 0xc0 ? 0
		      : *c < 0xe0 ? 2
		      : *c < 0xf0 ? 3
		      : *c < 0xf8 ? 4
				  : 0;

	*code = size < 2 ? *c : *c & 0x7fu >> size;
	for (size_t i = 1; i < size; i++) {
		if ((c[i] & 0xc0) != 0x80) // also where the text ends
			return 0;
		*code = *code << 6 | (c[i] & 0x3fu);
	}
	bool fits = size > 0 && *code >= least[size] && *code <= 0x10ffff &&
		    (*code < 0xd800 || *code > 0xdfff);
	return fits ? size : 0;
}

// Tells whether it is a control, or an override that makes letters read backwards.
static bool commands(uint32_t code)
{
	return code < 0x20 || (code >= 0x7f && code < 0xa0) || code == 0x202d || code == 0x202e;
}

// Tells whether it is a mark, an embedding or an isolate (Unicode Annex 9). Keyboards and copied
// phone numbers bring them. They order words, not letters, and end with their line.
static bool directs(uint32_t code)
{
	return code == 0x200e || code == 0x200f || (code >= 0x202a && code <= 0x202c) ||
	       (code >= 0x2066 && code <= 0x2069);
}

void endpoint_printable(char *text, bool lines)
{
	char *out = text;
	size_t size;

	for (const char *c = text; *c != 0; c += size) {
		uint32_t code;
		size = character((const unsigned char *)c, &code);
		const bool spaces = lines && size == 1 && (code == '\n' || code == '\t');
		const bool ends_line = lines && *c == '\r' && (c[1] == '\n' || c[1] == 0);
		const bool harms = size == 0 || (commands(code) && !spaces);
		size = size > 0 ? size : 1;
		if (ends_line || (!harms && !lines && directs(code)))
			continue;
		if (harms)
			memset(out, '?', size);
		else if (out != c)
			memmove(out, c, size);
		out += size;
	}
	*out = 0;
}

static void make_safe(char *name)
{
	endpoint_printable(name, false);
	for (char *c = name; *c != 0; c++)
		if (*c == '/' || *c == '\\')
			*c = '_';
	// Also "." and "..": a name that begins with a dot is hidden.
	for (char *c = name; *c == '.'; c++)
		*c = '_';
	if (name[0] == 0)
		snprintf(name, ENDPOINT_OFFER_NAME_MAX + 1, "file");
}

bool endpoint_offer_is_voice(const uint8_t *data, size_t size)
{
	return size > 0 && data[0] == VOICE;
}

bool endpoint_offer_parse(const uint8_t *data, size_t size, struct endpoint_offer *out)
{
	memset(out, 0, sizeof(*out));
	if (size < HEADER || size > ENDPOINT_OFFER_SIZE || data[0] != VERSION_1 ||
		(data[1] != ENDPOINT_OFFER_TEXT && data[1] != ENDPOINT_OFFER_FILE))
		return false;
	out->kind = (enum endpoint_offer_kind)data[1];
	for (unsigned i = 0; i < 8; i++)
		out->size = out->size << 8 | data[2 + i];
	memcpy(out->name, data + HEADER, size - HEADER);
	if (strlen(out->name) != size - HEADER)
		return false;
	make_safe(out->name);
	return out->kind == ENDPOINT_OFFER_FILE || out->size <= ENDPOINT_OFFER_TEXT_MAX;
}

// Returns the size.
static size_t text_message(uint8_t out[static ENDPOINT_MESSAGE_MAX], const char *text, size_t size)
{
	const struct endpoint_offer offer = {.kind = ENDPOINT_OFFER_TEXT, .size = size};

	endpoint_offer_build(out, &offer);
	memcpy(out + HEADER, text, size);
	return HEADER + size;
}

int endpoint_send_text(struct endpoint *endpoint, const struct endpoint_peer *peer,
	const char *text, struct endpoint_time now)
{
	uint8_t message[ENDPOINT_MESSAGE_MAX];
	size_t size = strlen(text);

	if (size > ENDPOINT_TEXT_MAX)
		return -EMSGSIZE;
	return endpoint_send_to_peer(
		endpoint, peer, message, text_message(message, text, size), now);
}

int endpoint_send_text_at(struct endpoint *endpoint, const struct endpoint_peer *peer,
	const uint8_t relay_key[ENDPOINT_KEY_SIZE], const char *text, struct endpoint_time now)
{
	uint8_t message[ENDPOINT_MESSAGE_MAX];
	size_t size = strlen(text);

	if (size > ENDPOINT_TEXT_FAR_MAX)
		return -EMSGSIZE;
	return endpoint_send_to_peer_at(
		endpoint, peer, relay_key, message, text_message(message, text, size), now);
}

int endpoint_read_text(const void *data, size_t size, char text[ENDPOINT_TEXT_MAX + 1])
{
	struct endpoint_offer offer;

	if (size < HEADER || size > ENDPOINT_MESSAGE_MAX ||
		!endpoint_offer_parse(data, HEADER, &offer) || offer.kind != ENDPOINT_OFFER_TEXT ||
		offer.size != size - HEADER)
		return -EBADMSG;
	memcpy(text, (const uint8_t *)data + HEADER, offer.size);
	text[offer.size] = 0;
	return (int)offer.size;
}
