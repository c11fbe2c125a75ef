// SPDX-License-Identifier: BSD-3-Clause
// The table of configuration keys: what a row holds. Each section_*.c has the rows of one section.
// Parsing, defaults, comparison, `relayctl config show` and scripts/config-pages read the rows and
// know no key by name. The table is constant. Any thread.
#pragma once

#include "lib/config/config.h"
#include "lib/config/keys.h"

#include <stddef.h>

struct config_feed;    // feed.h
struct config_parser;  // parser.h
struct config_printer; // printer.h

enum config_type {
	CONFIG_TYPE_NUMBER, // an unsigned integer of 1, 2 or 4 bytes
	CONFIG_TYPE_CHOICE, // an integer, an enum or a bool, written as a word
	CONFIG_TYPE_WORD,   // a char array: a-z, 0-9 and -
	CONFIG_TYPE_PATH,   // a char array of CONFIG_PATH_SIZE: an absolute path
	CONFIG_TYPE_OWN,    // anything that the row's own functions parse and print
};

// The unit suffixes that a number may have.
struct config_unit {
	const char *name;     // of the value in the struct: "seconds"
	const char *examples; // for errors: "10m or 1h"; NULL: there are no multiples
	struct config_multiple {
		const char *names[5];
		unsigned factor; // 0 ends the list
	} multiples[5];
};

// K, M and G are powers of 1024.
extern const struct config_unit config_seconds, config_milliseconds, config_microseconds,
	config_bytes, config_mebibytes, config_percent;

// One word of a choice. A NULL name ends the list. If two words have the same value, the later one
// is accepted but never shown.
struct config_choice {
	const char *name;
	unsigned value;
	const char *remark; // stands behind the name in errors; may be NULL
};

extern const struct config_choice config_yes_no[];

// A byte range within struct config.
struct config_part {
	size_t offset, size;
};

struct config_key {
	const char *name;
	unsigned restart; // set of enum config_restart

	// One of the macros below fills in type, range and place.
	enum config_type type;
	unsigned least, most; // a number's range; most is also a text's bytes and a list's items
	const struct config_choice *choices;
	struct config_part value;
	struct config_part count; // of a list: the unsigned that counts its items
	size_t item_size;         // of a list
	bool on_heap;             // `value` is a pointer to the list's items

	const struct config_unit *unit; // NULL: digits alone
	const char *usual;              // the default, as a file would have it; NULL: all zero
	bool repeatable;                // the key may stand on several lines
	bool free_text;                 // parse gets the value as it was typed, for typed_text
	// The value may hold a secret. No output shows it, the dataplane does not keep it, and
	// others may not read a file that has one. Without `print`, the value or each item is a
	// text.
	bool secret;

	// Each of the three callbacks may be NULL, and `type` then decides. CONFIG_TYPE_OWN needs
	// parse, and also print unless it is secret.
	// Parses one line's value: never empty, UTF-8, no control characters, no blanks around it.
	void (*parse)(struct config_parser *parser, const char *value);
	// Prints the value. For a repeatable key it is called once for each item.
	void (*print)(const struct config *config, unsigned item, struct config_printer *out);
	// Hands the value to a comparison. A value needs this if it has padding or holds a text.
	void (*walk)(const struct config *config, struct config_feed *feed);

	const char *shown_behind; // the key that it follows in `config show`; NULL: the row above

	// The remaining members generate the documentation. Texts are Markdown, and an empty line
	// ends a paragraph.
	const char *help;    // its first paragraph has to fit the cell of a table
	const char *details; // more help, which the sample leaves out
	const char *values;  // what is allowed, as far as type and range do not tell it
	const char *without; // the behaviour without the key, if the default is no fixed value
	const char *example; // the sample's values, one a line, in the place of the default
	bool required;       // check.c refuses a file without it
	bool sample_sets;    // the sample file sets the first example, as for a required key
};

#define CONFIG_SIZE_OF(member)     sizeof(((struct config *)NULL)->member)
#define CONFIG_ITEM_SIZE_OF(array) sizeof(((struct config *)NULL)->array[0])
#define CONFIG_PART(member)                                                                        \
	{                                                                                          \
		offsetof(struct config, member), CONFIG_SIZE_OF(member)                            \
	}

#define CONFIG_NUMBER(member, from, to)                                                            \
	.type = CONFIG_TYPE_NUMBER, .value = CONFIG_PART(member), .least = (from), .most = (to)
#define CONFIG_CHOICE(member, words)                                                               \
	.type = CONFIG_TYPE_CHOICE, .value = CONFIG_PART(member), .choices = (words)
#define CONFIG_WORD(member)                                                                        \
	.type = CONFIG_TYPE_WORD, .value = CONFIG_PART(member), .most = CONFIG_SIZE_OF(member) - 1
// spare: bytes that stay free for a suffix.
#define CONFIG_PATH(member, spare)                                                                 \
	.type = CONFIG_TYPE_PATH, .value = CONFIG_PART(member),                                    \
	.most = CONFIG_SIZE_OF(member) - 1 - (spare)
#define CONFIG_OWN(member) .type = CONFIG_TYPE_OWN, .value = CONFIG_PART(member)
#define CONFIG_LIST(array, counter)                                                                \
	CONFIG_OWN(array), .count = CONFIG_PART(counter), .item_size = CONFIG_ITEM_SIZE_OF(array), \
			   .most = CONFIG_SIZE_OF(array) / CONFIG_ITEM_SIZE_OF(array)
#define CONFIG_HEAP_LIST(pointer, counter, items)                                                  \
	.type = CONFIG_TYPE_OWN, .value = {offsetof(struct config, pointer), sizeof(void *)},      \
	.on_heap = true, .count = CONFIG_PART(counter), .item_size = CONFIG_ITEM_SIZE_OF(pointer), \
	.most = (items)

enum { CONFIG_SECTIONS_MAX = 32 };

struct config_section {
	const char *name;
	const struct config_key *keys;
	unsigned key_count;
};

#define CONFIG_SECTION(name, keys)                                                                 \
	{                                                                                          \
		(name), (keys), sizeof(keys) / sizeof((keys)[0])                                   \
	}

// Returns how many sections there are.
unsigned config_sections(void);
// Returns a section by its number, from 0.
const struct config_section *config_section_at(unsigned section);
// Returns the number of a section's first key. Its other keys follow in the order of its rows.
unsigned config_section_first_key(unsigned section);

// Returns the row of a key.
const struct config_key *config_key_row(unsigned key);
// Returns the first row of any section that the parser would take this name for, or NULL.
const struct config_key *config_key_named(const char *typed, size_t length);
// Returns the number of a key's section.
unsigned config_key_section_number(unsigned key);
// Returns the key whose value begins at that offset of struct config. There has to be one.
unsigned config_key_at(size_t offset);
// Names a key by its member, which the compiler checks: CONFIG_KEY(turn.realm).
#define CONFIG_KEY(member) config_key_at(offsetof(struct config, member))

// Returns where a part of a configuration lies.
static inline const void *config_part_in(const struct config *config, struct config_part part)
{
	return (const char *)config + part.offset;
}

// Returns how many items of a list are in use, never more than it has room for.
unsigned config_list_length(const struct config_key *row, const struct config *config);

// Wipes the values of all secret keys. The lists keep their lengths.
void config_forget_secrets(struct config *config);

// Tells if an earlier word of the list has the same value as this one.
bool config_choice_is_synonym(const struct config_choice *choices, unsigned index);
