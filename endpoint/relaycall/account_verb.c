// SPDX-License-Identifier: BSD-3-Clause
// relaycall account: exports and imports the account, and forgets former relays.
#include "endpoint/relaycall/run.h"

#include <jansson.h>
#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct account_run {
	struct run run;
	int code; // of the callback of br_export
};

// Writes a new file, or leaves none. Returns 0 or an errno.
static int create(const char *path, const char *text)
{
	FILE *file = fopen(path, "wxe");

	if (file == NULL)
		return errno;
	const bool is_written =
		fprintf(file, "%s\n", text) > 0 && fflush(file) == 0 && fsync(fileno(file)) == 0;
	const int result = is_written ? 0 : errno;
	fclose(file);
	if (!is_written)
		unlink(path);
	return result;
}

static bool save_export(void *context, const struct br_event *item)
{
	struct account_run *r = context;
	const char *path = r->run.options->operand[1], *text = br_event_text(item, "export");
	const char *code = br_event_text(item, "recovery_code");
	const int result = create(path, text);

	if (result != 0)
		r->code = relaycall_fail(RELAYCALL_FAILED,
			"cannot create %s: %s; name a new file in a writable folder", path,
			strerror(result));
	else if (r->run.options->json)
		output_json(json_pack("{s:s*}", "recovery_code", code));
	else if (code == NULL)
		output_line("your recovery code opens this file; if it is lost, run relaycall "
			    "account new-code FILE");
	else
		output_line("this recovery code is shown once: write it down, and keep it apart "
			    "from the file: %s",
			code);
	return result == 0;
}

int relaycall_read_code(char code[static RELAYCALL_CODE_SIZE])
{
	if (isatty(STDIN_FILENO))
		fputs("recovery code: ", stderr);
	return fgets(code, RELAYCALL_CODE_SIZE, stdin) != NULL
		       ? BR_OK
		       : relaycall_fail(RELAYCALL_USAGE,
				 "the recovery code is missing: give it on standard input");
}

static int import(const struct run *run, const char *path)
{
	char recovery[RELAYCALL_CODE_SIZE] = "", *text = NULL;
	FILE *file = fopen(path, "re");
	size_t room = 0;

	if (file == NULL)
		return relaycall_fail(
			RELAYCALL_FAILED, "cannot read %s: %s", path, strerror(errno));
	const bool has_text = getdelim(&text, &room, 0, file) > 0;
	fclose(file);
	int code = relaycall_read_code(recovery);
	if (code == BR_OK)
		code = br_import(run->br, has_text ? text : "", recovery);
	sodium_memzero(recovery, sizeof(recovery));
	free(text);
	if (code != BR_OK || run->options->json)
		return code;
	output_line("your identity, contacts, names and rooms are restored: run relaycall mail");
	output_line("if you have changed relays since this export, first name the new one with "
		    "relaycall id --relay");
	output_line("until a contact has answered, you trust any device that it has removed since");
	return code;
}

int relaycall_account(const struct relaycall_options *options)
{
	const char *action = options->operand[0], *path = options->operand[1];
	const bool renews = strcmp(action, "new-code") == 0;
	const bool exports = renews || strcmp(action, "export") == 0;
	struct account_run r = {.run.options = options};

	if (path == NULL ? strcmp(action, "forget-relays") != 0
			 : !exports && strcmp(action, "import") != 0)
		return relaycall_wrong_usage(
			"account needs export FILE, new-code FILE, import FILE or forget-relays",
			NULL);
	int code = run_open(&r.run);
	if (code == BR_OK && path == NULL)
		code = br_forget_relays(r.run.br);
	else if (code == BR_OK)
		code = exports ? br_export(r.run.br, renews, save_export, &r)
			       : import(&r.run, path);
	br_close(r.run.br);
	return code == BR_OK ? r.code : code;
}
