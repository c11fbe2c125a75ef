// SPDX-License-Identifier: BSD-3-Clause
// See printer.h.

#include "lib/config/printer.h"

#include <assert.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

void config_print(struct config_printer *out, const char *format, ...)
{
	char text[CONFIG_PRINTED_SIZE];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	out->text(out, text);
}

void config_append(char text[static CONFIG_PRINTED_SIZE], const char *format, ...)
{
	const size_t used = strlen(text);
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text + used, CONFIG_PRINTED_SIZE - used, format, arguments);
	va_end(arguments);
}

static unsigned load(const void *place, size_t size)
{
	if (size == sizeof(uint8_t))
		return *(const uint8_t *)place;
	if (size == sizeof(uint16_t))
		return *(const uint16_t *)place;
	return *(const unsigned *)place;
}

static const char *name_of(const struct config_choice *choices, unsigned value)
{
	for (; choices->name != NULL; choices++)
		if (choices->value == value)
			return choices->name;
	return "";
}

static void print_plain(
	const struct config_key *row, const struct config *config, struct config_printer *out)
{
	const void *place = config_part_in(config, row->value);

	switch (row->type) {
	case CONFIG_TYPE_NUMBER:
		out->number(out, load(place, row->value.size));
		break;
	case CONFIG_TYPE_CHOICE:
		out->text(out, name_of(row->choices, load(place, row->value.size)));
		break;
	case CONFIG_TYPE_WORD:
	case CONFIG_TYPE_PATH:
		out->text(out, place);
		break;
	case CONFIG_TYPE_OWN:
		assert(!"a row of its own type without a print function");
	}
}

static void print_secret(const char *text, struct config_printer *out)
{
	if (text[0] != 0)
		out->secret(out, nullptr, strlen(text));
	else
		out->text(out, "");
}

void config_print_key(
	const struct config_key *row, const struct config *config, struct config_printer *out)
{
	const unsigned items = row->repeatable ? config_list_length(row, config) : 1;
	const char *value = config_part_in(config, row->value);

	for (unsigned i = 0; i < items; i++)
		if (row->print != NULL)
			row->print(config, i, out);
		else if (row->secret)
			print_secret(value + i * row->item_size, out);
		else
			print_plain(row, config, out);
}

struct secret_search {
	struct config_printer printer; // first, so that its functions find the rest
	bool found;
};

static void skip_text(struct config_printer *, const char *)
{
}

static void skip_number(struct config_printer *, unsigned)
{
}

static void note_secret(struct config_printer *out, const char *, size_t)
{
	((struct secret_search *)out)->found = true;
}

bool config_holds_secret(const struct config *config)
{
	struct secret_search search = {
		.printer = {.text = skip_text, .number = skip_number, .secret = note_secret}};

	for (unsigned key = 0; key < config_keys(); key++)
		if (config_key_row(key)->secret)
			config_print_key(config_key_row(key), config, &search.printer);
	return search.found;
}

void config_print_prefix(const struct net_prefix *prefix, struct config_printer *out)
{
	char address[NET_ADDRESS_TEXT_SIZE];

	config_print(out, "%s/%u", out->address(&prefix->address, address), prefix->length);
}
