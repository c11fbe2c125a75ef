// SPDX-License-Identifier: BSD-3-Clause
// relayctl: the admin command line. Reads options, finds the socket, runs one verb.

#include "controlplane/relayctl/relayctl.h"

#include "controlplane/relayctl/audit.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/print.h"
#include "controlplane/relayctl/verb.h"
#include "lib/config/config.h"

#include <errno.h>
#include <getopt.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char options_help[] =
	"\n"
	"  -s, --socket SOCKET          admin socket; default: control.sock in the folder that\n"
	"                               [node] run of " RELAYCTL_CONFIG_FILE " names\n"
	"  -j, --json                   JSON instead of tables\n"
	"  -h, --help                   this text\n"
	"  -V, --version                print the version of relayctl\n"
	"\n"
	"exit status: 0 done, 1 failed, 2 wrong usage, 3 control plane not reachable\n";

// ---- options ----

// Whole decimal number up to `most`.
static bool read_number(const char *text, unsigned long most, unsigned *out)
{
	char *end;

	if (text[0] < '0' || text[0] > '9')
		return false;
	errno = 0;
	unsigned long number = strtoul(text, &end, 10);
	if (errno != 0 || *end != 0 || number > most)
		return false;
	*out = (unsigned)number;
	return true;
}

static bool read_seconds(const char *text, double *out)
{
	char *end;
	double seconds = strtod(text, &end);

	if (end == text || *end != 0 || !isfinite(seconds) || seconds < 0.1 || seconds > 86400)
		return false;
	*out = seconds;
	return true;
}

// Finds the control socket from the installed configuration, or from the last good settings if that
// file has a mistake. If the user can read neither, the default path is used. Returns true if the
// user can read the file and it has a mistake, which is then in `mistake`.
static bool find_socket(char path[static CONFIG_PATH_SIZE], char mistake[static CONFIG_ERROR_SIZE])
{
	char error[CONFIG_ERROR_SIZE];
	struct config *config = NULL;
	const char *run = "/run/blindrelay";
	const int rc = config_load(RELAYCTL_CONFIG_FILE, &config, mistake);

	if (rc == 0 ||
		config_load("/run/blindrelay/relay-controlplane.last-good", &config, error) == 0)
		run = config->node.run;
	snprintf(path, CONFIG_PATH_SIZE, "%.*s/control.sock",
		CONFIG_PATH_SIZE - (int)sizeof("/control.sock"), run);
	config_free(config);
	return rc < 0 && rc != -ENOMEM && access(RELAYCTL_CONFIG_FILE, R_OK) == 0;
}

enum {
	OPTION_DEADLINE = 256,
	OPTION_WAIT,
	OPTION_CHECK,
	OPTION_RETIRE,
	OPTION_FILE,
	OPTION_WRITE,
	OPTION_REPLACE,
	OPTION_CARDS,
	OPTION_NATIVE,
	OPTION_EXTERNAL,
	OPTION_LIFETIME,
	OPTION_TENANT,
	OPTION_NO_RESTART,
	OPTION_USER,
	OPTION_PASSWORD,
};

constexpr unsigned COMMON_OPTIONS = 4; // the first rows of `longs`, which every verb takes
static const char shorts[] = ":s:jhVan:d:";
static const struct option longs[] = {
	{"socket", required_argument, NULL, 's'},
	{"json", no_argument, NULL, 'j'},
	{"help", no_argument, NULL, 'h'},
	{"version", no_argument, NULL, 'V'},
	{"all", no_argument, NULL, 'a'},
	{"count", required_argument, NULL, 'n'},
	{"delay", required_argument, NULL, 'd'},
	{"deadline", required_argument, NULL, OPTION_DEADLINE},
	{"wait", no_argument, NULL, OPTION_WAIT},
	{"check", no_argument, NULL, OPTION_CHECK},
	{"retire", required_argument, NULL, OPTION_RETIRE},
	{"file", required_argument, NULL, OPTION_FILE},
	{"write", no_argument, NULL, OPTION_WRITE},
	{"replace", no_argument, NULL, OPTION_REPLACE},
	{"cards", no_argument, NULL, OPTION_CARDS},
	{"native", no_argument, NULL, OPTION_NATIVE},
	{"external", required_argument, NULL, OPTION_EXTERNAL},
	{"lifetime", required_argument, NULL, OPTION_LIFETIME},
	{"tenant", required_argument, NULL, OPTION_TENANT},
	{"no-restart", no_argument, NULL, OPTION_NO_RESTART},
	{"user", required_argument, NULL, OPTION_USER},
	{"password", required_argument, NULL, OPTION_PASSWORD},
	{0},
};

// Returns the names of those options that have a bit in `given`, as relayctl_verb_find takes them.
static const char *names_of(unsigned given)
{
	static char names[sizeof(longs)];
	char *end = names;

	for (unsigned i = COMMON_OPTIONS; longs[i].name != nullptr; i++)
		if (given & 1u << i)
			end = stpcpy(stpcpy(end, " --"), longs[i].name);
	return names;
}

// Prints what may follow the arguments, for the shell's completion.
static void complete(int argc, char **argv)
{
	for (int c; (c = getopt_long(argc, argv, shorts, longs, nullptr)) != -1;)
		if (c == ':') { // the value of an option follows
			puts(optopt == 's' || optopt == OPTION_FILE ? "FILE" : "VALUE");
			return;
		}
	relayctl_verb_complete((unsigned)(argc - optind), (const char *const *)argv + optind);
	for (unsigned i = 0; i < COMMON_OPTIONS; i++)
		printf("--%s\n", longs[i].name);
}

// Fills options, and sets a bit in *given for each row of `longs`. -1 to go on, else the exit code.
static int read_options(int argc, char **argv, struct relayctl_options *options, unsigned *given)
{
	for (int c; (c = getopt_long(argc, argv, shorts + 1, longs, NULL)) != -1;) {
		for (unsigned i = 0; longs[i].name != nullptr; i++)
			*given |= (unsigned)(longs[i].val == c) << i;
		switch (c) {
		case 's':
			options->socket = optarg;
			break;
		case 'j':
			options->json = true;
			break;
		case 'h':
			puts("usage: relayctl [-s SOCKET] [-j] VERB [OPTION...]\n");
			relayctl_verb_help();
			fputs(options_help, stdout);
			return RELAYCTL_OK;
		case 'V':
			puts("relayctl " FULL_VERSION);
			return RELAYCTL_OK;
		case 'a':
			options->all = true;
			break;
		case 'n':
			if (!read_number(optarg, 1000000000, &options->count))
				return relayctl_wrong_usage(
					"-n needs a whole number of rounds (0: unlimited)", optarg);
			options->has_count = true;
			break;
		case 'd':
			if (!read_seconds(optarg, &options->delay_s))
				return relayctl_wrong_usage(
					"-d needs a number of seconds from 0.1 to 86400", optarg);
			break;
		case OPTION_DEADLINE:
			// In milliseconds it must stay below ADMIN_NO_DEADLINE.
			if (!read_number(optarg, 4000000, &options->deadline_s))
				return relayctl_wrong_usage(
					"--deadline needs a number of seconds from 0 "
					"(at once) to 4000000",
					optarg);
			options->has_deadline = true;
			break;
		case OPTION_WAIT:
			options->wait = true;
			break;
		case OPTION_CHECK:
			options->check = true;
			break;
		case OPTION_RETIRE:
			if (strlen(optarg) != 8 || optarg[strspn(optarg, "0123456789abcdef")] != 0)
				return relayctl_wrong_usage(
					"--retire needs a key id of 8 hex digits, as "
					"shown by \"relayctl token keys\"",
					optarg);
			options->retire = optarg;
			break;
		case OPTION_FILE:
			options->file = optarg;
			break;
		case OPTION_WRITE:
			options->write = true;
			break;
		case OPTION_REPLACE:
			options->write = options->replace = true;
			break;
		case OPTION_CARDS:
			options->cards = true;
			break;
		case OPTION_NATIVE:
			options->native = true;
			break;
		case OPTION_EXTERNAL:
			if (options->external_count == 2)
				return relayctl_wrong_usage(
					"--external can be given twice at most, once "
					"for IPv4 and once for IPv6",
					optarg);
			options->external[options->external_count++] = optarg;
			break;
		case OPTION_LIFETIME:
			if (!read_number(optarg, 31536000, &options->lifetime_s) ||
				options->lifetime_s == 0)
				return relayctl_wrong_usage(
					"--lifetime needs a number of seconds from 1 to 31536000",
					optarg);
			options->has_lifetime = true;
			break;
		case OPTION_TENANT:
			options->tenant = optarg;
			break;
		case OPTION_NO_RESTART:
			options->no_restart = true;
			break;
		case OPTION_USER:
			options->user = optarg;
			break;
		case OPTION_PASSWORD:
			options->password = optarg;
			break;
		default:
			return relayctl_wrong_usage("option not understood", NULL);
		}
	}
	return -1;
}

// The answer must have reached stdout, or nothing was done.
static int finish(int code)
{
	if (fflush(stdout) == 0 && !ferror(stdout))
		return code;
	fprintf(stderr, "relayctl: cannot write the output: %s\n", strerror(errno));
	return RELAYCTL_FAILED;
}

int main(int argc, char **argv)
{
	struct relayctl_options options = {.delay_s = 1};
	char path[CONFIG_PATH_SIZE], mistake[CONFIG_ERROR_SIZE];
	unsigned given = 0;

	relayctl_json_begin();
	argv = audit_copy_arguments(argc, argv);
	if (argc > 1 && strcmp(argv[1], "--complete") == 0) {
		complete(argc - 1, argv + 1);
		return finish(RELAYCTL_OK);
	}
	int code = read_options(argc, argv, &options, &given);
	if (code >= 0)
		return finish(code);
	if (optind == argc)
		return relayctl_wrong_usage("no verb given", NULL);
	const struct relayctl_verb *verb = relayctl_verb_find((unsigned)(argc - optind),
		(const char *const *)argv + optind, names_of(given), &options);
	if (verb == nullptr)
		return RELAYCTL_USAGE;
	if (verb->service[0] != nullptr) {
		options.words = verb->service;
		options.word_count = 2;
	}
	if (options.socket == NULL && !verb->alone) {
		if (find_socket(path, mistake)) {
			relayctl_clean_text(mistake, sizeof(mistake));
			options.mistake = mistake;
		}
		options.socket = path;
	}
	audit_begin(verb, &options);
	if (verb->run == NULL)
		code = relayctl_service_table(
			&options, argv[optind], verb->service[0], verb->service[1]);
	else
		code = verb->run(&options);
	audit_end(code);
	if (code == RELAYCTL_UNREACHABLE && options.mistake != NULL)
		relayctl_complain(RELAYCTL_MISTAKE, options.mistake);
	return finish(code);
}
