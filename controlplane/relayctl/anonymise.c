// SPDX-License-Identifier: BSD-3-Clause
// See anonymise.h. A cursor goes through the text; at each place the longest known string counts
// first, then what has the form of an address or a key.
#include "controlplane/relayctl/anonymise.h"

#include "lib/net/address_text.h"

#include <ctype.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum {
	MAC_LENGTH = 17,
	SHORT = 4,       // a secret that is as short would be found in any word
	HEX_KEY = 32,    // digits
	BASE64_KEY = 43, // of 32 bytes, with or without the =
};

struct known {
	char *text;
	size_t length;
	const char *label;
};

struct anonymiser {
	struct known *known; // the longest first
	size_t known_count, known_room;
	bool begins[256]; // some known string begins so
	struct net_address *addresses;
	size_t address_count, address_room;
	bool in_version; // the text is a version, which may look like an IPv4 address
};

static void *more(void *list, size_t *room, size_t size)
{
	*room = *room ? *room * 2 : 64;
	void *larger = reallocarray(list, *room, size);
	if (larger)
		return larger;
	fputs("relayctl: out of memory\n", stderr);
	exit(EXIT_FAILURE);
}

struct anonymiser *anonymiser_new(void)
{
	size_t room = 0;
	struct anonymiser *anonymiser = more(NULL, &room, sizeof(*anonymiser));
	memset(anonymiser, 0, sizeof(*anonymiser));
	return anonymiser;
}

void anonymiser_free(struct anonymiser *anonymiser)
{
	for (size_t i = 0; i < anonymiser->known_count; i++) {
		sodium_memzero(anonymiser->known[i].text, anonymiser->known[i].length);
		free(anonymiser->known[i].text);
	}
	free(anonymiser->known);
	free(anonymiser->addresses);
	free(anonymiser);
}

void anonymiser_know(
	struct anonymiser *anonymiser, const char *text, size_t length, const char *label)
{
	size_t place = 0, room = 0;
	if (length == 0)
		return;
	for (; place < anonymiser->known_count && anonymiser->known[place].length >= length;
		place++)
		if (anonymiser->known[place].length == length &&
			strncasecmp(anonymiser->known[place].text, text, length) == 0)
			return;
	if (anonymiser->known_count == anonymiser->known_room)
		anonymiser->known = more(
			anonymiser->known, &anonymiser->known_room, sizeof(*anonymiser->known));
	memmove(&anonymiser->known[place + 1], &anonymiser->known[place],
		(anonymiser->known_count++ - place) * sizeof(*anonymiser->known));
	char *copy = more(NULL, &room, length / 64 + 1);
	memcpy(copy, text, length);
	anonymiser->known[place] = (struct known){copy, length, label};
	anonymiser->begins[tolower((unsigned char)*text)] = true;
	anonymiser->begins[toupper((unsigned char)*text)] = true;
}

// ---- what stands at a place: each returns its length, or 0 ----

struct place {
	const char *begin, *at, *end;
};

// 0 outside of the text.
static char character(const struct place *place, ptrdiff_t offset)
{
	const char *c = place->at + offset;
	return c >= place->begin && c < place->end ? *c : 0;
}

static bool is_word(char c)
{
	return isalnum((unsigned char)c) || c == '-' || c == '_';
}

static size_t find_known(
	const struct anonymiser *anonymiser, const struct place *place, const char **label)
{
	if (!anonymiser->begins[(unsigned char)*place->at])
		return 0;
	for (size_t i = 0; i < anonymiser->known_count; i++) {
		const struct known *known = &anonymiser->known[i];
		const bool anywhere = strcmp(known->label, "secret") == 0 && known->length > SHORT;
		if (known->length > (size_t)(place->end - place->at) ||
			strncasecmp(place->at, known->text, known->length) != 0 ||
			(!anywhere && (is_word(character(place, -1)) ||
					      is_word(character(place, (ptrdiff_t)known->length)))))
			continue;
		*label = known->label;
		return known->length;
	}
	return 0;
}

static size_t find_mac(const struct place *place)
{
	for (unsigned i = 0; i < MAC_LENGTH; i++) {
		const char c = character(place, i);
		if (i % 3 == 2 ? c != ':' : !isxdigit((unsigned char)c))
			return 0;
	}
	const char next = character(place, MAC_LENGTH), before = character(place, -1);
	return next == ':' || before == ':' || isalnum((unsigned char)next) ||
			       isalnum((unsigned char)before)
		       ? 0
		       : MAC_LENGTH;
}

// Whether an address may end here: behind it may stand a port, a length, or the end of a sentence.
static bool ends(const struct place *place, size_t length, uint8_t family)
{
	const char next = character(place, (ptrdiff_t)length);
	const char second = character(place, (ptrdiff_t)length + 1);
	if (next == '.')
		return !isdigit((unsigned char)second);
	if (next == ':' && family == NET_IPV6)
		return !isxdigit((unsigned char)second) && second != ':';
	return !isalnum((unsigned char)next);
}

static size_t find_address(const struct place *place, struct net_address *out)
{
	char text[NET_ADDRESS_TEXT_SIZE];
	const char before = character(place, -1);
	size_t length = 0;
	if (isalnum((unsigned char)before) || before == '.')
		return 0;
	while (length < sizeof(text) - 1 &&
		(isxdigit((unsigned char)character(place, (ptrdiff_t)length)) ||
			character(place, (ptrdiff_t)length) == ':' ||
			character(place, (ptrdiff_t)length) == '.'))
		length++;
	for (memcpy(text, place->at, length); length >= 2; length--) {
		text[length] = 0;
		if (net_address_parse(text, out) == 0 && ends(place, length, out->family))
			return length;
	}
	return 0;
}

// A long number or text that no person would type.
static size_t find_key(const struct place *place)
{
	size_t digits = 0, letters = 0;
	if (isalnum((unsigned char)character(place, -1)))
		return 0;
	while (isxdigit((unsigned char)character(place, (ptrdiff_t)digits)))
		digits++;
	if (digits >= HEX_KEY)
		return digits;
	while (isalnum((unsigned char)character(place, (ptrdiff_t)letters)) ||
		(character(place, (ptrdiff_t)letters) &&
			strchr("+/", character(place, (ptrdiff_t)letters))))
		letters++;
	return letters >= BASE64_KEY && character(place, (ptrdiff_t)letters) == '=' ? letters + 1
										    : 0;
}

// ---- writing ----

static bool is_everybodys(const struct net_address *address)
{
	static const uint8_t zero[16], loopback[16] = {[15] = 1};
	return address->family == NET_IPV4
		       ? address->bytes[0] == 127 || memcmp(address->bytes, zero, 4) == 0
		       : memcmp(address->bytes, zero, 16) == 0 ||
				 memcmp(address->bytes, loopback, 16) == 0;
}

static size_t number_of(struct anonymiser *anonymiser, const struct net_address *address)
{
	size_t i = 0;
	while (i < anonymiser->address_count &&
		!net_address_equal(&anonymiser->addresses[i], address))
		i++;
	if (i < anonymiser->address_count)
		return i + 1;
	if (anonymiser->address_count == anonymiser->address_room)
		anonymiser->addresses = more(anonymiser->addresses, &anonymiser->address_room,
			sizeof(*anonymiser->addresses));
	anonymiser->addresses[anonymiser->address_count++] = *address;
	return anonymiser->address_count;
}

static size_t write_one(struct anonymiser *anonymiser, const struct place *place, FILE *out)
{
	struct net_address address = {0};
	const char *label = "key";
	size_t length = find_known(anonymiser, place, &label);
	if (length == 0 && (length = find_mac(place)) > 0)
		label = "mac";
	if (length == 0 && !anonymiser->in_version &&
		(length = find_address(place, &address)) > 0) {
		if (is_everybodys(&address))
			fwrite(place->at, 1, length, out);
		else
			fprintf(out, "<address-%zu>", number_of(anonymiser, &address));
		return length;
	}
	if (length == 0)
		length = find_key(place);
	if (length > 0) {
		fprintf(out, "<%s>", label);
		return length;
	}
	const unsigned char c = (unsigned char)*place->at;
	fputc((c < ' ' && c != '\n' && c != '\t') || c == 0x7f ? '?' : c, out);
	return 1;
}

void anonymiser_write(struct anonymiser *anonymiser, const char *text, size_t length, FILE *out)
{
	struct place place = {text, text, text + length};
	while (place.at < place.end)
		place.at += write_one(anonymiser, &place, out);
}

void anonymiser_write_version(
	struct anonymiser *anonymiser, const char *text, size_t length, FILE *out)
{
	anonymiser->in_version = true;
	anonymiser_write(anonymiser, text, length, out);
	anonymiser->in_version = false;
}
