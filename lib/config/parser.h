// SPDX-License-Identifier: BSD-3-Clause
// What the section parsers of lib/config share: the parser's state, the key tables, and the one way
// to report an error. Private to lib/config. A parse runs on one thread; the first error ends it.
#pragma once

#include "lib/config/config.h"

#include <stdbool.h>
#include <stddef.h>

enum {
	CONFIG_LINE_MAX = 1000,       // bytes of one line, without its end
	CONFIG_FILE_MAX = 1024 * 1024 // bytes of the file
};

// Every key of the file: names the line on which it stands, for checks that need several keys.
enum config_key_id {
	CONFIG_KEY_NODE_NAME,
	CONFIG_KEY_NODE_REGION,
	CONFIG_KEY_NODE_STATE,
	CONFIG_KEY_NODE_RUN,
	CONFIG_KEY_NODE_LOG,
	CONFIG_KEY_DATAPLANE_PORT,
	CONFIG_KEY_DATAPLANE_WORKERS,
	CONFIG_KEY_DATAPLANE_CORES,
	CONFIG_KEY_DATAPLANE_HUGEPAGES,
	CONFIG_KEY_DATAPLANE_MEMORY,
	CONFIG_KEY_DATAPLANE_ROUTES,
	CONFIG_KEY_DATAPLANE_MAPPINGS,
	CONFIG_KEY_DATAPLANE_ALLOCATIONS,
	CONFIG_KEY_DATAPLANE_IDLE,
	CONFIG_KEY_DATAPLANE_LATENCY,
	CONFIG_KEY_DATAPLANE_REAL_TIME,
	CONFIG_KEY_ADDRESS_LISTEN,
	CONFIG_KEY_ADDRESS_EXTERNAL,
	CONFIG_KEY_ADDRESS_PORT,
	CONFIG_KEY_ADDRESS_ALTERNATE_PORT,
	CONFIG_KEY_ADDRESS_STUN_PORTS,
	CONFIG_KEY_ADDRESS_RELAY_PORTS,
	CONFIG_KEY_TURN_REALM,
	CONFIG_KEY_TURN_AUTH,
	CONFIG_KEY_TURN_SECRET,
	CONFIG_KEY_TURN_USER,
	CONFIG_KEY_TURN_CHANNELS,
	CONFIG_KEY_TURN_MAX_LIFETIME,
	CONFIG_KEY_TURN_QUOTA,
	CONFIG_KEY_TURN_PREFIX_QUOTA,
	CONFIG_KEY_TURN_DEFAULT_FAMILY,
	CONFIG_KEY_PEERS_ALLOW,
	CONFIG_KEY_PEERS_DENY,
	CONFIG_KEY_GUARD_BLOCK,
	CONFIG_KEY_GUARD_ALLOW,
	CONFIG_KEY_GUARD_REPLY_BYTES,
	CONFIG_KEY_GUARD_PUNTS,
	CONFIG_KEY_GUARD_PUNTS_WITH_ALLOCATION,
	CONFIG_KEY_GUARD_PUNTS_TOTAL,
	CONFIG_KEY_GUARD_NEW_ALLOCATIONS,
	CONFIG_KEY_GUARD_UNALLOCATED,
	CONFIG_KEY_REGISTRATION_ENABLED,
	CONFIG_KEY_REGISTRATION_ADMISSION,
	CONFIG_KEY_REGISTRATION_LEASE,
	CONFIG_KEY_REGISTRATION_KEEPALIVE,
	CONFIG_KEY_REGISTRATION_EPOCH,
	CONFIG_KEY_REGISTRATION_LEASES,
	CONFIG_KEY_REGISTRATION_HANDLES,
	CONFIG_KEY_REGISTRATION_SENDER_BYTES,
	CONFIG_KEY_REGISTRATION_ADDRESS_BYTES,
	CONFIG_KEY_REGISTRATION_NEW_LEASES,
	CONFIG_KEY_REGISTRATION_PUZZLE_ABOVE,
	CONFIG_KEY_TOKENS_ISSUE,
	CONFIG_KEY_TOKENS_SPENT,
	CONFIG_KEY_RELAYS_RELAY,
	CONFIG_KEY_FEDERATION_MODE,
	CONFIG_KEY_FEDERATION_PEER,
	CONFIG_KEY_FEDERATION_SEED,
	CONFIG_KEY_FEDERATION_REFUSE,
	CONFIG_KEY_FEDERATION_TRUNKS,
	CONFIG_KEY_FEDERATION_TRUNK_BYTES,
	CONFIG_KEY_FEDERATION_PRIVATE,
	CONFIG_KEY_FEDERATION_OPERATOR,
	CONFIG_KEY_FEDERATION_ANCHOR,
	CONFIG_KEY_FEDERATION_RESERVATIONS,
	CONFIG_KEY_FEDERATION_TRANSIT_BYTES,
	CONFIG_KEY_ONION_CIRCUITS,
	CONFIG_KEY_ONION_CREATIONS,
	CONFIG_KEY_ONION_BOXES,
	CONFIG_KEY_ONION_DELAY,
	CONFIG_KEY_FRONT_ENABLED,
	CONFIG_KEY_FRONT_PORT,
	CONFIG_KEY_FRONT_CERTIFICATE,
	CONFIG_KEY_FRONT_METRICS,
	CONFIG_KEY_FRONT_CONNECTIONS,
	CONFIG_KEY_FRONT_PREFIX_CONNECTIONS,
	CONFIG_KEY_FRONT_LINGER,
	CONFIG_KEY_FRONT_THREADS,
	CONFIG_KEY_SERVICES_ENABLED,
	CONFIG_KEY_SERVICES_LISTEN,
	CONFIG_KEY_SERVICES_SOURCE_MIB,
	CONFIG_KEY_STORE_FOLDER,
	CONFIG_KEY_STORE_RESERVE,
	CONFIG_KEY_STORE_BLOBS,
	CONFIG_KEY_LETTERS_DAYS,
	CONFIG_KEY_LETTERS_COUNT,
	CONFIG_KEY_LETTERS_KIB,
	CONFIG_KEY_COUNT,
};

enum config_section_id {
	CONFIG_SECTION_NODE,
	CONFIG_SECTION_DATAPLANE,
	CONFIG_SECTION_ADDRESS,
	CONFIG_SECTION_TURN,
	CONFIG_SECTION_PEERS,
	CONFIG_SECTION_GUARD,
	CONFIG_SECTION_REGISTRATION,
	CONFIG_SECTION_TOKENS,
	CONFIG_SECTION_RELAYS,
	CONFIG_SECTION_FEDERATION,
	CONFIG_SECTION_ONION,
	CONFIG_SECTION_FRONT,
	CONFIG_SECTION_SERVICES,
	CONFIG_SECTION_STORE,
	CONFIG_SECTION_LETTERS,
	CONFIG_SECTION_COUNT,
};

// An "external =" line: the listen address that it belongs to may stand below it.
struct config_external {
	struct net_address external, listen; // listen: NET_UNSPECIFIED when it is not named
	unsigned line;
};

struct config_parser {
	struct config *config;
	const char *file; // as it appears in errors
	char *error;      // CONFIG_ERROR_SIZE bytes of the caller's
	int failure;      // 0, or the negative errno of the first error
	unsigned line;    // of what is being looked at, from 1
	enum config_section_id section;
	const char *key;                             // NULL: the section as a whole
	enum config_key_id key_id;                   // while a key's value is parsed
	unsigned key_line[CONFIG_KEY_COUNT];         // 0: not given; the first when repeated
	unsigned section_line[CONFIG_SECTION_COUNT]; // 0: not given
	unsigned port_line[CONFIG_PORTS_MAX];        // line of each port =
	unsigned listen_line[CONFIG_LISTEN_MAX];     // line of each listen =
	struct config_external externals[CONFIG_LISTEN_MAX];
	unsigned external_count;
};

// value: never empty, well-formed UTF-8, no control characters, no blanks around it. Free text
// comes as it was typed, for typed_text.
struct config_key {
	const char *name;
	enum config_key_id id;
	bool repeatable;
	void (*parse)(struct config_parser *parser, const char *value);
};

struct config_section {
	const char *name;
	const struct config_key *keys;
	unsigned key_count;
};

extern const struct config_section config_section_node;
extern const struct config_section config_section_dataplane;
extern const struct config_section config_section_address;
extern const struct config_section config_section_turn;
extern const struct config_section config_section_peers;
extern const struct config_section config_section_guard;
extern const struct config_section config_section_registration;
extern const struct config_section config_section_tokens;
extern const struct config_section config_section_relays;
extern const struct config_section config_section_federation;
extern const struct config_section config_section_onion;
extern const struct config_section config_section_front;
extern const struct config_section config_section_services;
extern const struct config_section config_section_store;
extern const struct config_section config_section_letters;

// The sections in the order of enum config_section_id.
const struct config_section *config_section_at(enum config_section_id id);

// Notes the error at the parser's current line, section and key. The format's text is "what is
// wrong; expected what". Only the first one counts. Secrets never go into it.
void config_fail(struct config_parser *parser, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

// The same for a key given earlier (or missing: then the section's line, or the last one).
void config_fail_key(struct config_parser *parser, enum config_key_id id, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

// The same for a line that is behind us.
void config_fail_line(struct config_parser *parser, unsigned line, enum config_key_id id,
	const char *format, ...) __attribute__((format(printf, 4, 5)));

// Runs the text (of `length` bytes, any content) through libinih into the section parsers.
void config_read_text(struct config_parser *parser, const char *text, size_t length);

// Gives the "external =" lines to the listen addresses they belong to, and judges all of them.
void config_check_external(struct config_parser *parser);

// Contradictions between keys and keys that must be there; fills defaults that depend on others.
void config_check(struct config_parser *parser);

// ---- values ----

// Decimal digits only. False, with the error noted, when it is no number in [least, most].
bool config_number(struct config_parser *parser, const char *text, unsigned least, unsigned most,
	unsigned *out);
// The same with its one unit behind the digits, or none: "200us", "5 %".
bool config_number_of(struct config_parser *parser, const char *text, const char *unit,
	unsigned least, unsigned most, unsigned *out);
// The same with one of several units, or none: seconds ("10m", "1 hour"), bytes ("256K"), and
// MiB ("512M", "2 GB"). K, M and G are powers of 1024.
bool config_seconds(struct config_parser *parser, const char *text, unsigned least, unsigned most,
	unsigned *out);
bool config_bytes(struct config_parser *parser, const char *text, unsigned least, unsigned most,
	unsigned *out);
bool config_mebibytes(struct config_parser *parser, const char *text, unsigned least, unsigned most,
	unsigned *out);

// yes, true or on; no, false or off.
bool config_yes_no(struct config_parser *parser, const char *text, bool *out);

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

// Whether a relay can send from there and be reached there: one host's address, without a zone.
bool config_address_is_host(const struct net_address *address);

// An absolute path without trailing slash, shorter than `most` bytes.
bool config_path(struct config_parser *parser, const char *value, char out[static CONFIG_PATH_SIZE],
	size_t most);

// Index of value in choices (ended by NULL), or -1. Letter case, - and _ do not count.
int config_choice(const char *value, const char *const *choices);
// Does the same for a key that takes nothing else. Fails with a list of the choices.
int config_choose(struct config_parser *parser, const char *value, const char *const *choices);

// Whether the text is well-formed UTF-8 (RFC 3629).
bool config_text_is_utf8(const char *text);

// Whether a file is UTF-16, with a byte-order mark or without.
bool config_is_utf16(const char *text, size_t length);
// Its text in UTF-8. out has room for 3 bytes for each 2 of the text, and 3 more. The number of
// bytes written.
size_t config_from_utf16(const char *text, size_t length, char *out);

// "af_xdp:eth0", ...: see struct config_port.
void config_port_parse(struct config_parser *parser, const char *value);
