// SPDX-License-Identifier: BSD-3-Clause
// relaycall: calls, lines and files between two hosts, by contact card. Reads options,
// runs one verb.
#include "endpoint/relaycall/core_dump.h"
#include "endpoint/relaycall/relaycall.h"

#include "endpoint/relaycall/descriptors.h"
#include "endpoint/relaycall/output.h"

#include <sodium.h>

#include <getopt.h>
#include <stdio.h>
#include <string.h>

struct verb {
	const char *name;
	unsigned takes;
	int least, most; // operands
	const char *operands;
	int (*run)(const struct relaycall_options *options);
};

static const struct verb verbs[] = {
	{"id", TAKES_RELAY | TAKES_KEY | TAKES_ID, 0, 0, "", relaycall_id},
	{"contacts", 0, 0, 3, "", relaycall_contacts},
	{"name", TAKES_PATIENCE | TAKES_NETWORK, 0, 3, "", relaycall_name},
	{"devices", TAKES_PATIENCE | TAKES_NETWORK, 0, 2, "", relaycall_devices},
	{"account", 0, 1, 2, " export FILE, new-code FILE, import FILE or forget-relays",
		relaycall_account},
	{"call",
		TAKES_BORROW | TAKES_CALL | TAKES_VERBOSE | TAKES_HIDDEN | TAKES_COVER |
			TAKES_MUTED | TAKES_PATIENCE | TAKES_NETWORK,
		1, 1, " a CONTACT", relaycall_call},
	{"answer",
		TAKES_BORROW | TAKES_RELAY | TAKES_KEY | TAKES_CALL | TAKES_VERBOSE | TAKES_ANSWER |
			TAKES_COVER | TAKES_KNOWN | TAKES_ASKING | TAKES_MUTED | TAKES_NETWORK,
		0, 0, "", relaycall_answer},
	{"room",
		TAKES_BORROW | TAKES_CALL | TAKES_HIDDEN | TAKES_KNOWN | TAKES_ANSWER |
			TAKES_MUTED | TAKES_PATIENCE | TAKES_NETWORK,
		0, 3, "", relaycall_room},
	{"listen",
		TAKES_BORROW | TAKES_RELAY | TAKES_KEY | TAKES_FILES | TAKES_KNOWN |
			TAKES_POST_QUANTUM | TAKES_COVER | TAKES_ASKING | TAKES_NETWORK,
		0, 0, "", relaycall_listen},
	{"send",
		TAKES_BORROW | TAKES_SEND | TAKES_COVER | TAKES_POST_QUANTUM | TAKES_VERBOSE |
			TAKES_HIDDEN | TAKES_PATIENCE | TAKES_NETWORK,
		1, 2, " CONTACT and --text TEXT or FILE", relaycall_send},
	{"mail",
		TAKES_RELAY | TAKES_KEY | TAKES_FILES | TAKES_KNOWN | TAKES_PATIENCE |
			TAKES_NETWORK,
		0, 0, "", relaycall_mail},
	{"sent", 0, 0, 0, "", relaycall_sent},
	{"wake", TAKES_FILES | TAKES_KNOWN | TAKES_PATIENCE | TAKES_NETWORK, 1, 2,
		" key, on FILE, push PAYLOAD or off", relaycall_wake},
	{"lan", TAKES_PATIENCE, 0, 1, "", relaycall_lan},
	{"token", TAKES_KEY, 0, 4, "", relaycall_token},
	{"netcheck", TAKES_NETCHECK, 0, 1, "", relaycall_netcheck},
};

// The answer must have reached stdout, or nothing was done.
static int finish(int code)
{
	const int error = output_flush();

	if (error == 0)
		return code;
	return relaycall_fail(RELAYCALL_FAILED, "cannot write the answer: %s", strerror(error));
}

static const struct verb *find_verb(const char *name)
{
	for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
		if (strcmp(verbs[i].name, name) == 0)
			return &verbs[i];
	return NULL;
}

static int check_send(const struct relaycall_options *o, int operands)
{
	if ((o->text != NULL) == (operands == 2))
		return relaycall_wrong_usage("send needs either --text TEXT or a FILE", NULL);
	return -1;
}

static int check_id(const struct relaycall_options *o)
{
	if (o->no_second_relay && (o->relays[1].address_count > 0 || o->relays[1].has_key))
		return relaycall_wrong_usage("--no-second-relay cannot be combined with "
					     "--second-relay or --second-relay-key",
			NULL);
	if (o->qr && o->json)
		return relaycall_wrong_usage(
			"--qr cannot be combined with --json: use --qr-file FILE.svg", NULL);
	if (o->fingerprint && (o->qr || o->qr_file != NULL))
		return relaycall_wrong_usage(
			"ask for either --fingerprint or a QR code, not both", NULL);
	return -1;
}

static int check_call(const struct relaycall_options *o)
{
	if (o->automatic && o->ask)
		return relaycall_wrong_usage("give either --auto or --ask, not both", NULL);
	if (o->device != NULL && o->in != NULL && o->out != NULL)
		return relaycall_wrong_usage(
			"--device is for the microphone and loudspeakers, but --in and --out "
			"replace both: omit one of these options",
			NULL);
	if (o->hangup_at_end && o->in == NULL)
		return relaycall_wrong_usage(
			"--hangup-at-end needs --in FILE, because a microphone has no end", NULL);
	if (o->hidden && o->has_relay_after)
		return relaycall_wrong_usage(
			"--hidden never uses a direct path: leave --relay-after out", NULL);
	if (o->hidden && o->quic)
		return relaycall_wrong_usage("--hidden sends voice in packets of a fixed size and "
					     "cannot use QUIC: leave --quic out",
			NULL);
	if (o->cover_call && (o->quic || o->has_relay_after))
		return relaycall_wrong_usage("--cover call sends fixed-size frames, and only by "
					     "the relay: leave --quic and --relay-after out",
			NULL);
	if (o->relay_only && o->has_relay_after)
		return relaycall_wrong_usage(
			"--relay-only never uses a direct path: leave --relay-after out", NULL);
	if (o->has_probe_rate && (o->relay_only || o->no_search))
		return relaycall_wrong_usage(
			"--probe-rate applies to the search for a direct path: do not combine it "
			"with --no-search or --relay-only",
			NULL);
	return -1;
}

static int check_cover(const struct relaycall_options *o, const struct verb *verb)
{
	if (o->cover_call && (verb->takes & TAKES_CALL) == 0)
		return relaycall_wrong_usage("--cover call works only with call and answer", NULL);
	if (o->cover && verb->run == relaycall_answer)
		return relaycall_wrong_usage(
			"\"--cover always\" works only with call, listen and send", NULL);
	if (o->has_cover_interval && !(o->cover && verb->run == relaycall_listen))
		return relaycall_wrong_usage(
			"--cover-interval works only with listen --cover always", NULL);
	return -1;
}

int main(int argc, char **argv)
{
	static struct relaycall_options options;
	unsigned given = 0;

	descriptors_adopt();
	core_dump_forbid();
	if (sodium_init() < 0)
		return relaycall_fail(
			RELAYCALL_FAILED, "the system's random number generator is not available");
	int code = relaycall_read_options(argc, argv, &options, &given);
	if (options.version)
		puts("relaycall " FULL_VERSION);
	if (code >= 0)
		return finish(code);
	if (optind == argc)
		return relaycall_wrong_usage("no verb given", NULL);
	const struct verb *verb = find_verb(argv[optind]);
	int operands = argc - optind - 1;
	if (verb == NULL)
		return relaycall_wrong_usage("unknown verb", argv[optind]);
	const unsigned wrong = given & ~verb->takes;
	if (wrong != 0)
		return relaycall_fail(RELAYCALL_USAGE,
			"--%s is an option that this command does not take: %s\nTry: relaycall "
			"--help",
			options.first[__builtin_ctz(wrong)], verb->name);
	if (operands > verb->most)
		return relaycall_wrong_usage("unexpected word", argv[optind + 1 + verb->most]);
	if (operands < verb->least) {
		fprintf(stderr, "relaycall: %s needs%s\nTry: relaycall --help\n", verb->name,
			verb->operands);
		return RELAYCALL_USAGE;
	}
	for (int i = 0; i < operands; i++)
		options.operand[i] = argv[optind + 1 + i];
	code = verb->run == relaycall_send ? check_send(&options, operands)
	       : verb->run == relaycall_id ? check_id(&options)
					   : check_call(&options);
	if (code < 0)
		code = check_cover(&options, verb);
	return code >= 0 ? code : finish(verb->run(&options));
}
