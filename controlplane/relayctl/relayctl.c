// SPDX-License-Identifier: BSD-3-Clause
// relayctl: the admin command line. Reads options, finds the socket, runs one verb.

#include "controlplane/relayctl/relayctl.h"

#include "controlplane/relayctl/audit.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/print.h"
#include "lib/config/config.h"

#include <errno.h>
#include <getopt.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char usage_text[] =
	"usage: relayctl [-s SOCKET] [-j] VERB [OPTION...]\n"
	"\n"
	"  status                       state, addresses, allocations, traffic, warnings\n"
	"  stats [-a]                   counters per worker, stage and drop reason (-a: also "
	"zeros)\n"
	"  top [-d SECONDS] [-n COUNT]  current rates, refreshed continuously\n"
	"  ports                        network ports\n"
	"  workers                      worker threads\n"
	"  tenants                      allocations and traffic of each tenant\n"
	"  peers                        other relays, and the trunks to them\n"
	"  mesh                         what this relay knows about the other relays of the mesh\n"
	"  circuits                     circuits (multi-relay paths) that pass through this relay\n"
	"  names                        number of user names, name changes and lookups\n"
	"  queue                        offline messages (letters): waiting, received and removed\n"
	"  push                         push notifications to devices, by provider and result\n"
	"  store                        disk space used by letters and files\n"
	"  store check [--file FILE]    check stored letters and files; report damage and what to "
	"do\n"
	"  store backup FOLDER [--file FILE]\n"
	"                               save configuration, keys and tokens of this relay, but no "
	"letters\n"
	"  store restore FOLDER [--replace] [--file FILE]\n"
	"                               restore a backup, on this or another machine\n"
	"  store move [--file FILE]     move the local store into the Ceph pool of [store] rados\n"
	"  store join CHAIN [--file FILE]\n"
	"                               use that pool with another machine's file chain; -: stdin\n"
	"  drain [--deadline SECONDS] [--wait]\n"
	"                               refuse new allocations; end existing ones at the deadline\n"
	"  undrain                      accept new allocations again\n"
	"  site                         entrances and home address; fails if this machine is\n"
	"                               not fit to have them\n"
	"  site tolerate N              the same; also fails with more than N broken services\n"
	"  site withdraw                stop announcing the entrances for a few seconds\n"
	"  reload [--check]             apply the changed configuration file, and list the "
	"changes\n"
	"                               that need a restart; --check: list them, but apply "
	"nothing\n"
	"  guard                        dropped packets by reason, and the active limits and "
	"rules\n"
	"  guard block|allow|remove PREFIX\n"
	"                               change the rule for a source prefix\n"
	"  guard block|remove [user NAME] [tenant TENANT]\n"
	"                               end and refuse the calls of a TURN user or a tenant\n"
	"  guard users                  blocked users and tenants\n"
	"  token keys                   token keys, with the number of tokens issued and spent\n"
	"  token public                 id and public key of the issuing key, for clients to pin\n"
	"  token issue [FILE]           answer a token request from FILE or standard input\n"
	"  token rotate                 issue tokens with a new key; tokens of the previous key\n"
	"                               stay valid until the next rotation\n"
	"  token rotate --retire KEY    take a key out of use at once\n"
	"  service [NAME VERB [WORD...]]\n"
	"                               list the additional verbs of the relay's services, or run "
	"one\n"
	"  setup [INTERFACE...] [--cards] [--native] [--external ADDRESS]... [--write | "
	"--replace]\n"
	"        [--file FILE]\n"
	"                               propose a configuration for this machine; --write: save "
	"it;\n"
	"                               --cards: give whole NICs to the relay;\n"
	"                               --native: also serve relaycall, without credentials\n"
	"  credential NAME [--tenant TENANT] [--lifetime SECONDS] [--file FILE]\n"
	"                               make a time-limited credential for a test\n"
	"  certificate renew [--file FILE]\n"
	"                               get a new certificate by ACME now, and serve it\n"
	"  probe SERVER... [--user NAME --password PASSWORD]\n"
	"                               on another machine: test UDP, TCP, TLS, the certificate\n"
	"                               and a relayed port, and name the cause of a failure\n"
	"  report [OUT] [--file FILE]   write a support report with checks, counters and the "
	"journal;\n"
	"                               secrets, names and addresses are replaced\n"
	"  image                        versions of the appliance on this disk\n"
	"  image install FILE [--no-restart]\n"
	"                               update the appliance, and restart into the new version\n"
	"  image previous [--no-restart]\n"
	"                               restart into the other version\n"
	"  image encrypt                encrypt the appliance's state; prints the recovery key\n"
	"  config check [FILE]          check a configuration; needs no running relay\n"
	"  config show [FILE]           print the parsed configuration, without secrets\n"
	"  config import COTURN-FILE [--cards] [--native] [--external ADDRESS]...\n"
	"        [--write | --replace] [--file FILE]\n"
	"                               like setup, but with the settings of coturn's "
	"turnserver.conf\n"
	"  config reserve [FILE]        keep the host's own connections off the relayed ports\n"
	"  config release [FILE]        undo config reserve\n"
	"  version                      versions of relayctl and of the running daemons\n"
	"\n"
	"  -s, --socket SOCKET          admin socket; default: control.sock in the folder that\n"
	"                               [node] run of " RELAYCTL_CONFIG_FILE " names\n"
	"  -j, --json                   JSON instead of tables\n"
	"  -h, --help                   this text\n"
	"  -V, --version                print the version of relayctl\n"
	"\n"
	"exit status: 0 done, 1 failed, 2 wrong usage, 3 control plane not reachable\n";

// Options that only some verbs take.
enum {
	TAKES_ALL = 1,
	TAKES_RATES = 2,
	TAKES_DRAIN = 4,
	TAKES_RELOAD = 8,
	TAKES_TOKEN = 16,
	TAKES_FILE = 32,
	TAKES_SETUP = 64,
	TAKES_CREDENTIAL = 128,
	TAKES_REPLACE = 256,
	TAKES_IMAGE = 512,
	TAKES_PROBE = 1024,
};

static int wrong_usage(const char *what, const char *detail)
{
	fprintf(stderr, "relayctl: %s%s%s\nTry: relayctl --help\n", what,
		detail != NULL ? ": " : "", detail != NULL ? detail : "");
	return RELAYCTL_USAGE;
}

// ---- verbs and the words behind them ----

static int read_no_words(unsigned count, char **words, struct relayctl_options *options)
{
	(void)options;
	return count > 0 ? wrong_usage("unexpected word", words[0]) : RELAYCTL_OK;
}

// Reads "block|remove [user NAME] [tenant TENANT]". Returns false for other words.
static bool read_user_words(unsigned count, char **words, struct relayctl_options *options)
{
	const bool has_user = count >= 3 && strcmp(words[1], "user") == 0 && words[2][0] != 0;
	const bool has_tenant =
		count >= 3 && strcmp(words[count - 2], "tenant") == 0 && words[count - 1][0] != 0;

	if (count < 3 || count != 1u + 2u * has_user + 2u * has_tenant ||
		(strcmp(words[0], "block") != 0 && strcmp(words[0], "remove") != 0))
		return false;
	options->operand = has_user ? words[2] : "";
	options->tenant = has_tenant ? words[count - 1] : "";
	return true;
}

// The words behind "guard".
static int read_guard_words(unsigned count, char **words, struct relayctl_options *options)
{
	if (count == 0)
		return RELAYCTL_OK;
	options->action = words[0];
	if ((count == 1 && strcmp(words[0], "users") == 0) ||
		read_user_words(count, words, options))
		return RELAYCTL_OK;
	if (count != 2 || (strcmp(words[0], "block") != 0 && strcmp(words[0], "allow") != 0 &&
				  strcmp(words[0], "remove") != 0))
		return wrong_usage(
			"expected: relayctl guard, guard users, guard block|allow|remove PREFIX, "
			"or guard block|remove [user NAME] [tenant TENANT]",
			NULL);
	options->operand = words[1];
	return RELAYCTL_OK;
}

// The words behind "token".
static int read_token_words(unsigned count, char **words, struct relayctl_options *options)
{
	static const char *const actions[] = {"keys", "public", "issue", "rotate", NULL};
	const char *const *action = actions;

	while (*action != NULL && (count == 0 || strcmp(words[0], *action) != 0))
		action++;
	bool issues = *action != NULL && strcmp(*action, "issue") == 0;
	if (*action == NULL || count > (issues ? 2u : 1u))
		return wrong_usage(
			"expected: relayctl token keys, public, rotate, or issue [FILE]", NULL);
	if (options->retire != NULL && strcmp(*action, "rotate") != 0)
		return wrong_usage("--retire is valid only with relayctl token rotate", NULL);
	options->action = words[0];
	options->operand = count == 2 ? words[1] : NULL;
	return RELAYCTL_OK;
}

// The words behind "config".
static int read_config_words(unsigned count, char **words, struct relayctl_options *options)
{
	const char *action = count > 0 ? words[0] : "";
	const bool imports = strcmp(action, "import") == 0;
	const bool others = strcmp(action, "check") == 0 || strcmp(action, "show") == 0 ||
			    strcmp(action, "reserve") == 0 || strcmp(action, "release") == 0;

	if (!(imports && count == 2) && !(others && count <= 2))
		return wrong_usage("expected: relayctl config import FILE, or "
				   "config check, show, reserve or release [FILE]",
			NULL);
	if (!imports && (options->write || options->cards || options->native ||
				options->external_count > 0 || options->file != NULL))
		return wrong_usage("one of the options is not valid for this command", "config");
	options->action = words[0];
	options->operand = count == 2 ? words[1] : RELAYCTL_CONFIG_FILE;
	return RELAYCTL_OK;
}

// The words behind "store".
static int read_store_words(unsigned count, char **words, struct relayctl_options *options)
{
	const bool is_alone =
		count == 1 && (strcmp(words[0], "check") == 0 || strcmp(words[0], "move") == 0);
	const bool restores = count == 2 && strcmp(words[0], "restore") == 0;
	const bool has_path =
		count == 2 && (strcmp(words[0], "backup") == 0 || strcmp(words[0], "join") == 0);

	if (count > 0 && !is_alone && !restores && !has_path)
		return wrong_usage("expected: relayctl store, store check, store backup FOLDER, "
				   "store restore FOLDER, store move or store join CHAIN",
			NULL);
	if (options->replace && !restores)
		return wrong_usage("--replace is valid only with relayctl store restore", NULL);
	options->action = count > 0 ? words[0] : NULL;
	options->operand = count == 2 ? words[1] : NULL;
	return RELAYCTL_OK;
}

// The words behind "site".
static int read_site_words(unsigned count, char **words, struct relayctl_options *options)
{
	if (count == 2 && strcmp(words[0], "tolerate") == 0 && strlen(words[1]) == 1 &&
		strspn(words[1], "0123456789") == 1) {
		options->operand = words[1];
		return RELAYCTL_OK;
	}
	if (count > 1 || (count == 1 && strcmp(words[0], "withdraw") != 0))
		return wrong_usage(
			"expected: relayctl site, site tolerate 0 to 9, or site withdraw", NULL);
	options->action = count > 0 ? words[0] : NULL;
	return RELAYCTL_OK;
}

// What is behind "setup" and "service".
static int read_all_words(unsigned count, char **words, struct relayctl_options *options)
{
	options->words = (const char *const *)words;
	options->word_count = count;
	return RELAYCTL_OK;
}

static int read_credential_words(unsigned count, char **words, struct relayctl_options *options)
{
	if (count != 1)
		return wrong_usage("expected: relayctl credential NAME", NULL);
	options->operand = words[0];
	return RELAYCTL_OK;
}

static int read_certificate_words(unsigned count, char **words, struct relayctl_options *options)
{
	if (count != 1 || strcmp(words[0], "renew") != 0)
		return wrong_usage("expected: relayctl certificate renew", NULL);
	options->action = words[0];
	return RELAYCTL_OK;
}

static int read_probe_words(unsigned count, char **words, struct relayctl_options *options)
{
	if (count == 0 || (options->user == NULL) != (options->password == NULL))
		return wrong_usage(
			"expected: relayctl probe SERVER... [--user NAME --password PASSWORD]",
			NULL);
	return read_all_words(count, words, options);
}

static int read_report_words(unsigned count, char **words, struct relayctl_options *options)
{
	if (count > 1)
		return wrong_usage("expected: relayctl report [OUT]", NULL);
	options->operand = count == 1 ? words[0] : NULL;
	return RELAYCTL_OK;
}

// The words behind "image".
static int read_image_words(unsigned count, char **words, struct relayctl_options *options)
{
	const bool installs = count == 2 && strcmp(words[0], "install") == 0;
	const bool changes = installs || (count == 1 && strcmp(words[0], "previous") == 0);
	const bool other =
		count == 1 && (strcmp(words[0], "keep") == 0 || strcmp(words[0], "encrypt") == 0);

	if (count > 0 && !changes && !other)
		return wrong_usage("expected: relayctl image, image install FILE, image previous "
				   "or image encrypt",
			NULL);
	if (options->no_restart && !changes)
		return wrong_usage(
			"--no-restart is valid only with relayctl image install or image previous",
			NULL);
	options->action = count > 0 ? words[0] : NULL;
	options->operand = installs ? words[1] : NULL;
	return RELAYCTL_OK;
}

struct verb {
	const char *name;
	unsigned takes;
	bool alone; // needs no running relay
	int (*read_words)(unsigned count, char **words, struct relayctl_options *options);
	int (*run)(const struct relayctl_options *options);
	const char *service, *table; // without run: the verb prints this table of this service
};

static int run_config(const struct relayctl_options *options)
{
	if (strcmp(options->action, "show") == 0)
		return relayctl_config_show(options);
	if (strcmp(options->action, "reserve") == 0)
		return relayctl_config_reserve(options);
	if (strcmp(options->action, "release") == 0)
		return relayctl_config_release(options);
	if (strcmp(options->action, "import") == 0)
		return relayctl_config_import(options);
	return relayctl_config_check(options);
}

static const struct verb verbs[] = {
	{"status", 0, false, read_no_words, .run = relayctl_status},
	{"stats", TAKES_ALL, false, read_no_words, .run = relayctl_stats},
	{"top", TAKES_RATES, false, read_no_words, .run = relayctl_top},
	{"ports", 0, false, read_no_words, .run = relayctl_ports},
	{"workers", 0, false, read_no_words, .run = relayctl_workers},
	{"tenants", .read_words = read_no_words, .service = "turn", .table = "tenants"},
	{"peers", .read_words = read_no_words, .service = "mesh", .table = "peers"},
	{"mesh", .read_words = read_no_words, .service = "mesh", .table = "figures"},
	{"circuits", .read_words = read_no_words, .service = "onion", .table = "circuits"},
	{"drain", TAKES_DRAIN, false, read_no_words, .run = relayctl_drain},
	{"undrain", 0, false, read_no_words, .run = relayctl_undrain},
	{"site", 0, false, read_site_words, .run = relayctl_site},
	{"reload", TAKES_RELOAD, false, read_no_words, .run = relayctl_reload},
	{"guard", 0, false, read_guard_words, .run = relayctl_guard},
	{"token", TAKES_TOKEN, false, read_token_words, .run = relayctl_token},
	{"names", 0, false, read_no_words, .run = relayctl_names},
	{"queue", 0, false, read_no_words, .run = relayctl_queue},
	{"push", 0, false, read_no_words, .run = relayctl_push},
	{"store", TAKES_FILE | TAKES_REPLACE, false, read_store_words, .run = relayctl_store},
	{"service", 0, false, read_all_words, .run = relayctl_service},
	{"setup", TAKES_SETUP | TAKES_REPLACE | TAKES_FILE, true, read_all_words,
		.run = relayctl_setup},
	{"credential", TAKES_CREDENTIAL | TAKES_FILE, true, read_credential_words,
		.run = relayctl_credential},
	{"certificate", TAKES_FILE, true, read_certificate_words,
		.run = relayctl_certificate_renew},
	{"probe", TAKES_PROBE, true, read_probe_words, .run = relayctl_probe},
	{"report", TAKES_FILE, true, read_report_words, .run = relayctl_report},
	{"image", TAKES_IMAGE, false, read_image_words, .run = relayctl_image},
	{"config", TAKES_SETUP | TAKES_REPLACE | TAKES_FILE, true, read_config_words,
		.run = run_config},
	{"version", 0, false, read_no_words, .run = relayctl_version},
};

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

static const struct verb *find_verb(const char *name)
{
	for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
		if (strcmp(verbs[i].name, name) == 0)
			return &verbs[i];
	return NULL;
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

// Fills options and *given (TAKES_ bits). -1 to go on, else the exit code.
static int read_options(int argc, char **argv, struct relayctl_options *options, unsigned *given)
{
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

	for (int c; (c = getopt_long(argc, argv, "s:jhVan:d:", longs, NULL)) != -1;)
		switch (c) {
		case 's':
			options->socket = optarg;
			break;
		case 'j':
			options->json = true;
			break;
		case 'h':
			fputs(usage_text, stdout);
			return RELAYCTL_OK;
		case 'V':
			puts("relayctl " FULL_VERSION);
			return RELAYCTL_OK;
		case 'a':
			options->all = true;
			*given |= TAKES_ALL;
			break;
		case 'n':
			if (!read_number(optarg, 1000000000, &options->count))
				return wrong_usage(
					"-n needs a whole number of rounds (0: unlimited)", optarg);
			options->has_count = true;
			*given |= TAKES_RATES;
			break;
		case 'd':
			if (!read_seconds(optarg, &options->delay_s))
				return wrong_usage(
					"-d needs a number of seconds from 0.1 to 86400", optarg);
			*given |= TAKES_RATES;
			break;
		case OPTION_DEADLINE:
			// In milliseconds it must stay below ADMIN_NO_DEADLINE.
			if (!read_number(optarg, 4000000, &options->deadline_s))
				return wrong_usage("--deadline needs a number of seconds from 0 "
						   "(at once) to 4000000",
					optarg);
			options->has_deadline = true;
			*given |= TAKES_DRAIN;
			break;
		case OPTION_WAIT:
			options->wait = true;
			*given |= TAKES_DRAIN;
			break;
		case OPTION_CHECK:
			options->check = true;
			*given |= TAKES_RELOAD;
			break;
		case OPTION_RETIRE:
			if (strlen(optarg) != 8 || optarg[strspn(optarg, "0123456789abcdef")] != 0)
				return wrong_usage("--retire needs a key id of 8 hex digits, as "
						   "shown by \"relayctl token keys\"",
					optarg);
			options->retire = optarg;
			*given |= TAKES_TOKEN;
			break;
		case OPTION_FILE:
			options->file = optarg;
			*given |= TAKES_FILE;
			break;
		case OPTION_WRITE:
			options->write = true;
			*given |= TAKES_SETUP;
			break;
		case OPTION_REPLACE:
			options->write = options->replace = true;
			*given |= TAKES_REPLACE;
			break;
		case OPTION_CARDS:
			options->cards = true;
			*given |= TAKES_SETUP;
			break;
		case OPTION_NATIVE:
			options->native = true;
			*given |= TAKES_SETUP;
			break;
		case OPTION_EXTERNAL:
			if (options->external_count == 2)
				return wrong_usage("--external can be given twice at most, once "
						   "for IPv4 and once for IPv6",
					optarg);
			options->external[options->external_count++] = optarg;
			*given |= TAKES_SETUP;
			break;
		case OPTION_LIFETIME:
			if (!read_number(optarg, 31536000, &options->lifetime_s) ||
				options->lifetime_s == 0)
				return wrong_usage(
					"--lifetime needs a number of seconds from 1 to 31536000",
					optarg);
			options->has_lifetime = true;
			*given |= TAKES_CREDENTIAL;
			break;
		case OPTION_TENANT:
			options->tenant = optarg;
			*given |= TAKES_CREDENTIAL;
			break;
		case OPTION_NO_RESTART:
			options->no_restart = true;
			*given |= TAKES_IMAGE;
			break;
		case OPTION_USER:
			options->user = optarg;
			*given |= TAKES_PROBE;
			break;
		case OPTION_PASSWORD:
			options->password = optarg;
			*given |= TAKES_PROBE;
			break;
		default:
			return wrong_usage("option not understood", NULL);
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
	int code = read_options(argc, argv, &options, &given);
	if (code >= 0)
		return finish(code);
	if (optind == argc)
		return wrong_usage("no verb given", NULL);
	const struct verb *verb = find_verb(argv[optind]);
	unsigned operands = (unsigned)(argc - optind - 1);
	char **words = argv + optind + 1;
	if (verb == NULL)
		return wrong_usage("unknown verb", argv[optind]);
	if (given & ~verb->takes)
		return wrong_usage("one of the options is not valid for this command", verb->name);
	code = verb->read_words(operands, words, &options);
	if (code != RELAYCTL_OK)
		return code;
	if (options.socket == NULL && !verb->alone) {
		if (find_socket(path, mistake)) {
			relayctl_clean_text(mistake, sizeof(mistake));
			options.mistake = mistake;
		}
		options.socket = path;
	}
	audit_begin(verb->name, &options);
	if (verb->run == NULL)
		code = relayctl_service_table(&options, verb->name, verb->service, verb->table);
	else
		code = verb->run(&options);
	audit_end(code);
	if (code == RELAYCTL_UNREACHABLE && options.mistake != NULL)
		relayctl_complain(RELAYCTL_MISTAKE, options.mistake);
	return finish(code);
}
