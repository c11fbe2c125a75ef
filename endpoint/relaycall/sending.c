// SPDX-License-Identifier: BSD-3-Clause
// See sending.h.
#include "endpoint/relaycall/sending.h"

#include "endpoint/relaycall/admission.h"

#include <jansson.h>
#include <sodium.h>

#include <stdio.h>

struct endpoint_transfer_status sending_status(const struct sending *s)
{
	return s->live != NULL ? live_status(s->live).transfer
			       : (struct endpoint_transfer_status){0};
}

void sending_print(const char *name, uint64_t size, double seconds, const char *hash)
{
	char shown[ENDPOINT_OFFER_NAME_MAX + 3] = "a text";

	if (name != NULL)
		snprintf(shown, sizeof(shown), "\"%s\"", name);
	endpoint_printable(shown, false);
	printf("sent %s, %llu bytes in %.1f s, BLAKE3 %s\n", shown, (unsigned long long)size,
		seconds, hash);
}

int sending_show_result(struct sending *s)
{
	const struct endpoint_transfer_status status = sending_status(s);
	const bool hybrid = live_status(s->live).identity_key != NULL;
	char text[2 * ENDPOINT_TRANSFER_HASH_SIZE + 1];
	double seconds = (double)(session_now().monotonic_ms - s->opened_ms) / 1000;

	progress_end(&s->progress);
	if (!hybrid)
		admission_warn(s->session.options, "ask the contact to upgrade");
	sodium_bin2hex(text, sizeof(text), status.hash, sizeof(status.hash));
	if (s->session.options->json)
		session_print_json(json_pack("{s:s,s:I,s:f,s:s,s:I,s:b}", "result", "sent", "bytes",
			(json_int_t)s->offer.size, "seconds", seconds, "blake3", text, "repeated",
			(json_int_t)status.repeated, "post_quantum", hybrid));
	else
		sending_print(s->file == NULL ? NULL : s->offer.name, s->offer.size, seconds, text);
	return RELAYCALL_OK;
}

// Returns true if the contact has all bytes, and its result has not come.
static bool may_have_arrived(const struct sending *s)
{
	const struct endpoint_transfer_status status = sending_status(s);

	return s->opened_ms != 0 && live_status(s->live).state == LIVE_TRANSFER &&
	       status.arrived == status.size &&
	       (status.state == ENDPOINT_TRANSFER_RUNNING ||
		       status.state == ENDPOINT_TRANSFER_SILENT);
}

int sending_show_failure(struct sending *s, int code, const char *result, const char *text)
{
	const bool unknown = may_have_arrived(s);

	progress_end(&s->progress);
	if (s->session.options->json)
		session_print_json(json_pack("{s:s,s:s,s:o*}", "result", result, "message", text,
			"may_have_arrived", unknown ? json_true() : NULL));
	return relaycall_fail(code, "%s%s", text,
		unknown ? "; it may have arrived, so ask the contact before you send it again"
			: "");
}

int sending_show_absent(struct sending *s)
{
	return sending_show_failure(s, RELAYCALL_PEER, "absent",
		"the contact is not registered at its relay now: does it listen?");
}

struct sending_end sending_end(enum endpoint_transfer_state state, const struct sent_file *file)
{
	switch (state) {
	case ENDPOINT_TRANSFER_DAMAGED:
		return (struct sending_end){RELAYCALL_FAILED, "damaged",
			"what arrived is not what was sent: did the file change meanwhile?"};
	case ENDPOINT_TRANSFER_UNREAD:
		return (struct sending_end){RELAYCALL_FAILED, "unread", sent_file_trouble(file)};
	case ENDPOINT_TRANSFER_UNKEPT:
		return (struct sending_end){RELAYCALL_FAILED, "unkept",
			file != NULL ? "the contact received the file and could not write it"
				     : "the contact received the text and could not show it"};
	case ENDPOINT_TRANSFER_NO_FILES:
		return (struct sending_end){RELAYCALL_PEER, "declined",
			"the contact has declined: it takes no files (its relaycall listen has no "
			"--dir)"};
	case ENDPOINT_TRANSFER_TOO_LARGE:
		return (struct sending_end){RELAYCALL_PEER, "declined",
			"the contact has declined: the file is larger than it takes (its "
			"--limit)"};
	case ENDPOINT_TRANSFER_NO_ROOM:
		return (struct sending_end){RELAYCALL_PEER, "declined",
			"the contact has declined: it has no room for a file of this size"};
	default:
		return (struct sending_end){
			RELAYCALL_PEER, "silent", "the contact has stopped answering"};
	}
}
