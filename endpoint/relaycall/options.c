// SPDX-License-Identifier: BSD-3-Clause
// The options of relaycall's command line.
#include "endpoint/relaycall/call_options.h"
#include "endpoint/account/identity.h"
#include "endpoint/contact/app.h"
#include "endpoint/relaycall/qr.h"
#include "endpoint/relaycall/relaycall.h"

#include <sodium.h>

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int relaycall_wrong_usage(const char *what, const char *detail)
{
	return relaycall_fail(RELAYCALL_USAGE, "%s%s%s\nTry: relaycall --help", what,
		detail != NULL ? ": " : "", detail != NULL ? detail : "");
}

bool relaycall_read_number(const char *text, uint64_t least, uint64_t most, uint64_t *out)
{
	char *end;

	if (text[0] < '0' || text[0] > '9')
		return false;
	errno = 0;
	unsigned long long number = strtoull(text, &end, 10);
	*out = number;
	return errno == 0 && *end == 0 && number >= least && number <= most;
}

enum {
	OPTION_IDENTITY = 256,
	OPTION_RELAY,
	OPTION_RELAY_KEY,
	OPTION_SECOND_RELAY,
	OPTION_SECOND_RELAY_KEY,
	OPTION_NO_SECOND_RELAY,
	OPTION_NEAREST,
	OPTION_STUN,
	OPTION_APP,
	OPTION_QR,
	OPTION_QR_FILE,
	OPTION_FINGERPRINT,
	OPTION_TOKENS,
	OPTION_DIR,
	OPTION_LIMIT,
	OPTION_ASK,
	OPTION_ONCE,
	OPTION_SILENT,
	OPTION_TEXT,
	OPTION_BY_ADDRESS,
	OPTION_NOW,
	OPTION_LATER,
	OPTION_QUEUE,
	OPTION_POST_QUANTUM,
	OPTION_TIMEOUT,
	OPTION_EPOCH,
	OPTION_NO_LAN,
	OPTION_LEND,
	OPTION_BORROW,
	OPTION_LONG,
	OPTION_VERSION,
};

static const struct option long_options[] = {
	{"identity", required_argument, NULL, OPTION_IDENTITY},
	{"relay", required_argument, NULL, OPTION_RELAY},
	{"relay-key", required_argument, NULL, OPTION_RELAY_KEY},
	{"second-relay", required_argument, NULL, OPTION_SECOND_RELAY},
	{"second-relay-key", required_argument, NULL, OPTION_SECOND_RELAY_KEY},
	{"no-second-relay", no_argument, NULL, OPTION_NO_SECOND_RELAY},
	{"nearest", no_argument, NULL, OPTION_NEAREST},
	{"stun", required_argument, NULL, OPTION_STUN},
	{"app", required_argument, NULL, OPTION_APP},
	{"qr", no_argument, NULL, OPTION_QR},
	{"qr-file", required_argument, NULL, OPTION_QR_FILE},
	{"fingerprint", no_argument, NULL, OPTION_FINGERPRINT},
	{"tokens", required_argument, NULL, OPTION_TOKENS},
	{"dir", required_argument, NULL, OPTION_DIR},
	{"limit", required_argument, NULL, OPTION_LIMIT},
	{"ask", no_argument, NULL, OPTION_ASK},
	{"once", no_argument, NULL, OPTION_ONCE},
	{"silent", no_argument, NULL, OPTION_SILENT},
	{"text", required_argument, NULL, OPTION_TEXT},
	{"by-address", no_argument, NULL, OPTION_BY_ADDRESS},
	{"now", no_argument, NULL, OPTION_NOW},
	{"later", no_argument, NULL, OPTION_LATER},
	{"queue", no_argument, NULL, OPTION_QUEUE},
	{"post-quantum", no_argument, NULL, OPTION_POST_QUANTUM},
	{"timeout", required_argument, NULL, OPTION_TIMEOUT},
	{"epoch", required_argument, NULL, OPTION_EPOCH},
	{"no-lan", no_argument, NULL, OPTION_NO_LAN},
	{"lend", no_argument, NULL, OPTION_LEND},
	{"borrow", no_argument, NULL, OPTION_BORROW},
	{"long", no_argument, NULL, OPTION_LONG},
	CALL_OPTIONS,
	{"json", no_argument, NULL, 'j'},
	{"verbose", no_argument, NULL, 'v'},
	{"help", no_argument, NULL, 'h'},
	{"version", no_argument, NULL, OPTION_VERSION},
	{0},
};

// -1: fine.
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

// Of id. -1: fine.
static int read_id_option(int c, struct relaycall_options *o, unsigned *given)
{
	*given |= TAKES_ID;
	switch (c) {
	case OPTION_SECOND_RELAY:
		return read_relay(&o->relays[1]);
	case OPTION_SECOND_RELAY_KEY:
		return read_relay_key(&o->relays[1]);
	case OPTION_NO_SECOND_RELAY:
		o->no_second_relay = true;
		return -1;
	case OPTION_NEAREST:
		o->nearest = true;
		return -1;
	case OPTION_APP:
		o->app = optarg;
		return app_tag_parse(optarg, &(uint64_t){0})
			       ? -1
			       : relaycall_wrong_usage("--app needs " APP_ID_RULE, optarg);
	case OPTION_QR:
		o->qr = true;
		return -1;
	case OPTION_QR_FILE:
		o->qr_file = optarg;
		return qr_format_of(optarg) != QR_NONE
			       ? -1
			       : relaycall_wrong_usage(
					 "--qr-file needs a name that ends with .svg or .pbm",
					 optarg);
	case OPTION_FINGERPRINT:
		o->fingerprint = true;
		return -1;
	default:
		return relaycall_wrong_usage("option not understood", NULL);
	}
}

// Of listen and send. -1: fine.
static int read_verb_option(int c, struct relaycall_options *o, unsigned *given)
{
	uint64_t number;

	switch (c) {
	case OPTION_DIR:
		o->directory = optarg;
		*given |= TAKES_FILES;
		return -1;
	case OPTION_LIMIT:
		if (!relaycall_read_number(optarg, 0, UINT64_MAX, &o->limit))
			return relaycall_wrong_usage("--limit needs a number of bytes", optarg);
		o->has_limit = true;
		*given |= TAKES_FILES;
		return -1;
	case OPTION_ASK:
		o->ask = true;
		*given |= TAKES_ASKING;
		return -1;
	case OPTION_ONCE:
		o->once = true;
		*given |= TAKES_ASKING;
		return -1;
	case OPTION_LEND:
		o->lend = true;
		*given |= TAKES_ASKING;
		return -1;
	case OPTION_BORROW:
		o->borrow = true;
		*given |= TAKES_BORROW;
		return -1;
	case OPTION_SILENT:
		o->silent = true;
		*given |= TAKES_ASKING;
		return -1;
	case OPTION_TEXT:
		o->text = optarg;
		*given |= TAKES_SEND;
		return -1;
	case OPTION_BY_ADDRESS:
		o->flags |= BR_BY_ADDRESS;
		*given |= TAKES_SEND;
		return -1;
	case OPTION_NOW:
		o->flags |= BR_NOW;
		*given |= TAKES_SEND;
		return -1;
	case OPTION_LATER:
		o->flags |= BR_LATER;
		*given |= TAKES_SEND;
		return -1;
	case OPTION_QUEUE:
		o->flags |= BR_QUEUE;
		*given |= TAKES_SEND;
		return -1;
	case OPTION_POST_QUANTUM:
		o->post_quantum = true;
		*given |= TAKES_POST_QUANTUM;
		return -1;
	case OPTION_TIMEOUT:
		if (!relaycall_read_number(optarg, 1, 86400, &number))
			return relaycall_wrong_usage(
				"--timeout needs a number of seconds from 1 to 86400", optarg);
		o->timeout_s = (unsigned)number;
		*given |= TAKES_PATIENCE;
		return -1;
	case OPTION_LONG:
		o->patient = true;
		*given |= TAKES_NETCHECK;
		return -1;
	default:
		return read_id_option(c, o, given);
	}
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

// -1: fine.
static int read_option(int c, struct relaycall_options *o, unsigned *given)
{
	uint64_t number;

	switch (c) {
	case 'j':
		o->json = true;
		return -1;
	case 'v':
		*given |= TAKES_VERBOSE;
		o->verbose = true;
		return -1;
	case 'h':
		fputs(relaycall_usage, stdout);
		return RELAYCALL_OK;
	case OPTION_VERSION:
		o->version = true;
		return RELAYCALL_OK;
	case OPTION_IDENTITY:
		o->identity = optarg;
		return -1;
	case OPTION_RELAY:
		*given |= TAKES_RELAY;
		return read_relay(&o->relays[0]);
	case OPTION_RELAY_KEY:
		*given |= TAKES_KEY;
		return read_relay_key(&o->relays[0]);
	case OPTION_TOKENS:
		*given |= TAKES_NETWORK;
		o->tokens = optarg;
		return -1;
	case OPTION_NO_LAN:
		*given |= TAKES_NETWORK;
		o->no_lan = true;
		return -1;
	case OPTION_STUN:
		*given |= TAKES_CALL;
		return read_stun(&o->stun);
	case OPTION_EPOCH:
		*given |= TAKES_NETWORK;
		if (!relaycall_read_number(optarg, 2, UINT32_MAX, &number))
			return relaycall_wrong_usage(
				"--epoch needs a number of seconds, at least 2", optarg);
		o->epoch_seconds = (unsigned)number;
		return -1;
	default:
		return c >= CALL_OPTION_IN && c < CALL_OPTION_END
			       ? call_option_read(c, optarg, o, given)
			       : read_verb_option(c, o, given);
	}
}

int relaycall_read_options(int argc, char **argv, struct relaycall_options *o, unsigned *given)
{
	for (int c, at = 0; (c = getopt_long(argc, argv, ":jhv", long_options, &at)) != -1;) {
		const unsigned before = *given;
		const int code = c == ':' || c == '?' ? refuse_option(c, argv[optind - 1])
						      : read_option(c, o, given);
		if (code >= 0)
			return code;
		if (*given != before)
			o->first[__builtin_ctz(*given & ~before)] =
				c == 'v' ? "verbose" : long_options[at].name;
	}
	return -1;
}
