// SPDX-License-Identifier: BSD-3-Clause
// br_send_text and br_send_file: run the transports that messages/route.h chooses.
#include "endpoint/client/base/admission.h"
#include "endpoint/client/relay/gate.h"
#include "endpoint/client/relay/lookup.h"
#include "endpoint/client/send/send_covered.h"
#include "endpoint/client/relay/gate_words.h"
#include "endpoint/client/identity/introduction.h"
#include "endpoint/client/mailbox/mail_file.h"
#include "endpoint/client/identity/naming.h"
#include "endpoint/client/send/send_queue.h"
#include "endpoint/client/send/sending.h"
#include "endpoint/client/base/private.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
	EXCLUSIVE = BR_NOW | BR_LATER | BR_BY_ADDRESS,
};

static void free_stage(struct sending *s)
{
	if (s->stage != NULL)
		sodium_memzero(s->stage, s->stage_size);
	free(s->stage);
	s->stage = NULL;
}

// Returns the set of relays whose addresses a route needs.
static unsigned relays_of(const struct route *route)
{
	const unsigned own = 1u << route->own, its = 1u << (OPERATION_ITS + route->its);

	switch (route->transport) {
	case ROUTE_DIRECT:
		return OPERATION_ALL_SET;
	case ROUTE_RELAY:
		return route->own != ROUTE_NO_RELAY ? own : its;
	case ROUTE_LAN:
	case ROUTE_LETTER: // libcurl looks them up
		return 0;
	default:
		return own | its;
	}
}

static void run_route(struct operation *op)
{
	static const struct sending_transport *const transports[] = {[ROUTE_DIRECT] = &send_direct,
		[ROUTE_RELAY] = &send_by_relay,
		[ROUTE_LAN] = &send_by_lan,
		[ROUTE_BOX] = &send_by_box,
		[ROUTE_CIRCUIT] = &send_by_circuit,
		[ROUTE_LETTER] = &send_letter};
	struct sending *s = (struct sending *)op;
	const struct sending_transport *transport = transports[s->route.transport];

	s->accepted = false;
	s->stage_size = transport->size;
	s->stage = calloc(1, transport->size);
	if (s->stage == NULL)
		operation_resume(op, operation_fail(op, BR_ERROR, REASON(NO_MEMORY)));
	else
		operation_lookup(op, relays_of(&s->route), false, transport->begin);
}

static int find_thread(struct sending *s)
{
	struct operation *op = &s->op;
	struct threads threads;
	enum admission_hybrid hybrid;
	bool met;

	if (admission_of_receiver(op, &op->contact, &hybrid) != BR_OK)
		return BR_ERROR;
	threads_load(&threads, op->storage, endpoint_driver_now().wall_s);
	const uint8_t *key =
		threads_sending_key(&threads, op->self.identity_key, &op->contact, &met);
	// Our devices would replace each other's thread at the contact.
	s->message.has_thread = key != NULL && !operation_has_devices(op);
	s->message.hybrid_only = hybrid != HYBRID_UNKNOWN || met || op->settings.post_quantum;
	if (key != NULL)
		memcpy(s->thread_key, key, sizeof(s->thread_key));
	threads_free(&threads);
	return BR_OK;
}

static void start(struct operation *op)
{
	struct sending *s = (struct sending *)op;

	if (op->stopped) {
		operation_resume(op, BR_STOPPED);
		return;
	}
	if (op->settings.timeout_s > 0 && s->deadline_ms == 0)
		s->deadline_ms = host_now_ms() + op->settings.timeout_s * UINT64_C(1000);
	if (s->naming != NULL) {
		naming_begin(op, s->naming);
		return;
	}
	operation_follow_contact(op);
	if ((op->flags & BR_QUEUE) != 0 && send_queue_has_earlier(s))
		op->flags |= BR_LATER; // a live session would overtake them
	s->message = (struct route_message){.from = &op->self,
		.to = &op->contact,
		.flags = op->flags | (op->hidden_once ? BR_NOW : 0),
		.privacy = op->privacy,
		.size = s->offer.size,
		.may_use_lan = op->lan,
		.is_text = s->text != NULL,
		.has_devices = (op->flags & EXCLUSIVE) == 0 && mail_file_has_devices(op),
		.has_timeout = op->settings.timeout_s > 0};
	if (find_thread(s) != BR_OK) {
		operation_resume(op, BR_ERROR);
		return;
	}
	s->route = route_first(&s->message);
	if (!send_covered(s))
		run_route(op);
}

// Reports a failure that no transport has reported.
static int give_up(struct sending *s, int code)
{
	if (s->op.stopped)
		return sending_fail(s, BR_STOPPED, "interrupted", REASON(INTERRUPTED));
	if (s->route.boxed && code != ROUTE_UNREACHABLE && code != BR_UNREACHABLE)
		return sending_fail(s, BR_PEER, "no answer", REASON(NO_RECEIPT));
	switch (code) {
	case ROUTE_ABSENT:
		return sending_fail(s, BR_PEER, "absent", REASON(CONTACT_ABSENT));
	case ROUTE_GONE:
		return sending_fail(s, BR_PEER, "broken off",
			s->file.spooled ? REASON_FROM(REASON(CONTACT_GONE), SEND_AGAIN)
					: REASON_FROM(REASON(CONTACT_GONE), RESUMABLE));
	case ROUTE_UNREACHABLE:
	case BR_UNREACHABLE:
		if (s->route.unpassed != 0)
			(void)gate_words_refuse(&s->op, BR_UNREACHABLE);
		return sending_fail_as_noticed(s, BR_UNREACHABLE, "unreachable");
	default:
		return sending_fail_as_noticed(s, code == BR_INVALID ? code : BR_ERROR, "failed");
	}
}

// Sets the contact, and checks the flags against its settings. text NULL: it is a file.
static int find_contact(struct operation *op, const char *to, unsigned flags, const char *text)
{
	const int code = gate_find_contact(op, to, flags);

	if (code != BR_OK)
		return code;
	if (op->hidden_once && (flags & (BR_LATER | BR_QUEUE)) != 0)
		return operation_fail(op, BR_INVALID, REASON(HIDDEN_LETTER));
	if (text != NULL && (flags & BR_BY_ADDRESS) != 0 && (op->flags & BR_HIDDEN) != 0 &&
		strlen(text) > ROUTE_CELL_TEXT_MAX)
		return operation_fail(op, BR_INVALID,
			REASON(HIDDEN_TEXT_TOO_LONG, REASON_NUMBER(ROUTE_CELL_TEXT_MAX)));
	return (flags & BR_QUEUE) != 0 ? send_queue_check((struct sending *)op, text) : BR_OK;
}

static void free_naming(struct sending *s)
{
	record_free(s->naming, sizeof(*s->naming));
	s->naming = NULL;
}

// Calls find_contact, unless `to` is a name that has to be looked up first.
static int find_recipient(struct sending *s, const char *to, unsigned flags, const char *text)
{
	if (!names_is_meant(&s->op, to))
		return find_contact(&s->op, to, flags, text);
	s->op.flags = flags;
	s->naming = calloc(1, sizeof(*s->naming));
	if (s->naming == NULL)
		return operation_fail(&s->op, BR_ERROR, REASON(NO_MEMORY));
	int code = naming_prepare(&s->op, s->naming, to);
	if (code == BR_OK && s->naming->contact[0] != 0) {
		code = find_contact(&s->op, s->naming->contact, flags, text);
		free_naming(s);
	}
	return code;
}

// Queues the message behind earlier ones for the contact that was found.
static void end_naming(struct sending *s)
{
	struct operation *op = &s->op;
	int code = op->stopped ? BR_STOPPED : op->code;

	if (code == BR_OK)
		code = find_contact(op, s->naming->contact, op->flags, s->text);
	free_naming(s);
	if (code == BR_OK)
		operation_restart(op);
	else
		operation_finish(op, code == BR_PEER
					     ? sending_fail_as_noticed(s, code, "unknown name")
					     : give_up(s, code));
}

static void resume(struct operation *op)
{
	struct sending *s = (struct sending *)op;
	int code = op->code == BR_UNREACHABLE && !s->accepted ? ROUTE_UNREACHABLE : op->code;
	const unsigned pair = s->route.pair;

	if (code != BR_OK) // another route may follow
		operation_follow_contact(op);
	if (s->naming != NULL) {
		end_naming(s);
		return;
	}
	free_stage(s);
	if (code == BR_RUNNING && !op->stopped) {
		run_route(op);
		return;
	}
	if (code < 0 && !s->reported && !op->stopped) {
		s->message.is_late = s->deadline_ms != 0 && host_now_ms() >= s->deadline_ms;
		s->route = route_next(&s->message, s->route, code);
		code = s->route.failure;
		if (s->route.pair > pair && s->route.transport != ROUTE_NONE &&
			s->route.transport != ROUTE_LETTER)
			operation_warn(op, REASON(TRYING_OTHER_RELAYS));
		if (s->route.transport != ROUTE_NONE) {
			run_route(op);
			return;
		}
	}
	operation_finish(op, s->reported ? op->code : give_up(s, code));
}

static void destroy(struct operation *op)
{
	struct sending *s = (struct sending *)op;

	if (s->text != NULL)
		sodium_memzero(s->text, s->offer.size);
	sodium_memzero(s->thread_key, sizeof(s->thread_key));
	free(s->text);
	sent_file_close(&s->file);
	free_naming(s);
}

static int check_flags(struct operation *op, unsigned flags)
{
	if ((flags & ~(unsigned)(EXCLUSIVE | BR_HIDDEN | BR_QUEUE)) != 0)
		return operation_fail(op, BR_INVALID, REASON(BAD_SEND_FLAGS));
	if (__builtin_popcount(flags & EXCLUSIVE) > 1)
		return operation_fail(op, BR_INVALID, REASON(EXCLUSIVE_FLAGS));
	if ((flags & BR_BY_ADDRESS) != 0 && op->queue_tag != ENDPOINT_OFFER_TEXT)
		return operation_fail(op, BR_INVALID, REASON(BY_ADDRESS_NO_FILES));
	return BR_OK;
}

static int copy_text(struct sending *s, const char *text, size_t size)
{
	struct operation *op = &s->op;
	const bool by_address = (op->flags & BR_BY_ADDRESS) != 0;

	s->offer = (struct endpoint_offer){.kind = ENDPOINT_OFFER_TEXT, .size = size};
	if (s->offer.size > ENDPOINT_OFFER_TEXT_MAX)
		return operation_fail(op, BR_INVALID,
			REASON(TEXT_TOO_LONG, REASON_NUMBER(ENDPOINT_OFFER_TEXT_MAX)));
	if (by_address && s->offer.size > ENDPOINT_TEXT_MAX)
		return operation_fail(op, BR_INVALID,
			REASON(BY_ADDRESS_TOO_LONG, REASON_NUMBER(ENDPOINT_TEXT_MAX)));
	s->text = calloc(1, size + 1);
	if (s->text != NULL)
		memcpy(s->text, text, size);
	return s->text != NULL ? BR_OK : operation_fail(op, BR_ERROR, REASON(NO_MEMORY));
}

// letter_kind: as in mail/letter.h. content: `size` bytes, or the file's path.
static int submit(struct br *br, const char *to, uint8_t letter_kind, const char *content,
	size_t size, unsigned flags, br_id *id)
{
	static const struct operation_kind kind = {.size = sizeof(struct sending),
		.start = start,
		.resume = resume,
		.destroy = destroy};
	const enum endpoint_offer_kind what =
		letter_kind == 'f' ? ENDPOINT_OFFER_FILE : ENDPOINT_OFFER_TEXT;
	struct sending *s = operation_create(br, &kind, id);

	if (s == NULL)
		return BR_ERROR;
	s->file.fd = s->file.writes = -1;
	s->kind = letter_kind;
	s->offer.size = size;
	s->op.queue_tag = (char)what;
	memcpy(s->id, s->op.settings.message_id, sizeof(s->id));
	memset(br->base.settings.message_id, 0, sizeof(s->id));
	if (sodium_is_zero(s->id, sizeof(s->id)))
		randombytes_buf(s->id, sizeof(s->id));
	if (content == NULL)
		return operation_submit(&s->op, client_refuse_null(br, "the text or the path"), id);
	s->covered_only = (flags & BR_COVER) != 0;
	if (s->covered_only)
		flags = (flags & ~(unsigned)BR_COVER) | BR_HIDDEN;
	int code = check_flags(&s->op, flags);
	if (code == BR_OK)
		code = find_recipient(s, to, flags, what == ENDPOINT_OFFER_TEXT ? content : NULL);
	if (code == BR_OK)
		code = what == ENDPOINT_OFFER_TEXT
			       ? copy_text(s, content, size)
			       : sent_file_open(&s->op, &s->file, content, &s->offer);
	if (code == BR_OK && s->naming == NULL)
		code = introduction_store(&s->op);
	return operation_submit(&s->op, code, id);
}

int br_send_text(struct br *br, const char *to, const char *text, unsigned flags, br_id *id)
{
	return submit(br, to, 't', text, text != NULL ? strlen(text) : 0, flags, id);
}

static int submit_bytes(
	struct br *br, const char *to, const void *data, size_t size, unsigned flags, br_id *id)
{
	if (size > MAIL_TEXT_MAX)
		return operation_fail(&br->base, BR_INVALID,
			REASON(BYTES_TOO_LONG, REASON_NUMBER(MAIL_TEXT_MAX)));
	return submit(br, to, 'b', size > 0 ? data : "", size, flags, id);
}

int br_send_bytes(struct br *br, const char *to, const void *data, size_t size, br_id *id)
{
	return submit_bytes(br, to, data, size, BR_LATER, id);
}

int br_queue_bytes(struct br *br, const char *to, const void *data, size_t size, br_id *id)
{
	return submit_bytes(br, to, data, size, BR_LATER | BR_QUEUE, id);
}

int br_send_card(struct br *br, const char *to, br_id *id)
{
	const char *card = br_card(br);

	return card != NULL ? submit(br, to, 'c', card, strlen(card), BR_LATER, id) : BR_INVALID;
}

int br_send_file(struct br *br, const char *to, const char *path, unsigned flags, br_id *id)
{
	return submit(br, to, 'f', path, 0, flags, id);
}
