// SPDX-License-Identifier: BSD-3-Clause
// Values that several sections share: numbers, names, paths, text. They note the error themselves.

#include "lib/config/parser.h"

#include "lib/config/typed.h"
#include "lib/net/address_text.h"

#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>

void config_doubt(struct config *config, const char *format, ...)
{
	va_list arguments;

	if (config->notes.doubt_count++ > 0)
		return;
	va_start(arguments, format);
	vsnprintf(config->notes.doubt, sizeof(config->notes.doubt), format, arguments);
	va_end(arguments);
}

// Returns the factor that the text behind a number names, or 0. An empty text is 1.
static unsigned factor_of(const struct config_unit *unit, const char *name)
{
	if (*name == 0)
		return 1;
	if (unit == NULL)
		return 0;
	for (const struct config_multiple *m = unit->multiples; m->factor != 0; m++)
		for (unsigned i = 0; i < 5 && m->names[i] != NULL; i++)
			if (typed_same_name(m->names[i], name, strlen(name)))
				return m->factor;
	return 0;
}

bool config_number_of(struct config_parser *parser, const char *text,
	const struct config_unit *unit, unsigned least, unsigned most, unsigned *out)
{
	char explained[64] = "";
	uint64_t number = 0;
	const char *c = text;

	for (; *c >= '0' && *c <= '9' && number <= UINT32_MAX; c++)
		number = number * 10 + (unsigned)(*c - '0');
	unsigned factor = c > text ? factor_of(unit, c + strspn(c, " \t")) : 0;
	number *= factor;
	if (factor != 0 && number >= least && number <= most) {
		*out = (unsigned)number;
		return true;
	}
	if (unit != NULL && unit->examples != NULL)
		snprintf(explained, sizeof(explained), " %s, or like %s", unit->name,
			unit->examples);
	else if (unit != NULL)
		snprintf(explained, sizeof(explained), " %s", unit->name);
	config_fail(parser, "\"%.40s\" is not usable; expected a number from %u to %u%s", text,
		least, most, explained);
	return false;
}

bool config_number(struct config_parser *parser, const char *text, unsigned least, unsigned most,
	unsigned *out)
{
	return config_number_of(parser, text, NULL, least, most, out);
}

// Whether a blank stands beside a sign that belongs to a range: "FIRST - LAST".
static bool is_inside_range(const char *text, const char *blank)
{
	const char *before = blank, *behind = blank + strspn(blank, " \t");

	while (before > text && (*before == ' ' || *before == '\t'))
		before--;
	return strchr("-/", *before) != NULL || (*behind != 0 && strchr("-/", *behind) != NULL);
}

void config_each_range(struct config_parser *parser, const char *value,
	void (*take)(struct config_parser *parser, const char *range))
{
	char range[CONFIG_LINE_MAX + 1];
	size_t length = 0;
	bool any = false;

	for (const char *c = value;; c++) {
		bool blank = *c == ' ' || *c == '\t';
		if (*c != 0 && *c != ',' && !(blank && !is_inside_range(value, c))) {
			if (!blank && *c != '[' && *c != ']')
				range[length++] = *c;
			continue;
		}
		range[length] = 0;
		if (length > 0)
			take(parser, range);
		any = any || length > 0;
		length = 0;
		if (*c == 0)
			break;
	}
	if (!any)
		config_fail(parser, "empty; expected an address or a prefix");
}

bool config_copy(
	struct config_parser *parser, const char *value, char *out, size_t size, const char *what)
{
	size_t length = strlen(value);

	if (length >= size) {
		config_fail(parser, "%s is %zu bytes long; expected at most %zu", what, length,
			size - 1);
		return false;
	}
	memcpy(out, value, length + 1);
	return true;
}

bool config_word(
	struct config_parser *parser, const char *value, char *out, size_t size, const char *what)
{
	if (value[strspn(value, "abcdefghijklmnopqrstuvwxyz0123456789-")] != 0) {
		config_fail(parser,
			"\"%.64s\" contains characters that are not allowed; expected a-z, 0-9 and "
			"- only",
			value);
		return false;
	}
	return config_copy(parser, value, out, size, what);
}

bool config_address_parse(const char *text, struct net_address *out)
{
	char inside[NET_ADDRESS_TEXT_SIZE];
	size_t length = strlen(text);

	if (text[0] != '[')
		return net_address_parse(text, out) == 0;
	if (length < 2 || text[length - 1] != ']' || length - 2 >= sizeof(inside))
		return false;
	memcpy(inside, text + 1, length - 2);
	inside[length - 2] = 0;
	return net_address_parse(inside, out) == 0 && out->family == NET_IPV6;
}

static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};

bool config_unmap(struct net_address *address)
{
	if (address->family != NET_IPV6 || memcmp(address->bytes, mapped, sizeof(mapped)) != 0)
		return false;
	*address = net_address_v4((uint8_t[4]){
		address->bytes[12], address->bytes[13], address->bytes[14], address->bytes[15]});
	return true;
}

bool config_prefix(struct config_parser *parser, const char *text, struct net_prefix *out)
{
	if (net_prefix_parse(text, out) < 0) {
		config_fail(parser,
			"\"%.100s\" is not a valid prefix; expected an address, or a prefix with "
			"no host bits set (198.51.100.0/24)",
			text);
		return false;
	}
	if (out->length == 128 && config_unmap(&out->address))
		out->length = 32;
	return true;
}

bool config_address_is_host(const struct net_address *a)
{
	static const uint8_t zero[16];

	if (a->family == NET_IPV4)
		return a->bytes[0] != 0 && a->bytes[0] < 224;
	return memcmp(a->bytes, zero, 16) != 0 && a->bytes[0] != 0xff &&
	       !(a->bytes[0] == 0xfe && (a->bytes[1] & 0xc0) == 0x80) &&
	       memcmp(a->bytes, mapped, 12) != 0;
}

bool config_path(struct config_parser *parser, const char *value, char out[static CONFIG_PATH_SIZE],
	size_t most)
{
	size_t length = strlen(value);

	while (length > 1 && value[length - 1] == '/')
		length--;
	if (value[0] != '/') {
		config_fail(parser, "\"%.64s\" is not absolute; expected a path that begins with /",
			value);
		return false;
	}
	if (length >= most) {
		config_fail(
			parser, "path is %zu bytes long; expected at most %zu", length, most - 1);
		return false;
	}
	memcpy(out, value, length);
	out[length] = 0;
	return true;
}

int config_choice(const char *value, const char *const *choices)
{
	for (int i = 0; choices[i] != NULL; i++)
		if (typed_same_name(choices[i], value, strlen(value)))
			return i;
	return -1;
}

// Length of the well-formed sequence that begins here (RFC 3629, section 4), or 0.
static unsigned utf8_sequence(const unsigned char *c)
{
	unsigned char low = 0x80, high = 0xbf;
	unsigned more;

	if (c[0] < 0x80)
		return 1;
	if (c[0] >= 0xc2 && c[0] <= 0xdf)
		more = 1;
	else if (c[0] >= 0xe0 && c[0] <= 0xef)
		more = 2;
	else if (c[0] >= 0xf0 && c[0] <= 0xf4)
		more = 3;
	else
		return 0;
	// The second byte's range excludes overlong forms, surrogates and what lies above U+10FFFF.
	if (c[0] == 0xe0)
		low = 0xa0;
	if (c[0] == 0xed)
		high = 0x9f;
	if (c[0] == 0xf0)
		low = 0x90;
	if (c[0] == 0xf4)
		high = 0x8f;
	if (c[1] < low || c[1] > high)
		return 0;
	for (unsigned i = 2; i <= more; i++)
		if ((c[i] & 0xc0) != 0x80)
			return 0;
	return more + 1;
}

bool config_text_is_utf8(const char *text)
{
	const unsigned char *c = (const unsigned char *)text;

	while (*c != 0) {
		unsigned n = utf8_sequence(c);
		if (n == 0)
			return false;
		c += n;
	}
	return true;
}
