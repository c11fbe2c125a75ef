// SPDX-License-Identifier: BSD-3-Clause
// The list of sections, and the numbers of their keys; see schema.h and keys.h.

#include "lib/config/schema.h"

#include "lib/config/typed.h"

#include <assert.h>
#include <string.h>

extern const struct config_section config_section_node;
extern const struct config_section config_section_dataplane;
extern const struct config_section config_section_address;
extern const struct config_section config_section_turn;
extern const struct config_section config_section_credentials;
extern const struct config_section config_section_peers;
extern const struct config_section config_section_guard;
extern const struct config_section config_section_registration;
extern const struct config_section config_section_tokens;
extern const struct config_section config_section_relays;
extern const struct config_section config_section_federation;
extern const struct config_section config_section_onion;
extern const struct config_section config_section_front;
extern const struct config_section config_section_services;
extern const struct config_section config_section_names;
extern const struct config_section config_section_store;
extern const struct config_section config_section_letters;
extern const struct config_section config_section_push;

static const struct config_section *const sections[] = {
	&config_section_node,
	&config_section_dataplane,
	&config_section_address,
	&config_section_turn,
	&config_section_credentials,
	&config_section_peers,
	&config_section_guard,
	&config_section_registration,
	&config_section_tokens,
	&config_section_relays,
	&config_section_federation,
	&config_section_onion,
	&config_section_front,
	&config_section_services,
	&config_section_names,
	&config_section_store,
	&config_section_letters,
	&config_section_push,
};

enum { SECTIONS = sizeof(sections) / sizeof(const struct config_section *) };
static_assert((int)SECTIONS <= (int)CONFIG_SECTIONS_MAX, "the parser has a place for each");

unsigned config_sections(void)
{
	return SECTIONS;
}

const struct config_section *config_section_at(unsigned section)
{
	assert(section < SECTIONS);
	return sections[section];
}

unsigned config_section_first_key(unsigned section)
{
	unsigned key = 0;

	for (unsigned s = 0; s < section; s++)
		key += sections[s]->key_count;
	return key;
}

unsigned config_keys(void)
{
	const unsigned count = config_section_first_key(SECTIONS);

	assert(count <= CONFIG_KEYS_MAX);
	return count;
}

unsigned config_key_section_number(unsigned key)
{
	unsigned section = 0;

	for (; key >= config_section_at(section)->key_count; section++)
		key -= sections[section]->key_count;
	return section;
}

const struct config_key *config_key_row(unsigned key)
{
	const unsigned section = config_key_section_number(key);

	return &sections[section]->keys[key - config_section_first_key(section)];
}

const char *config_key_section(unsigned key)
{
	return sections[config_key_section_number(key)]->name;
}

const char *config_key_name(unsigned key)
{
	return config_key_row(key)->name;
}

unsigned config_key_restart(unsigned key)
{
	return config_key_row(key)->restart;
}

int config_key_find(const char *section, const char *name)
{
	for (unsigned key = 0; key < config_keys(); key++)
		if (strcmp(config_key_section(key), section) == 0 &&
			strcmp(config_key_name(key), name) == 0)
			return (int)key;
	return -1;
}

const struct config_key *config_key_named(const char *typed, size_t length)
{
	for (unsigned key = 0; key < config_keys(); key++)
		if (typed_same_name(config_key_name(key), typed, length))
			return config_key_row(key);
	return nullptr;
}

unsigned config_key_at(size_t offset)
{
	unsigned key = 0;

	while (config_key_row(key)->value.offset != offset)
		key++;
	return key;
}

unsigned config_list_length(const struct config_key *row, const struct config *config)
{
	unsigned count = row->most;

	assert(row->count.size == 0 || row->count.size == sizeof(count));
	memcpy(&count, config_part_in(config, row->count), row->count.size);
	return count < row->most ? count : row->most;
}

void config_forget_secrets(struct config *config)
{
	for (unsigned key = 0; key < config_keys(); key++) {
		const struct config_key *row = config_key_row(key);
		void *value = (char *)config + row->value.offset;
		if (row->secret && !row->on_heap)
			explicit_bzero(value, row->value.size);
		else if (row->secret && *(void **)value != nullptr)
			explicit_bzero(
				*(void **)value, config_list_length(row, config) * row->item_size);
	}
}

bool config_choice_is_synonym(const struct config_choice *choices, unsigned index)
{
	for (unsigned i = 0; i < index; i++)
		if (choices[i].value == choices[index].value)
			return true;
	return false;
}
