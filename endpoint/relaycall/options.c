// SPDX-License-Identifier: BSD-3-Clause
// The options of relaycall's command line.
#include "endpoint/account/identity.h"
#include "endpoint/contact/app.h"
#include "endpoint/relaycall/qr.h"
#include "endpoint/relaycall/relaycall.h"

#include <sodium.h>

#include <errno.h>
#include <getopt.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int relaycall_wrong_usage(const char *what, const char *detail)
{
	return relaycall_fail(RELAYCALL_USAGE, "%s%s%s\nTry: relaycall --help", what,
		detail != NULL ? ": " : "", detail != NULL ? detail : "");
}

// The kinds from TEXT on take a value. SWITCH and NUMBER set their member to true.
enum kind { SWITCH, FLAG, HELP, TEXT, NAME, APP, QR_FILE, NUMBER, RELAY, KEY, STUN, COVER };

#define AT(name) .member = offsetof(struct relaycall_options, name)
#define SETTING  .is_setting = true

static const struct row {
	const char *name;
	enum kind kind;
	unsigned takes;  // the verbs that take it; 0: all
	size_t member;   // 0: none
	bool is_setting; // of br_set, with the same name
	char letter;
	unsigned flag;
	const char *unit; // of a number
	uint64_t least, most;
} rows[] = {
	{"app", APP, TAKES_ID, AT(app)},
	{"ask", SWITCH, TAKES_ASKING, AT(ask), SETTING},
	{"auto", SWITCH, TAKES_ANSWER, AT(automatic)},
	{"borrow", SWITCH, TAKES_BORROW, AT(borrow)},
	{"by-address", FLAG, TAKES_SEND, .flag = BR_BY_ADDRESS},
	{"cover", COVER, .takes = TAKES_COVER},
	{"cover-interval", NUMBER, TAKES_COVER, AT(has_cover_interval), SETTING,
		.unit = "milliseconds from 10 to 10000", .least = 10, .most = 10000},
	{"device", NAME, TAKES_CALL, AT(device)},
	{"dir", TEXT, TAKES_FILES, SETTING},
	{"direct-strangers", SWITCH, TAKES_ANSWER, SETTING},
	{"duration", NUMBER, TAKES_CALL, SETTING, .unit = "seconds from 1 to 604800", .least = 1,
		.most = 604800},
	{"epoch", NUMBER, TAKES_NETWORK, SETTING, .unit = "seconds, at least 2", .least = 2,
		.most = UINT32_MAX},
	{"fingerprint", SWITCH, TAKES_ID, AT(fingerprint)},
	{"hangup-at-end", SWITCH, TAKES_CALL, AT(hangup_at_end)},
	{"help", HELP, .letter = 'h'},
	{"hidden", SWITCH, TAKES_HIDDEN, AT(hidden)},
	{"identity", TEXT, AT(identity)},
	{"in", NAME, TAKES_CALL, AT(in)},
	{"json", SWITCH, AT(json), .letter = 'j'},
	{"known", SWITCH, TAKES_KNOWN, SETTING},
	{"later", FLAG, TAKES_SEND, .flag = BR_LATER},
	{"lend", SWITCH, TAKES_ASKING, AT(lend)},
	{"limit", NUMBER, TAKES_FILES, SETTING, .unit = "bytes", .most = UINT64_MAX},
	{"long", SWITCH, TAKES_NETCHECK, AT(patient)},
	{"muted", SWITCH, TAKES_MUTED, AT(muted)},
	{"nearest", SWITCH, TAKES_ID, AT(nearest)},
	{"no-lan", SWITCH, TAKES_NETWORK, SETTING},
	{"no-port-mapping", SWITCH, TAKES_CALL, SETTING},
	{"no-search", SWITCH, TAKES_CALL, AT(no_search), SETTING},
	{"no-second-relay", SWITCH, TAKES_ID, AT(no_second_relay)},
	{"now", FLAG, TAKES_SEND, .flag = BR_NOW},
	{"once", SWITCH, TAKES_ASKING, SETTING},
	{"out", NAME, TAKES_CALL, AT(out)},
	{"post-quantum", SWITCH, TAKES_POST_QUANTUM, SETTING},
	{"probe-rate", NUMBER, TAKES_CALL, AT(has_probe_rate), SETTING,
		.unit = "probes per second from 1 to 1000", .least = 1, .most = 1000},
	{"prove-address", SWITCH, TAKES_CALL, SETTING},
	{"qr", SWITCH, TAKES_ID, AT(qr)},
	{"qr-file", QR_FILE, TAKES_ID, AT(qr_file)},
	{"queue", FLAG, TAKES_SEND, .flag = BR_QUEUE},
	{"quic", SWITCH, TAKES_CALL, AT(quic), SETTING},
	{"relay", RELAY, TAKES_RELAY, AT(relays[0])},
	{"relay-after", NUMBER, TAKES_CALL, AT(has_relay_after), SETTING,
		.unit = "milliseconds from 0 to 60000", .most = 60000},
	{"relay-key", KEY, TAKES_KEY, AT(relays[0])},
	{"relay-only", SWITCH, TAKES_CALL, AT(relay_only), SETTING},
	{"second-relay", RELAY, TAKES_ID, AT(relays[1])},
	{"second-relay-key", KEY, TAKES_ID, AT(relays[1])},
	{"silent", SWITCH, TAKES_ASKING, AT(silent)},
	{"stats", NAME, TAKES_CALL, AT(stats)},
	{"stun", STUN, TAKES_CALL, AT(stun)},
	{"text", TEXT, TAKES_SEND, AT(text)},
	{"timeout", NUMBER, TAKES_PATIENCE, SETTING, .unit = "seconds from 1 to 86400", .least = 1,
		.most = 86400},
	{"tokens", TEXT, TAKES_NETWORK, SETTING},
	{"verbose", SWITCH, TAKES_VERBOSE, AT(verbose), SETTING, .letter = 'v'},
	{"version", SWITCH, AT(version)},
};

enum { ROWS = sizeof(rows) / sizeof(rows[0]), FIRST_ROW = 256 }; // the latter for getopt_long
_Static_assert((int)ROWS <= RELAYCALL_OPTIONS_MAX, "each row has a value");

// Each function that reads optarg returns -1 to go on, else an exit code.

static int read_number(const struct row *row)
{
	char *end, what[128];

	errno = 0;
	const uint64_t number = strtoull(optarg, &end, 10);
	if (optarg[0] >= '0' && optarg[0] <= '9' && errno == 0 && *end == 0 &&
		number >= row->least && number <= row->most)
		return -1;
	snprintf(what, sizeof(what), "--%s needs a number of %s", row->name, row->unit);
	return relaycall_wrong_usage(what, optarg);
}

static int read_relay(struct endpoint_contact_relay *relay)
{
	if (relay->address_count == ENDPOINT_CONTACT_ADDRESSES_MAX)
		return relaycall_wrong_usage("a relay can have at most four addresses", optarg);
	struct endpoint_contact_address *address = &relay->addresses[relay->address_count++];
	if (endpoint_contact_address_parse(optarg, address) != 0)
		return relaycall_wrong_usage(
			"--relay needs an address or a host name, with an optional port", optarg);
	// As it stands in the configuration of a relay that listens on all its addresses.
	if (address->name[0] == 0 &&
		sodium_is_zero(address->transport.address, sizeof(address->transport.address)))
		return relaycall_wrong_usage(
			"--relay needs an address at which other users can reach the relay",
			optarg);
	return -1;
}

static int read_stun(struct endpoint_contact_relay *servers)
{
	// Lists of servers have the URIs of RFC 7064.
	const bool is_uri = strncasecmp(optarg, "stun:", 5) == 0 && strpbrk(optarg, ".[") != NULL;

	if (servers->address_count == ENDPOINT_CONTACT_ADDRESSES_MAX ||
		endpoint_contact_address_parse(optarg + (is_uri ? 5 : 0),
			&servers->addresses[servers->address_count++]) != 0)
		return relaycall_wrong_usage(
			"--stun needs HOST[:PORT], and may be given up to four times", optarg);
	return -1;
}

static int read_relay_key(struct endpoint_contact_relay *relay)
{
	relay->has_key = identity_key_parse(optarg, relay->key);
	return relay->has_key
		       ? -1
		       : relaycall_wrong_usage("--relay-key needs 32 bytes in base64", optarg);
}

static int read_cover(struct relaycall_options *o)
{
	if (strcasecmp(optarg, "call") == 0)
		o->cover_call = true;
	else if (strcasecmp(optarg, "always") == 0)
		o->hidden = o->cover = true;
	else
		return relaycall_wrong_usage(
			"--cover must be followed by \"always\" or \"call\"", optarg);
	return -1;
}

static int read_text(enum kind kind)
{
	if (kind == NAME && optarg[0] == 0)
		return relaycall_wrong_usage("a name is empty", NULL);
	if (kind == APP && !app_tag_parse(optarg, &(uint64_t){0}))
		return relaycall_wrong_usage("--app needs " APP_ID_RULE, optarg);
	if (kind == QR_FILE && qr_format_of(optarg) == QR_NONE)
		return relaycall_wrong_usage(
			"--qr-file needs a name that ends with .svg or .pbm", optarg);
	return -1;
}

// What getopt_long has found wrong. word: the last one that it has read.
static int refuse_option(int c, const char *word)
{
	if (c == ':')
		return relaycall_wrong_usage("the value of this option is missing", word);
	if (optopt == 0 || strncmp(word, "--", 2) == 0)
		return relaycall_wrong_usage("option not understood", word);
	return relaycall_fail(RELAYCALL_USAGE,
		"option not understood: -%c\n"
		"If it is the name of a file, put ./ before it.\nTry: relaycall --help",
		optopt);
}

static int read_option(const struct row *row, struct relaycall_options *o)
{
	void *member = (char *)o + row->member;

	o->values[row - rows] = row->kind >= TEXT ? optarg : "yes";
	switch (row->kind) {
	case SWITCH:
	case NUMBER:
		if (row->member != 0)
			*(bool *)member = true;
		return row->kind == NUMBER ? read_number(row) : o->version ? RELAYCALL_OK : -1;
	case FLAG:
		o->flags |= row->flag;
		return -1;
	case HELP:
		fputs(relaycall_usage, stdout);
		return RELAYCALL_OK;
	case RELAY:
		return read_relay(member);
	case KEY:
		return read_relay_key(member);
	case STUN:
		return read_stun(member);
	case COVER:
		return read_cover(o);
	default:
		if (row->member != 0)
			*(const char **)member = optarg;
		return read_text(row->kind);
	}
}

int relaycall_read_options(int argc, char **argv, struct relaycall_options *o, unsigned *given)
{
	struct option options[ROWS + 1] = {0};
	int code = -1;

	for (int i = 0; i < ROWS; i++)
		options[i] = (struct option){rows[i].name,
			rows[i].kind >= TEXT ? required_argument : no_argument, NULL,
			FIRST_ROW + i};
	for (int c; code < 0 && (c = getopt_long(argc, argv, ":jhv", options, NULL)) != -1;) {
		const struct row *row = rows;
		while (row < rows + ROWS && c != row->letter && c != FIRST_ROW + (row - rows))
			row++;
		if (row == rows + ROWS)
			return refuse_option(c, argv[optind - 1]);
		if ((row->takes & ~*given) != 0)
			o->first[__builtin_ctz(row->takes)] = row->name;
		*given |= row->takes;
		code = read_option(row, o);
	}
	return code;
}

int relaycall_apply_options(const struct relaycall_options *options, struct br *br)
{
	int code = BR_OK;

	for (size_t i = 0; code == BR_OK && i < ROWS; i++)
		if (rows[i].is_setting && options->values[i] != NULL)
			code = br_set(br, rows[i].name, options->values[i]);
	return code;
}
