// SPDX-License-Identifier: BSD-3-Clause
// See send_later.h.
#include "endpoint/relaycall/send_later.h"

#include "endpoint/relaycall/mail_words.h"
#include "endpoint/relaycall/session.h"
#include "endpoint/relaycall/shown.h"

#include <jansson.h>
#include <sodium.h>

#include <stdio.h>
#include <string.h>

static const char *name_of(const struct relaycall_options *options,
	const struct endpoint_contact *contact, char text[SHOWN_NAME_SIZE])
{
	const struct shown_from from = {
		.delivery_key = contact->peer.delivery_key, .identity_key = contact->identity_key};

	// Only "unknown ..." has a space.
	return strchr(shown_name(options, &from, text), ' ') == NULL ? text : "the contact";
}

static int tell_kept(const struct relaycall_options *options, const struct mail_left *left,
	enum send_later_why why, uint32_t until, const char *id)
{
	char name[SHOWN_NAME_SIZE], day[MAIL_WORDS_DAY_SIZE];
	const bool was_called = why == SEND_LATER_ABSENT || why == SEND_LATER_SILENT;

	if (options->json)
		session_print_json(json_pack("{s:s,s:I,s:I,s:s}", "result", "kept", "bytes",
			(json_int_t)left->size, "until", (json_int_t)until, "id", id));
	else
		printf("%s%s%s; the relay keeps it until %s\n", was_called ? "" : "left for ",
			name_of(options, left->contact, name),
			why == SEND_LATER_ABSENT   ? " is away"
			: why == SEND_LATER_SILENT ? " does not answer"
						   : "",
			mail_words_day(until, day));
	return RELAYCALL_OK;
}

int send_later(
	const struct relaycall_options *options, struct mail_left *left, enum send_later_why why)
{
	// The relay has just answered the call, or is silent: without being asked, one try is
	// enough.
	left->patience_ms = why == SEND_LATER_WANTED ? 0 : 1;
	const struct mailing_result result = mail_run_leave(options, left);
	char id[2 * MAIL_ID_SIZE + 1];

	sodium_bin2hex(id, sizeof(id), result.id, sizeof(result.id));
	if (result.kept_until != 0)
		return tell_kept(options, left, why, result.kept_until, id);
	if (result.code == RELAYCALL_OK) // said why
		return RELAYCALL_FAILED;
	if (why != SEND_LATER_WANTED && !result.reached)
		return SEND_LATER_IMPOSSIBLE;
	if (options->json)
		session_print_json(json_pack("{s:s,s:s,s:o*,s:s}", "result",
			result.code == RELAYCALL_INTERRUPTED ? "interrupted" : "not kept",
			"message", result.text, "may_have_arrived",
			result.queued ? json_true() : NULL, "id", id));
	return relaycall_fail(result.code, "%s%s", result.text,
		result.queued ? "; the letter may have reached the relay and waits here, too, so "
				"retry with relaycall mail, not with send"
			      : "");
}
