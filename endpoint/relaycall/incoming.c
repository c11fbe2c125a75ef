// SPDX-License-Identifier: BSD-3-Clause
// See incoming.h.
#include "endpoint/relaycall/incoming.h"

#include "endpoint/relaycall/shown.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STALL_MS = 90 * 1000 }; // a sender gives up after a minute

static struct shown_from from_of(const struct incoming *in)
{
	return (struct shown_from){.delivery_key = in->from.delivery_key};
}

static const char *name_of(const struct incoming *in, char text[SHOWN_NAME_SIZE])
{
	const struct shown_from from = from_of(in);
	return shown_name(in->relay->session->options, &from, text);
}

// ---- what the transfer asks for ----

static void send_frame(void *context, const uint8_t *data, size_t size)
{
	struct incoming *in = context;
	endpoint_send(in->relay->core, in->call, data, size, session_now());
}

static bool write_bytes(void *context, const uint8_t *data, size_t size)
{
	struct incoming *in = context;

	if (in->text != NULL) {
		memcpy(in->text + in->text_size, data, size);
		in->text_size += size;
		return true;
	}
	int result = inbox_write(&in->file, data, size);
	if (result != 0)
		relaycall_fail(0, "cannot write into %s: %s",
			in->relay->session->options->directory, strerror(-result));
	return result == 0;
}

static void tell_file(const struct incoming *in)
{
	const struct shown_from from = from_of(in);
	struct endpoint_transfer_status status;

	endpoint_transfer_status(in->transfer, &status);
	shown_file(in->relay->session->options, &from, in->file.path, in->offer.size, status.hash);
}

static bool keep(void *context)
{
	struct incoming *in = context;
	const struct shown_from from = from_of(in);

	if (in->text != NULL)
		return shown_text(in->relay->session->options, &from, in->text, in->text_size);
	int result = inbox_keep(&in->file);
	if (result != 0) {
		relaycall_fail(0, "cannot put \"%s\" into %s: %s", in->offer.name,
			in->relay->session->options->directory, strerror(-result));
		return false;
	}
	tell_file(in);
	return true;
}

// ---- what is not taken ----

static bool too_large(const struct relaycall_options *options, const struct endpoint_offer *offer)
{
	return offer->size > ENDPOINT_TRANSFER_SIZE_MAX ||
	       (options->has_limit && offer->size > options->limit);
}

bool incoming_takes(const struct session *session, const struct endpoint_offer *offer)
{
	return offer->kind != ENDPOINT_OFFER_FILE ||
	       (session->options->directory != NULL && !too_large(session->options, offer));
}

// ENDPOINT_TRANSFER_RUNNING: the file is begun. Else why it is not taken.
static enum endpoint_transfer_state begin_file(struct incoming *in)
{
	const struct relaycall_options *options = in->relay->session->options;
	const struct shown_from from = from_of(in);

	if (options->directory == NULL) {
		shown_declined(options, &from, in->offer.name, in->offer.size,
			"there is no folder for files (--dir FOLDER)");
		return ENDPOINT_TRANSFER_NO_FILES;
	}
	if (too_large(options, &in->offer)) {
		shown_declined(options, &from, in->offer.name, in->offer.size,
			"that is more than --limit allows");
		return ENDPOINT_TRANSFER_TOO_LARGE;
	}
	int result = inbox_open(&in->file, options->directory, in->offer.name, in->offer.size);
	if (result == 0)
		return ENDPOINT_TRANSFER_RUNNING;
	shown_declined(options, &from, in->offer.name, in->offer.size,
		"it cannot be kept in %s: %s", options->directory, strerror(-result));
	return result == -ENOSPC || result == -EDQUOT || result == -EFBIG
		       ? ENDPOINT_TRANSFER_NO_ROOM
		       : ENDPOINT_TRANSFER_UNKEPT;
}

bool incoming_begin(struct incoming *in, struct session_relay *relay, uint64_t call,
	const struct endpoint_peer *from, const struct endpoint_offer *offer)
{
	const struct endpoint_transfer_output output = {
		.context = in, .send = send_frame, .write = write_bytes, .keep = keep};
	enum endpoint_transfer_state state = ENDPOINT_TRANSFER_RUNNING;

	memset(in, 0, sizeof(*in));
	in->relay = relay;
	in->from = *from;
	in->offer = *offer;
	in->file.fd = -1;
	if (offer->kind == ENDPOINT_OFFER_FILE)
		state = begin_file(in);
	else
		in->text = malloc(offer->size + 1);
	in->told = in->refused = state != ENDPOINT_TRANSFER_RUNNING;
	int result = in->refused ? endpoint_transfer_refuse(&in->transfer, &output, state)
				 : endpoint_transfer_receive(&in->transfer, &output, offer->size);
	if (result != 0 || (offer->kind != ENDPOINT_OFFER_FILE && in->text == NULL)) {
		relaycall_fail(0, "declined what a contact sends: not enough memory");
		inbox_close(&in->file);
		free(in->text);
		endpoint_transfer_free(in->transfer);
		memset(in, 0, sizeof(*in));
		return false;
	}
	in->call = call;
	in->stall_at = session_now().monotonic_ms + STALL_MS;
	return true;
}

bool incoming_receive(struct incoming *in, const uint8_t *data, size_t size)
{
	struct endpoint_transfer_status status;

	endpoint_transfer_data(in->transfer, data, size, session_now());
	endpoint_transfer_status(in->transfer, &status);
	if (status.arrived > in->arrived) {
		in->arrived = status.arrived;
		in->stall_at = session_now().monotonic_ms + STALL_MS;
	}
	if (status.state == ENDPOINT_TRANSFER_RUNNING || in->refused)
		return false;
	if (status.state == ENDPOINT_TRANSFER_DAMAGED && !in->told)
		relaycall_fail(0, "what arrived of \"%s\" is not what was sent", in->offer.name);
	in->told = true; // or said where it failed
	return true;
}

bool incoming_is_kept(const struct incoming *in)
{
	struct endpoint_transfer_status status;

	endpoint_transfer_status(in->transfer, &status);
	return status.state == ENDPOINT_TRANSFER_DONE;
}

uint64_t incoming_tick(struct incoming *in)
{
	const struct endpoint_time now = session_now();
	char name[SHOWN_NAME_SIZE];

	if (now.monotonic_ms < in->stall_at) {
		const uint64_t at = endpoint_transfer_tick(in->transfer, now);
		return at < in->stall_at ? at : in->stall_at;
	}
	if (!in->told)
		relaycall_fail(0,
			"%s has sent nothing for %d s, after %llu of %llu bytes: ask for it again",
			name_of(in, name), STALL_MS / 1000, (unsigned long long)in->arrived,
			(unsigned long long)in->offer.size);
	in->told = true;
	endpoint_close(in->relay->core, in->call, now);
	incoming_end(in);
	return ENDPOINT_NEVER;
}

void incoming_end(struct incoming *in)
{
	struct endpoint_transfer_status status;
	char name[SHOWN_NAME_SIZE];

	if (in->call == 0)
		return;
	endpoint_transfer_status(in->transfer, &status);
	if (!in->told)
		relaycall_fail(0, "%s has broken off after %llu of %llu bytes", name_of(in, name),
			(unsigned long long)status.arrived, (unsigned long long)in->offer.size);
	inbox_close(&in->file);
	if (in->text != NULL)
		sodium_memzero(in->text, in->offer.size);
	free(in->text);
	endpoint_transfer_free(in->transfer);
	memset(in, 0, sizeof(*in));
}
