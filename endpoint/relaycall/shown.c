// SPDX-License-Identifier: BSD-3-Clause
// See shown.h.
#include "endpoint/relaycall/shown.h"

#include "endpoint/relaycall/output.h"
#include "endpoint/relaycall/rows.h"
#include "endpoint/transfer.h"
#include "lib/log/shell_word.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

const char *shown_day(
	const struct br_event *event, const char *field, char text[static SHOWN_TIME_SIZE])
{
	const time_t at = br_event_number(event, field);
	struct tm local;

	return localtime_r(&at, &local) != NULL &&
			       strftime(text, SHOWN_TIME_SIZE, "%-d %B", &local) > 0
		       ? text
		       : "later";
}

static void print_rows(const struct br_event *event)
{
	const char *sender = br_event_text(event, "sender");
	const time_t at = br_event_number(event, "written");
	char written[SHOWN_TIME_SIZE] = "", first[256], text[ENDPOINT_OFFER_TEXT_MAX + 1];
	struct winsize window;
	struct tm local;

	if (br_event_number(event, "post_quantum") == 0)
		relaycall_fail(0,
			"this message from %s is not post-quantum, and does not prove its sender's "
			"identity: listen --post-quantum refuses such messages",
			sender);
	if (at != 0 && localtime_r(&at, &local) != NULL)
		(void)strftime(written, sizeof(written), " (%a %e %b %H:%M)", &local);
	snprintf(first, sizeof(first), "%s%s: ", sender, written);
	if (br_event_text(event, "room") != NULL) {
		snprintf(text, sizeof(text),
			"invites you to a room. To enter it, run:\nrelaycall room join %s",
			SHELL_WORD(br_event_text(event, "room")));
	} else if (br_event_type(event) == BR_TEXT) {
		snprintf(text, sizeof(text), "%s", br_event_text(event, "text"));
		endpoint_printable(text, true);
	} else if (br_event_type(event) == BR_BYTES) {
		char *end = stpcpy(text, "bytes in base64: ");
		sodium_bin2base64(end, sizeof(text) - (size_t)(end - text), br_event_data(event),
			(size_t)br_event_number(event, "bytes"), sodium_base64_VARIANT_ORIGINAL);
	} else if (br_event_type(event) == BR_CARD) {
		snprintf(text, sizeof(text), "card for relaycall contacts add: %s",
			br_event_text(event, "card"));
	} else {
		snprintf(text, sizeof(text), "file %s, %lld bytes, BLAKE3 %s",
			br_event_text(event, "path"), (long long)br_event_number(event, "bytes"),
			br_event_text(event, "blake3"));
	}
	output_end_status();
	rows_print(stdout, first, text,
		ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0 ? window.ws_col : 0);
	output_redraw();
	if (br_event_text(event, "proven_name") != NULL && output_flush() == 0)
		relaycall_fail(0, "the sender has proven the name %s",
			br_event_text(event, "proven_name"));
	if (br_event_type(event) != BR_CARD && br_event_text(event, "card") != NULL &&
		output_flush() == 0)
		relaycall_fail(0, "to answer, store the sender: relaycall contacts add NAME %s",
			SHELL_WORD(br_event_text(event, "card")));
	sodium_memzero(text, sizeof(text));
}

bool shown_message(const struct br_event *event, bool json)
{
	json_t *fields = json ? output_fields(event) : NULL;

	if (fields != NULL)
		output_json(fields);
	else if (json)
		return false;
	else
		print_rows(event);
	const int error = output_flush();
	if (error == 0)
		return true;
	relaycall_fail(0, "cannot print the received message: %s", strerror(error));
	clearerr(stdout); // a full disk may have free space again
	return false;
}
