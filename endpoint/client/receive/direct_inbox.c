// SPDX-License-Identifier: BSD-3-Clause
// See direct_inbox.h. What has come of a file stays in the folder under a hidden name, so that the
// next call goes on there.
#include "endpoint/client/receive/direct_inbox.h"

#include "endpoint/client/base/admission.h"
#include "endpoint/client/relay/gate.h"
#include "endpoint/core/relay_pin.h"
#include "endpoint/client/relay/nearby.h"
#include "endpoint/messages/route.h"
#include "endpoint/client/store/arrival.h"
#include "endpoint/client/base/call_loop.h"
#include "endpoint/client/relay/registration.h"
#include "endpoint/phone/burst.h"
#include "endpoint/transfer.h"
#include "lib/crypto/blake3.h"
#include "lib/file/file.h"

#include <sodium.h>

#include <stdckdint.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	PIECE = 32 * 1024,
	QUIET = 'D',
	GONE_MS = 2000, // nothing has come of a file for so long: its sender may be gone
};

static struct direct_file *file_of_call(struct direct_inbox *inbox, uint64_t call)
{
	for (unsigned i = 0; i < DIRECT_FILES; i++)
		if (inbox->files[i].call == call)
			return &inbox->files[i];
	return NULL;
}

static struct phone *phone_of(const struct direct_inbox *inbox)
{
	return phone_driver_phone(inbox->driver);
}

static struct arrival_from from_of(const struct direct_file *file)
{
	return (struct arrival_from){.identity_key = file->identity_key, .offer = file->offer};
}

static const char *name_of(const struct direct_inbox *inbox, const struct direct_file *file,
	char text[ARRIVAL_NAME_SIZE])
{
	const struct arrival_from from = from_of(file);
	return arrival_name(inbox->op, &from, text);
}

static void close_file(struct direct_inbox *inbox, struct direct_file *file, bool told)
{
	char name[ARRIVAL_NAME_SIZE];
	if (file->asking && !inbox->op->stopped)
		operation_emit(
			inbox->op, (struct br_event){.type = BR_OFFER_GONE, .id = file->offer});
	file->asking = false;
	if (file->text != NULL) {
		record_free(file->text, file->thing.size);
		file->text = NULL;
		file->open = false;
	}
	if (file->open && !told)
		operation_warn(inbox->op,
			REASON(INCOMING_RESUMABLE, name_of(inbox, file, name),
				REASON_NUMBER(file->size), REASON_NUMBER(file->thing.size)));
	if (file->open)
		inbox_close(&file->file);
	file->open = false;
}

// ---- a file ----

// Shows the phone what is there from an earlier call. False: it cannot be read.
static bool show_have(struct direct_inbox *inbox, struct direct_file *file)
{
	uint8_t bytes[PIECE];
	for (uint64_t at = 0; at < file->size;) {
		uint64_t left = file->size - at;
		ssize_t got =
			pread(file->file.fd, bytes, left < PIECE ? (size_t)left : PIECE, (off_t)at);
		if (got <= 0)
			return false;
		phone_stream_have(phone_of(inbox), file->stream, bytes, (size_t)got);
		at += (uint64_t)got;
	}
	return lseek(file->file.fd, (off_t)file->size, SEEK_SET) >= 0;
}

// What the same contact has sent under the same id.
static void part_name(const struct direct_file *file, char hex[static 33])
{
	struct blake3 hash;
	uint8_t id[16];
	blake3_begin(&hash);
	blake3_add(&hash, file->identity_key, sizeof(file->identity_key));
	blake3_add(&hash, file->thing.id, sizeof(file->thing.id));
	blake3_finish(&hash, id, sizeof(id));
	sodium_bin2hex(hex, 33, id, sizeof(id));
}

// The call of a sender that was killed lives on for a while. If the contact offers the same file
// again, that call ends here, so that the file goes on where it was.
static void release_gone(struct direct_inbox *inbox, const struct direct_file *file)
{
	const struct endpoint_time now = phone_driver_now();
	for (unsigned i = 0; i < DIRECT_FILES; i++) {
		struct direct_file *old = &inbox->files[i];
		if (old == file || !old->open || now.monotonic_ms < old->came_ms + GONE_MS ||
			memcmp(old->identity_key, file->identity_key, ENDPOINT_KEY_SIZE) != 0 ||
			memcmp(old->thing.id, file->thing.id, sizeof(file->thing.id)) != 0)
			continue;
		close_file(inbox, old, true);
		phone_hangup(phone_of(inbox), old->call, now);
		old->call = 0;
	}
}

// Checks what can be refused without asking the user, and fills in the offer.
static enum phone_stream_answer check(
	struct direct_inbox *inbox, struct direct_file *file, struct endpoint_offer *offer)
{
	struct operation *op = inbox->op;
	uint8_t bytes[ENDPOINT_OFFER_SIZE];
	const struct arrival_from from = from_of(file);
	*offer = (struct endpoint_offer){.kind = ENDPOINT_OFFER_TEXT, .size = file->thing.size};
	if (file->thing.kind == PHONE_LINE && inbox->session == NULL)
		return offer->size <= ENDPOINT_OFFER_TEXT_MAX ? PHONE_STREAM_GO_ON
							      : PHONE_STREAM_TOO_LARGE;
	if (file->thing.kind != PHONE_FILE)
		return PHONE_STREAM_DECLINED;
	offer->kind = ENDPOINT_OFFER_FILE;
	memcpy(offer->name, file->thing.name, sizeof(offer->name));
	if (!endpoint_offer_parse(bytes, endpoint_offer_build(bytes, offer), offer))
		return PHONE_STREAM_DECLINED;
	memcpy(file->thing.name, offer->name, sizeof(offer->name)); // the parser has made it safe
	if (op->settings.directory == NULL) {
		arrival_declined(op, &from, offer->name, offer->size, REASON(NO_FOLDER));
		return PHONE_STREAM_DECLINED;
	}
	if (file->thing.size > op->settings.limit) {
		arrival_declined(op, &from, offer->name, offer->size, REASON(OVER_LIMIT));
		return PHONE_STREAM_TOO_LARGE;
	}
	return PHONE_STREAM_GO_ON;
}

// Prepares the memory of a text, or the part of a file.
static enum phone_stream_answer take(struct direct_inbox *inbox, struct direct_file *file)
{
	struct operation *op = inbox->op;
	const struct phone_thing *thing = &file->thing;
	const struct arrival_from from = from_of(file);
	char hex[33];
	if (thing->kind == PHONE_LINE) {
		size_t size;
		file->text = ckd_add(&size, thing->size, 1) ? nullptr : calloc(1, size);
		file->open = file->text != NULL;
		return file->open ? PHONE_STREAM_GO_ON : PHONE_STREAM_DECLINED;
	}
	part_name(file, hex);
	release_gone(inbox, file);
	int result = inbox_resume(
		&file->file, op->settings.directory, thing->name, thing->size, hex, &file->size);
	file->open = result == 0;
	file->came_ms = host_now_ms();
	if (result == 0 && show_have(inbox, file))
		return PHONE_STREAM_GO_ON;
	if (result == -EBUSY)
		arrival_declined(op, &from, thing->name, thing->size, REASON(ALREADY_RECEIVING));
	else
		arrival_declined(op, &from, thing->name, thing->size,
			REASON(CANNOT_SAVE, op->settings.directory,
				strerror(result != 0 ? -result : EIO)));
	return result == -ENOSPC || result == -EDQUOT || result == -EFBIG ? PHONE_STREAM_NO_ROOM
									  : PHONE_STREAM_DECLINED;
}

static void answer(
	struct direct_inbox *inbox, struct direct_file *file, enum phone_stream_answer verdict)
{
	file->asking = false;
	if (verdict == PHONE_STREAM_GO_ON)
		verdict = take(inbox, file);
	if (verdict != PHONE_STREAM_GO_ON)
		close_file(inbox, file, true);
	phone_stream_answer(phone_of(inbox), file->stream, verdict, phone_driver_now());
}

void direct_inbox_answer(struct direct_inbox *inbox, br_id id, bool yes)
{
	for (unsigned i = 0; i < DIRECT_FILES; i++) {
		struct direct_file *file = &inbox->files[i];
		if (file->offer == id && file->asking) {
			answer(inbox, file, yes ? PHONE_STREAM_GO_ON : PHONE_STREAM_DECLINED);
		} else if (file->offer == id && file->open && !yes) {
			file->file.stays = false;
			close_file(inbox, file, true);
			phone_stream_keep(phone_of(inbox), file->stream, false, phone_driver_now());
		}
	}
}

static void offered(
	struct direct_inbox *inbox, struct direct_file *file, const struct phone_event *event)
{
	if (file->stream != 0 && (file->open || file->asking)) { // one at a time in a call
		phone_stream_answer(phone_of(inbox), event->stream.id, PHONE_STREAM_DECLINED,
			phone_driver_now());
		return;
	}
	file->stream = event->stream.id;
	file->thing = *event->stream.thing;
	struct endpoint_offer offer;
	const struct arrival_from from = from_of(file);
	const enum phone_stream_answer verdict = check(inbox, file, &offer);
	file->asking = verdict == PHONE_STREAM_GO_ON && inbox->op->settings.ask;
	if (file->asking)
		file->offer = arrival_offer(inbox->op, &from, &offer);
	else
		answer(inbox, file, verdict);
}

static void data(
	struct direct_inbox *inbox, struct direct_file *file, const struct phone_event *event)
{
	int result = 0;
	file->came_ms = host_now_ms();
	if (file->text != NULL) {
		if (event->stream.offset <= file->thing.size &&
			event->size <= file->thing.size - event->stream.offset)
			memcpy(file->text + event->stream.offset, event->data, event->size);
		return;
	}
	if (event->stream.offset == 0 && file->size > 0) { // of another file
		result = ftruncate(file->file.fd, 0) == 0 && lseek(file->file.fd, 0, SEEK_SET) == 0
				 ? 0
				 : -errno;
		file->size = 0;
	}
	if (result == 0)
		result = file_write(file->file.fd, event->data, event->size);
	file->size += event->size;
	if (result == 0)
		return;
	operation_warn(inbox->op,
		REASON(FOLDER_UNWRITABLE, inbox->op->settings.directory, strerror(-result)));
	phone_stream_keep(phone_of(inbox), file->stream, false, phone_driver_now());
}

static void whole(
	struct direct_inbox *inbox, struct direct_file *file, const struct phone_event *event)
{
	const uint8_t *id = phone_stream_message_id(phone_of(inbox), file->stream);
	struct arrival_from from = from_of(file);
	from.id = id != NULL && !sodium_is_zero(id, MESSAGE_ID_SIZE) ? id : NULL;
	if (arrival_is_repeat(inbox->op, &from)) {
		file->file.stays = false;
		close_file(inbox, file, true);
		phone_stream_keep(phone_of(inbox), file->stream, true, phone_driver_now());
		return;
	}
	if (file->text != NULL) {
		const bool taken = arrival_text(inbox->op, &from, file->text, file->thing.size);
		phone_stream_keep(phone_of(inbox), file->stream, taken, phone_driver_now());
		return;
	}
	int result = call_loop_keep(inbox->op->br, &file->file);
	if (result == 0)
		arrival_file(inbox->op, &from, file->file.path, file->thing.size, event->data);
	else
		operation_warn(
			inbox->op, REASON(CANNOT_KEEP, file->thing.name,
					   inbox->op->settings.directory, strerror(-result)));
	phone_stream_keep(phone_of(inbox), file->stream, result == 0, phone_driver_now());
}

// ---- calls ----

static void connected(struct direct_inbox *inbox, const struct phone_event *event)
{
	struct direct_file *file = file_of_call(inbox, 0);
	if (file == NULL || event->incoming.trust != PHONE_KNOWN ||
		(inbox->session != NULL && operation_has_devices(inbox->op))) {
		phone_hangup(phone_of(inbox), event->call, phone_driver_now());
		return;
	}
	*file = (struct direct_file){.call = event->call};
	memcpy(file->identity_key, event->incoming.identity_key, ENDPOINT_KEY_SIZE);
	phone_answer(phone_of(inbox), event->call, phone_driver_now());
}

static void on_event(void *context, const struct phone_event *event)
{
	struct direct_inbox *inbox = context;
	if (event->type == PHONE_CONNECT) {
		connected(inbox, event);
		return;
	}
	if (inbox->leaving && event->type == PHONE_OTHER &&
		event->relay.inner->type == ENDPOINT_WITHDRAWN &&
		phone_withdraw(phone_of(inbox), phone_driver_now())) {
		inbox->leaving = false;
		session_left(inbox->session);
		return;
	}
	if (event->type == PHONE_REGISTERED) // the listener's session stores the pin
		core_pin_relay_key(phone_core(phone_of(inbox), event->relay.number));
	struct direct_file *file = event->call != 0 ? file_of_call(inbox, event->call) : NULL;
	if (file == NULL)
		return;
	if (event->type == PHONE_STREAM_OFFERED)
		offered(inbox, file, event);
	else if (event->type == PHONE_ENDED)
		close_file(inbox, file, false), file->call = 0;
	else if (event->type == PHONE_STREAM_ENDED && file->asking &&
		 event->stream.id == file->stream)
		close_file(inbox, file, true);
	if (!file->open || event->stream.id != file->stream)
		return;
	if (event->type == PHONE_STREAM_DATA) {
		data(inbox, file, event);
	} else if (event->type == PHONE_STREAM_WHOLE) {
		whole(inbox, file, event);
	} else if (event->type == PHONE_STREAM_ENDED) {
		bool kept = event->stream.result == PHONE_STREAM_KEPT;
		if (event->stream.result == PHONE_STREAM_DAMAGED) {
			operation_warn(inbox->op, REASON(INCOMING_DAMAGED, file->thing.name));
			file->file.stays = false;
		}
		close_file(inbox, file, event->stream.result != PHONE_STREAM_BROKEN);
		if (event->stream.result != PHONE_STREAM_BROKEN)
			inbox->came(inbox->context, kept);
	}
}

bool direct_inbox_takes(const struct direct_inbox *inbox, const uint8_t *offer, size_t size)
{
	return inbox->driver != NULL && size > 0 && offer[0] == QUIET;
}

bool direct_inbox_has_refused(const struct direct_inbox *inbox, const struct endpoint_peer *from,
	const struct endpoint_offer *offer)
{
	return offer->size >= ROUTE_DIRECT_LEAST && id_set_has(&inbox->refused, from->delivery_key);
}

static enum phone_trust trust(void *context, const uint8_t identity_key[ENDPOINT_KEY_SIZE],
	const struct endpoint_peer *peer)
{
	struct direct_inbox *inbox = context;
	const struct contacts *contacts;
	if (operation_contacts(inbox->op, &contacts) != BR_OK)
		return PHONE_REFUSED;
	enum phone_trust result = admission_of_caller(inbox->op, contacts, identity_key, peer);
	contacts_release(contacts);
	if (result == PHONE_REFUSED)
		id_set_add(&inbox->refused, peer->delivery_key);
	else
		id_set_remove(&inbox->refused, peer->delivery_key);
	return result == PHONE_KNOWN ? PHONE_KNOWN : PHONE_REFUSED;
}

// Completes the configuration, makes the phone, and wipes the former. Returns 0 or a negative
// errno.
static int open_phone(
	struct direct_inbox *inbox, struct phone_config *config, const struct identity *identity)
{
	config->relay_after_ms = UINT32_MAX;
	config->trust = trust;
	config->trust_context = inbox;
	memcpy(config->namespace_id, identity->namespace_id, ENDPOINT_KEY_SIZE);
	memcpy(config->identity_seed, identity->identity_seed, ENDPOINT_KEY_SIZE);
	memcpy(config->delivery_seed, identity->delivery_seed, ENDPOINT_KEY_SIZE);
	const int result =
		phone_driver_create(&inbox->driver, inbox->op->host->loop, config, on_event, inbox);
	if (result == 0) {
		phone_take(phone_of(inbox), PHONE_TAKE_STREAMS, config->identity_seed);
		gate_attach(inbox->op, phone_of(inbox), NULL);
	}
	sodium_memzero(config, sizeof(*config));
	return result;
}

bool direct_inbox_begin_lan(struct direct_inbox *inbox, struct operation *op,
	void (*came)(void *context, bool kept), void *context)
{
	struct phone_config config = {.no_port_mapping = true};
	struct identity identity;
	inbox->op = op;
	inbox->came = came;
	inbox->context = context;
	if (operation_keys(op, &identity) != BR_OK)
		return false;
	const int result = open_phone(inbox, &config, &identity);
	identity_wipe(&identity);
	if (result != 0)
		operation_warn(op, REASON(NO_SOCKET, strerror(-result)));
	if (result != 0 || !nearby_listen(op, LAN_MESSAGES))
		return false;
	nearby_attach(op, phone_of(inbox));
	return true;
}

void direct_inbox_begin(struct direct_inbox *inbox, struct session *session,
	const struct identity *identity, uint64_t seed, void (*came)(void *context, bool kept),
	void *context)
{
	const struct endpoint_config *its = &session->relays[0].config;
	struct phone_config config = {
		.relay_count = session->relay_count,
		.epoch_seconds = its->epoch_seconds,
		.token = its->token,
		.token_context = its->token_context,
	};
	inbox->op = session->op;
	inbox->session = session;
	inbox->came = came;
	inbox->context = context;
	gate_configure(inbox->op, true, &config);
	for (size_t i = 0; i < session->relay_count; i++) {
		its = &session->relays[i].config;
		config.relays[i].has_key = its->relay_key_pinned;
		config.relays[i].address_count = its->relay_count;
		memcpy(config.relays[i].key, its->relay_key, ENDPOINT_KEY_SIZE);
		memcpy(config.relays[i].addresses, its->relays, sizeof(its->relays));
	}
	const int result = open_phone(inbox, &config, identity);
	if (result != 0) {
		operation_warn(inbox->op, REASON(NO_DIRECT_TRANSFERS, strerror(-result)));
		return;
	}
	registration_begin_phone(phone_of(inbox), seed);
}

bool direct_inbox_leave(struct direct_inbox *inbox)
{
	inbox->leaving =
		inbox->driver != NULL && !phone_withdraw(phone_of(inbox), phone_driver_now());
	return inbox->leaving;
}

void direct_inbox_end(struct direct_inbox *inbox)
{
	if (inbox->driver == NULL)
		return;
	for (unsigned i = 0; i < DIRECT_FILES; i++)
		close_file(inbox, &inbox->files[i], false);
	if (inbox->session == NULL) // tells the senders, without waiting for them
		(void)phone_withdraw(phone_of(inbox), phone_driver_now());
	phone_driver_close(inbox->driver, NULL, NULL);
	if (inbox->session == NULL)
		nearby_close(inbox->op);
	inbox->driver = NULL;
	id_set_clear(&inbox->refused);
}
