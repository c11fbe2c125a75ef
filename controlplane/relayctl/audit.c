// SPDX-License-Identifier: BSD-3-Clause
// See audit.h.
#include "controlplane/relayctl/audit.h"

#define SD_JOURNAL_SUPPRESS_LOCATION
#include <systemd/sd-journal.h>

#include <ctype.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { USER_SIZE = 64, FIELD_SIZE = 320 };

static struct {
	char **original, **copy; // the arguments
	// NULL while no line is due. The signal handler reads it.
	const char *volatile action;
	char command[2 * RELAYCTL_VERB_NAME_SIZE], user[USER_SIZE], account[USER_SIZE];
} audit;

char **audit_copy_arguments(int argc, char **argv)
{
	audit.original = argv;
	audit.copy = calloc((size_t)argc + 1, sizeof(*argv));
	for (int i = 0; i < argc; i++)
		if (audit.copy == NULL || (audit.copy[i] = strdup(argv[i])) == NULL)
			exit(relayctl_complain("out of memory"));
	return audit.copy;
}

// ---- the action ----

// Returns the option that makes another action of the same verb.
static const char *variant_of(const struct relayctl_options *options)
{
	if (options->write)
		return options->replace ? " --replace" : " --write";
	if (options->has_deadline)
		return " --deadline";
	return options->retire != NULL ? " --retire" : "";
}

// ---- the user ----

static void copy_name(const char *name, char out[static USER_SIZE])
{
	snprintf(out, USER_SIZE, "%s", name);
	for (char *c = out; *c != 0; c++)
		if (!isgraph((unsigned char)*c))
			*c = '?';
}

static void name_user(uid_t uid, char out[static USER_SIZE])
{
	const struct passwd *entry = getpwuid(uid);

	if (entry != NULL)
		copy_name(entry->pw_name, out);
	else
		snprintf(out, USER_SIZE, "%u", uid);
}

// Returns the user who has logged in, or 0 if the kernel knows none.
static uid_t login_user(void)
{
	FILE *file = fopen("/proc/self/loginuid", "re");
	char text[16];

	if (file == NULL)
		return 0;
	const uid_t uid = fgets(text, sizeof(text), file) ? (uid_t)strtoul(text, NULL, 10) : 0;
	fclose(file);
	return uid == (uid_t)-1 ? 0 : uid;
}

// The kernel's login user comes first, because it outlasts `sudo su -` and a second sudo. Any user
// can set SUDO_USER, so it counts only for root.
static void find_user(void)
{
	const char *sudo_user = getenv("SUDO_USER");
	const uid_t login = login_user();

	name_user(getuid(), audit.account);
	if (login != 0)
		name_user(login, audit.user);
	else if (getuid() == 0 && sudo_user != NULL && sudo_user[0] != 0)
		copy_name(sudo_user, audit.user);
	else
		copy_name(audit.account, audit.user);
}

// ---- the line: all of this is async-signal-safe ----

static struct iovec join(char field[static FIELD_SIZE], const char *const *parts)
{
	char *end = field;

	for (; *parts != NULL; parts++)
		end = stpcpy(end, *parts);
	return (struct iovec){field, (size_t)(end - field)};
}
#define FIELD(...) join((char[FIELD_SIZE]){0}, (const char *const[]){__VA_ARGS__, NULL})

static void write_line(const char *result)
{
	const char *action = audit.action;
	const bool is_own = strcmp(audit.user, audit.account) == 0;

	if (action == NULL)
		return;
	audit.action = NULL;
	for (char **word = audit.original + 1; *word != NULL; word++)
		memset(*word, 0, strlen(*word));
	const struct iovec fields[] = {
		FIELD("MESSAGE=", action, ": ", result, ", by ", audit.user, is_own ? "" : " as ",
			is_own ? "" : audit.account),
		FIELD("PRIORITY=5"),
		FIELD("SYSLOG_IDENTIFIER=relayctl"),
		FIELD("RELAYCTL_ACTION=", action),
		FIELD("RELAYCTL_RESULT=", result),
		FIELD("RELAYCTL_USER=", audit.user),
	};
	// A machine without a journal is no error.
	if (sd_journal_sendv(fields, sizeof(fields) / sizeof(*fields)) < 0) {
		static const char warning[] =
			"relayctl: warning: the journal has not recorded this "
			"action; check systemd-journald\n";
		(void)!write(STDERR_FILENO, warning, sizeof(warning) - 1);
	}
}

static void on_signal(int number)
{
	write_line("interrupted");
	raise(number);
}

static const int ending_signals[] = {SIGHUP, SIGINT, SIGQUIT, SIGPIPE, SIGTERM};

void audit_begin(const struct relayctl_verb *verb, const struct relayctl_options *options)
{
	const struct sigaction catch = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND};
	struct sigaction before;
	char name[RELAYCTL_VERB_NAME_SIZE];

	if (verb->audit == RELAYCTL_READS || (verb->audit == RELAYCTL_PROPOSES && !options->write))
		return;
	find_user();
	snprintf(audit.command, sizeof(audit.command), "%s%s", relayctl_verb_name(verb, name),
		variant_of(options));
	audit.action = audit.command;
	for (size_t i = 0; i < sizeof(ending_signals) / sizeof(*ending_signals); i++)
		if (sigaction(ending_signals[i], NULL, &before) == 0 &&
			before.sa_handler == SIG_DFL)
			sigaction(ending_signals[i], &catch, NULL);
}

void audit_end(int code)
{
	// Wrong usage has attempted nothing.
	if (code == RELAYCTL_USAGE)
		audit.action = NULL;
	write_line(code == RELAYCTL_OK ? "done" : "failed");
}
