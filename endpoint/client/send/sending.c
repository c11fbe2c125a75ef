// SPDX-License-Identifier: BSD-3-Clause
// Reports the progress and the outcome of a message. See sending.h.
#include "endpoint/client/send/sending.h"

#include "endpoint/client/send/send_queue.h"

#include <string.h>

enum { PROGRESS_MS = 250, LEAST_MS = 1000 };

uint64_t sending_wait_ms(const struct sending *s, uint64_t usual_ms)
{
	const uint64_t now_ms = host_now_ms();

	if (s->deadline_ms == 0)
		return usual_ms;
	return s->deadline_ms > now_ms + LEAST_MS ? s->deadline_ms - now_ms : LEAST_MS;
}

static void report(struct sending *s, struct br_event event)
{
	s->reported = true;
	json_object_set_new(event.fields, "id", event_hex(s->id, sizeof(s->id)));
	operation_emit(&s->op, event);
}

int sending_succeed(struct sending *s, enum br_event_type type, json_t *more)
{
	char name[sizeof(s->offer.name)];

	memcpy(name, s->offer.name, sizeof(name));
	endpoint_printable(name, false);
	// Scripts rely on these two coming first.
	json_t *fields = json_pack("{s:O,s:I}", "result", json_object_get(more, "result"), "bytes",
		(json_int_t)s->offer.size);
	json_object_update_new(fields, more);
	if (s->text == NULL)
		json_object_set_new(fields, "file", json_string(name));
	report(s, (struct br_event){.type = type, .fields = fields});
	return BR_OK;
}

static bool may_have_arrived(const struct sending *s)
{
	return s->may_have_arrived || s->route.boxed || s->was_unconfirmed;
}

static void report_failure(struct sending *s, const char *result, struct reason why)
{
	char text[REASON_SIZE];
	json_t *fields = json_pack("{s:s,s:s,s:o*}", "result", result, "message",
		operation_describe(&s->op, &why, text), "may_have_arrived",
		may_have_arrived(s) ? json_true() : NULL);

	report(s, (struct br_event){.type = BR_FAILED, .fields = fields, .why = &s->op.notice});
}

int sending_fail(struct sending *s, int code, const char *result, struct reason why)
{
	if (code == BR_STOPPED && s->op.queues_at_stop && s->is_queueable)
		return send_queue_add(s, REASON(INTERRUPTED));
	if (s->route.transport == ROUTE_LETTER && s->may_have_arrived)
		operation_warn(&s->op, REASON_FROM(why, MAY_BE_STORED));
	else
		operation_warn(
			&s->op, may_have_arrived(s) ? REASON_FROM(why, MAY_HAVE_ARRIVED) : why);
	report_failure(s, result, why);
	return code;
}

int sending_fail_as_noticed(struct sending *s, int code, const char *result)
{
	report_failure(s, result, s->op.notice);
	return code;
}

int sending_fail_transfer(struct sending *s, enum endpoint_transfer_state state)
{
	switch (state) {
	case ENDPOINT_TRANSFER_DAMAGED:
		return sending_fail(s, BR_ERROR, "damaged", REASON(DAMAGED));
	case ENDPOINT_TRANSFER_UNREAD:
		return sending_fail(s, BR_ERROR, "unread", sent_file_trouble(&s->file));
	case ENDPOINT_TRANSFER_UNKEPT:
		return sending_fail(s, BR_ERROR, "unkept",
			s->text == NULL ? REASON(FILE_NOT_KEPT) : REASON(TEXT_NOT_KEPT));
	case ENDPOINT_TRANSFER_NO_FILES:
		return sending_fail(s, BR_PEER, "declined", REASON(DECLINED_FILES));
	case ENDPOINT_TRANSFER_TOO_LARGE:
		return sending_fail(s, BR_PEER, "declined", REASON(DECLINED_SIZE));
	case ENDPOINT_TRANSFER_NO_ROOM:
		return sending_fail(s, BR_PEER, "declined", REASON(DECLINED_SPACE));
	default:
		return sending_fail(s, BR_PEER, "silent", REASON(CONTACT_SILENT));
	}
}

void sending_progress(struct sending *s, const char *way, uint64_t done)
{
	const uint64_t now_ms = host_now_ms();

	if (s->text != NULL || (done < s->offer.size && now_ms < s->progress_ms))
		return;
	s->progress_ms = now_ms + PROGRESS_MS;
	json_t *fields = json_pack("{s:s,s:I,s:I}", "way", way, "done", (json_int_t)done, "bytes",
		(json_int_t)s->offer.size);
	operation_emit(&s->op, (struct br_event){.type = BR_PROGRESS, .fields = fields});
}
