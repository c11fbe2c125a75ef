// SPDX-License-Identifier: BSD-3-Clause
// Sends a file on the best path between two phones (phone_streams.h). See sending.h. It goes on if
// the network changes or is away for some minutes. direct_inbox.c takes the call without ringing.
// On the LAN, texts and small files go this way, too.

#include "endpoint/phone/burst.h"
#include "endpoint/phone/phone_contact.h"
#include "endpoint/phone/phone_streams.h"
#include "endpoint/client/relay/calling.h"
#include "endpoint/client/relay/gate.h"
#include "endpoint/client/relay/nearby.h"
#include "endpoint/client/base/presence.h"
#include "endpoint/client/send/sending.h"
#include "lib/crypto/blake3.h"

#include <jansson.h>
#include <sodium.h>

#include <string.h>

enum {
	ANSWER_MS = 2500,            // for a contact that takes such calls
	OPEN_MS = 8000,              // from there until the file is offered
	AGAIN_MS = 2000,             // between two calls
	GIVE_UP_MS = 10 * 60 * 1000, // without any progress
	RETRACT_MS = 10000,          // for the contact to confirm
	ACCEPT_MS = 25000,           // for a person on the LAN; QUIC ends after 30 s of silence
	PIECE = 64 * 1024,
	TELL_MS = 10000,
	AT_ONCE = 32 << 20, // bytes that are read before others have their turn
};

struct direct {
	struct calling calling;
	struct phone_contact to;
	struct timer timer, look;
	struct sent_file *file;
	struct sending *sending;
	struct phone_thing thing;
	uint64_t call, stream; // 0: none
	bool offered, began;   // began: the contact has taken the file
	bool lan;
	bool connected; // a relay has answered
	bool retracted; // the contact is being told to discard the file
	bool told;      // that it is silent
	uint64_t begun_ms, moved_ms;
	uint64_t at, furthest;
	uint64_t bytes_at, bytes_end; // the part of the file that `bytes` holds
	uint8_t bytes[PIECE];
};

static void wake(struct direct *s, uint64_t ms);

// Returns true if relays are still to be tried after the LAN.
static bool has_fallback(const struct direct *s)
{
	return s->lan && !s->sending->route.lan_is_last;
}

// Returns the code for a contact that has not taken the call.
static int unusable(const struct direct *s)
{
	if (s->sending->op.contact.relay_count > 0)
		return ROUTE_UNUSABLE;
	return sending_fail(s->sending, BR_PEER, "absent", nearby_failure(&s->sending->op));
}

// ---- what is shown ----

static bool is_direct(const struct direct *s)
{
	struct phone_call_info info;
	return phone_call_info(s->calling.phone, s->call, &info) == 0 &&
	       (info.path[2].usable || info.path[3].usable);
}

static void show_progress(struct direct *s)
{
	if (s->began)
		sending_progress(s->sending, is_direct(s) ? "directly" : "by the relay", s->at);
}

static void finish(struct direct *s, int code, const char *result, struct reason why)
{
	calling_finish(&s->calling, sending_fail(s->sending, code, result, why));
}

static void finish_failed(struct direct *s, enum endpoint_transfer_state state)
{
	calling_finish(&s->calling, sending_fail_transfer(s->sending, state));
}

static void finish_whole(struct direct *s, const uint8_t *hash)
{
	double seconds = s->begun_ms != 0 ? (double)(host_now_ms() - s->begun_ms) / 1000 : 0;
	const char *way = s->lan ? "lan" : is_direct(s) ? "direct" : "relay";
	s->at = s->thing.size;
	show_progress(s);
	json_t *fields = json_pack("{s:s,s:f,s:o,s:i,s:s,s:b}", "result", "sent", "seconds",
		seconds, "blake3", event_hex(hash, BLAKE3_HASH_LENGTH), "repeated", 0, "way", way,
		"post_quantum", true);
	calling_finish(&s->calling, sending_succeed(s->sending, BR_DELIVERED, fields));
}

// ---- the file ----

// Reads the piece from `at` on, unless it is still there because the stream did not take all of it.
static bool read_piece(struct direct *s, uint64_t at)
{
	if (at >= s->bytes_at && at < s->bytes_end)
		return true;
	const uint64_t left = s->thing.size - at, whole = PIECE - at % PIECE;
	const size_t size = (size_t)(left < whole ? left : whole);
	const char *text = s->sending->text;
	if (text != NULL)
		memcpy(s->bytes, text + at, size);
	const bool read = text != NULL || sent_file_read(s->file, at, s->bytes, size);
	s->bytes_at = at;
	s->bytes_end = read ? at + size : at;
	return read;
}

static void write_on(struct direct *s)
{
	size_t read = 0, taken = 1;
	uint64_t at;
	while (taken > 0 && read < AT_ONCE &&
		(at = phone_stream_next(s->calling.phone, s->stream)) < s->thing.size) {
		if (!read_piece(s, at)) {
			s->retracted = true;
			wake(s, RETRACT_MS);
			phone_stream_retract(s->calling.phone, s->stream, phone_driver_now());
			return;
		}
		taken = phone_stream_write(s->calling.phone, s->stream,
			s->bytes + (at - s->bytes_at), (size_t)(s->bytes_end - at),
			phone_driver_now());
		read += taken;
		s->at = at + taken;
	}
	if (s->at > s->furthest) {
		s->furthest = s->at;
		s->told = false;
		s->moved_ms = host_now_ms();
	}
	s->began = s->began || s->at > 0;
	if (s->lan && s->at == s->thing.size)
		s->sending->was_unconfirmed = true;
	show_progress(s);
	if (taken > 0 && read >= AT_ONCE)
		wake(s, 0);
}

static void offer(struct direct *s)
{
	if (s->offered || phone_stream_offer(s->calling.phone, s->call, &s->thing, &s->stream,
				  phone_driver_now()) != 0)
		return; // the way is not open yet; PHONE_STREAM_ROOM tells
	uint8_t *id = phone_stream_message_id(s->calling.phone, s->stream);
	if (id != NULL)
		memcpy(id, s->sending->id, MESSAGE_ID_SIZE);
	s->offered = true;
	if (s->lan && s->begun_ms == 0) {
		const uint64_t wait_ms = sending_wait_ms(s->sending, ACCEPT_MS);
		wake(s, wait_ms < ACCEPT_MS ? wait_ms : ACCEPT_MS);
	}
}

static void stream_ended(struct direct *s, const struct phone_event *event)
{
	static const enum endpoint_transfer_state refused[] = {
		[PHONE_STREAM_TOO_LARGE] = ENDPOINT_TRANSFER_TOO_LARGE,
		[PHONE_STREAM_NO_ROOM] = ENDPOINT_TRANSFER_NO_ROOM,
	};
	unsigned answer = event->stream.answer;
	if (s->lan && event->stream.result != PHONE_STREAM_BROKEN)
		s->sending->was_unconfirmed = false;
	switch (event->stream.result) {
	case PHONE_STREAM_KEPT:
		finish_whole(s, event->data);
		break;
	case PHONE_STREAM_DAMAGED:
		finish_failed(s, ENDPOINT_TRANSFER_DAMAGED);
		break;
	case PHONE_STREAM_UNKEPT:
		finish_failed(s, ENDPOINT_TRANSFER_UNKEPT);
		break;
	case PHONE_STREAM_REFUSED:
		if (answer == PHONE_STREAM_TOO_LARGE || answer == PHONE_STREAM_NO_ROOM)
			finish_failed(s, refused[answer]);
		else if (s->lan)
			finish(s, BR_PEER, "declined",
				s->sending->text != NULL ? REASON(DECLINED)
							 : REASON(DECLINED_OR_UNSAVED));
		else
			finish(s, BR_PEER, "declined", REASON(UNSAVED_OR_DUPLICATE));
		break;
	default: // the way was lost; another call goes on
		s->offered = false;
		phone_hangup(s->calling.phone, s->call, phone_driver_now());
		s->call = 0;
		wake(s, AGAIN_MS);
		break;
	}
}

// ---- calls ----

static void call(struct direct *s)
{
	s->offered = false;
	if (s->began)
		nearby_seek_again(s->calling.op);
	if (phone_connect(s->calling.phone, &s->to, &s->call, phone_driver_now()) != 0)
		s->call = 0;
	wake(s, s->began ? AGAIN_MS + ANSWER_MS : ANSWER_MS);
}

static void tell_silence(struct direct *s)
{
	if (s->told || host_now_ms() - s->moved_ms < TELL_MS)
		return;
	s->told = true;
	operation_warn(s->calling.op, REASON(CONTACT_SILENT_YET));
}

// Returns true while the phone may still turn from a silent own relay to another relay.
static bool waits_for_relay(const struct direct *s)
{
	const struct operation *op = s->calling.op;

	return !s->lan && !s->connected && s->call != 0 && op->self.relay_count > 0 &&
	       op->relays[OPERATION_ITS].foreign &&
	       host_now_ms() <= s->moved_ms + gate_patience_ms(op) + ANSWER_MS / 2;
}

static void on_timer(void *context)
{
	struct direct *s = context;
	if (s->calling.ending)
		return;
	if (s->retracted) {
		finish_failed(s, ENDPOINT_TRANSFER_UNREAD);
	} else if (s->offered && s->lan && s->begun_ms == 0) {
		finish(s, BR_PEER, "no answer", REASON(NOT_ACCEPTED_IN_TIME));
	} else if (s->offered) {
		write_on(s);
	} else if (!s->began && waits_for_relay(s)) {
		wake(s, ANSWER_MS / 2);
	} else if (!s->began) {
		calling_finish(&s->calling, unusable(s));
	} else if (s->sending->text != NULL && !has_fallback(s)) {
		finish(s, BR_PEER, "silent", REASON(CONTACT_SILENT));
	} else if (has_fallback(s) || host_now_ms() - s->moved_ms > GIVE_UP_MS) {
		calling_finish(&s->calling, ROUTE_GONE);
	} else {
		tell_silence(s);
		if (s->call != 0)
			phone_hangup(s->calling.phone, s->call, phone_driver_now());
		call(s);
	}
}

// A call of the same user has the first right to the line.
static void on_look(void *context)
{
	struct direct *s = context;
	if (s->calling.ending)
		return;
	phone_yield(
		s->calling.phone, presence_seen(s->calling.op->settings.identity, PRESENCE_TALKS));
	show_progress(s);
}

static void wake(struct direct *s, uint64_t ms)
{
	timer_start(&s->timer, on_timer, ms);
}

static void on_event(struct calling *calling, const struct phone_event *event)
{
	struct direct *s = calling->context;
	if (!s->connected && event->type == PHONE_OTHER &&
		event->relay.inner->type == ENDPOINT_CONNECTED) {
		s->connected = true;
		wake(s, ANSWER_MS);
	}
	if (event->call == 0 || event->call != s->call)
		return;
	if (s->retracted) {
		if (event->type == PHONE_STREAM_ENDED || event->type == PHONE_ENDED)
			finish_failed(s, ENDPOINT_TRANSFER_UNREAD);
		return;
	}
	switch (event->type) {
	case PHONE_ANSWERED:
		wake(s, OPEN_MS);
		offer(s);
		break;
	case PHONE_STREAM_ROOM:
		if (event->stream.id == 0) {
			offer(s);
		} else if (event->stream.id == s->stream) {
			s->begun_ms = s->begun_ms == 0 ? host_now_ms() : s->begun_ms;
			write_on(s);
		}
		break;
	case PHONE_STREAM_ENDED:
		stream_ended(s, event);
		break;
	case PHONE_ENDED:
		s->call = 0;
		s->offered = false;
		// PHONE_END_REFUSED does not tell a wrong identity from a contact who has not noted
		// us. So the next transport checks the identity, too.
		if (event->ended.why == PHONE_END_NOT_PEER)
			finish(s, BR_PEER, "forged", REASON(WRONG_IDENTITY));
		else
			wake(s, s->began ? AGAIN_MS : 0);
		break;
	default:
		break;
	}
}

static void on_interrupted(struct calling *calling)
{
	struct direct *s = calling->context;
	finish(s, BR_STOPPED, "interrupted",
		s->began && s->sending->text == NULL && !s->file->spooled
			? REASON_FROM(REASON(INTERRUPTED), RESUMABLE)
			: REASON(INTERRUPTED));
}

static void on_ended(struct calling *calling)
{
	struct direct *s = calling->context;
	timer_close(&s->timer, NULL);
	timer_close(&s->look, NULL);
}

// The same for the same file, so that the contact knows what it has of it.
static void identify(struct direct *s)
{
	struct blake3 hash;
	blake3_begin(&hash);
	blake3_add(&hash, s->thing.name, strlen(s->thing.name) + 1);
	blake3_add(&hash, &s->thing.size, sizeof(s->thing.size));
	blake3_add(&hash, &s->file->was.st_mtim, sizeof(s->file->was.st_mtim));
	blake3_finish(&hash, s->thing.id, sizeof(s->thing.id));
}

static void begin(struct operation *op)
{
	struct sending *sending = (struct sending *)op;
	struct direct *s = sending->stage;

	s->sending = sending;
	s->file = &sending->file;
	s->lan = sending->route.transport == ROUTE_LAN;
	s->thing = (struct phone_thing){.kind = sending->text != NULL ? PHONE_LINE : PHONE_FILE,
		.size = sending->offer.size};
	s->calling = (struct calling){.context = s,
		.sends_files = true,
		.event = on_event,
		.interrupted = on_interrupted,
		.ended = on_ended};
	memcpy(s->thing.name, sending->offer.name, sizeof(s->thing.name));
	identify(s);
	if (!calling_contact(op, &s->to) && !nearby_is_found(op)) {
		operation_resume(op, unusable(s)); // the next transport reports why
		nearby_close(op);
		return;
	}
	if (!calling_begin(&s->calling, op, false))
		return;
	timer_init(&s->timer, op->host, s);
	timer_init(&s->look, op->host, s);
	on_look(s);
	timer_repeat(&s->look, on_look, PRESENCE_LOOK_MS);
	s->moved_ms = host_now_ms();
	call(s);
}

static void seek(struct operation *op)
{
	const struct sending *sending = (struct sending *)op;
	const uint64_t most_ms = sending->route.lan_is_last ? NEARBY_LONG_MS : NEARBY_BRIEF_MS;
	const uint64_t left_ms = sending_wait_ms(sending, most_ms);

	nearby_find(op, LAN_MESSAGES, left_ms < most_ms ? left_ms : most_ms, begin);
}

const struct sending_transport send_by_lan = {sizeof(struct direct), seek};
const struct sending_transport send_direct = {sizeof(struct direct), begin};
