// SPDX-License-Identifier: BSD-3-Clause
// What the section parsers of lib/config share: the parser's state, and the one way
// to report an error. Private to lib/config. A parse runs on one thread; the first error ends it.
#pragma once

#include "lib/config/config.h"
#include "lib/config/schema.h"

#include <stddef.h>

enum {
	CONFIG_LINE_MAX = 1000,       // bytes of one line, without its end
	CONFIG_FILE_MAX = 1024 * 1024 // bytes of the file
};

// An "external =" line: the listen address that it belongs to may stand below it.
struct config_external {
	struct net_address external, listen; // listen: NET_UNSPECIFIED when it is not named
	char name[CONFIG_HOST_SIZE];         // in place of `external`; or empty
	unsigned line;
};

struct config_parser {
	struct config *config;
	const char *file; // as it appears in errors
	char *error;      // CONFIG_ERROR_SIZE bytes of the caller's
	int failure;      // 0, or the negative errno of the first error
	unsigned line;    // of what is being looked at, from 1
	unsigned section;
	const char *key;                            // NULL: the section as a whole
	unsigned key_id;                            // while a key's value is parsed
	unsigned key_line[CONFIG_KEYS_MAX];         // 0: not given; the first when repeated
	unsigned section_line[CONFIG_SECTIONS_MAX]; // 0: not given
	unsigned port_line[CONFIG_PORTS_MAX];       // line of each port =
	unsigned listen_line[CONFIG_LISTEN_MAX];    // line of each listen =
	uint8_t listen_role[CONFIG_LISTEN_MAX];     // enum config_role
	struct config_external externals[CONFIG_LISTEN_MAX];
	unsigned external_count;
};

// Notes the error at the parser's current line, section and key. The format's text is "what is
// wrong; expected what". Only the first one counts. Secrets never go into it.
void config_fail(struct config_parser *parser, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

// The same for a key given earlier (or missing: then the section's line, or the last one).
void config_fail_key(struct config_parser *parser, unsigned key, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

// The same for a line that is behind us.
void config_fail_line(struct config_parser *parser, unsigned line, unsigned key, const char *format,
	...) __attribute__((format(printf, 4, 5)));

// Notes for config_warning that a value is accepted, but probably not read as it was meant. The
// warning has the first text and the number of all. Secrets never go into it.
void config_doubt(struct config *config, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

// Appends an item to a list for an error: "a, b or c". left: how many items follow it.
void config_list_add(char list[static CONFIG_ERROR_SIZE], unsigned left, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

// Works like config_load. If `text` is not NULL, *text gets what was parsed, as config_read_file
// gives it, or NULL without memory.
int config_load_text(
	const char *file, struct config **out, char **text, char error[static CONFIG_ERROR_SIZE]);

// Gives each key the default of its row.
void config_set_defaults(struct config *config);

// Runs the text (of `length` bytes, any content) through libinih into the section parsers.
void config_read_text(struct config_parser *parser, const char *text, size_t length);

// Sorts the listen addresses by their roles, and counts each role.
void config_check_roles(struct config_parser *parser);
// Adds the addresses of [address] relay and loopback to the sorted listen addresses.
void config_add_unlisted(struct config_parser *parser);
// Gives the "external =" lines to the listen addresses they belong to, and judges all of them.
void config_check_external(struct config_parser *parser);

// Contradictions between keys and keys that must be there; fills defaults that depend on others.
void config_check(struct config_parser *parser);

// ---- values ----

// Decimal digits only. False, with the error noted, when it is no number in [least, most].
bool config_number(struct config_parser *parser, const char *text, unsigned least, unsigned most,
	unsigned *out);
// Does the same for a number that may have a unit behind its digits: "200us", "1 hour", "2 GB".
bool config_number_of(struct config_parser *parser, const char *text,
	const struct config_unit *unit, unsigned least, unsigned most, unsigned *out);

// Parses the value of the current key as the type of its row says. A row's own parse function may
// call it and check more.
void config_parse_plain(struct config_parser *parser, const char *value);

// Calls take for each address, prefix or range of a list with commas or blanks between, without
// brackets, and without blanks around its - or /.
void config_each_range(struct config_parser *parser, const char *value,
	void (*take)(struct config_parser *parser, const char *range));

// Copies a value that must fit; false with the error noted. what: names it in the error.
bool config_copy(
	struct config_parser *parser, const char *value, char *out, size_t size, const char *what);

// The same for a name: a-z, 0-9 and - only.
bool config_word(
	struct config_parser *parser, const char *value, char *out, size_t size, const char *what);

// An address, also in brackets: "2001:db8::1", "[2001:db8::1]". False: it is none.
bool config_address_parse(const char *text, struct net_address *out);

// Parses an address or a prefix. Returns false with the error noted.
bool config_prefix(struct config_parser *parser, const char *text, struct net_prefix *out);

// An absolute path without trailing slash, shorter than `most` bytes.
bool config_path(struct config_parser *parser, const char *value, char out[static CONFIG_PATH_SIZE],
	size_t most);

// Index of value in choices (ended by NULL), or -1. Letter case, - and _ do not count.
int config_choice(const char *value, const char *const *choices);
// Returns the choice that the word names in the same way, or NULL.
const struct config_choice *config_choice_find(
	const struct config_choice *choices, const char *word);

// Whether the text is well-formed UTF-8 (RFC 3629).
bool config_text_is_utf8(const char *text);

// "af_xdp:eth0", ...: see struct config_port.
void config_port_parse(struct config_parser *parser, const char *value);
// Prints one port in the same form.
void config_port_print(const struct config *config, unsigned item, struct config_printer *out);
// Hands all ports to a comparison.
void config_port_walk(const struct config *config, struct config_feed *feed);
