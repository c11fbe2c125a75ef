// SPDX-License-Identifier: BSD-3-Clause
// See conversation.h.
#include "endpoint/client/call/conversation.h"

#include "endpoint/phone/phone_driver.h"
#include "endpoint/phone/phone_quality.h"
#include "endpoint/client/base/presence.h"
#include "endpoint/client/base/private.h"
#include "lib/host/clock_ms.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum {
	SEND_AT_ONCE = HELD_MAX, // frames after a late timer; older ones are not said
	ENCODE_MS = 3,           // longer than it takes, whatever is said
	PLAY_AT_ONCE = 100,      // and 2 s of what is heard
	DRAIN_MS = 1000,         // of the buffer, at the end
	LOOK_MS = 1000,          // how it goes
	TAIL_MS = 500,           //   for the last words to arrive
};

static_assert((int)BR_FRAME_SAMPLES == VOICE_FRAME_SAMPLES, "client.h");

void conversation_begin(struct conversation *conversation, const struct calling *calling,
	void (*over)(void *context), void *context)
{
	memset(conversation, 0, sizeof(*conversation));
	conversation->shown = conversation->shown_hears = -1;
	conversation->op = calling->op;
	conversation->phone = calling->phone;
	conversation->slots = calling->slots;
	conversation->over = over;
	conversation->context = context;
	timer_init(&conversation->timer, calling->op->media_host, conversation);
}

void conversation_close(struct conversation *conversation)
{
	timer_close(&conversation->timer, NULL);
}

// ---- sound ----

static void close_sound(struct conversation *c)
{
	voice_sender_free(c->sender);
	voice_receiver_free(c->receiver);
	echo_free(c->echo);
	explicit_bzero(c->played, sizeof(c->played));
	c->echo = NULL;
	c->sender = NULL;
	c->receiver = NULL;
}

static bool open_sound(const struct conversation *c)
{
	const struct br_sound *sound = &c->op->sound;
	const bool may_nest = call_loop_allow(c->op->br, false);
	const bool is_open = sound->open == NULL || sound->open(sound->context, c->record.id);

	call_loop_allow(c->op->br, may_nest);
	return is_open;
}

bool conversation_open(struct conversation *conversation)
{
	struct conversation *c = conversation;

	c->echo = c->op->settings.cancel_echo ? echo_create(false) : NULL;
	if ((c->op->settings.cancel_echo && c->echo == NULL) ||
		voice_sender_create(&c->sender, &(struct voice_sender_config){0}) != 0 ||
		voice_receiver_create(&c->receiver, &(struct voice_receiver_config){0}) != 0)
		operation_warn(c->op, REASON(NO_MEMORY));
	else if (open_sound(c))
		return true;
	else
		c->op->notice = REASON(NO_AUDIO);
	close_sound(c);
	return false;
}

// ---- every 20 ms ----

static void set_timer(struct conversation *c);

// Once a call has ended there is nothing to be asked any more.
static void refresh(struct conversation *c)
{
	struct phone_call_info info;

	if (phone_call_info(c->phone, c->call, &info) == 0)
		c->record.info = info;
	voice_receiver_statistics(c->receiver, &c->record.voice);
}

// The phone may tell that the call is over, and then nothing is held any more.
static void send_packet(void *context, const struct held_packet *packet)
{
	struct conversation *c = context;

	if (phone_voice(c->phone, c->call, packet->payload, packet->size, phone_driver_now()) == 0)
		c->record.sent += packet->frames;
	else
		c->record.unsent += packet->frames;
}

static void send_frame(struct conversation *c, uint64_t now)
{
	const struct br_sound *sound = &c->op->sound;
	int16_t pcm[VOICE_FRAME_SAMPLES] = {0};
	struct held_packet packet = {.at_ms = c->sending.next_ms - VOICE_FRAME_MS + ENCODE_MS};

	if (sound->capture != NULL &&
		!sound->capture(sound->context, c->record.id, pcm, c->has_path) &&
		now + TAIL_MS < c->end_at)
		c->end_at = now + TAIL_MS;
	if (!c->has_path)
		return;
	// A muted user encodes and sends silence, so that the network sees no change.
	if (operation_is_muted(c->op))
		memset(pcm, 0, sizeof(pcm));
	if (c->echo != NULL)
		echo_cancel(c->echo, pcm, c->played);
	packet.frames = ++c->frames;
	packet.size = voice_sender_encode(c->sender, pcm, packet.payload);
	if (packet.size == 0) // a longer packet is not full yet
		return;
	held_add(&c->held, &packet, send_packet, c);
	c->frames = 0;
}

static void play_frame(struct conversation *c, uint64_t now)
{
	voice_receiver_play(c->receiver, c->played, now);
	if (c->op->sound.play != NULL)
		c->op->sound.play(c->op->sound.context, c->record.id, c->played);
}

// Sending and playing alternate also after a late timer, because the echo canceller pairs the
// frames.
static void move_due(struct conversation *c, uint64_t now)
{
	unsigned sends = beat_due(&c->sending, now, SEND_AT_ONCE);
	unsigned plays = beat_due(&c->playing, now, PLAY_AT_ONCE);
	const bool ends_with_send = c->sending.next_ms > c->playing.next_ms;

	while (sends + plays > 0 && c->call != 0)
		if (sends >= plays + ends_with_send) {
			sends--;
			send_frame(c, now);
		} else {
			plays--;
			play_frame(c, now);
		}
}

bool conversation_hears(const struct conversation *conversation)
{
	return conversation->call != 0 &&
	       host_now_ms() < conversation->heard_ms + PRESENCE_HEARD_MS;
}

static void show_hearing(struct conversation *c)
{
	if (!conversation_hears(c))
		presence_withdraw(&c->shown_hears);
	else if (c->shown_hears < 0)
		c->shown_hears = presence_announce(c->op->settings.identity,
			presence_offset_of(PRESENCE_HEARS, c->record.identity_key));
}

// An event in between may end the conversation: each step looks whether it still goes on.
static void on_timer(void *context)
{
	struct conversation *c = context;
	uint64_t now = host_now_ms();

	held_send_due(&c->held, now, send_packet, c);
	move_due(c, now);
	if (c->call != 0) {
		refresh(c);
		show_hearing(c);
	}
	if (c->call != 0 && now >= c->look_at) {
		c->look_at = now + LOOK_MS;
		(void)phone_report_loss(
			c->phone, c->call, c->record.voice.loss_percent, phone_driver_now());
		call_event_status(c->op, &c->record, now);
	}
	if (c->call != 0 && now >= c->end_at)
		c->over(c->context);
	set_timer(c);
}

static void set_timer(struct conversation *c)
{
	c->sending.next_ms = slot_clock_between(c->slots, c->sending.next_ms);
	c->playing.next_ms = slot_clock_between(c->slots, c->playing.next_ms);
	uint64_t at =
		c->sending.next_ms < c->playing.next_ms ? c->sending.next_ms : c->playing.next_ms;

	if (c->call == 0)
		return;
	timer_start_at(&c->timer, on_timer, held_next_ms(&c->held, at));
}

// ---- what happens ----

void conversation_record(struct conversation *conversation, br_id id, bool incoming,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], const char *name, bool known)
{
	struct call_record *r = &conversation->record;

	memset(r, 0, sizeof(*r));
	r->start_wall_ms = clock_ms(CLOCK_REALTIME);
	r->start_ms = host_now_ms();
	r->id = conversation->op->call = id;
	r->incoming = incoming;
	r->known = known;
	memcpy(r->identity_key, identity_key, sizeof(r->identity_key));
	snprintf(r->name, sizeof(r->name), "%s", name);
	conversation->has_path = false;
}

void conversation_start(struct conversation *conversation, uint64_t call)
{
	struct conversation *c = conversation;
	uint64_t now = host_now_ms();

	c->op->br->calls.talks += c->call == 0;
	c->call = call;
	c->shown = presence_announce(c->op->settings.identity, PRESENCE_TALKS);
	c->heard_ms = now;
	show_hearing(c);
	c->quality = (struct phone_quality){0};
	// The phone's own time, from which the relay's 800 ms count; this may run a little later.
	if (phone_call_info(c->phone, call, &c->record.info) == 0)
		c->record.answered_ms = c->record.info.answered_ms;
	else
		c->record.answered_ms = now;
	// A callee that answers at once does so in the moment in which it rings.
	if (c->record.answered_ms < c->record.ringing_ms)
		c->record.ringing_ms = c->record.answered_ms;
	if (c->record.start_ms > c->record.answered_ms)
		c->record.start_ms = c->record.answered_ms;
	c->sending = c->playing = (struct beat){.next_ms = now, .period_ms = VOICE_FRAME_MS};
	c->look_at = now + LOOK_MS;
	c->end_at = c->op->settings.duration_s > 0
			    ? now + c->op->settings.duration_s * UINT64_C(1000)
			    : UINT64_MAX;
	set_timer(c);
}

void conversation_path(struct conversation *conversation, const struct phone_event *event)
{
	struct conversation *c = conversation;
	uint64_t now = host_now_ms();

	call_record_change(&c->record, now, event->path.before, event->path.now, event->path.why);
	phone_call_info(c->phone, event->call, &c->record.info);
	call_event_path(c->op, &c->record);
	if (c->has_path || event->path.now == 0)
		return;
	c->has_path = true;
	if (c->call == 0)
		return;
	// Not at the next beat of a clock that began at the answer.
	c->sending.next_ms = now;
	const bool may_nest = call_loop_allow(c->op->br, false);
	move_due(c, now);
	call_loop_allow(c->op->br, may_nest);
	set_timer(c);
}

void conversation_step(struct conversation *c, const struct phone_event *event)
{
	phone_call_info(c->phone, event->call, &c->record.info);
	call_event_step(c->op, &c->record, event->step);
}

void conversation_loss(struct conversation *c, const struct phone_event *event)
{
	if (c->sender != NULL)
		voice_sender_expect_loss(c->sender, event->loss.percent);
}

void conversation_level(struct conversation *c, const struct phone_event *event)
{
	struct phone_quality quality;

	if (c->sender != NULL)
		(void)voice_sender_set_packet(c->sender, event->level.ms, event->level.bytes);
	if (phone_quality(c->phone, event->call, &quality, sizeof(quality)) != 0)
		return;
	// The second event brings where it is. The queue may be gone by then.
	if (c->quality.where == PHONE_QUALITY_PENDING) {
		quality.queue_ms = c->quality.queue_ms;
		quality.loss_percent = c->quality.loss_percent;
	}
	c->quality = quality;
	if (quality.where != PHONE_QUALITY_PENDING)
		call_event_quality(c->op, &c->record, &quality);
}

void conversation_voice(struct conversation *conversation, const struct phone_event *event)
{
	struct conversation *c = conversation;
	uint64_t now = host_now_ms();

	uint64_t *first =
		event->path.number < 2 ? &c->record.heard_relay_ms : &c->record.heard_direct_ms;
	if (*first == 0)
		*first = now;
	c->heard_ms = now;
	if (c->call != 0)
		voice_receiver_receive(c->receiver, event->data, event->size, now);
}

// What lies in the buffer was said before the other side has hung up.
static void drain(struct conversation *c)
{
	uint64_t at = c->playing.next_ms, end = at + DRAIN_MS;

	for (; at < end; at += VOICE_FRAME_MS) {
		voice_receiver_statistics(c->receiver, &c->record.voice);
		if (c->record.voice.buffered == 0)
			return;
		play_frame(c, at);
	}
}

void conversation_end(struct conversation *conversation, const char *word, struct reason why)
{
	struct conversation *c = conversation;

	timer_stop(&c->timer);
	if (c->call != 0) {
		const bool may_nest = call_loop_allow(c->op->br, false);
		refresh(c);
		drain(c);
		call_loop_allow(c->op->br, may_nest);
		c->op->br->calls.talks--;
	}
	c->call = c->op->call = 0;
	presence_withdraw(&c->shown);
	presence_withdraw(&c->shown_hears);
	c->held.count = c->frames = 0;
	close_sound(c);
	for (unsigned i = 0; i < PHONE_COUNTER_COUNT; i++)
		c->record.counters[i] = phone_counter(c->phone, (enum phone_counter)i);
	c->record.ended_ms = host_now_ms();
	c->record.ended = word;
	json_t *more = json_pack("{s:s,s:o}", "why", word, "call",
		call_record_json(&c->record, c->op->settings.verbose));
	char text[REASON_SIZE];
	json_object_set_new(more, "reason", json_string(reason_name(why.code)));
	call_event(c->op, &c->record, BR_HUNG_UP, "ended", more,
		operation_describe(c->op, &why, text));
}
