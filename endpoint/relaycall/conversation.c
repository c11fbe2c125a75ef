// SPDX-License-Identifier: BSD-3-Clause
// See conversation.h.
#include "endpoint/relaycall/conversation.h"

#include "endpoint/phone/phone_driver.h"
#include "endpoint/phone/phone_quality.h"
#include "endpoint/relaycall/presence.h"
#include "endpoint/relaycall/recording.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

enum {
	SEND_AT_ONCE = CONVERSATION_HELD, // frames after a late timer; older ones are not said
	ENCODE_MS = 3,                    // longer than it takes, whatever is said
	PLAY_AT_ONCE = 100,               // and 2 s of what is heard
	DRAIN_MS = 1000,                  // of the buffer, at the end
	LOOK_MS = 1000,                   // how it goes
	TAIL_MS = 500,                    // --hangup-at-end: for the last words to arrive
};

static uint64_t now_ms(void)
{
	return phone_driver_now().monotonic_ms;
}

void conversation_begin(struct conversation *conversation, const struct relaycall_options *options,
	uv_loop_t *loop, struct phone *phone, struct call_view *view, void (*over)(void *context),
	void *context)
{
	memset(conversation, 0, sizeof(*conversation));
	conversation->shown = conversation->shown_hears = -1;
	conversation->options = options;
	conversation->loop = loop;
	conversation->phone = phone;
	conversation->view = view;
	conversation->over = over;
	conversation->context = context;
	uv_timer_init(loop, &conversation->timer);
	conversation->timer.data = conversation;
}

void conversation_close(struct conversation *conversation)
{
	uv_close((uv_handle_t *)&conversation->timer, NULL);
}

// ---- sound ----

static int open_source(struct conversation *c, char error[AUDIO_ERROR_SIZE])
{
	static const struct {
		const char *name;
		enum audio_signal signal;
	} signals[] = {{"silence", AUDIO_SILENCE}, {"tone", AUDIO_TONE}, {"speech", AUDIO_SPEECH}};
	const char *in = c->options->in;

	c->live = in == NULL;
	if (in == NULL)
		return audio_source_open_device(&c->source, c->loop, c->options->device, error);
	for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
		if (strcmp(in, signals[i].name) == 0)
			return audio_source_open_signal(&c->source, signals[i].signal, error);
	return audio_source_open_wav(&c->source, in, error);
}

static bool records(const struct conversation *c)
{
	return c->options->out != NULL && strcmp(c->options->out, "none") != 0;
}

// A file waits for the answer.
static int open_sink(struct conversation *c, char error[AUDIO_ERROR_SIZE])
{
	if (records(c))
		return recording_check(c->options->in, c->options->out, c->number, error);
	if (c->options->out != NULL)
		return audio_sink_open_nothing(&c->sink, error);
	return audio_sink_open_device(&c->sink, c->loop, c->options->device, error);
}

static void begin_recording(struct conversation *c)
{
	char error[AUDIO_ERROR_SIZE];

	if (!records(c) || recording_begin(&c->sink, c->options->out, c->number, error) == 0)
		return;
	c->incomplete = true;
	call_view_clear(c->view);
	relaycall_fail(0, "%s; the call goes on without a recording", error);
	if (audio_sink_open_nothing(&c->sink, error) != 0)
		c->sink = NULL;
}

static void close_sound(struct conversation *c)
{
	audio_source_close(c->source);
	c->source = NULL;
	int result = audio_sink_close(c->sink);
	if (result != 0 && !c->sink_failed)
		relaycall_fail(0, "the recording is incomplete: %s", strerror(-result));
	c->incomplete = c->incomplete || result != 0;
	c->sink = NULL;
	voice_sender_free(c->sender);
	voice_receiver_free(c->receiver);
	c->sender = NULL;
	c->receiver = NULL;
}

bool conversation_open(struct conversation *conversation, unsigned number)
{
	struct conversation *c = conversation;
	const struct voice_sender_config sending = {0};
	const struct voice_receiver_config receiving = {0};
	char error[AUDIO_ERROR_SIZE];

	close_sound(c);
	c->number = number;
	c->source_over = c->sink_failed = false;
	c->source_trouble = c->sink_trouble = 0;
	int result = open_source(c, error);
	if (result != 0) {
		c->source = NULL;
		relaycall_fail(0, "%s", error);
		return false;
	}
	result = open_sink(c, error);
	if (result != 0) {
		c->sink = NULL;
		relaycall_fail(0, "%s", error);
		close_sound(c);
		return false;
	}
	result = voice_sender_create(&c->sender, &sending);
	if (result == 0)
		result = voice_receiver_create(&c->receiver, &receiving);
	if (result == 0)
		return true;
	relaycall_fail(0, "no memory for a call");
	close_sound(c);
	return false;
}

bool conversation_check(struct conversation *conversation)
{
	if (!conversation_open(conversation, 1))
		return false;
	close_sound(conversation);
	return true;
}

int conversation_code(const struct conversation *conversation, int code)
{
	return conversation->incomplete && code == RELAYCALL_OK ? RELAYCALL_FAILED : code;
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

// A microphone or loudspeaker was pulled out, or is back. Either may happen in the middle of a
// call.
static void tell_device(struct conversation *c, const char *which, int trouble, int *told)
{
	if (trouble == *told)
		return;
	*told = trouble;
	call_view_clear(c->view);
	if (trouble != 0)
		relaycall_fail(0,
			"the %s is gone (%s); the call goes on, and uses it again when it is back",
			which, strerror(-trouble));
	else
		relaycall_fail(0, "the %s is back", which);
}

// The phone may tell that the call is over, and then nothing is held any more.
static void send_first(struct conversation *c)
{
	const struct held_packet first = c->held[0];

	memmove(c->held, c->held + 1, --c->held_count * sizeof(c->held[0]));
	if (phone_voice(c->phone, c->call, first.payload, first.size, phone_driver_now()) == 0)
		c->record.sent += first.frames;
	else
		c->record.unsent += first.frames;
}

static void send_held(struct conversation *c, uint64_t now)
{
	while (c->held_count > 0 && c->held[0].at_ms <= now)
		send_first(c);
}

static void hold(struct conversation *c, const uint8_t *payload, size_t size, uint64_t at_ms)
{
	if (c->held_count == CONVERSATION_HELD)
		send_first(c);
	struct held_packet *held = &c->held[c->held_count++];
	held->at_ms = at_ms;
	held->frames = c->frames;
	held->size = size;
	memcpy(held->payload, payload, size);
}

static void send_frame(struct conversation *c, uint64_t now)
{
	int16_t pcm[VOICE_FRAME_SAMPLES];
	uint8_t payload[VOICE_PAYLOAD_MAX];

	if (!c->has_path && !c->live)
		return;
	if (!audio_source_read(c->source, pcm) && !c->source_over) {
		c->source_over = true;
		if (c->options->hangup_at_end && now + TAIL_MS < c->end_at)
			c->end_at = now + TAIL_MS;
	}
	tell_device(c, "microphone", audio_source_trouble(c->source), &c->source_trouble);
	if (!c->has_path)
		return;
	c->frames++;
	size_t size = voice_sender_encode(c->sender, pcm, payload);
	if (size == 0) // a longer packet is not full yet
		return;
	hold(c, payload, size, c->sending.next_ms - VOICE_FRAME_MS + ENCODE_MS);
	c->frames = 0;
}

static void send_due(struct conversation *c, uint64_t now)
{
	unsigned due = beat_due(&c->sending, now, SEND_AT_ONCE);

	while (due-- > 0 && c->call != 0)
		send_frame(c, now);
}

static void play_frame(struct conversation *c, uint64_t now)
{
	int16_t pcm[VOICE_FRAME_SAMPLES];

	voice_receiver_play(c->receiver, pcm, now);
	if (c->sink == NULL)
		return;
	int result = audio_sink_write(c->sink, pcm);
	tell_device(c, "loudspeaker", audio_sink_trouble(c->sink), &c->sink_trouble);
	if (result != 0 && !c->sink_failed) {
		c->sink_failed = true;
		call_view_clear(c->view);
		c->incomplete = true;
		relaycall_fail(0, "the recording ends here: %s", strerror(-result));
	}
}

static void play_due(struct conversation *c, uint64_t now)
{
	unsigned due = beat_due(&c->playing, now, PLAY_AT_ONCE);

	while (due-- > 0)
		play_frame(c, now);
}

bool conversation_hears(const struct conversation *conversation)
{
	return conversation->call != 0 && now_ms() < conversation->heard_ms + PRESENCE_HEARD_MS;
}

static void show_hearing(struct conversation *c)
{
	if (!conversation_hears(c))
		presence_hide(&c->shown_hears);
	else if (c->shown_hears < 0)
		c->shown_hears = presence_show(c->options->identity,
			presence_with(PRESENCE_HEARS, c->record.identity_key));
}

// An event in between may end the conversation: each step looks whether it still goes on.
static void on_timer(uv_timer_t *timer)
{
	struct conversation *c = timer->data;
	uint64_t now = now_ms();

	send_held(c, now);
	send_due(c, now);
	if (c->call != 0) {
		play_due(c, now);
		refresh(c);
		show_hearing(c);
	}
	if (c->call != 0 && now >= c->look_at) {
		c->look_at = now + LOOK_MS;
		(void)phone_report_loss(
			c->phone, c->call, c->record.voice.loss_percent, phone_driver_now());
		call_view_status(c->view, &c->record, now);
	}
	if (c->call != 0 && now >= c->end_at)
		c->over(c->context);
	set_timer(c);
}

static void set_timer(struct conversation *c)
{
	uint64_t at =
		c->sending.next_ms < c->playing.next_ms ? c->sending.next_ms : c->playing.next_ms;

	if (c->call == 0)
		return;
	if (c->held_count > 0 && c->held[0].at_ms < at)
		at = c->held[0].at_ms;
	uv_update_time(c->loop);
	uint64_t now = uv_now(c->loop);
	uv_timer_start(&c->timer, on_timer, at > now ? at - now : 1, 0);
}

// ---- what happens ----

void conversation_record(struct conversation *conversation, bool incoming,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], const char *name, bool known)
{
	struct call_record *r = &conversation->record;
	struct timespec wall;

	memset(r, 0, sizeof(*r));
	clock_gettime(CLOCK_REALTIME, &wall);
	r->start_wall_ms = (uint64_t)wall.tv_sec * 1000 + (uint64_t)wall.tv_nsec / 1000000;
	r->start_ms = now_ms();
	r->incoming = incoming;
	r->known = known;
	memcpy(r->identity_key, identity_key, sizeof(r->identity_key));
	snprintf(r->name, sizeof(r->name), "%s", name);
	conversation->has_path = false;
}

void conversation_start(struct conversation *conversation, uint64_t call)
{
	struct conversation *c = conversation;
	uint64_t now = now_ms();

	begin_recording(c);
	c->call = call;
	c->shown = presence_show(c->options->identity, PRESENCE_TALKS);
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
	c->end_at = c->options->duration_ms > 0 ? now + c->options->duration_ms : UINT64_MAX;
	set_timer(c);
}

void conversation_path(struct conversation *conversation, const struct phone_event *event)
{
	struct conversation *c = conversation;
	uint64_t now = now_ms();

	call_record_change(&c->record, now, event->path.before, event->path.now, event->path.why);
	phone_call_info(c->phone, event->call, &c->record.info);
	call_view_change(c->view, &c->record);
	if (c->has_path || event->path.now == 0)
		return;
	c->has_path = true;
	if (c->call == 0)
		return;
	// Not at the next beat of a clock that began at the answer.
	c->sending.next_ms = now;
	send_due(c, now);
	set_timer(c);
}

void conversation_step(struct conversation *c, const struct phone_event *event)
{
	phone_call_info(c->phone, event->call, &c->record.info);
	call_view_step(c->view, &c->record, event->step);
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
		call_view_quality(c->view, &c->record, &quality);
}

void conversation_voice(struct conversation *conversation, const struct phone_event *event)
{
	struct conversation *c = conversation;
	uint64_t now = now_ms();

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

void conversation_end(struct conversation *conversation, const char *word, const char *text)
{
	struct conversation *c = conversation;

	uv_timer_stop(&c->timer);
	if (c->call != 0) {
		refresh(c);
		drain(c);
	}
	c->call = 0;
	presence_hide(&c->shown);
	presence_hide(&c->shown_hears);
	c->held_count = c->frames = 0;
	close_sound(c);
	for (unsigned i = 0; i < PHONE_COUNTER_COUNT; i++)
		c->record.counters[i] = phone_counter(c->phone, (enum phone_counter)i);
	c->record.ended_ms = now_ms();
	c->record.ended = word;
	call_view_end(c->view, &c->record, text);
	if (c->options->stats == NULL)
		return;
	int result = call_record_append(&c->record, c->options->verbose, c->options->stats);
	c->incomplete = c->incomplete || result != 0;
	if (result != 0)
		relaycall_fail(0, "cannot write into %s: %s", c->options->stats, strerror(-result));
}
