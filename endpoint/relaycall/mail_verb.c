// SPDX-License-Identifier: BSD-3-Clause
// relaycall mail: fetches letters and files once. relaycall sent: what became of our own.
#include "endpoint/relaycall/inbox.h"
#include "endpoint/relaycall/mail_file.h"
#include "endpoint/relaycall/mail_run.h"
#include "endpoint/relaycall/mail_words.h"
#include "endpoint/relaycall/session.h"
#include "endpoint/relaycall/shown.h"
#include "endpoint/transfer.h"

#include <jansson.h>
#include <sodium.h>

#include <stdio.h>
#include <string.h>
#include <time.h>

int relaycall_mail(const struct relaycall_options *options)
{
	struct identity identity;
	bool made;

	int code = options->directory != NULL ? inbox_check(options->directory) : RELAYCALL_OK;
	if (code == RELAYCALL_OK)
		code = relaycall_identity(options, &identity, &made);
	if (code != RELAYCALL_OK)
		return code;
	const bool has_relay = identity.relay_count > 0 || options->relays[0].address_count > 0;
	identity_wipe(&identity);
	if (!has_relay)
		return relaycall_fail(RELAYCALL_USAGE,
			"no relay is known: relaycall id --relay ADDRESS[:PORT], once");
	return mail_run_fetch(options);
}

// ---- sent ----

static const char *state_word(const struct mail_sent *sent)
{
	if (sent->state == MAIL_RECEIVED)
		return "received";
	if (sent->state == MAIL_REFUSED)
		return "refused";
	if (sent->state == MAIL_EXPIRED || sent->expiry < time(NULL))
		return "expired";
	return sent->state == MAIL_STORED ? "stored" : "unsure";
}

// True: only how it begins is known. A character that was cut in two is left out.
static bool title_of(const struct mail_sent *sent, char title[static MAIL_TITLE_SIZE])
{
	const size_t size = MAIL_TITLE_SIZE - 1;
	size_t last = size - 1;

	memcpy(title, sent->title, MAIL_TITLE_SIZE);
	if (strlen(title) < size)
		return false;
	while (last > size - 4 && ((unsigned char)title[last] & 0xc0) == 0x80)
		last--;
	const unsigned char first = (unsigned char)title[last];
	const size_t whole = first < 0xc0 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
	if (size - last < whole)
		title[last] = 0;
	return true;
}

static void tell_json(const struct relaycall_options *options, const struct mail_sent *sent)
{
	const struct shown_from to = {
		.delivery_key = sent->to.delivery, .identity_key = sent->to.identity};
	char name[SHOWN_NAME_SIZE], id[2 * MAIL_ID_SIZE + 1], title[MAIL_TITLE_SIZE];
	json_t *line =
		json_pack("{s:s,s:s,s:s,s:I,s:I,s:I,s:s}", "to", shown_name(options, &to, name),
			"id", sodium_bin2hex(id, sizeof(id), sent->id, sizeof(sent->id)), "kind",
			sent->kind == 'f' ? "file" : "text", "bytes", (json_int_t)sent->size,
			"time", (json_int_t)sent->time, "until", (json_int_t)sent->expiry, "state",
			state_word(sent));

	(void)title_of(sent, title);
	json_t *string = json_string(title);
	if (string == NULL) { // no UTF-8
		endpoint_printable(title, false);
		string = json_string(title);
	}
	json_object_set_new(line, sent->kind == 'f' ? "name" : "text", string);
	if (sent->state == MAIL_RECEIVED)
		json_object_set_new(line, "received", json_integer(sent->received));
	session_print_json(line);
}

static void tell(const struct relaycall_options *options, const struct mail_sent *sent)
{
	const struct shown_from to = {
		.delivery_key = sent->to.delivery, .identity_key = sent->to.identity};
	char name[SHOWN_NAME_SIZE], title[MAIL_TITLE_SIZE], day[MAIL_WORDS_DAY_SIZE];
	const char *const state = state_word(sent);

	const bool goes_on = title_of(sent, title);
	endpoint_printable(title, false);
	printf("%s  to %s: ", mail_words_day(sent->time, day), shown_name(options, &to, name));
	if (sent->kind == 't' && title[0] == 0) // wiped by its receipt
		printf("text of %llu bytes  ", (unsigned long long)sent->size);
	else
		printf("%s\"%s%s\"  ", sent->kind == 'f' ? "file " : "", title,
			goes_on ? "..." : "");
	if (strcmp(state, "stored") == 0)
		printf("stored until %s\n", mail_words_day(sent->expiry, day));
	else if (strcmp(state, "received") == 0)
		printf("received %s\n", mail_words_day(sent->received, day));
	else if (strcmp(state, "unsure") == 0)
		puts("unsure: the relay has not confirmed it; relaycall mail asks again");
	else
		puts(state);
}

int relaycall_sent(const struct relaycall_options *options)
{
	char path[PATH_MAX], error[IDENTITY_ERROR_SIZE];
	struct mail_file file;

	if (identity_find_path(path, options->identity, error) != 0)
		return relaycall_fail(RELAYCALL_FAILED, "%s", error);
	if (!mail_file_find(&file, path) || mail_file_read(&file) != 0)
		return RELAYCALL_FAILED;
	for (uint32_t i = 0; i < file.state.sent_count; i++)
		if (options->json)
			tell_json(options, &file.state.sents[i]);
		else
			tell(options, &file.state.sents[i]);
	if (file.state.sent_count == 0 && !options->json)
		puts("no letter was sent");
	mail_state_free(&file.state);
	return RELAYCALL_OK;
}
