// SPDX-License-Identifier: BSD-3-Clause
// See incoming.h.
#include "endpoint/client/receive/incoming.h"

#include "endpoint/client/base/admission.h"
#include "endpoint/client/store/arrival.h"
#include "endpoint/client/base/call_loop.h"
#include "lib/file/file.h"

#include <sodium.h>

#include <stdckdint.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { STALL_MS = 90 * 1000 }; // a sender gives up after a minute

static struct arrival_from from_of(const struct incoming *in)
{
	return (struct arrival_from){.delivery_key = in->from.delivery_key,
		.identity_key = live_status(in->live).identity_key,
		.id = live_status(in->live).id,
		.card = live_status(in->live).card,
		.proof = live_status(in->live).proof_size == sizeof(struct name_proof)
				 ? (const void *)(strchr(live_status(in->live).card, 0) + 1)
				 : NULL,
		.offer = in->id,
		.live = true};
}

static const char *name_of(const struct incoming *in, char text[ARRIVAL_NAME_SIZE])
{
	const struct arrival_from from = from_of(in);
	return arrival_name(in->relay->session->op, &from, text);
}

// ---- what the transfer asks for ----

static void send_frame(void *context, const uint8_t *data, size_t size)
{
	struct incoming *in = context;
	endpoint_send(in->relay->core, in->call, data, size, endpoint_driver_now());
}

static bool write_bytes(void *context, const uint8_t *data, size_t size)
{
	struct incoming *in = context;

	if (in->text != NULL) {
		memcpy(in->text + in->text_size, data, size);
		in->text_size += size;
		return true;
	}
	int result = file_write(in->file.fd, data, size);
	if (result != 0)
		operation_warn(in->relay->session->op,
			REASON(FOLDER_UNWRITABLE, in->relay->session->op->settings.directory,
				strerror(-result)));
	return result == 0;
}

static void tell_file(const struct incoming *in)
{
	const struct arrival_from from = from_of(in);
	const struct endpoint_transfer_status status = live_status(in->live).transfer;

	arrival_file(in->relay->session->op, &from, in->file.path, in->offer->size, status.hash);
}

static bool keep(void *context)
{
	struct incoming *in = context;
	const struct arrival_from from = from_of(in);

	in->repeat = arrival_is_repeat(in->relay->session->op, &from);
	if (in->repeat)
		return true;
	if (in->text != NULL)
		return arrival_text(in->relay->session->op, &from, in->text, in->text_size);
	int result = call_loop_keep(in->relay->session->op->br, &in->file);
	if (result != 0) {
		operation_warn(in->relay->session->op,
			REASON(CANNOT_KEEP, in->offer->name,
				in->relay->session->op->settings.directory, strerror(-result)));
		return false;
	}
	tell_file(in);
	return true;
}

// ---- what is not taken ----

static bool too_large(const struct operation *op, const struct endpoint_offer *offer)
{
	return offer->size > ENDPOINT_TRANSFER_SIZE_MAX || offer->size > op->settings.limit;
}

// ENDPOINT_TRANSFER_RUNNING: the file is begun. Else why it is not taken.
static enum endpoint_transfer_state begin_file(struct incoming *in)
{
	struct operation *op = in->relay->session->op;
	const struct arrival_from from = from_of(in);

	if (op->settings.directory == NULL) {
		arrival_declined(op, &from, in->offer->name, in->offer->size, REASON(NO_FOLDER));
		return ENDPOINT_TRANSFER_NO_FILES;
	}
	if (too_large(op, in->offer)) {
		arrival_declined(op, &from, in->offer->name, in->offer->size, REASON(OVER_LIMIT));
		return ENDPOINT_TRANSFER_TOO_LARGE;
	}
	int result =
		inbox_open(&in->file, op->settings.directory, in->offer->name, in->offer->size);
	if (result == 0)
		return ENDPOINT_TRANSFER_RUNNING;
	arrival_declined(op, &from, in->offer->name, in->offer->size,
		REASON(CANNOT_SAVE, op->settings.directory, strerror(-result)));
	return result == -ENOSPC || result == -EDQUOT || result == -EFBIG
		       ? ENDPOINT_TRANSFER_NO_ROOM
		       : ENDPOINT_TRANSFER_UNKEPT;
}

// ---- the decision ----

static void take(struct incoming *in)
{
	enum endpoint_transfer_state state = ENDPOINT_TRANSFER_RUNNING;

	if (in->offer->kind == ENDPOINT_OFFER_FILE) {
		state = begin_file(in);
	} else {
		size_t size;
		in->text = ckd_add(&size, in->offer->size, 1) ? nullptr : malloc(size);
		state = in->text != NULL ? state : ENDPOINT_TRANSFER_UNKEPT;
	}
	in->taken = state == ENDPOINT_TRANSFER_RUNNING;
	if (admission_keep_thread(
		    in->relay->session->op, THREADS_FROM_STRANGER, in->live, &in->from))
		live_confirm_thread(in->live);
	live_take(in->live, state);
}

static int accept_call(const struct incoming *in)
{
	const bool has_devices = operation_has_devices(in->relay->session->op);

	return endpoint_accept(in->relay->core, in->call, LIVE_ANSWER_DEVICES,
		has_devices ? sizeof(LIVE_ANSWER_DEVICES) : sizeof(LIVE_ANSWER),
		endpoint_driver_now());
}

void incoming_answer(struct incoming *in, bool yes)
{
	struct endpoint *core = in->relay->core;

	if (in->id != 0 && !in->asking) {
		if (!yes && !in->told) {
			in->told = true;
			in->stall_at = 0;
			(void)incoming_tick(in);
		}
		return;
	}
	in->asking = false;
	in->stall_at = host_now_ms() + STALL_MS;
	if (in->accepted && yes) {
		take(in);
	} else if (in->accepted) {
		live_decline(in->live);
	} else if (yes && accept_call(in) == 0) {
		in->accepted = true;
	} else {
		endpoint_decline(core, in->call, endpoint_driver_now());
		incoming_end(in);
	}
}

static void ask(struct incoming *in)
{
	struct operation *op = in->relay->session->op;
	const bool is_file = in->offer->kind == ENDPOINT_OFFER_FILE;
	const struct arrival_from from = from_of(in);

	// A file that cannot be taken needs no question; begin_file says why.
	if (!op->settings.ask ||
		(is_file && (op->settings.directory == NULL || too_large(op, in->offer)))) {
		incoming_answer(in, true);
		return;
	}
	in->asking = true;
	in->id = arrival_offer(op, &from, in->offer);
}

static void offered(void *context)
{
	struct incoming *in = context;
	const struct live_status status = live_status(in->live);

	if (!admission_of_message(in->relay->session->op, status.identity_key, &in->from))
		live_decline(in->live);
	else if (status.name_withheld)
		ask(in);
	else
		take(in);
}

void incoming_begin(struct incoming *in, const struct handshake_identity *self,
	const struct endpoint_event *invite)
{
	struct live_config config = {.self = self,
		.sender = *invite->invite.caller,
		.output = {.context = in, .send = send_frame, .write = write_bytes, .keep = keep},
		.offered = offered};

	in->call = invite->call;
	in->from = config.sender;
	in->file.fd = -1;
	in->stall_at = ENDPOINT_NEVER;
	endpoint_self(in->relay->core, &config.receiver);
	if (live_invited(&in->live, &config, invite->data, invite->size) != 0) {
		operation_warn(in->relay->session->op, REASON(INCOMING_NO_MEMORY));
		incoming_answer(in, false);
		return;
	}
	in->offer = live_status(in->live).offer;
	// The user is asked as soon as the offer is complete.
	if (live_status(in->live).name_withheld)
		incoming_answer(in, true);
	else
		ask(in);
}

// ---- the transfer ----

bool incoming_receive(struct incoming *in, const uint8_t *data, size_t size)
{
	live_data(in->live, data, size, endpoint_driver_now());
	const struct endpoint_transfer_status status = live_status(in->live).transfer;
	if (status.arrived > in->arrived || in->asking) {
		in->arrived = status.arrived;
		in->stall_at = host_now_ms() + STALL_MS;
	}
	if (status.state == ENDPOINT_TRANSFER_RUNNING || !in->taken)
		return false;
	if (status.state == ENDPOINT_TRANSFER_DAMAGED && !in->told)
		operation_warn(in->relay->session->op, REASON(INCOMING_DAMAGED, in->offer->name));
	in->told = true; // or said where it failed
	return true;
}

bool incoming_is_kept(const struct incoming *in)
{
	return live_status(in->live).transfer.state == ENDPOINT_TRANSFER_DONE;
}

uint64_t incoming_tick(struct incoming *in)
{
	const struct endpoint_time now = endpoint_driver_now();
	char name[ARRIVAL_NAME_SIZE];

	if (live_status(in->live).state == LIVE_FAILED) {
		operation_warn(in->relay->session->op, REASON(INCOMING_NO_MEMORY));
	} else if (now.monotonic_ms < in->stall_at) {
		const uint64_t at = live_tick(in->live, now);
		return at < in->stall_at ? at : in->stall_at;
	} else if (in->taken && !in->told) {
		operation_warn(in->relay->session->op,
			REASON(INCOMING_STALLED, name_of(in, name), REASON_NUMBER(STALL_MS / 1000),
				REASON_NUMBER(in->arrived), REASON_NUMBER(in->offer->size)));
	}
	in->told = true;
	endpoint_close(in->relay->core, in->call, now);
	incoming_end(in);
	return ENDPOINT_NEVER;
}

void incoming_end(struct incoming *in)
{
	char name[ARRIVAL_NAME_SIZE];

	if (in->call == 0)
		return;
	if (in->asking && !in->relay->session->ending)
		operation_emit(in->relay->session->op,
			(struct br_event){.type = BR_OFFER_GONE, .id = in->id});
	if (in->taken && !in->told)
		operation_warn(in->relay->session->op,
			REASON(INCOMING_BROKEN, name_of(in, name), REASON_NUMBER(in->arrived),
				REASON_NUMBER(in->offer->size)));
	inbox_close(&in->file);
	if (in->text != NULL)
		sodium_memzero(in->text, in->offer->size);
	free(in->text);
	live_free(in->live);
	memset(in, 0, sizeof(*in));
}
